// Starts and ends a simulated process, and moves its open files to a new graph.
#include "tests/sim/process.h"

#include <algorithm>
#include <tuple>

#include "core/check.h"
#include "core/runtime/reached.h"
#include "volfiles/volfile.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/request_hold.h"

namespace ashlar::sim {
namespace {

std::string volfile_of(const GraphSpec& spec) {
  Volfile volfile;
  for (const XlatorSpec& one : spec) {
    VolumeBlock& block = volfile.volumes.emplace_back(
        VolumeBlock{.name = one.name, .type = one.type, .subvolumes = one.children});
    for (const auto& [key, value] : one.options) block.options.push_back({key, value});
  }
  return print_volfile(volfile);
}

/// The specifications that the process gets have their root and their overrides already.
Arguments for_follower(Arguments arguments) {
  arguments.volume_name.clear();
  arguments.overrides.clear();
  return arguments;
}

}  // namespace

Process::Process(std::string process_name, Volume::User kind, Arguments arguments, Lane& lane,
                 XlatorLoader& loader)
    : name(std::move(process_name)),
      user(kind),
      lane_(lane),
      arguments_(std::move(arguments)),
      follower_arguments_(for_follower(arguments_)) {
  constexpr std::size_t inodes_max = 1024;
  VolfileFollower::Hooks hooks;
  if (user == Volume::User::client) {
    hooks.move_files = [this](Graph& next) { return move_files(next); };
    hooks.hold_requests = [this](Nanos until) { hold_requests(until); };
  }
  follower_ = std::make_unique<VolfileFollower>(lane, follower_arguments_, loader, inodes_max,
                                                std::move(hooks));
}

Result<Void> Process::start(const GraphSpec& spec, std::uint64_t version) {
  version_ = newest_version_ = version;
  const Result<Void> started = follower_->start(volfile_of(spec));
  nursery_.spawn([this, has_started = started.has_value()] {
    // Applications get the errors of bricks that are not there.
    if (has_started) std::ignore = follower_->wait_for_bricks();
    is_starting_ = false;
    changed_.notify_all();
  });
  return started;
}

void Process::follow(const GraphSpec& spec, std::uint64_t version, Nanos delay) {
  if (is_killed) return;
  newest_version_ = version;
  nursery_.spawn([this, volfile = volfile_of(spec), version, delay] {
    if (changed_.wait_until([&] { return !is_starting_; }) == Wake::canceled ||
        this_fiber::sleep_for(delay) == Wake::canceled || version != newest_version_)
      return;
    follower_->on_new_volfile(volfile);
    if (follower_->volfile() == volfile) version_ = version;
  });
}

/// The requests of a killed process would otherwise wait for its connections.
void Process::stop_waiting() {
  GraphSpec spec = graph()->spec();
  for (XlatorSpec& one : spec)
    if (one.type == "protocol/client") one.options["ashlar.reconnect-wait"] = "0";
  check(graph()->reconfigure(spec).value_or(false), "a client accepts the option reconnect-wait");
}

void Process::end() {
  if (!follower_) return;
  if (std::exchange(is_killed, true)) stop_waiting();
  nursery_.close();
  hold_requests(Nanos(0));
  changed_.wait_until([&] { return users_ == 0; });
  for (const std::weak_ptr<OpenFile>& known : files_)
    if (const OpenFilePtr file = known.lock()) file->fd = {};
  const std::unique_ptr<VolfileFollower> follower = std::move(follower_);
  follower->stop();
}

Graph& Process::join() {
  const Shield shield;
  changed_.wait_until([&] { return !is_starting_; });
  front::await_graph(lane_, changed_, is_switching_, held_until_);
  ++use_.in_flight;
  return *graph();
}

OpenFilePtr Process::adopt(FdPtr fd) {
  constexpr std::uint64_t first_owner = 1000;
  std::erase_if(files_, [](const std::weak_ptr<OpenFile>& file) { return file.expired(); });
  const Gfid gfid = fd->gfid();
  auto file = std::make_shared<OpenFile>(
      OpenFile{.fd = std::move(fd),
               .gfid = gfid,
               .lock_owner = LkOwner::from_number(first_owner + ++lock_owners_)});
  files_.push_back(file);
  return file;
}

Result<FdPtr> Process::usable(const FdPtr& fd) {
  const auto found = std::ranges::find_if(files_, [&](const std::weak_ptr<OpenFile>& known) {
    const OpenFilePtr file = known.lock();
    return file && file->awaits_brick && file->fd == fd;
  });
  if (found == files_.end()) return fd;
  const OpenFilePtr file = found->lock();
  TRY(FdPtr opened, front::open_again(*graph(), FdPtr(fd)));
  reached("a file is opened again after a graph switch in which its bricks were unreachable");
  if (std::exchange(file->awaits_brick, false)) file->fd = std::move(opened);
  return file->fd;
}

void Process::hold_requests(Nanos until) {
  held_until_ = until;
  changed_.notify_all();
}

/// Unlike a mount, this waits for the requests in flight without a limit.
Result<Void> Process::move_files(Graph& next) {
  const Shield shield;
  is_switching_ = true;
  use_.wait_unused();
  Graph& old = *graph();
  old.catch_up();
  for (const std::weak_ptr<OpenFile>& known : files_) {
    const OpenFilePtr file = known.lock();
    if (!file || !file->fd) continue;
    if (file->awaits_brick) {
      file->fd = front::unopened_fd(next, *file->fd);
      continue;
    }
    reached("an open file moves to a new graph");
    std::vector<front::LockRecord> locks;
    if (file->lock) {
      reached("a lock moves to a new graph");
      locks.push_back(*file->lock);
    }
    front::Handover handover(old, next, sync_errors, log_);
    const Result<FdPtr> moved = handover.file(file->fd, false, locks);
    file->awaits_brick = handover.awaits_brick();
    file->fd = file->awaits_brick ? front::unopened_fd(next, *file->fd) : moved.value_or(FdPtr{});
    file->has_lost_writes |= handover.has_lost_writes();
  }
  front::keep_failed_changes(old, sync_errors);
  front::take_over_ledgers(old, next);
  is_switching_ = false;
  hold_requests(Nanos(0));
  return Void{};
}

}  // namespace ashlar::sim
