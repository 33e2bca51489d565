// Counts the bricks of each set by host and by failure domain, and searches for a safe order.
#include "glusterd/commands/checks/failure_domains.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <strings.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "glusterd/state/apply.h"
#include "glusterd/state/write_quorum.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The search for a safe order takes quadratic time, and does not suspend.
constexpr std::size_t reordered_bricks_max = 512;

bool is_listed(const std::vector<Brick>& bricks, const Brick& brick) {
  return std::ranges::any_of(
      bricks, [&](const Brick& one) { return one.path == brick.path && one.host == brick.host; });
}

/// The rack or zone of the brick's node, or its UUID if the failure domain is the host. Earlier
/// releases accepted labels that differ only in case; they name the same place.
std::string domain_of(const ClusterState& state, const Brick& brick) {
  const std::string kind = failure_domain(state);
  if (kind == "host") return brick.node.text();
  const NodeSettings node = state.settings.of_node(brick.node);
  const auto label_of = [&](const NodeSettings& one) -> const std::string& {
    return kind == "rack" ? one.rack : one.zone;
  };
  for (const auto& [uuid, other] : state.settings.nodes)
    if (::strcasecmp(label_of(other).c_str(), label_of(node).c_str()) == 0) return label_of(other);
  return "";
}

/// How many bricks a set can lose and stay writable with a majority, but at least 1.
std::size_t bricks_per_domain(const Volume& volume) {
  const auto size = static_cast<std::int64_t>(set_size(volume));
  const std::int64_t needed = std::max(write_quorum(volume), size / 2 + 1);
  return static_cast<std::size_t>(std::max<std::int64_t>(size - needed, 1));
}

/// An order of a volume's bricks, with hosts and domains as numbers.
class BrickOrder {
 public:
  /// Only the bricks in `fresh` may move.
  BrickOrder(const ClusterState& state, const Volume& volume, const std::vector<Brick>& fresh)
      : size_(set_size(volume)), per_domain_(bricks_per_domain(volume)) {
    std::map<std::string, std::size_t> numbers;
    const auto number = [&](const std::string& name) {
      return numbers.try_emplace(name, numbers.size()).first->second;
    };
    for (const Brick& brick : volume.bricks) {
      if (is_listed(fresh, brick)) movable_.push_back(places_.size());
      places_.push_back({.name = brick_name(brick),
                         .host = number(brick.node.text()),
                         .domain = number(domain_of(state, brick)),
                         .is_arbiter = is_arbiter(volume, brick)});
    }
  }

  /// How many bricks are too many for their host or domain, in the set that contains `place`.
  std::size_t excess(std::size_t place) const {
    const std::size_t first = place - place % size_;
    std::size_t count = 0;
    for (std::size_t i = first; i < first + size_; ++i) {
      std::size_t on_host = 0, in_domain = 0;
      for (std::size_t j = first; j < i; ++j) {
        if (places_[j].host == places_[i].host) ++on_host;
        if (places_[j].domain == places_[i].domain) ++in_domain;
      }
      if (on_host > 0) ++count;
      if (in_domain >= per_domain_) ++count;
    }
    return count;
  }

  /// Swaps bricks between sets as long as that lowers the excess. Returns the names of the movable
  /// bricks in a safe order, or an empty list.
  std::vector<std::string> make_safe() {
    if (movable_.size() > reordered_bricks_max) return {};
    for (bool has_improved = true; has_improved;) {
      has_improved = false;
      for (const std::size_t place : movable_) has_improved = improve(place) || has_improved;
    }
    std::vector<std::string> names;
    for (const std::size_t place : movable_) {
      if (excess(place) > 0) return {};
      names.push_back(places_[place].name);
    }
    return names;
  }

 private:
  struct Place {
    std::string name;
    std::size_t host, domain;
    bool is_arbiter;
  };

  // An arbiter's disk is usually too small for data, so it is swapped only with another arbiter.
  bool improve(std::size_t place) {
    const std::size_t own = excess(place);
    if (own == 0) return false;
    for (const std::size_t other : movable_) {
      if (other / size_ == place / size_ || places_[other].is_arbiter != places_[place].is_arbiter)
        continue;
      const std::size_t before = own + excess(other);
      std::swap(places_[place], places_[other]);
      if (excess(place) + excess(other) < before) return true;
      std::swap(places_[place], places_[other]);
    }
    return false;
  }

  std::size_t size_, per_domain_;
  std::vector<Place> places_;
  std::vector<std::size_t> movable_;
};

