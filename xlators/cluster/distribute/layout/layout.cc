// Parses, checks and assigns the hash ranges of a directory.
#include "xlators/cluster/distribute/layout/layout.h"

#include <algorithm>
#include <limits>
#include <numeric>

#include "protocol/encoding/big_endian.h"

namespace ashlar::distribute {
namespace {

constexpr std::size_t range_bytes = 16;
constexpr std::uint32_t last_place = std::numeric_limits<std::uint32_t>::max();

std::uint32_t big_endian_at(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint32_t>(from_big_endian(bytes.substr(at), 4));
}

/// Entries whose range counts, in the order of the ring.
std::vector<const Layout::Entry*> in_order(const std::vector<Layout::Entry>& entries) {
  std::vector<const Layout::Entry*> order;
  for (const auto& entry : entries)
    if (entry.presence == Presence::present && entry.range.takes_part()) order.push_back(&entry);
  std::ranges::sort(order, {}, [](const auto* entry) { return entry->range.start; });
  return order;
}

/// Unlike std::shuffle, gives the same result with every standard library.
void shuffle(std::vector<std::size_t>& order, std::uint64_t seed) {
  for (std::size_t count = order.size(); count > 1; --count) {
    seed = seed * 6364136223846793005 + 1442695040888963407;  // Knuth's congruential generator
    std::swap(order[count - 1], order[(seed >> 33) % count]);
  }
}

}  // namespace

std::optional<Range> Range::parse(std::string_view bytes) {
  if (bytes.size() != range_bytes) return std::nullopt;
  return Range{.commit = big_endian_at(bytes, 0),
               .type = big_endian_at(bytes, 4),
               .start = big_endian_at(bytes, 8),
               .stop = big_endian_at(bytes, 12)};
}

std::string Range::bytes() const {
  std::string out;
  for (const std::uint32_t field : {commit, type, start, stop}) out += to_big_endian(field, 4);
  return out;
}

std::optional<std::size_t> Layout::child_at(std::uint32_t place) const {
  for (std::size_t child = 0; child < entries_.size(); ++child)
    if (entries_[child].presence == Presence::present && entries_[child].range.contains(place))
      return child;
  return std::nullopt;
}

std::uint32_t Layout::commit() const {
  std::optional<std::uint32_t> common;
  for (const Entry& entry : entries_) {
    if (entry.presence != Presence::present) return Range::no_commit;
    if (common && *common != entry.range.commit) return Range::no_commit;
    common = entry.range.commit;
  }
  return common.value_or(Range::no_commit);
}

bool Layout::has(Presence presence) const {
  return std::ranges::any_of(entries_, [&](const Entry& e) { return e.presence == presence; });
}

Anomalies Layout::anomalies() const {
  Anomalies found;
  for (const Entry& entry : entries_) {
    found.missing += entry.presence == Presence::missing;
    found.down += entry.presence == Presence::down;
    found.failed += entry.presence == Presence::failed;
  }
  const auto order = in_order(entries_);
  if (order.empty()) {
    ++found.holes;
    return found;
  }
  std::uint64_t next = order.front()->range.start;
  for (const Entry* entry : order) {
    found.holes += entry->range.start > next;
    found.overlaps += entry->range.start < next;
    next = std::uint64_t{entry->range.stop} + 1;
  }
  if (order.front()->range.start != 0 || order.back()->range.stop != last_place) ++found.holes;
  return found;
}

void Layout::drop_ranges() {
  for (Entry& entry : entries_) {
    if (entry.presence == Presence::present) entry.presence = Presence::no_range;
    entry.range = {};
  }
}

void assign_ranges(Layout& layout, const Assignment& how) {
  const std::size_t count = layout.size();
  std::vector<std::size_t> order(count);
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {},
                    [&](std::size_t child) -> const std::string& { return how.names[child]; });
  if (how.is_shuffled) shuffle(order, how.start);
  const auto may_use = [&](std::size_t child, bool also_full) {
    const Presence presence = layout[child].presence;
    return presence == Presence::no_range || presence == Presence::missing ||
           presence == Presence::present || (also_full && presence == Presence::no_space);
  };
  const auto count_usable = [&](bool also_full) {
    return static_cast<std::size_t>(
        std::ranges::count_if(order, [&](auto child) { return may_use(child, also_full); }));
  };
  const bool uses_full = count_usable(false) == 0;
  const std::size_t usable = count_usable(uses_full);
  for (std::size_t child = 0; child < count; ++child) layout[child].range = {.commit = how.commit};
  if (usable == 0) return;
  const std::size_t wanted = how.spread > 0 ? std::min(how.spread, usable) : usable;

