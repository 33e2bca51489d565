// The health check, which takes a brick with a failed disk offline, and the probe for a stall.
#include <fcntl.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "core/process/exit_cause.h"
#include "core/reports/report.h"
#include "core/text/units.h"
#include "xlators/storage/posix/disk_progress.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

using std::chrono::seconds;

constexpr seconds exit_delay{30};
constexpr const char* health_file = "health_check";

/// Writes a time stamp and reads it back. Truncating the file first avoids a bad sector in it.
Errno write_health_stamp(const Brick& brick) {
  const Descriptor file(::openat(brick.private_dir(), health_file,
                                 O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644));
  if (!file) return last_errno();
  const std::string stamp = units::local_time_text(::time(nullptr));
  const ssize_t put = ::pwrite(file.get(), stamp.data(), stamp.size(), 0);
  if (put < 0) return last_errno();
  if (static_cast<std::size_t>(put) < stamp.size()) return Errno::nospc;
  char back[64];
  const ssize_t got = ::pread(file.get(), back, sizeof back, 0);
  if (got < 0) return last_errno();
  return std::string_view(back, static_cast<std::size_t>(got)) == stamp ? Errno::ok : Errno::io;
}

/// Reads the last stamp past the page cache. That works on a frozen file system, and hangs on a
/// disk that does not respond.
Errno read_health_stamp(const Brick& brick, IoBuf& buffer) {
  const Descriptor file(::openat(brick.private_dir(), health_file,
                                 O_RDONLY | O_DIRECT | O_NOATIME | O_CLOEXEC | O_NOFOLLOW));
  // No stamp has been written yet, or the file system has no direct I/O.
  if (!file) return errno == ENOENT || errno == EINVAL ? Errno::ok : last_errno();
  return ::pread(file.get(), buffer.data(), buffer.size(), 0) < 0 ? last_errno() : Errno::ok;
}

}  // namespace

/// Disk access that may never return.
struct Probe {
  std::optional<Errno> outcome;
  Condition done;

  static std::shared_ptr<Probe> start(Nursery& nursery, std::function<Errno()> work) {
    auto probe = std::make_shared<Probe>();
    nursery.spawn([probe, work = std::move(work)] {
      probe->outcome = offload(work, Priority::high);
      probe->done.notify_all();
    });
    return probe;
  }
  /// Returns timedout or canceled if the probe is still running. Suspends.
  Errno wait(Nanos timeout) {
    const Nanos deadline = Lane::current().now() + timeout;
    const Wake wake = done.wait_until([this] { return outcome.has_value(); }, deadline);
    return outcome.value_or(wake == Wake::canceled ? Errno::canceled : Errno::timedout);
  }
  /// As wait(), but gives up only when the devices have completed no request for `timeout`, and
  /// never if that is 0. It counts its own rounds instead of reading the clock, so that a pause of
  /// the process counts as one second. Suspends.
  Errno wait_while_busy(const std::vector<std::string>& devices, seconds timeout) {
    std::optional<CompletedRequests> before;
    for (seconds idle(0); timeout == seconds(0) || idle < timeout;) {
      if (const Errno ended = wait(seconds(1)); outcome || ended == Errno::canceled) return ended;
      const CompletedRequests now = completed_requests(devices);
      idle = std::exchange(before, now) == now ? idle + seconds(1) : seconds(0);
    }
    return Errno::timedout;
  }
};

/// A full disk must not keep the brick from starting, and the next probe tries again. Blocks.
void Posix::prepare_disk_probe() {
  block_devices_ = block_devices_of(*brick_);
  if (const Errno written = write_through_to_disk(*brick_, probe_file_); written != Errno::ok)
    log_.info("cannot prepare the probe of the disk of {}: {}", brick_->path(), describe(written));
}

/// Answers lag::probe_disk_ipc. A busy disk may delay the probe's own write for long, so the writes
/// of others count too. Reads do not count, because a frozen file system serves them. Suspends.
Result<Ipc::Reply> Posix::await_disk_progress() {
  constexpr Nanos counter_interval = std::chrono::milliseconds(200);
  if (!disk_probe_ || disk_probe_->outcome)
    disk_probe_ =
        Probe::start(nursery_, [this] { return write_through_to_disk(*brick_, probe_file_); });
  const std::shared_ptr<Probe> probe = disk_probe_;
  std::optional<std::uint64_t> writes_before;
  for (;;) {
    const Errno outcome = probe->wait(counter_interval);
    if (outcome == Errno::ok) return Ipc::Reply{};
    if (probe->outcome || outcome == Errno::canceled) return raise(outcome);
    const std::uint64_t writes = completed_requests(block_devices_).writes;
    if (writes_before && writes != writes_before) return Ipc::Reply{};
    writes_before = writes;
  }
}

Result<Void> Posix::check_health() {
  constexpr std::size_t direct_read_bytes = std::size_t{64} * 1024;
  const seconds timeout(settings_->options.health_check_timeout.count);
  const auto write = Probe::start(nursery_, [this] { return write_health_stamp(*brick_); });
  Errno outcome = write->wait_while_busy(block_devices_, timeout);
  while (outcome == Errno::timedout && !write->outcome) {
    outcome = Probe::start(nursery_, [this] {
                IoBuf buffer = IoBuf::allocate(direct_read_bytes);
                return read_health_stamp(*brick_, buffer);
              })->wait_while_busy(block_devices_, timeout);
    if (outcome != Errno::ok) break;
    if (!write->outcome)
      log_.warning("the file system of {} serves reads but blocks writes; it may be frozen",
                   brick_->path());
    outcome = write->wait_while_busy(block_devices_, timeout);
  }
  if (outcome == Errno::timedout)
    return raise(
        Errno::timedout,
        fmt::format("the health check of {} failed: the disk has completed no request for {} s",
                    brick_->path(), timeout.count()));
  for (const Errno harmless :
       {Errno::ok, Errno::canceled, Errno::again, Errno::intr, Errno::nospc, Errno::dquot})
    if (outcome == harmless) return Void{};
  return raise(outcome, "the health check of " + brick_->path() + " failed");
}

void Posix::health_loop() {
  while (!this_fiber::stopping()) {
    const seconds interval(settings_->options.health_check_interval.count);
    if (settings_changed_.wait(interval.count() > 0 ? lane().now() + interval : never) !=
        Wake::timed_out)
      continue;
    Result<Void> healthy = check_health();
    if (healthy) continue;
    fail_brick(healthy.error());
    return;
  }
}

/// The disk is broken: clients must go to other replicas, so the brick goes down.
void Posix::fail_brick(const Error& error) {
  is_failed_ = true;
  exit_cause::record(exit_cause::disk_failure);
  log_.error("{}; the brick goes down", describe(error));
  post_event(lane(), "POSIX_HEALTH_CHECK_FAILED",
             {{"brick", brick_->path()}, {"error", describe(error)}});
  notify_parents(ChildDown{});
  for (const int signal : {SIGTERM, SIGKILL}) {
    if (this_fiber::sleep_for(exit_delay) == Wake::canceled) return;
    log_.error("still-alive! {} brick process", signal == SIGTERM ? "ending the" : "killing the");
    ::kill(::getpid(), signal);
  }
}

}  // namespace ashlar::posix