Outcome<Void> check_labels(const ClusterState& state, std::span<const Brick> bricks) {
  for (const Brick& brick : bricks)
    if (domain_of(state, brick).empty())
      return refuse(fmt::format(
          "{0} has no {1} label, which cluster.failure-domain requires. Run 'gluster peer label "
          "{0} {1}=NAME'.",
          brick.host, failure_domain(state)));
  return Void{};
}

/// volume  the volume with the `fresh` bricks in it, or its part with their geometry
Outcome<Void> check_fresh_bricks(const ClusterState& state, const Volume& volume,
                                 const std::vector<Brick>& fresh) {
  if (set_size(volume) < 2) return Void{};
  const auto is_fresh = [&](const Brick& brick) { return is_listed(fresh, brick); };
  Outcome<Void> by_host = Void{}, by_domain = Void{};
  for (const std::span<const Brick> set : brick_sets(volume)) {
    if (std::ranges::none_of(set, is_fresh)) continue;
    TRY_VOID(check_labels(state, set));
    if (by_host) by_host = check_order(volume, set.size(), {set.begin(), set.end()});
    if (by_domain) by_domain = check_set_domains(state, volume, set);
  }
  if (by_host && by_domain) return Void{};
  // The text about hosts is GlusterFS's. It mentions 'force' and ends with a blank.
  CommandError error = by_host ? by_domain.error() : by_host.error();
  if (by_host) error.text += ' ';
  const std::vector<std::string> order = BrickOrder(state, volume, fresh).make_safe();
  if (!order.empty())
    error.text += fmt::format("This order would do: {}", fmt::join(order, " "));
  else if (by_host)
    error.text += fmt::format("Use bricks in more {}s, or append 'force' to accept the risk.",
                              failure_domain(state));
  return std::unexpected(std::move(error));
}

}  // namespace

std::string failure_domain(const ClusterState& state) {
  const std::string* value = find_value(state.options, "cluster.failure-domain");
  return value == nullptr ? "host" : *value;
}

Outcome<Void> check_set_domains(const ClusterState& state, const Volume& volume,
                                std::span<const Brick> set) {
  const std::string kind = failure_domain(state);
  if (kind == "host" || set.size() < 2) return Void{};
  TRY_VOID(check_labels(state, set));
  std::map<std::string, std::vector<std::string>> by_domain;
  for (const Brick& brick : set) by_domain[domain_of(state, brick)].push_back(brick_name(brick));
  const std::size_t per_domain =
      bricks_per_domain(part_with(volume, geometry_of(volume, set.front())));
  for (const auto& [domain, names] : by_domain)
    if (names.size() > per_domain)
      return refuse(fmt::format("{} and {} are {} in {} {}.",
                                fmt::join(names.begin(), names.end() - 1, ", "), names.back(),
                                names.size() == 2 ? "both" : "all", kind, domain));
  return Void{};
}

Outcome<Void> check_placement(const ClusterState& state, CreateVolume command) {
  if (std::exchange(command.force, true) || !check_create(state, command)) return Void{};
  return check_fresh_bricks(state, command.volume, command.volume.bricks);
}

Outcome<Void> check_placement(const ClusterState& state, AddBricks command) {
  if (std::exchange(command.force, true)) return Void{};
  ClusterState next = state;
  if (!next.apply(command)) return Void{};
  const Volume& grown = next.find(command.volume)->volume;
  // New subvolumes come last, and new replicas need a volume with one geometry.
  return check_fresh_bricks(state, part_with(grown, geometry_of(grown, grown.bricks.back())),
                            command.bricks);
}

Outcome<Void> check_replacement_place(const ClusterState& state, const Volume& volume,
                                      const Brick& source, const Brick& target) {
  TRY_VOID(check_labels(state, std::span(&target, 1)));
  const Volume before = part_with(volume, geometry_of(volume, source));
  const auto place = static_cast<std::size_t>(
      std::ranges::find(before.bricks, brick_name(source), brick_name) - before.bricks.begin());
  Volume after = before;
  after.bricks.at(place) = target;
  if (BrickOrder(state, after, {}).excess(place) <= BrickOrder(state, before, {}).excess(place))
    return Void{};
  const std::string kind = failure_domain(state);
  return refuse(fmt::format("with {}, too many bricks of the set would be in one {}.",
                            brick_name(target), kind == "host" ? kind : "host or " + kind));
}

}  // namespace ashlar::glusterd
