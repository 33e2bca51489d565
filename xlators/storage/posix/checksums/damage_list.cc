// Keeps the bad blocks of each file as sorted, disjoint ranges.
#include "xlators/storage/posix/checksums/damage_list.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ashlar::posix {

using bitrot::Blocks;

/// Takes `blocks` out of `ranges`, and returns how many of them were there.
std::uint64_t DamageList::cut(std::vector<Blocks>& ranges, Blocks blocks) {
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
  ranges_ += left.size() - ranges.size();
  ranges = std::move(left);
  return count;
}

bool DamageList::add(const Gfid& gfid, Blocks blocks) {
  const std::lock_guard lock(mutex_);
  if (ranges_ >= ranges_max || blocks.count() == 0) return false;
  std::vector<Blocks>& ranges = contents_.damage[gfid];
  const bool is_first = ranges.empty();
  contents_.found_blocks += blocks.count() - cut(ranges, blocks);
  for (const Blocks range : ranges) {
    if (range.end == blocks.first) blocks.first = range.first;
    if (range.first == blocks.end) blocks.end = range.end;
  }
  cut(ranges, blocks);
  ranges.insert(std::ranges::upper_bound(ranges, blocks.first, {}, &Blocks::first), blocks);
  ++ranges_;
  return is_first;
}

bool DamageList::remove(const Gfid& gfid, Blocks blocks, bool is_repair) {
  if (ranges_ == 0 || blocks.count() == 0) return false;
  const std::lock_guard lock(mutex_);
  const auto file = contents_.damage.find(gfid);
  if (file == contents_.damage.end()) return false;
  const std::uint64_t count = cut(file->second, blocks);
  if (is_repair) contents_.repaired_blocks += count;
  if (!file->second.empty()) return false;
  contents_.damage.erase(file);
  return true;
}

void DamageList::count_repair() {
  const std::lock_guard lock(mutex_);
  ++contents_.found_blocks;
  ++contents_.repaired_blocks;
}

std::vector<std::uint64_t> DamageList::find(const Gfid& gfid, Blocks blocks) const {
  std::vector<std::uint64_t> listed;
  if (ranges_ == 0 || blocks.count() == 0) return listed;
  const std::lock_guard lock(mutex_);
  const auto file = contents_.damage.find(gfid);
  if (file == contents_.damage.end()) return listed;
  for (const Blocks range : file->second)
    for (auto at = std::max(range.first, blocks.first); at < std::min(range.end, blocks.end); ++at)
      listed.push_back(at);
  return listed;
}

DamageList::Contents DamageList::contents() const {
  const std::lock_guard lock(mutex_);
  return contents_;
}

void DamageList::assign(Contents contents) {
  const std::lock_guard lock(mutex_);
  contents_ = std::move(contents);
  std::size_t count = 0;
  for (const auto& [gfid, ranges] : contents_.damage) count += ranges.size();
  ranges_ = count;
}

}  // namespace ashlar::posix
