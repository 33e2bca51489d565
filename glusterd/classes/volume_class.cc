// Handlers of volume class. See docs/guide/storage-classes.md.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "core/text/name_text.h"
#include "glusterd/classes/classes.h"
#include "glusterd/health/health.h"
#include "glusterd/quota/quotas.h"
#include "glusterd/state/json_text.h"
#include "protocol/classes/policy.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::glusterd {
namespace {

Outcome<Void> check_every_brick_is_up(Services& services, const Volume& volume) {
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started", volume.name));
  for (const Brick& brick : volume.bricks)
    if (!services.bricks.is_online(volume.name, brick))
      return refuse(fmt::format("brick {} is down; 'gluster volume start {} force' starts it",
                                brick_name(brick), volume.name),
                    cli_protocol::op_errno::brick_down);
  return Void{};
}

// --- Directories ---------------------------------------------------------------------------------

/// Removes repeated and trailing slashes.
Outcome<std::string> normal_class_path(const std::string& typed) {
  const std::string shown = name_text::for_terminal(typed);
  std::string path;
  for (const char c : typed)
    if (c != '/' || !path.ends_with('/')) path += c;
  if (!path.ends_with('/')) path += '/';
  if (!typed.starts_with('/') || path.contains("/./") || path.contains("/../"))
    return refuse(fmt::format(
        "'{}': give the directory's path from the root of the volume, such as /logs", shown));
  const ReservedName* reserved = find_reserved_name(path.substr(1, path.find('/', 1) - 1));
  if (reserved != nullptr && !reserved->is_reported)
    return refuse(
        fmt::format("{} belongs to the filesystem itself; give another directory", shown));
  if (path.size() > 1) path.pop_back();
  return path;
}

/// Suspends.
Outcome<Gfid> gfid_of_directory(Services& services, const Volume& volume, const std::string& path) {
  if (path == "/") return Gfid::root();
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started", volume.name));
  TRY(auto gfids, services.feature<Quotas>().resolve(volume, {path}));
  const std::optional<Gfid> gfid = Gfid::parse(gfids[path]);
  if (gfid && !gfid->is_null()) return *gfid;
  return refuse(fmt::format(
      "{} {} in volume {}; give a directory's path from the root of the volume",
      name_text::for_terminal(path), gfid ? "is not a directory" : "does not exist", volume.name));
}

/// The directory that `unset` means: the one that has the path, or else the one that had it when
/// its class was set, which may have been removed. Suspends.
Outcome<Gfid> gfid_to_unset(Services& services, const Volume& volume, const classes::Policy& policy,
                            const std::string& path) {
  Outcome<Gfid> present = gfid_of_directory(services, volume, path);
  if (present && policy.find(*present) != nullptr) return present;
  const auto former = std::ranges::find(policy.directories, path, &classes::Directory::path);
  if (former == policy.directories.end()) return present;
  return former->gfid;
}

/// The command that undoes a `set` or `unset`.
ChangeClasses reverse_of(const classes::Policy& before, const ChangeClasses& command) {
  const classes::Directory* old = before.find(command.directory);
  ChangeClasses reverse{.volume = command.volume, .verb = "unset", .directory = command.directory};
  if (old == nullptr) return reverse;
  reverse.verb = "set";
  reverse.class_name = old->class_name;
  reverse.path = old->path;
  return reverse;
}

/// Commits a `set` or `unset` and writes the directory's layout, or does neither. Suspends.
Outcome<Void> commit_with_layout(Services& services, const classes::Policy& before,
                                 const ChangeClasses& command) {
  TRY_VOID(services.cluster.commit(command));
  const Outcome<Void> written =
      services.rebalances.class_runs.lay_out(command.volume, command.directory);
  if (written) return Void{};
  const Outcome<Change> undone = services.cluster.commit(reverse_of(before, command));
  return refuse(fmt::format(
      "{}. {}", written.error().text,
      undone ? "The directory keeps its class"
             : "The change is recorded, and the next run completes it: " + undone.error().text));
}

Outcome<Json> change_directory_class(Services& services, const Volume& volume,
                                     ChangeClasses command, const Fields& fields) {
  TRY(const std::string typed, fields.text("path"));
  TRY(const bool force, fields.boolean("force"));
  TRY(command.path, normal_class_path(typed));
  TRY(const classes::Policy before, or_refuse(classes::Policy::decode(volume.class_policy)));
  if (command.verb == "set") {
    TRY(command.class_name, fields.text("class"));
  }
  TRY(command.directory, command.verb == "set"
                             ? gfid_of_directory(services, volume, command.path)
                             : gfid_to_unset(services, volume, before, command.path));
  TRY_VOID(services.cluster.preview(command));
  const Outcome<Void> is_up = check_every_brick_is_up(services, volume);
  if (!is_up && !force)
    return refuse(is_up.error().text + ". With 'force', the change takes effect at the next run",
                  is_up.error().op_errno);
  bool has_layout = is_up && class_names(volume).size() > 1;
  if (has_layout && command.verb == "unset" && !command.directory.is_root()) {
    TRY(const auto paths, services.feature<Quotas>().resolve(volume, {command.directory.text()}));
    has_layout = !paths.empty();
  }
  const auto change = [&]() -> Outcome<Void> {
    if (has_layout) return commit_with_layout(services, before, command);
    TRY_VOID(services.cluster.commit(command));
    return Void{};
  };
  TRY_VOID(services.rebalances.class_runs.restart_around(volume.name, change));
  return Json{{"message", is_up ? "volume class: success"
                                : "volume class: success: it takes effect at the next run"}};
}

// --- Changes -------------------------------------------------------------------------------------

Outcome<Json> change_classes(Services& services, const Volume& volume, const std::string& verb,
                             const Fields& fields) {
  ChangeClasses command{.volume = volume.name, .verb = verb};
  // The processes of a rebalance must all give a directory the same layout.
  services.rebalances.refresh(volume.name);
  if (services.rebalances.is_running(volume.name))
    return refuse(fmt::format("a rebalance or remove-brick task of volume {} is in progress; wait "
                              "until it completes, or stop it",
                              volume.name),
                  cli_protocol::op_errno::rebalance_running);
  if (verb == "set" || verb == "unset")
    return change_directory_class(services, volume, std::move(command), fields);
  TRY(command.words, fields.texts(verb == "label" ? "bricks" : "rule"));
  if (verb == "label") {
    TRY(command.class_name, fields.text("class"));
  } else if (verb == "rule add") {
    TRY(const classes::Rule rule, or_refuse(classes::parse_rule(command.words)));
    if (!rule.path.empty()) {
      TRY(const std::string path, normal_class_path(rule.path));
      TRY(command.directory, gfid_of_directory(services, volume, path));
    }
  }
  TRY_VOID(services.cluster.preview(command));
  const auto change = [&]() -> Outcome<Void> {
    TRY_VOID(services.cluster.commit(command));
    return Void{};
  };
  TRY_VOID(services.rebalances.class_runs.restart_around(volume.name, change));
  return Json{{"message", "volume class: success"}};
}

Outcome<Json> class_run_status(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  services.rebalances.class_runs.refresh(volume.name);
  const std::optional<ClassRun> run = services.rebalances.class_runs.find(volume.name);
  if (!run)
    return refuse(fmt::format(
        "volume {0} has had no run; 'gluster volume class {0} start' starts one", volume.name));
  Json report = rebalance_report(services.cluster.state().node, run->task);
  report["dry_run"] = run->is_dry();
  return report;
}

Outcome<Json> volume_class(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const std::string verb, fields.text("action"));
  ClassRuns& runs = services.rebalances.class_runs;
  if (verb == "stop") {
    runs.stop(volume.name);
    return class_run_status(services, fields);
  }
  if (verb != "start") return change_classes(services, volume, verb, fields);
  TRY(const bool is_dry, fields.boolean("dry_run"));
  TRY_VOID(check_every_brick_is_up(services, volume));
  services.rebalances.refresh(volume.name);
  TRY_VOID(runs.start(volume.name, is_dry));
  return Json{{"message", fmt::format("volume class: success: 'gluster volume class {} status' "
                                      "shows the progress of the run",
                                      volume.name)}};
}

