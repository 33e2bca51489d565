// Records the POSIX locks that end, and searches them for a conflict with a reclaimed lock.
#include "xlators/features/locks/lock_history.h"

#include <algorithm>
#include <ranges>

namespace ashlar::locks {
namespace {

/// True if `lock` excludes everything on its bytes that `other` would exclude there.
bool is_as_strong(const LockSummary& lock, const LockSummary& other) {
  return lock.is_write || !other.is_write;
}

/// True if no search can reach `older` any more, because `newer` decides it first.
bool supersedes(const LockSummary& newer, const LockSummary& older) {
  return newer.range.start <= older.range.start && older.range.end <= newer.range.end &&
         (newer.is_write || (newer.owner == older.owner && !older.is_write));
}

void subtract(std::vector<ByteRange>& ranges, const ByteRange& cut) {
  std::vector<ByteRange> rest;
  for (const ByteRange& range : ranges) {
    if (range.start < cut.start) rest.push_back({range.start, std::min(range.end, cut.start - 1)});
    if (range.end > cut.end) rest.push_back({std::max(range.start, cut.end + 1), range.end});
  }
  ranges = std::move(rest);
}

}  // namespace

LockHistory::File& LockHistory::use(const Gfid& gfid) {
  const auto [place, is_new] = places_.try_emplace(gfid);
  if (is_new) {
    place->second = files_.insert(files_.end(), {.gfid = gfid, .has_gap = has_forgotten_files_});
    ++size_;
  } else {
    files_.splice(files_.end(), files_, place->second);
  }
  while (size_ > locks_max) {
    size_ -= 1 + files_.front().ended.size();
    places_.erase(files_.front().gfid);
    files_.pop_front();
    has_forgotten_files_ = true;
  }
  return files_.back();
}

void LockHistory::add(const Gfid& gfid, const LockSummary& ended) {
  File& file = use(gfid);
  size_ -= std::erase_if(file.ended, [&](const auto& older) { return supersedes(ended, older); });
  if (file.ended.size() == locks_of_file_max) {
    file.ended.erase(file.ended.begin());
    file.has_gap = true;
    --size_;
  }
  file.ended.push_back(ended);
  ++size_;
}

void LockHistory::add_gap(const Gfid& gfid) { use(gfid).has_gap = true; }

bool LockHistory::allows_reclaim(const Gfid& gfid, const LockSummary& wanted,
                                 const std::vector<LockSummary>& held, bool needs_record) const {
  std::vector<ByteRange> unproven = {wanted.range};
  for (const LockSummary& lock : held)
    if (is_as_strong(lock, wanted)) subtract(unproven, lock.range);
  const auto place = places_.find(gfid);
  if (place == places_.end()) return unproven.empty() || !(has_forgotten_files_ || needs_record);
  const File& file = *place->second;
  for (const LockSummary& lock : file.ended | std::views::reverse) {
    const auto overlaps = [&](const ByteRange& range) { return range.overlaps(lock.range); };
    if (std::ranges::none_of(unproven, overlaps)) continue;
    if (lock.is_delegation) return lock.claimant == wanted.claimant;
    if (lock.owner != wanted.owner) {
      if (lock.is_write || wanted.is_write) return false;
    } else if (is_as_strong(lock, wanted)) {
      subtract(unproven, lock.range);
    }
  }
  return unproven.empty() || !(file.has_gap || needs_record);
}

}  // namespace ashlar::locks
