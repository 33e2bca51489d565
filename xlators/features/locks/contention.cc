// features/locks: notifies the holder of a lock that another request waits for, and revokes locks
// that are held too long.
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

constexpr Nanos revocation_period = std::chrono::seconds(1);

Event contention(const Gfid& gfid, const RangeDomain& domain, const RangeDomain::Lock& held) {
  const auto pid = static_cast<std::uint32_t>(held.holder.pid);
  return InodelkContention{.client = held.holder.client,
                           .gfid = gfid,
                           .flock = {.type = held.extent.is_write ? Flock::write : Flock::read,
                                     .start = held.extent.range.start,
                                     .len = held.extent.range.len(),
                                     .pid = pid,
                                     .lk_owner = held.holder.owner},
                           .pid = pid,
                           .domain = domain.name_for(held)};
}

Event contention(const Gfid& gfid, const NameDomain& domain, const NameDomain::Lock& held) {
  return EntrylkContention{.client = held.holder.client,
                           .gfid = gfid,
                           .type = static_cast<std::uint32_t>(held.extent.type),
                           .pid = static_cast<std::uint32_t>(held.holder.pid),
                           .name = held.extent.name,
                           .domain = domain.name_for(held)};
}

std::string_view kind_of(const RangeDomain&) { return "inode"; }
std::string_view kind_of(const NameDomain&) { return "entry"; }

}  // namespace

template <class Extent>
void Locks::collect_notices(const InodeLocks& locks, LockDomain<Extent>& domain,
                            const LockIn<Extent>& wanted, std::vector<Event>& notices) {
  if (!options_.notifies) return;
  const Nanos now = lane().now();
  for (auto& held : domain.granted) {
    if (!held.holder.client || !domain.are_in_conflict(held, wanted)) continue;
    const Nanos delay = std::chrono::seconds(options_.notice_delay.count);
    if (held.noticed_at && now - *held.noticed_at < delay) continue;
    held.noticed_at = now;
    notices.push_back(contention(locks.inode.gfid(), domain, held));
  }
}

void Locks::send(const std::vector<Event>& notices) {
  for (const Event& notice : notices) notify_parents(notice);
}

Result<Ipc::Reply> Locks::check_blocks_others(const ClientPtr& client) const {
  const auto is_its_own = [&](const auto& lock) {
    return is_same_client(lock.holder.client, client);
  };
  const auto has_wanted_lock = [&](const auto& domain) {
    return std::ranges::any_of(
        domain.granted, [&](const auto& lock) { return lock.noticed_at && is_its_own(lock); });
  };
  bool blocks = false;
  for (const InodePtr& inode : locked_) {
    const InodeLocks& locks = *find_locks(*inode);
    if (std::ranges::any_of(locks.posix.granted(), is_its_own) ||
        (locks.posix.delegation && is_its_own(*locks.posix.delegation)))
      return raise(Errno::busy);
    blocks = blocks || std::ranges::any_of(locks.range_domains, has_wanted_lock) ||
             std::ranges::any_of(locks.name_domains, has_wanted_lock);
  }
  if (!blocks) return raise(Errno::noent);
  return Ipc::Reply{};
}

template <class Extent>
bool Locks::revoke(const InodeLocks& locks, LockDomain<Extent>& domain,
                   const LockIn<Extent>& wanted) {
  const Nanos now = lane().now();
  const Nanos age_max = std::chrono::seconds(options_.revocation_age.count);
  const bool are_too_many =
      options_.waiting_max > 0 && domain.waiting.size() >= options_.waiting_max;
  if (!are_too_many && age_max == Nanos{0}) return false;
  Nanos oldest{0};
  const std::size_t granted = domain.drop_granted([&](const LockIn<Extent>& held) {
    if (!domain.are_in_conflict(held, wanted)) return false;
    const Nanos age = now - held.granted_at;
    if (!are_too_many && age <= age_max) return false;
    oldest = std::max(oldest, age);
    return true;
  });
  if (granted == 0) return false;
  std::size_t waiting = 0;
  if (options_.revokes_waiting)
    waiting = domain.drop_waiting(Errno::again, [](const auto&) { return true; });
  log_.warning(
      "Lock revocation [reason: {}; gfid: {}; domain: {}; age: {} sec] - {} locks revoked: {} "
      "granted & {} blocked locks cleared",
      are_too_many ? "max blocked" : "age", locks.inode.gfid().text(), domain.name,
      std::chrono::duration_cast<std::chrono::seconds>(oldest).count(), kind_of(domain), granted,
      waiting);
  return true;
}

template <class Extent>
void Locks::revoke_for_waiting(InodeLocks& locks) {
  bool has_revoked = false;
  for (auto& domain : locks.domains<Extent>()) {
    // Iterate over a copy, because a revocation may remove waiting requests.
    std::vector<LockIn<Extent>> waiting(domain.waiting.begin(), domain.waiting.end());
    for (const auto& lock : waiting)
      if (revoke(locks, domain, lock)) has_revoked = true;
  }
  if (has_revoked) serve_waiting<Extent>(locks);
}

/// Without this, a lock that gets too old while requests wait would stay until the next request.
void Locks::revoke_periodically() {
  while (options_.revocation_age.count > 0) {
    if (this_fiber::sleep_for(revocation_period) == Wake::canceled) break;
    for (const InodePtr& inode : locked_inodes()) {
      InodeLocks& locks = *find_locks(*inode);
      revoke_for_waiting<RangeExtent>(locks);
      revoke_for_waiting<NameExtent>(locks);
    }
  }
  revoker_runs_ = false;
}

template void Locks::collect_notices<RangeExtent>(const InodeLocks&, RangeDomain&,
                                                  const RangeDomain::Lock&, std::vector<Event>&);
template void Locks::collect_notices<NameExtent>(const InodeLocks&, NameDomain&,
                                                 const NameDomain::Lock&, std::vector<Event>&);
template bool Locks::revoke<RangeExtent>(const InodeLocks&, RangeDomain&, const RangeDomain::Lock&);
template bool Locks::revoke<NameExtent>(const InodeLocks&, NameDomain&, const NameDomain::Lock&);

}  // namespace ashlar::locks