// --- list ----------------------------------------------------------------------------------------

/// The present paths of the directories that a policy names.
class ClassPaths {
 public:
  /// Suspends.
  ClassPaths(Services& services, const Volume& volume, const classes::Policy& policy) {
    std::vector<std::string> names;
    for (const classes::Directory& directory : policy.directories)
      names.insert(names.end(), {directory.gfid.text(), directory.path});
    for (const classes::Rule& rule : policy.rules)
      if (!rule.path.empty()) names.insert(names.end(), {rule.directory.text(), rule.path});
    if (names.empty() || volume.status != VolumeStatus::started) return;
    // While no brick answers, the list shows the paths that the commands have recorded.
    if (auto resolved = services.feature<Quotas>().resolve(volume, names))
      paths_ = *std::move(resolved);
  }

  Json of(const Gfid& directory, const std::string& recorded) const {
    if (!paths_ || directory.is_root()) return {{"path", recorded}, {"is_removed", false}};
    if (const auto found = paths_->find(directory.text()); found != paths_->end())
      return {{"path", found->second}, {"is_removed", false}};
    const auto there = paths_->find(recorded);
    const bool is_restored =
        there != paths_->end() &&
        classes::is_same_directory(Gfid::parse(there->second).value_or(Gfid::null()), directory);
    return {{"path", recorded}, {"is_removed", !is_restored}};
  }

