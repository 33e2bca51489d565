// Keeps the bad blocks of each file as sorted, disjoint ranges.
#include "xlators/storage/posix/checksums/damage_list.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace ashlar::posix {

using bitrot::Blocks;

namespace {

constexpr std::array all_faults{BlockFault::unreadable, BlockFault::suspect, BlockFault::corrupt};

/// Takes `blocks` out of `ranges`, and returns how many of them were there.
std::uint64_t cut_range(std::vector<Blocks>& ranges, Blocks blocks) {
  std::vector<Blocks> left;
  std::uint64_t count = 0;
  for (const Blocks range : ranges) {
    count += range.count();
    for (const Blocks part : {Blocks{range.first, std::min(range.end, blocks.first)},
                              Blocks{std::max(range.first, blocks.end), range.end}}) {
      if (part.count() > 0) left.push_back(part);
      count -= part.count();
    }
  }
  ranges = std::move(left);
  return count;
}

/// `blocks` must not overlap `ranges`.
void merge_range(std::vector<Blocks>& ranges, Blocks blocks) {
  auto next = std::ranges::upper_bound(ranges, blocks.first, {}, &Blocks::first);
  if (next != ranges.end() && next->first == blocks.end) {
    blocks.end = next->end;
    next = ranges.erase(next);
  }
  if (next != ranges.begin() && std::prev(next)->end == blocks.first)
    std::prev(next)->end = blocks.end;
  else
    ranges.insert(next, blocks);
}

/// Returns the parts of `blocks` that `damage` has for the file.
std::vector<Blocks> ranges_within(const bitrot::Damage& damage, const Gfid& gfid, Blocks blocks) {
  std::vector<Blocks> parts;
  const auto file = damage.find(gfid);
  if (file == damage.end()) return parts;
  for (const Blocks range : file->second)
    if (range.overlaps(blocks))
      parts.push_back({std::max(range.first, blocks.first), std::min(range.end, blocks.end)});
  return parts;
}

}  // namespace

bool DamageList::has(const Gfid& gfid) const {
  return std::ranges::any_of(lists_, [&](const auto& list) { return list.contains(gfid); });
}

/// Returns how many of `blocks` had this fault.
std::uint64_t DamageList::erase(BlockFault fault, const Gfid& gfid, Blocks blocks) {
  const auto file = list_of(fault).find(gfid);
  if (file == list_of(fault).end()) return 0;
  const std::size_t before = file->second.size();
  const std::uint64_t count = cut_range(file->second, blocks);
  ranges_ += file->second.size() - before;
  if (file->second.empty()) list_of(fault).erase(file);
  return count;
}

/// Readers test `ranges_` without the mutex, so a block that changes its fault is inserted before
/// it is erased.
void DamageList::insert(BlockFault fault, const Gfid& gfid, Blocks blocks) {
  std::vector<Blocks>& ranges = list_of(fault)[gfid];
  const std::size_t before = ranges.size();
  cut_range(ranges, blocks);
  merge_range(ranges, blocks);
  ranges_ += ranges.size() - before;
}

bool DamageList::add(const Gfid& gfid, Blocks blocks, BlockFault fault) {
  const std::lock_guard lock(mutex_);
  if (ranges_ >= ranges_max || blocks.count() == 0) return false;
  const bool is_first = !has(gfid);
  std::vector<Blocks> added{blocks};
  for (const BlockFault other : all_faults)
    if (other >= fault)
      for (const Blocks range : ranges_within(list_of(other), gfid, blocks))
        cut_range(added, range);
  for (const Blocks range : added) {
    insert(fault, gfid, range);
    found_blocks_ += range.count();
    for (const BlockFault other : all_faults)
      if (other < fault) found_blocks_ -= erase(other, gfid, range);
  }
  if (fault == BlockFault::suspect && !added.empty()) has_new_suspects_ = true;
  return is_first;
}

bool DamageList::remove(const Gfid& gfid, Blocks blocks, bool is_repair) {
  if (ranges_ == 0 || blocks.count() == 0) return false;
  const std::lock_guard lock(mutex_);
  if (!has(gfid)) return false;
  for (const BlockFault fault : all_faults) {
    const std::uint64_t count = erase(fault, gfid, blocks);
    if (is_repair) repaired_blocks_ += count;
    if (count > 0 && fault != BlockFault::unreadable) has_removal_ = true;
  }
  return !has(gfid);
}

void DamageList::count_repair() {
  const std::lock_guard lock(mutex_);
  ++found_blocks_;
  ++repaired_blocks_;
}

std::vector<std::uint64_t> DamageList::find(const Gfid& gfid, Blocks blocks) const {
  std::vector<std::uint64_t> listed;
  if (ranges_ == 0 || blocks.count() == 0) return listed;
  const std::lock_guard lock(mutex_);
  for (const BlockFault fault : {BlockFault::suspect, BlockFault::corrupt})
    for (const Blocks range : ranges_within(list_of(fault), gfid, blocks))
      for (std::uint64_t at = range.first; at < range.end; ++at) listed.push_back(at);
  std::ranges::sort(listed);
  return listed;
}

bitrot::Damage DamageList::take_suspects() {
  if (!has_new_suspects_ || !has_new_suspects_.exchange(false)) return {};
  const std::lock_guard lock(mutex_);
  return list_of(BlockFault::suspect);
}

void DamageList::confirm(const Gfid& gfid, Blocks blocks) {
  const std::lock_guard lock(mutex_);
  for (const Blocks range : ranges_within(list_of(BlockFault::suspect), gfid, blocks)) {
    insert(BlockFault::corrupt, gfid, range);
    erase(BlockFault::suspect, gfid, range);
  }
}

void DamageList::remove_suspects(const Gfid& gfid) {
  const std::lock_guard lock(mutex_);
  const std::uint64_t count = erase(BlockFault::suspect, gfid, {});
  found_blocks_ -= count;
  if (count > 0) has_removal_ = true;
}

DamageList::Contents DamageList::contents() const {
  const std::lock_guard lock(mutex_);
  Contents contents{.damage = list_of(BlockFault::corrupt),
                    .unreadable = list_of(BlockFault::unreadable),
                    .found_blocks = found_blocks_,
                    .repaired_blocks = repaired_blocks_};
  for (const BlockFault fault : {BlockFault::unreadable, BlockFault::suspect})
    for (const auto& [gfid, ranges] : list_of(fault))
      for (const Blocks range : ranges) merge_range(contents.damage[gfid], range);
  return contents;
}

void DamageList::assign(const Contents& contents) {
  const std::lock_guard lock(mutex_);
  lists_ = {};
  list_of(BlockFault::corrupt) = contents.damage;
  std::size_t count = 0;
  for (const auto& [gfid, ranges] : contents.damage) count += ranges.size();
  ranges_ = count;
  for (const auto& [gfid, ranges] : contents.unreadable)
    for (const Blocks range : ranges) {
      insert(BlockFault::unreadable, gfid, range);
      erase(BlockFault::corrupt, gfid, range);
    }
  found_blocks_ = contents.found_blocks;
  repaired_blocks_ = contents.repaired_blocks;
}

}  // namespace ashlar::posix
