// Conflict checks, splitting and merging of POSIX locks.
#include "xlators/features/locks/posix_locks.h"

#include <algorithm>

#include "core/runtime/invariant.h"
#include "protocol/cluster/mapping_lock.h"

namespace ashlar::locks {
namespace {

bool can_merge(const PosixLock& a, const PosixLock& b) {
  return a.is_write == b.is_write && a.is_mandatory == b.is_mandatory &&
         a.fd_number == b.fd_number && a.range.touches(b.range) &&
         is_same_holder(a.holder, b.holder);
}

/// A reclaim is exempt, because two mounts may both have held locks before one used its mapping.
bool is_excluded_by_mapping(const PosixLock& held, const PosixLock& wanted) {
  return held.range.start == mapping_lock::offset && held.holder.owner == mapping_lock::owner() &&
         held.claimant != 0 && held.claimant != wanted.claimant &&
         !is_same_client(held.holder.client, wanted.holder.client) && !wanted.is_reclaim;
}

}  // namespace

bool PosixLocks::are_in_conflict(const PosixLock& a, const PosixLock& b) {
  return (a.is_write || b.is_write) && a.range.overlaps(b.range) &&
         !is_same_holder(a.holder, b.holder);
}

bool PosixLocks::has_mandatory() const {
  return std::ranges::any_of(granted_, &PosixLock::is_mandatory);
}

const PosixLock* PosixLocks::conflict(const PosixLock& wanted) const {
  for (const PosixLock& held : granted_)
    if (are_in_conflict(held, wanted) || is_excluded_by_mapping(held, wanted)) return &held;
  if (delegation && !(delegation->is_kept() && delegation->claimant == wanted.claimant))
    return &*delegation;
  return nullptr;
}

const PosixLock* PosixLocks::io_conflict(const PosixLock& io) const {
  for (const PosixLock& held : granted_)
    if (held.is_mandatory && are_in_conflict(held, io)) return &held;
  return nullptr;
}

bool PosixLocks::covers(const PosixLock& io) const {
  std::vector<ByteRange> own;
  for (const PosixLock& held : granted_)
    if (is_same_holder(held.holder, io.holder)) own.push_back(held.range);
  std::ranges::sort(own, {}, &ByteRange::start);
  std::int64_t from = io.range.start;
  for (const ByteRange& range : own) {
    if (range.start > from) return false;
    if (range.end >= io.range.end) return true;
    from = std::max(from, range.end + 1);
  }
  return false;
}

bool PosixLocks::has_lock_of_fd(std::uint64_t fd_number) const {
  return std::ranges::any_of(granted_,
                             [&](const PosixLock& held) { return held.fd_number == fd_number; });
}

void PosixLocks::set(const PosixLock& lock) {
  invariant(0 <= lock.range.start && lock.range.start <= lock.range.end,
            "a granted lock has a valid range");
  const auto earlier = std::ssize(ended_);
  clear(lock.holder, lock.range);
  // A lock that is requested again has not ended.
  const auto goes_on = [&](const LockSummary& old) { return old.is_write == lock.is_write; };
  ended_.erase(std::remove_if(ended_.begin() + earlier, ended_.end(), goes_on), ended_.end());
  PosixLock grown = lock;
  std::erase_if(granted_, [&](const PosixLock& held) {
    invariant(!held.range.overlaps(lock.range) || !is_same_holder(held.holder, lock.holder),
              "a holder has at most one lock on a byte");
    if (!can_merge(held, lock)) return false;
    grown.range.start = std::min(grown.range.start, held.range.start);
    grown.range.end = std::max(grown.range.end, held.range.end);
    return true;
  });
  granted_.push_back(std::move(grown));
}

void PosixLocks::clear(const Holder& holder, const ByteRange& range) {
  std::vector<PosixLock> right_parts;
  std::erase_if(granted_, [&](PosixLock& held) {
    if (!held.range.overlaps(range) || !is_same_holder(held.holder, holder)) return false;
    ended_.emplace_back(held.summary()).range = {std::max(held.range.start, range.start),
                                                 std::min(held.range.end, range.end)};
    if (held.range.end > range.end) {
      right_parts.push_back(held);
      right_parts.back().range.start = range.end + 1;
    }
    if (held.range.start >= range.start) return true;
    held.range.end = range.start - 1;
    return false;
  });
  std::ranges::move(right_parts, std::back_inserter(granted_));
}

void PosixLocks::grant_waiting(Nanos now) {
  for (auto place = waiting_.begin(); place != waiting_.end();) {
    auto request = place++;
    if (request->is_io) {
      if (io_conflict(request->lock)) continue;
    } else {
      if (conflict(request->lock)) continue;
      request->lock.granted_at = now;
      set(request->lock);
    }
    Ticket* ticket = request->ticket;
    waiting_.erase(request);
    ticket->complete(Errno::ok);
  }
}

}  // namespace ashlar::locks