 private:
  std::optional<std::map<std::string, std::string>> paths_;  // as Quotas::resolve returns it
};

Json class_rule_json(const classes::Rule& rule, const ClassPaths& paths) {
  Json one = {{"name", rule.name}, {"class", rule.class_name}};
  if (!rule.path.empty()) one.update(paths.of(rule.directory, rule.path));
  if (!rule.pattern.empty()) one["pattern"] = rule.pattern;
  if (rule.older_than_s) one["older_than_s"] = *rule.older_than_s;
  if (rule.larger_than_bytes) one["larger_than_bytes"] = *rule.larger_than_bytes;
  return one;
}

/// Takes the space of each class from the pool's health report. Suspends.
Json classes_with_space(Services& services, const Volume& volume, Health::Age age) {
  std::map<std::string, Json> reported;
  for (const Json& one : list_in(services.feature<Health>().pool(age), "volumes"))
    if (text_in(one, "name") == volume.name)
      for (const Json& entry : list_in(one, "classes")) reported[text_in(entry, "name")] = entry;
  Json list = Json::array();
  for (const std::string& name : class_names(volume)) {
    Json bricks = Json::array();
    for (const Brick& brick : volume.bricks)
      if (class_of(brick) == name) bricks.push_back(brick_name(brick));
    list.push_back({{"name", name},
                    {"geometry", geometry_of(volume, *first_of_class(volume, name)).text()},
                    {"bricks", std::move(bricks)},
                    {"size_bytes", number_in(reported[name], "size_bytes")},
                    {"free_bytes", number_in(reported[name], "free_bytes")}});
  }
  return list;
}

Outcome<Json> list_classes(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const classes::Policy policy, or_refuse(classes::Policy::decode(volume.class_policy)));
  const ClassPaths paths(services, volume, policy);
  Json directories = Json::array(), rules = Json::array();
  for (const classes::Directory& directory : policy.directories) {
    directories.push_back(paths.of(directory.gfid, directory.path));
    directories.back()["class"] = directory.class_name;
  }
  for (const classes::Rule& rule : policy.rules) rules.push_back(class_rule_json(rule, paths));
  // A fresh report repeats all checks on all nodes, which is too much for a caller that polls.
  const Health::Age age =
      fields.boolean("fresh").value_or(true) ? Health::Age::fresh : Health::Age::recent;
  return Json{{"classes", classes_with_space(services, volume, age)},
              {"directories", std::move(directories)},
              {"rules", std::move(rules)}};
}

}  // namespace

OperationGroups StorageClasses::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_class, volume_class, Access::change, true},
      {cli_protocol::op::volume_class_list, list_classes, Access::inspect, false},
      {cli_protocol::op::volume_class_status, class_run_status, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
