// The layouts and features from which the configuration of a history is drawn.
#include "tests/sim/shape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "core/runtime/random_stream.h"

namespace ashlar::sim {
namespace {

const std::vector<Shape>& layouts() {
  static const std::vector<Shape> all = {
      {.name = "distribute", .groups = 3},
      {.name = "distribute2", .groups = 2},
      {.name = "replica2", .replica = 2},
      {.name = "replica3", .replica = 3},
      {.name = "arbiter", .replica = 3, .has_arbiter = true},
      {.name = "2x3", .groups = 2, .replica = 3},
      {.name = "disperse3", .replica = 3, .redundancy = 1},
      {.name = "disperse6", .replica = 6, .redundancy = 2},
      {.name = "2xdisperse3", .groups = 2, .replica = 3, .redundancy = 1},
      {.name = "stripe", .groups = 2, .replica = 2, .is_striped = true},
      {.name = "classes", .groups = 2, .replica = 3, .redundancy = 1, .has_classes = true},
      {.name = "thin", .replica = 2, .has_thin_arbiter = true},
      {.name = "2xthin", .groups = 2, .replica = 2, .has_thin_arbiter = true}};
  return all;
}

struct Feature {
  std::string_view name;
  bool Shape::* is_on;
  std::uint64_t percent;  ///< Of the histories that can have it.
  /// Sees the layout, the guarantee and the features that precede this one in the table.
  bool (*is_possible)(const Shape&) = [](const Shape&) { return true; };
};

bool can_delegate(const Shape& shape) { return !shape.is_striped; }
bool has_outages(const Shape& shape) { return shape.guarantee == Guarantee::outages; }
bool can_have_outages(const Shape& shape) { return shape.replica > 2 && !shape.has_classes; }
bool uses_model(const Shape& shape) {
  return shape.guarantee != Guarantee::durability && !has_outages(shape);
}

constexpr std::array features = {
    Feature{"auto", &Shape::needs_first_brick, 15,
            [](const Shape& shape) { return shape.has_lead(); }},
    Feature{"rebalance", &Shape::grows, 50,
            [](const Shape& shape) { return shape.groups > 1 && !has_outages(shape); }},
    Feature{"shares", &Shape::has_shares, 25,
            [](const Shape& shape) { return shape.grows && !shape.has_classes; }},
    Feature{"shard", &Shape::is_sharded, 25, [](const Shape& shape) { return !shape.is_striped; }},
    Feature{"quota", &Shape::has_quota, 15},
    Feature{"caches", &Shape::has_caches, 60},
    Feature{"write", &Shape::has_write_delegations, 15,
            [](const Shape& shape) {
              return can_delegate(shape) && !shape.is_sharded && !shape.has_quota &&
                     !has_outages(shape);
            }},
    Feature{"read", &Shape::has_read_delegations, 60,
            [](const Shape& shape) { return can_delegate(shape) && !shape.has_write_delegations; }},
    Feature{"stream", &Shape::has_streams, 30,
            [](const Shape& shape) {
              return !shape.is_dispersed() && !shape.is_striped && !shape.has_caches &&
                     !shape.has_write_delegations;
            }},
    Feature{"bin", &Shape::has_bin, 15},
    Feature{"journal", &Shape::has_journal, 15,
            [](const Shape& shape) { return !has_outages(shape); }},
    Feature{"bitrot", &Shape::has_bitrot, 75},
    Feature{"links", &Shape::has_links, 50},
    Feature{"clone", &Shape::has_clones, 20,
            [](const Shape& shape) { return !shape.is_striped && !has_outages(shape); }},
    Feature{"user", &Shape::is_unprivileged, 30},
    Feature{"race", &Shape::has_races, 25, uses_model},
    Feature{"check", &Shape::has_check, 10,
            [](const Shape& shape) { return uses_model(shape) && shape.groups > 1; }},
    Feature{"disks", &Shape::has_bad_disks, 25,
            [](const Shape& shape) {
              return !shape.has_disk_faults() && shape.spares_any_brick() && !shape.grows;
            }},
    Feature{"network", &Shape::has_network_faults, 85,
            [](const Shape& shape) { return shape.has_disk_faults() && !has_outages(shape); }},
    Feature{"sync-points", &Shape::fails_after_sync, 15,
            [](const Shape& shape) { return shape.guarantee == Guarantee::durability; }},
    Feature{"delays", &Shape::has_delays, 25, uses_model},
    Feature{"mid-fop", &Shape::dies_within_fops, 5,
            [](const Shape& shape) { return !shape.has_disk_faults(); }},
    Feature{"no-space", &Shape::lacks_space, 5,
            [](const Shape& shape) { return !shape.has_disk_faults(); }},
    Feature{"non-atomic", &Shape::is_non_atomic, 15,
            [](const Shape& shape) { return shape.has_redundancy() && !has_outages(shape); }},
    Feature{"defaults", &Shape::has_default_options, 0},
    Feature{"away", &Shape::has_absences, 60, has_outages},
    Feature{"host", &Shape::has_shared_hosts, 40, has_outages},
    Feature{"again", &Shape::interrupts_recovery, 40, has_outages},
    Feature{"clocks", &Shape::has_wrong_clocks, 30, has_outages},
    Feature{"revert", &Shape::has_reverts, 30, has_outages},
    Feature{"full", &Shape::has_full_disks, 30, has_outages},
    Feature{"kills", &Shape::has_killed_bricks, 40, has_outages},
    Feature{"no-mount-id", &Shape::lacks_mount_identity, 20, has_outages},
    Feature{"appends", &Shape::has_small_appends, 30, has_outages},
    Feature{"names", &Shape::has_split_names, 40, has_outages},
    Feature{"slow", &Shape::has_slow_member, 10,
            [](const Shape& shape) { return uses_model(shape) && !shape.has_write_delegations; }},
    Feature{"crowd", &Shape::has_crowds, 10, uses_model},
    Feature{"read-only", &Shape::has_read_only_sessions, 15,
            [](const Shape& shape) {
              return uses_model(shape) && shape.has_final_names() && shape.replica > 2;
            }},
    Feature{"trash", &Shape::has_trash, 15,
            [](const Shape& shape) { return !shape.has_write_delegations; }},
    Feature{"deleted", &Shape::has_deleted_files, 25,
            [](const Shape& shape) { return uses_model(shape) && !shape.has_bin; }},
    Feature{"user-xattrs", &Shape::has_user_xattrs, 5,
            [](const Shape& shape) { return !shape.has_write_delegations; }},
    Feature{"turns", &Shape::has_shared_file, 10,
            [](const Shape& shape) { return uses_model(shape) && shape.has_redundancy(); }},
    Feature{"addresses", &Shape::has_wrong_addresses, 10,
            [](const Shape& shape) {
              return uses_model(shape) && !shape.has_disk_faults() && shape.has_redundancy();
            }},
    Feature{"idle", &Shape::has_idle_checkpoints, 25},
    Feature{"writers", &Shape::has_surviving_writers, 30,
            [](const Shape& shape) { return shape.guarantee == Guarantee::durability; }},
    Feature{"batteries", &Shape::has_batteries, 40, has_outages},
    Feature{"emptied", &Shape::has_emptied_bricks, 25, has_outages},
    Feature{"rot", &Shape::has_rot, 0,
            [](const Shape& shape) {
              return (shape.has_bitrot || shape.has_default_options) && shape.has_redundancy() &&
                     !has_outages(shape);
            }},
};

std::unexpected<Error> bad_name(std::string text) {
  return fail(Errno::inval, "sim", std::move(text));
}

Result<Shape> layout_named(std::string_view name) {
  const auto found = std::ranges::find(layouts(), name, &Shape::name);
  if (found != layouts().end()) return *found;
  return bad_name(fmt::format("there is no layout \"{}\"; the layouts are {}", name,
                              fmt::join(layout_names(), ", ")));
}

/// Returns the text before the first `separator`, and removes both from `text`.
std::string_view take_word(std::string_view& text, char separator) {
  const std::string_view word = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

}  // namespace

std::vector<std::string> layout_names() {
  std::vector<std::string> names;
  for (const Shape& layout : layouts()) names.push_back(layout.name);
  return names;
}

Result<Shape> parse_shape(std::string_view name) {
  std::string_view rest = name, guarantee = take_word(rest, ',');
  TRY(Shape shape, layout_named(take_word(guarantee, '+')));
  shape.name = name;
  if (guarantee == "durability")
    shape.guarantee = Guarantee::durability;
  else if (guarantee == "redundancy" && shape.has_redundancy())
    shape.guarantee = Guarantee::redundancy;
  else if (guarantee == "outages" && can_have_outages(shape))
    shape.guarantee = Guarantee::outages;
  else if (!guarantee.empty())
    return bad_name(
        fmt::format("{}: write +durability, +redundancy if the layout is replicated or dispersed, "
                    "or +outages if its sets are alike and have three or more bricks",
                    name));
  std::vector<std::string_view> wanted;
  while (!rest.empty()) wanted.push_back(take_word(rest, ','));
  for (const Feature& feature : features) {
    if (std::erase(wanted, feature.name) == 0) continue;
    if (!feature.is_possible(shape))
      return bad_name(fmt::format("{}: the feature {} does not go with the rest; see {}", name,
                                  feature.name, "tests/sim/shape.cc"));
    shape.*feature.is_on = true;
  }
  if (wanted.empty()) return shape;
  return bad_name(fmt::format("there is no feature \"{}\"; the features are {}", wanted.front(),
                              fmt::join(features | std::views::transform(&Feature::name), ", ")));
}

Result<Shape> draw_shape(std::uint64_t seed, std::optional<std::string_view> layout) {
  RandomStream random = RandomStream(~seed).fork();
  const std::string& drawn = layouts()[random.below(layouts().size())].name;
  TRY(Shape shape, layout_named(layout.value_or(drawn)));
  if (const std::uint64_t kind = random.below(5); kind == 0) {
    shape.guarantee = Guarantee::durability;
    shape.name += "+durability";
  } else if (kind == 1 && shape.has_redundancy()) {
    shape.guarantee = Guarantee::redundancy;
    shape.name += "+redundancy";
  } else if (kind == 2 && can_have_outages(shape)) {
    shape.guarantee = Guarantee::outages;
    shape.name += "+outages";
  }
  for (const Feature& feature : features) {
    const bool is_needed = shape.has_classes && feature.is_on == &Shape::grows;
    // A stream of its own keeps the other features of a seed as they are without this one.
    const std::uint64_t lot = feature.is_on == &Shape::needs_first_brick
                                  ? RandomStream(seed).fork().below(100)
                                  : random.below(100);
    if ((lot >= feature.percent && !is_needed) || !feature.is_possible(shape)) continue;
    shape.*feature.is_on = true;
    shape.name += fmt::format(",{}", feature.name);
  }
  return shape;
}

}  // namespace ashlar::sim
