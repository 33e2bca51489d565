// features/locks: the statedump, in GlusterFS's format.
#include <fmt/format.h>

#include <ctime>

#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

/// Turns lane time into time of day.
class Clock {
 public:
  explicit Clock(const Lane& lane) : now_(lane.now()), wall_s_(lane.wall_time().sec) {}
  std::string text(Nanos lane_time) const {
    const std::time_t seconds =
        wall_s_ - std::chrono::duration_cast<std::chrono::seconds>(now_ - lane_time).count();
    std::tm parts{};
    ::gmtime_r(&seconds, &parts);
    char text[32];
    const std::size_t size = std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S +0000", &parts);
    return std::string(text, size);
  }

 private:
  const Nanos now_;
  const std::int64_t wall_s_;
};

std::string holder_text(const Holder& holder) {
  const Client* client = holder.client.get();
  return fmt::format("pid = {}, owner={}, client={}, connection-id={}",
                     static_cast<std::uint64_t>(static_cast<std::int64_t>(holder.pid)),
                     holder.owner.hex(), fmt::ptr(client),
                     client ? holder.client->uid() : "(null)");
}

std::string range_text(bool is_write, const ByteRange& range) {
  return fmt::format("type={}, whence=0, start={}, len={}", is_write ? "WRITE" : "READ",
                     range.start, range.len());
}

std::string extent_text(const RangeExtent& extent) {
  return range_text(extent.is_write, extent.range);
}
std::string extent_text(const NameExtent& extent) {
  return fmt::format("type={} on basename={}",
                     extent.type == EntrylkType::write ? "ENTRYLK_WRLCK" : "ENTRYLK_RDLCK",
                     extent.name.empty() ? "(null)" : extent.name);
}

std::string times_text(const Clock& clock, Nanos asked_at, Nanos granted_at, bool is_granted) {
  if (!is_granted) return "blocked at " + clock.text(asked_at);
  if (granted_at == asked_at) return "granted at " + clock.text(granted_at);
  return "blocked at " + clock.text(asked_at) + ", granted at " + clock.text(granted_at);
}

template <class Domains>
void dump_domains(StateDump& out, const Clock& clock, std::string_view key,
                  const Domains& domains) {
  for (const auto& domain : domains) {
    out.value("lock-dump.domain.domain", domain.name);
    int number = 0;
    for (const auto* list : {&domain.granted, &domain.waiting}) {
      const bool is_granted = list == &domain.granted;
      for (const auto& lock : *list)
        out.line(fmt::format("{}[{}]({})={}, {}, {}", key, number++,
                             is_granted ? "ACTIVE" : "BLOCKED", extent_text(lock.extent),
                             holder_text(lock.holder),
                             times_text(clock, lock.asked_at, lock.granted_at, is_granted)));
    }
  }
}

void dump_posix(StateDump& out, const Clock& clock, const PosixLocks& locks) {
  int number = 0;
  const auto dump = [&](const PosixLock& lock, bool is_granted) {
    out.line(fmt::format("posixlk.posixlk[{}]({})={}, {}, {}", number++,
                         is_granted ? "ACTIVE" : "BLOCKED", range_text(lock.is_write, lock.range),
                         holder_text(lock.holder),
                         times_text(clock, lock.asked_at, lock.granted_at, is_granted)));
  };
  if (locks.delegation) {
    out.value("posixlk-delegated", 1);
    dump(*locks.delegation, true);
  }
  for (const PosixLock& lock : locks.granted()) dump(lock, true);
  for (const PosixLocks::Request& request : locks.waiting()) dump(request.lock, false);
}

}  // namespace

void Locks::dump(StateDump& out) const {
  const Clock clock(lane());
  for (const InodePtr& inode : locked_) {
    InodeLocks& locks = *find_locks(*inode);
    out.section("xlator.features.locks." + name() + ".inode");
    out.value("path", inode->is_root() ? "/" : "<gfid:" + inode->gfid().text() + ">");
    out.value("mandatory", locks.is_enforced.value_or(false) ? 1 : 0);
    if (const std::size_t count = locks.count<NameExtent>(); count > 0) {
      out.value("entrylk-count", count);
      dump_domains(out, clock, "xlator.feature.locks.lock-dump.domain.entrylk.entrylk",
                   locks.name_domains);
    }
    if (const std::size_t count = locks.count<RangeExtent>(); count > 0) {
      out.value("inodelk-count", count);
      dump_domains(out, clock, "inodelk.inodelk", locks.range_domains);
    }
    if (!locks.posix.empty()) {
      out.value("posixlk-count", locks.posix.count());
      dump_posix(out, clock, locks.posix);
    }
    out.value("removes_pending", locks.removals);
  }
}

}  // namespace ashlar::locks
