// Changes as few boundaries of a layout as possible.
//
// A subvolume can have only one range in a directory. A new subvolume can therefore take its share
// only from the ranges next to it, and only those can take over the range of a subvolume that
// leaves. The directory becomes uneven, but the volume stays even if different directories choose
// different neighbors. So each choice is the one with the lowest `cost`, which includes how uneven
// all directories planned so far would be together.
#include "xlators/cluster/distribute/layout/planner.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "xlators/cluster/distribute/child.h"

namespace ashlar::distribute {
namespace {

/// Limits on the width of a range after growth, as multiples of the subvolume's fair share.
constexpr double donor_width_min = 0.35, width_max = 4;
/// A directory with this part of the volume's files or bytes is too large for the others to make up
/// for it. With fewer files than the minimum, the hash cannot spread it evenly in any case.
constexpr double large_part = 0.5, large_files_min = 100;
/// Each directory counts as if it had this many more files, so that empty ones are balanced too.
constexpr double future_files = 4;
/// How many of the widest pairs of ranges are tried for a new subvolume.
constexpr std::size_t pairs_max = 12;
/// The terms of `cost`, relative to the unevenness of the directory itself. They were chosen with
/// the model in tests/unit/xlators/cluster/distribute/planner_test.cc.
constexpr double moving_cost = 50, uneven_files_cost = 20, uneven_bytes_cost = 2;
/// For bytes that move between old subvolumes, relative to the cost of uneven bytes.
constexpr double exchange_cost = 4;

/// The forecast of where the files of a leaving subvolume go starts from the assumption that this
/// part of them has been spread evenly. One early directory therefore does not dominate it.
constexpr double assumed_even_part = 0.05;

struct Segment {
  Child child = 0;
  std::uint64_t width = 0;
};
/// The ranges of a layout in ascending order. Their widths add up to `hash_values`.
using Segments = std::vector<Segment>;

double part_of_all(std::uint64_t width) { return static_cast<double>(width) / hash_values; }

/// A range of one value would count as empty.
std::uint64_t width_of(double part) {
  return std::max<std::uint64_t>(static_cast<std::uint64_t>(part * hash_values), 2);
}

bool is_near(double a, double b, double tolerance) {
  return std::abs(a - b) <= tolerance * std::max(a, b);
}

Load expected_between(const Histogram& files, std::uint64_t first, std::uint64_t end) {
  return files.between(first, end) + Load{.files = future_files} * part_of_all(end - first);
}

double bytes_in(const Histogram& files, const Range& range) {
  return range.takes_part() ? files.between(range.start, std::uint64_t{range.stop} + 1).bytes : 0;
}

class Planner {
 public:
  Planner(const Layout& old, const LayoutGoal& goal, const Histogram& files,
          const std::vector<Placed>& placed);
  std::optional<PlannedLayout> plan() const;

 private:
  bool is_usable(Child child) const { return goal_.subvolumes[child].is_usable; }
  bool is_new(Child child) const { return !old_[child].range.takes_part(); }
  bool is_large() const;
  bool is_proportional(const Segments& segments, double tolerance) const;
  bool has_good_width(const Segment& segment) const;
  bool can_stay() const;

  std::pair<std::uint64_t, std::uint64_t> kept_by(const Segment& segment,
                                                  std::uint64_t first) const;
  double moved_part(const Segments& segments) const;
  double cost(const Segments& segments) const;
  Segments cheapest(const std::vector<Segments>& choices) const;

  std::vector<Child> replace_leaving(Segments& segments) const;
  std::optional<Segments> without_leaving(Segments segments) const;
  bool has_room_for(const Segments& segments) const;
  std::optional<Segments> without_gap(Segments segments, std::size_t first) const;
  Segments with_added(const Segments& segments, Child child) const;
  std::vector<std::size_t> widest_pairs(const Segments& segments) const;
  std::uint64_t take(Segments& segments, std::size_t from, bool goes_up,
                     std::uint64_t wanted) const;
  Segments with_equal_ranges() const;
  Segments in_proportion(Segments segments) const;