  // The first `wanted` subvolumes in name order determine the size of a range, even if other
  // subvolumes then get the ranges.
  std::uint64_t total = 0;
  bool is_weighted = !how.weights.empty();
  std::size_t summed = 0;
  for (const std::size_t child : order) {
    if (!is_weighted || summed == wanted) break;
    if (!may_use(child, uses_full)) continue;
    is_weighted = how.weights[child] != 0;
    total += how.weights[child];
    ++summed;
  }
  const double chunk = static_cast<double>(last_place) /
                       static_cast<double>(is_weighted ? total : std::uint64_t{wanted});
  std::uint64_t next = 0;
  std::size_t assigned = 0;
  for (std::size_t step = 0; step < count && assigned < wanted; ++step) {
    const std::size_t child = order[(how.start % count + step) % count];
    if (!may_use(child, uses_full) || (is_weighted && how.weights[child] == 0)) continue;
    const double weight = is_weighted ? static_cast<double>(how.weights[child]) : 1.0;
    const std::uint64_t size =
        std::max<std::uint64_t>(static_cast<std::uint64_t>(chunk * weight), 2);
    Range& range = layout[child].range;
    range.start = static_cast<std::uint32_t>(std::min<std::uint64_t>(next, last_place));
    range.stop = static_cast<std::uint32_t>(std::min<std::uint64_t>(next + size - 1, last_place));
    next += size;
    if (++assigned == wanted) range.stop = last_place;
  }
}

namespace {

std::int64_t overlap(const Range& a, const Range& b) {
  if (!a.takes_part() || !b.takes_part()) return 0;
  const std::int64_t first = std::max(a.start, b.start), last = std::min(a.stop, b.stop);
  return std::max<std::int64_t>(last - first + 1, 0);
}

/// The same subvolumes have the same ranges, whichever of them has which.
bool is_permutation(const Layout& a, const Layout& b) {
  std::vector<std::pair<std::uint32_t, std::uint32_t>> of_a, of_b;
  for (std::size_t child = 0; child < a.size(); ++child) {
    const Range &one = a[child].range, &other = b[child].range;
    if (one.takes_part() != other.takes_part()) return false;
    of_a.emplace_back(one.start, one.stop);
    of_b.emplace_back(other.start, other.stop);
  }
  return std::ranges::is_permutation(of_a, of_b);
}

}  // namespace

void keep_in_place(Layout& fresh, const Layout& old, const std::vector<std::size_t>& order) {
  if (is_permutation(fresh, old)) {
    for (const std::size_t child : order) {
      fresh[child].range.start = old[child].range.start;
      fresh[child].range.stop = old[child].range.stop;
    }
    return;
  }
  for (std::size_t i = 0; i < order.size(); ++i) {
    Range& one = fresh[order[i]].range;
    if (!one.takes_part()) continue;
    std::optional<std::size_t> best;
    std::int64_t best_gain = 0;
    for (std::size_t j = i + 1; j < order.size(); ++j) {
      const Range& other = fresh[order[j]].range;
      if (!other.takes_part()) continue;
      const Range &here = old[order[i]].range, &there = old[order[j]].range;
      const std::int64_t gain =
          overlap(one, there) + overlap(other, here) - overlap(one, here) - overlap(other, there);
      if (gain <= best_gain) continue;
      best = j;
      best_gain = gain;
    }
    if (best) std::swap(one, fresh[order[*best]].range);
  }
}

std::uint32_t weight_of(std::uint64_t block_bytes, std::uint64_t blocks) {
  constexpr std::uint64_t chunk_bytes = 1 << 20;
  if (block_bytes == 0 || blocks == 0) return 0;
  const std::uint64_t per_chunk = std::max<std::uint64_t>(chunk_bytes / block_bytes, 1);
  const std::uint64_t chunks = (blocks + per_chunk - 1) / per_chunk;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(chunks, last_place));
}

}  // namespace ashlar::distribute
