// State transitions of volume class, and the checks of classes in add-brick and remove-brick.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/text/name_text.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/classes/checks.h"
#include "protocol/classes/policy.h"

namespace ashlar::glusterd {
namespace {

Outcome<Void> check_may_have_classes(const Volume& volume) {
  if (volume.thin_arbiters.empty()) return Void{};
  return refuse("a volume with a thin arbiter cannot have storage classes. " +
                thin_arbiter_advice(volume));
}

/// Checks a class that a directory or a rule is to name.
Outcome<Void> check_class_is_usable(const Volume& volume, const std::string& name) {
  if (first_of_class(volume, name) == nullptr)
    return refuse(fmt::format(
        "volume {0} has no class '{1}'; its classes are: {2}. 'gluster volume add-brick {0} class "
        "NAME BRICK ...' adds one",
        volume.name, name_text::for_terminal(name), fmt::join(class_names(volume), ", ")));
  const auto stays = [&](const Brick& brick) {
    return class_of(brick) == name && !brick.is_decommissioned;
  };
  if (std::ranges::any_of(volume.bricks, stays)) return Void{};
  return refuse(fmt::format(
      "all bricks of class {} are being removed; stop that remove-brick task first", name));
}

std::unexpected<CommandError> other_geometry(const std::string& name, const Geometry& has,
                                             const Geometry& given) {
  return refuse(fmt::format("class {} has the geometry '{}', not '{}'; use another class name",
                            name, has.text(), given.text()));
}

Outcome<Void> label_bricks(Volume& volume, const ChangeClasses& command) {
  TRY_VOID(or_refuse(classes::check_name("class", command.class_name)));
  if (command.words.empty()) return refuse("No bricks specified");
  for (const std::string& name : command.words)
    if (find_brick(volume, name) == nullptr)
      return refuse(fmt::format("Incorrect brick {} for volume {}", name, volume.name));
  const auto is_listed = [&](const Brick& brick) {
    return std::ranges::count(command.words, brick_name(brick)) > 0;
  };
  for (const std::span<const Brick> group : brick_groups(volume)) {
    const auto missing = std::ranges::find_if_not(group, is_listed);
    if (missing != group.end() && std::ranges::any_of(group, is_listed))
      return refuse(
          fmt::format("a label is for whole subvolumes; give brick {} too", brick_name(*missing)));
  }
  for (Brick& brick : volume.bricks)
    if (is_listed(brick)) brick.storage_class = label_for(command.class_name);
  const Geometry first = geometry_of(volume, *first_of_class(volume, command.class_name));
  for (const Brick& brick : volume.bricks)
    if (class_of(brick) == command.class_name && geometry_of(volume, brick) != first)
      return other_geometry(command.class_name, first, geometry_of(volume, brick));
  return check_named_classes_stay(volume);
}

/// Returns false if the directory had no class of its own.
bool forget_directory(classes::Policy& policy, const Gfid& directory) {
  return std::erase_if(policy.directories, [&](const classes::Directory& one) {
           return classes::is_same_directory(one.gfid, directory);
         }) > 0;
}

Outcome<Void> set_directory_class(const Volume& volume, classes::Policy& policy,
                                  const ChangeClasses& command) {
  TRY_VOID(check_class_is_usable(volume, command.class_name));
  forget_directory(policy, command.directory);
  policy.directories.push_back(
      {.gfid = command.directory, .path = command.path, .class_name = command.class_name});
  if (policy.directories.size() <= classes::directories_max) return Void{};
  return refuse(fmt::format(
      "at most {} directories can have a class of their own; unset one, or set a common parent",
      classes::directories_max));
}

Outcome<Void> unset_directory_class(const Volume& volume, classes::Policy& policy,
                                    const ChangeClasses& command) {
  if (forget_directory(policy, command.directory)) return Void{};
  return refuse(fmt::format("{} has no class of its own; see 'gluster volume class {} list'",
                            name_text::for_terminal(command.path), volume.name));
}

Outcome<Void> add_class_rule(const Volume& volume, classes::Policy& policy,
                             const ChangeClasses& command) {
  TRY(classes::Rule rule, or_refuse(classes::parse_rule(command.words)));
  TRY_VOID(check_class_is_usable(volume, rule.class_name));
  if (std::ranges::count(policy.rules, rule.name, &classes::Rule::name) > 0)
    return refuse(
        fmt::format("volume {} already has a rule {}; remove it first, or use another name",
                    volume.name, rule.name));
  if (policy.rules.size() == classes::rules_max)
    return refuse(fmt::format("a volume can have {} rules; remove one first", classes::rules_max));
  rule.directory = command.directory;
  policy.rules.push_back(std::move(rule));
  return Void{};
}

Outcome<Void> remove_class_rule(const Volume& volume, classes::Policy& policy,
                                const ChangeClasses& command) {
  const std::string name = command.words.empty() ? "" : command.words.front();
  if (std::erase_if(policy.rules, [&](const classes::Rule& one) { return one.name == name; }) > 0)
    return Void{};
  return refuse(fmt::format("volume {0} has no rule '{1}'; see 'gluster volume class {0} list'",
                            volume.name, name_text::for_terminal(name)));
}

Outcome<Void> change_class_policy(Volume& volume, const ChangeClasses& command) {
  const auto change = command.verb == "set"           ? set_directory_class
                      : command.verb == "unset"       ? unset_directory_class
                      : command.verb == "rule add"    ? add_class_rule
                      : command.verb == "rule remove" ? remove_class_rule
                                                      : nullptr;
  if (change == nullptr)
    return refuse(fmt::format("'{}' is not a form of volume class", command.verb));
  TRY(classes::Policy policy, or_refuse(classes::Policy::decode(volume.class_policy)));
  TRY_VOID(change(volume, policy, command));
  volume.class_policy = policy.encode();
  return Void{};
}

}  // namespace

std::string label_for(const std::string& class_name) {
  return class_name == default_class ? "" : class_name;
}

Outcome<Geometry> geometry_for_new_bricks(const Volume& volume, const AddBricks& command) {
  TRY_VOID(check_may_have_classes(volume));
  TRY_VOID(or_refuse(classes::check_name("class", command.class_name)));
  if (const Brick* member = first_of_class(volume, command.class_name)) {
    const Geometry has = geometry_of(volume, *member);
    if (command.geometry.value_or(has) == has) return has;
    return other_geometry(command.class_name, has, *command.geometry);
  }
  const Geometry geometry = command.geometry.value_or(first_geometry(volume));
  if (volume.stripe > 1 && geometry != first_geometry(volume))
    return refuse("the classes of a striped volume must all have its geometry; give none");
  if (!geometry.is_redundant() && has_redundant_sets(volume) && !command.force)
    return refuse(fmt::format(
        "class {} would survive the failure of no brick. Every directory needs all classes, so "
        "such a failure affects the whole volume. Append 'force' to accept the risk",
        command.class_name));
  return geometry;
}

Outcome<Void> check_named_classes_stay(const Volume& after) {
  TRY(const classes::Policy policy, or_refuse(classes::Policy::decode(after.class_policy)));
  for (const classes::Directory& directory : policy.directories)
    if (first_of_class(after, directory.class_name) == nullptr)
      return refuse(fmt::format(
          "class {0} would have no bricks left, but directory {1} has that class. Run 'gluster "
          "volume class {2} unset {1}' first",
          directory.class_name, name_text::for_terminal(directory.path), after.name));
  for (const classes::Rule& rule : policy.rules)
    if (first_of_class(after, rule.class_name) == nullptr)
      return refuse(fmt::format(
          "class {0} would have no bricks left, but rule {1} names it. Run 'gluster volume class "
          "{2} rule remove {1}' first",
          rule.class_name, rule.name, after.name));
  return Void{};
}

Outcome<Void> check_root_class_stays(const Volume& before, const Volume& after) {
  if (first_of_class(before, default_class) == nullptr ||
      first_of_class(after, default_class) != nullptr)
    return Void{};
  TRY(const classes::Policy policy, or_refuse(classes::Policy::decode(after.class_policy)));
  if (!policy.enter({}, Gfid::root()).class_name.empty()) return Void{};
  return refuse(fmt::format(
      "class default would have no bricks left, but the root directory has that class. Run "
      "'gluster volume class {} set / CLASS' first",
      after.name));
}

Outcome<Change> apply_command(ClusterState& state, const ChangeClasses& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  Volume next = record->volume;
  TRY_VOID(check_may_have_classes(next));
  TRY_VOID(command.verb == "label" ? label_bricks(next, command)
                                   : change_class_policy(next, command));
  ++next.version;
  record->volume = std::move(next);
  return Change{.volumes = {command.volume}};
}

}  // namespace ashlar::glusterd