  const Layout& old_;
  const LayoutGoal& goal_;
  const Histogram& files_;
  const std::vector<Placed>& placed_;
  /// By child: its weight as a part of the weight of all usable subvolumes.
  std::vector<double> share_;
  Segments before_;
  std::vector<Child> added_;  ///< Usable subvolumes without a range, the largest first.
};

Planner::Planner(const Layout& old, const LayoutGoal& goal, const Histogram& files,
                 const std::vector<Placed>& placed)
    : old_(old), goal_(goal), files_(files), placed_(placed) {
  const bool is_weighted =
      std::ranges::none_of(goal.subvolumes, [](const auto& one) { return one.weight == 0; });
  double total = 0;
  for (Child child = 0; child < old.size(); ++child) {
    share_.push_back(is_weighted ? goal.subvolumes[child].weight : 1);
    if (is_usable(child)) total += share_.back();
    const Range& range = old[child].range;
    if (!is_new(child))
      before_.push_back({child, std::uint64_t{range.stop} - range.start + 1});
    else if (is_usable(child))
      added_.push_back(child);
  }
  for (double& share : share_) share /= total;
  std::ranges::sort(before_, {}, [&](const Segment& one) { return old[one.child].range.start; });
  std::ranges::stable_sort(added_, std::greater{}, [&](Child child) { return share_[child]; });
}

std::optional<PlannedLayout> Planner::plan() const {
  if (can_stay()) return std::nullopt;
  Segments replaced = before_;
  const std::vector<Child> waiting = replace_leaving(replaced);
  std::optional<Segments> segments;
  bool lacked_room = false;
  if (!goal_.wants_equal_ranges && (waiting.empty() || !is_large())) {
    segments = without_leaving(replaced);
    lacked_room = !segments;
  }
  if (segments && !waiting.empty()) {
    for (const Child child : waiting) segments = with_added(*segments, child);
    if (!std::ranges::all_of(*segments, [&](const Segment& one) { return has_good_width(one); }))
      segments.reset();
  }
  if (!segments) segments = with_equal_ranges();
  Layout layout(old_.size());
  for (Child child = 0; child < layout.size(); ++child) layout[child].presence = Presence::present;
  std::uint64_t next = 0;
  for (const auto& [child, width] : *segments) {
    layout[child].range.start = static_cast<std::uint32_t>(next);
    next += width;
    layout[child].range.stop = static_cast<std::uint32_t>(next - 1);
  }
  return PlannedLayout{.layout = std::move(layout), .lacked_room = lacked_room};
}

bool Planner::is_large() const {
  if (goal_.is_large) return true;
  const Load here = files_.total();
  const auto is_much = [](double part, double all) { return all > 0 && part >= large_part * all; };
  return here.files >= large_files_min &&
         (is_much(here.files, goal_.volume.files) || is_much(here.bytes, goal_.volume.bytes));
}

bool Planner::is_proportional(const Segments& segments, double tolerance) const {
  return std::ranges::all_of(segments, [&](const Segment& one) {
    // The constant keeps rounding from mattering for a tiny subvolume.
    constexpr double slack = 1e-7;
    return is_near(part_of_all(one.width) + slack, share_[one.child] + slack, tolerance);
  });
}

/// A tiny new subvolume gets too little if the ranges before it have left nothing to take.
bool Planner::has_good_width(const Segment& segment) const {
  return segment.width >= width_of(0) &&
         segment.width <= width_of(width_max * share_[segment.child]);
}

bool Planner::can_stay() const {
  const auto is_leaving = [&](const Segment& one) { return !is_usable(one.child); };
  if (!added_.empty() || std::ranges::any_of(before_, is_leaving)) return false;
  // Some file systems report a size that varies with their use.
  return !goal_.wants_equal_ranges || is_proportional(before_, 0.02);
}

/// The hash values that the subvolume keeps if its range begins at `first`, as [first, end).
std::pair<std::uint64_t, std::uint64_t> Planner::kept_by(const Segment& segment,
                                                         std::uint64_t first) const {
  if (is_new(segment.child)) return {0, 0};
  const Range& range = old_[segment.child].range;
  const std::uint64_t from = std::max<std::uint64_t>(first, range.start);
  return {from, std::max(from, std::min(first + segment.width, std::uint64_t{range.stop} + 1))};
}

/// The part of all hash values that would change its subvolume.
double Planner::moved_part(const Segments& segments) const {
  std::uint64_t first = 0, kept = 0;
  for (const Segment& segment : segments) {
    const auto [from, end] = kept_by(segment, first);
    kept += end - from;
    first += segment.width;
  }
  return 1 - part_of_all(kept);
}

/// Unevenness is the sum of the squared deviations from the fair shares, each divided by its share.
double Planner::cost(const Segments& segments) const {
  const Load here = expected_between(files_, 0, hash_values);
  Load all = here;
  for (const Placed& one : placed_) all = all + one.held;
  double directory = 0, bytes_to_old = 0;
  Load volume;
  std::uint64_t first = 0;
  for (const auto& [child, width] : segments) {
    const Load own = expected_between(files_, first, first + width),
               held = placed_[child].held + own;
    const auto [from, end] = kept_by({child, width}, first);
    if (!is_new(child)) bytes_to_old += own.bytes - files_.between(from, end).bytes;
    first += width;
    if (!is_usable(child)) continue;
    const double share = share_[child];
    const auto deviation = [&](double part) { return (part - share) * (part - share) / share; };
    directory += deviation(part_of_all(width));
    volume.files += deviation(held.files / all.files);
    if (all.bytes > 0) volume.bytes += deviation(held.bytes / all.bytes);
  }
  // A large file must not move between old subvolumes merely to improve the balance.
  if (all.bytes > 0) volume.bytes += exchange_cost * bytes_to_old / all.bytes;
  // A choice changes the volume's unevenness in proportion to the directory's part of the volume.
  // Without this factor, small directories would do nothing for the balance.
  const double scale = all.files / here.files;
  return directory + moving_cost * moved_part(segments) +
         scale * (uneven_files_cost * volume.files + uneven_bytes_cost * volume.bytes);
}

Segments Planner::cheapest(const std::vector<Segments>& choices) const {
  std::vector<double> costs;
  costs.reserve(choices.size());
  for (const Segments& choice : choices) costs.push_back(cost(choice));
  return choices[static_cast<std::size_t>(std::ranges::min_element(costs) - costs.begin())];
}

/// Gives the range of each leaving subvolume to a new one of about its size, if there is one.
/// Returns the other new subvolumes.
std::vector<Child> Planner::replace_leaving(Segments& segments) const {
  std::vector<Child> waiting = added_;
  for (Segment& segment : segments) {
    if (is_usable(segment.child)) continue;
    const auto heir = std::ranges::find_if(
        waiting, [&](Child child) { return is_near(share_[child], share_[segment.child], 0.2); });
    if (heir == waiting.end()) continue;
    segment.child = *heir;
    waiting.erase(heir);
  }
  return waiting;
}

/// Returns nothing if the neighbors of a leaving subvolume cannot take over its range.
std::optional<Segments> Planner::without_leaving(Segments segments) const {
  std::optional<Segments> left = std::move(segments);
  for (std::size_t i = 0; left && i < left->size(); ++i)
    if (!is_usable((*left)[i].child)) left = without_gap(*left, i);
  return left;
}

/// Gives the run of unusable ranges that begins at `first` to the ranges on both sides of it.
std::optional<Segments> Planner::without_gap(Segments segments, std::size_t first) const {
  std::uint64_t gap = 0;
  while (first < segments.size() && !is_usable(segments[first].child)) {
    gap += segments[first].width;
    segments.erase(segments.begin() + static_cast<std::ptrdiff_t>(first));
  }
  if (segments.empty()) return std::nullopt;
  const std::size_t lower = first > 0 ? first - 1 : 0, upper = std::min(first, segments.size() - 1);
  std::vector<Segments> choices;
  for (std::uint64_t quarters = 0; quarters <= 4; ++quarters) {
    Segments choice = segments;
    choice[lower].width += gap * quarters / 4;
    choice[upper].width += gap - gap * quarters / 4;
    if (has_room_for(choice)) choices.push_back(std::move(choice));
  }
  if (choices.empty()) return std::nullopt;
  return cheapest(choices);
}

/// Whether each subvolume has room for what it gains here, and for its likely part of all that the
/// leaving subvolumes still hold. Free space alone does not tell, because layouts can be written
/// long before their files migrate. That part is extrapolated from the directories so far.
bool Planner::has_room_for(const Segments& segments) const {
  std::vector<double> here(old_.size());
  std::uint64_t first = 0;
  for (const auto& [child, width] : segments) {
    here[child] = files_.between(first, first + width).bytes - bytes_in(files_, old_[child].range);
    first += width;
  }
  double leaving = 0, gained = 0;
  for (Child child = 0; child < old_.size(); ++child) {
    if (is_usable(child))
      gained += placed_[child].gained_bytes + here[child];
    else
      leaving += goal_.subvolumes[child].used_bytes;
  }
  const double assumed = assumed_even_part * leaving;
  return std::ranges::all_of(segments, [&](const Segment& one) {
    const Child child = one.child;
    if (here[child] < 1) return true;
    const double part = (placed_[child].gained_bytes + here[child] + assumed * share_[child]) /
                        (std::max(gained, here[child]) + assumed);
    const double room = goal_.subvolumes[child].room_bytes;
    // Equal ranges would not help a subvolume that gets only about its fair share.
    return here[child] <= room && (part * leaving <= room || part <= 1.1 * share_[child]);
  });
}

Segments Planner::with_added(const Segments& segments, Child child) const {
  const std::uint64_t wanted = width_of(share_[child]);
  std::vector<Segments> choices;
  for (const std::size_t position : widest_pairs(segments)) {
    for (std::uint64_t quarters = 0; quarters <= 4; ++quarters) {
      Segments& choice = choices.emplace_back(segments);
      choice.insert(choice.begin() + static_cast<std::ptrdiff_t>(position), Segment{child, 0});
      std::uint64_t taken = take(choice, position, false, wanted * quarters / 4);
      taken += take(choice, position, true, wanted - taken);
      taken += take(choice, position, false, wanted - taken);
      choice[position].width = taken;
    }
  }
  return cheapest(choices);
}

/// The positions for a new range whose neighbors exceed their fair shares the most. Position i lies
/// before segment i.
std::vector<std::size_t> Planner::widest_pairs(const Segments& segments) const {
  const std::size_t count = segments.size() + 1;
  std::vector<long> excess(count);
  for (std::size_t i = 0; i < segments.size(); ++i) {
    // The rounding lets the seed decide between ranges that differ by a few values.
    const long own =
        std::lround((part_of_all(segments[i].width) - share_[segments[i].child]) * 1e4);
    excess[i] += own;
    excess[i + 1] += own;
  }
  std::vector<std::size_t> positions(count);
  for (std::size_t i = 0; i < count; ++i) positions[i] = (goal_.seed + i) % count;
  std::ranges::stable_sort(positions, std::greater{}, [&](std::size_t i) { return excess[i]; });
  positions.resize(std::min(count, pairs_max));
  return positions;
}

/// Narrows the ranges on one side of segment `from`, the nearest first, and returns how much they
/// gave. A new subvolume gives nothing; its range only shifts, which moves no more files.
std::uint64_t Planner::take(Segments& segments, std::size_t from, bool goes_up,
                            std::uint64_t wanted) const {
  std::uint64_t taken = 0;
  const std::size_t donors = goes_up ? segments.size() - from - 1 : from;
  for (std::size_t distance = 1; distance <= donors && taken < wanted; ++distance) {
    Segment& donor = segments[goes_up ? from + distance : from - distance];
    const std::uint64_t kept =
        width_of((is_new(donor.child) ? 1 : donor_width_min) * share_[donor.child]);
    const std::uint64_t given = std::min(wanted - taken, donor.width - std::min(donor.width, kept));
    donor.width -= given;
    taken += given;
  }
  return taken;
}

/// Keeps the order of the old ranges, and inserts each new one where the fewest files move.
Segments Planner::with_equal_ranges() const {
  Segments segments = before_;
  std::erase_if(segments, [&](const Segment& one) { return !is_usable(one.child); });
  for (const Child child : added_) {
    Segments best;
    for (std::size_t position = 0; position <= segments.size(); ++position) {
      Segments choice = segments;
      choice.insert(choice.begin() + static_cast<std::ptrdiff_t>(position), Segment{child, 0});
      choice = in_proportion(std::move(choice));
      if (best.empty() || moved_part(choice) < moved_part(best)) best = std::move(choice);
    }
    segments = std::move(best);
  }
  return in_proportion(std::move(segments));
}

Segments Planner::in_proportion(Segments segments) const {
  double total = 0;
  for (const Segment& one : segments) total += share_[one.child];
  std::uint64_t sum = 0;
  for (Segment& one : segments) sum += one.width = width_of(share_[one.child] / total);
  Segment& widest = *std::ranges::max_element(segments, {}, &Segment::width);
  widest.width = widest.width + hash_values - sum;
  return segments;
}

}  // namespace

std::optional<PlannedLayout> plan_ranges(const Layout& old, const LayoutGoal& goal,
                                         const Histogram& files,
                                         const std::vector<Placed>& placed) {
  if (std::ranges::none_of(goal.subvolumes, &LayoutGoal::Subvolume::is_usable)) return std::nullopt;
  return Planner(old, goal, files, placed).plan();
}

void add_placed(std::vector<Placed>& placed, const Layout& old, const Layout& fresh,
                const Histogram& files) {
  for (Child child = 0; child < fresh.size(); ++child) {
    const Range& range = fresh[child].range;
    if (!range.takes_part()) continue;
    Placed& sum = placed[child];
    sum.held = sum.held + expected_between(files, range.start, std::uint64_t{range.stop} + 1);
    sum.gained_bytes += bytes_in(files, range) - bytes_in(files, old[child].range);
  }
}

}  // namespace ashlar::distribute
