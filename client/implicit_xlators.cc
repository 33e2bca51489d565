// The table of implicit translators, and their insertion into a graph.
#include "client/implicit_xlators.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/thin_arbiter_links.h"
#include "core/log.h"
#include "protocol/recycle.h"
#include "volfiles/option_lists.h"
#include "volfiles/volume_options.h"

namespace ashlar {
namespace {

std::string implicit_name(const GraphSpec& spec, const XlatorSpec& anchor, std::string_view type) {
  const auto suffix = [](std::string_view of) {
    return '-' + std::string(of.substr(of.rfind('/') + 1));
  };
  std::string name = anchor.name;
  const std::string anchor_suffix = anchor.name.ends_with("-dht") ? "-dht" : suffix(anchor.type);
  if (name.ends_with(anchor_suffix)) name.resize(name.size() - anchor_suffix.size());
  name += suffix(type);
  while (std::ranges::find(spec, name, &XlatorSpec::name) != spec.end()) name += '_';
  return name;
}

/// Clients, the server's auth options and --xlator-option all know an exported translator by name.
bool is_exported(const GraphSpec& spec, const XlatorSpec& one) {
  const XlatorSpec* server = find_type(spec, "protocol/server");
  return server != nullptr && std::ranges::count(server->children, one.name) > 0;
}

void log_missing_anchor(const GraphSpec& spec, const ImplicitXlator& rule) {
  const XlatorSpec* server = find_type(spec, "protocol/server");
  if (rule.lost_without_anchor.empty() || !server || !find_type(spec, "storage/posix")) return;
  Log(server->name)
      .warning("{}, because its volfile has no {}. To load {}, add that translator",
               rule.lost_without_anchor, rule.anchor_type, rule.type);
}

/// Whether `option` is not at its default in the last translator of this type.
bool is_changed(const GraphSpec& spec, const VolumeOption& option, std::string_view type,
                std::string_view name) {
  const XlatorSpec* xlator = find_type(spec, type);
  if (!xlator) return false;
  const auto set = xlator->options.find(name);
  return set != xlator->options.end() && !is_default(option, set->second);
}

/// Whether the graph carries a volume option that switches the feature off. The options that add
/// or remove a translator are not carried, so the caller must look for that translator.
bool is_switched_off(std::string_view feature, const GraphSpec& spec) {
  return std::ranges::any_of(volume_options(), [&](const VolumeOption& option) {
    const std::string_view type = option.xlators.substr(0, option.xlators.find(','));
    return lists(option.switches_off, feature) && !option.is_special &&
           is_changed(spec, option, type, option.xlator_option);
  });
}

/// The translator is there even if it grants nothing, because options change without a restart.
std::optional<OptionMap> brick_delegation_options(const XlatorSpec&, const GraphSpec& spec,
                                                  const Arguments&) {
  const XlatorSpec* storage = find_type(spec, "storage/posix");
  if (!storage || !storage->options.contains("directory") || !find_type(spec, "protocol/server"))
    return {};
  const bool has_unknown_xlator = std::ranges::any_of(spec, [](const XlatorSpec& one) {
    return one.type.starts_with("user/") || one.type == "debug/error-gen";
  });
  const bool may_read = !is_switched_off("delegations", spec) && !has_unknown_xlator;
  // Under a write delegation, a client would acknowledge symbolic links that the brick refuses.
  const auto form = storage->options.find("xattr-form");
  // A volfile that is written by hand can enable quota without features/marker.
  const bool may_write =
      (form == storage->options.end() || form->second != "user") &&
      !is_switched_off("write-delegations", spec) &&
      !is_changed(spec, *find_option("features.quota"), "features/quota", "server-quota");
  const char* granted = may_write ? "write" : "read";
  return OptionMap{{"grant", may_read ? granted : "none"},
                   {"lease-file", storage->options.at("directory") + "/.glusterfs/leases"}};
}

/// The number of a set's bricks without which the others are a quorum, and meet every other quorum.
std::int64_t spare_bricks_of(const XlatorSpec& set) {
  const auto text = [&](const char* key) {
    const auto found = set.options.find(key);
    return found == set.options.end() ? std::string() : found->second;
  };
  const auto number = [&](const char* key) {
    return option_text::parse_int(text(key)).value_or(0);
  };
  const auto size = static_cast<std::int64_t>(set.children.size());
  if (set.type == "cluster/disperse") return number("redundancy");
  if (set.type != "cluster/replicate" || text("quorum-type") == "none" || size == 2) return 0;
  if (text("quorum-type") != "fixed") return (size - 1) / 2;
  return std::min(number("quorum-count") - 1, size - number("quorum-count"));
}

/// The option "spare-bricks" of performance/delegations.
std::string spare_bricks_in(const GraphSpec& spec) {
  const auto is_brick = [&](const std::string& name) {
    const auto found = std::ranges::find(spec, name, &XlatorSpec::name);
    return found != spec.end() && found->type == "protocol/client";
  };
  std::string sets;
  for (const XlatorSpec& one : spec)
    if (const std::int64_t spare = spare_bricks_of(one);
        spare > 0 && std::ranges::all_of(one.children, is_brick))
      sets += fmt::format("{}{}:{}", sets.empty() ? "" : " ", spare, fmt::join(one.children, ","));
  return sets;
}

/// Stripe keeps a file's data in other objects than the one that a delegation covers. Shard does so
/// only beyond the first block, and marks the replies that depend on such data.
std::optional<OptionMap> client_delegation_options(const XlatorSpec& utime, const GraphSpec& spec,
                                                   const Arguments& arguments) {
  const XlatorSpec* distribute = find_type(spec, "cluster/distribute");
  const XlatorSpec* shard = find_type(spec, "features/shard");
  const XlatorSpec& above = shard && utime.children == std::vector{shard->name} ? *shard : utime;
  if (!distribute || above.children != std::vector{distribute->name} ||
      find_type(spec, "cluster/stripe") || find_type(spec, "protocol/server") ||
      !find_type(spec, "protocol/client") || arguments.mount.client_pid.value_or(0) < 0)
    return {};
  OptionMap options{{"spare-bricks", spare_bricks_in(spec)}};
  for (const auto& [name, own_name] :
       {std::pair("ashlar.delegations", "mode"), {"ashlar.delegation-cache-size", "cache-size"}})
    if (const auto set = utime.options.find(name); set != utime.options.end())
      options[own_name] = set->second;
  // A logged file is sent as a PUT, which shard does not support. An NFS client does not
  // repeat an acknowledged change of names or attributes when its server fails.
  if ((shard || arguments.mount.nfs_export) && options.contains("mode") &&
      options["mode"] == "write")
    options["mode"] = "read";
  if (is_switched_off("delegations", spec)) options["mode"] = "off";
  return options;
}

/// Quota is configured through the two translators with which GlusterFS implements it.
std::optional<OptionMap> accounting_options(const XlatorSpec& posix, const GraphSpec& spec,
                                            const Arguments&) {
  const XlatorSpec* quota = find_type(spec, "features/quota");
  if (!quota) return std::nullopt;
  OptionMap options;
  const auto copy = [&](const XlatorSpec* from, const char* key) {
    if (from && from->options.contains(key)) options[key] = from->options.at(key);
  };
  copy(&posix, "directory");
  copy(find_type(spec, "features/marker"), "quota-version");
  for (const char* key : {"server-quota", "deem-statfs", "alert-time"}) copy(quota, key);
  return options;
}

/// Every brick has the translator, because a brick can join a replica set without a restart.
std::optional<OptionMap> name_records_options(const XlatorSpec&, const GraphSpec& spec,
                                              const Arguments&) {
  const XlatorSpec* posix = find_type(spec, "storage/posix");
  if (!posix || !posix->options.contains("directory")) return {};
  OptionMap options{{"directory", posix->options.at("directory")}};
  if (const XlatorSpec* trash = find_type(spec, "features/trash");
      trash && trash->options.contains("trash"))
    options["trash"] = trash->options.at("trash");
  return options;
}

/// A mount that bypasses the page cache wants every read to reach the bricks.
std::optional<OptionMap> sequential_read_options(const XlatorSpec& write_behind, const GraphSpec&,
                                                 const Arguments& arguments) {
  if (arguments.mount.direct_io == MountOptions::DirectIo::on) return std::nullopt;
  return write_behind.options;
}

/// Only features/utime lets a client know a ctime in advance. Shard and stripe split the write that
/// carries the attributes. An NFS server must not acknowledge attributes that are held back.
std::optional<OptionMap> new_files_options(const XlatorSpec&, const GraphSpec& spec,
                                           const Arguments& arguments) {
  if (arguments.mount.nfs_export || !find_type(spec, "features/utime") ||
      find_type(spec, "features/shard") || find_type(spec, "cluster/stripe") ||
      is_switched_off("new-files", spec))
    return {};
  return OptionMap{};
}

/// A subdirectory mount cannot reach the bin. The daemon empties it only if the days are 0.
std::optional<OptionMap> recycle_options(const XlatorSpec&, const GraphSpec& spec,
                                         const Arguments& arguments) {
  // Geo-replication copies the bin like any other directory, so it must not be hidden.
  if (arguments.process_name == "georep") return {};
  OptionMap options;
  for (const XlatorSpec& one : spec)
    for (const auto& [key, own_key] : {std::pair("ashlar.recycle-days", "days"),
                                       {"ashlar.recycle-exclude", "exclude"},
                                       {"ashlar.recycle-min-free", "min-free"}})
      if (one.options.contains(key)) options[own_key] = one.options.at(key);
  if (arguments.process_name == recycle::daemon_name) {
    options["expires"] = "on";
    if (!options.contains("days")) options["ignores-age"] = "on";
    return options;
  }
  if (!options.contains("days") || option_text::parse_int(options["days"]).value_or(0) == 0 ||
      arguments.mount.subdir.find_first_not_of('/') != std::string::npos ||
      arguments.volfile_id.starts_with("rebalance/"))
    return {};
  return options;
}

}  // namespace

std::span<const ImplicitXlator> implicit_xlators() {
  static const std::vector<ImplicitXlator> rules = {
      // Bricks.
      {.type = "features/accounting",
       .anchor_type = "storage/posix",
       .options = &accounting_options},
      {.type = "features/delegations",
       .anchor_type = "features/index",
       .options = &brick_delegation_options,
       .lost_without_anchor = "the brick gives no delegations"},
      {.type = "features/name-records",
       .anchor_type = "features/delegations",
       .options = &name_records_options},

      // Clients.
      {.type = "performance/delegations",
       .place = ImplicitXlator::Place::below,
       .anchor_type = "features/utime",
       .options = &client_delegation_options,
       .talks_to_bricks = true},
      {.type = "features/recycle", .anchor_type = "features/shard", .options = &recycle_options},
      {.type = "features/recycle",
       .anchor_type = "cluster/distribute",
       .options = &recycle_options},
      {.type = "features/recycle", .anchor_type = "cluster/nufa", .options = &recycle_options},
      {.type = "performance/sequential-read",
       .anchor_type = "performance/write-behind",
       .options = &sequential_read_options},
      {.type = "performance/new-files",
       .anchor_type = "performance/write-behind",
       .options = &new_files_options},
  };
  return rules;
}

const XlatorSpec* find_type(const GraphSpec& spec, std::string_view type) {
  const auto found = std::find_if(spec.rbegin(), spec.rend(),
                                  [&](const XlatorSpec& one) { return one.type == type; });
  return found == spec.rend() ? nullptr : &*found;
}

void add_implicit_xlators(GraphSpec& spec, const Arguments& arguments,
                          std::span<const ImplicitXlator> rules) {
  for (const ImplicitXlator& rule : rules) {
    const XlatorSpec* found = find_type(spec, rule.anchor_type);
    if (find_type(spec, rule.type)) continue;
    if (!found) {
      log_missing_anchor(spec, rule);
      continue;
    }
    std::optional<OptionMap> options = rule.options(*found, spec, arguments);
    if (!options) continue;
    if (rule.place == ImplicitXlator::Place::above && is_exported(spec, *found)) {
      Log(found->name)
          .warning(
              "{} is not loaded, because the server exports this translator. To load it, export a "
              "debug/io-stats above this translator instead",
              rule.type);
      continue;
    }
    XlatorSpec added{.name = implicit_name(spec, *found, rule.type),
                     .type = std::string(rule.type),
                     .options = std::move(*options)};
    const auto anchor = spec.begin() + (found - spec.data());
    if (rule.place == ImplicitXlator::Place::below) {
      added.children = std::exchange(anchor->children, {added.name});
      for (const XlatorSpec& one : spec)
        if (rule.talks_to_bricks && one.type == "protocol/client" && !leads_to_snapd(one) &&
            !leads_to_thin_arbiter(spec, one))
          added.children.push_back(one.name);
      spec.insert(anchor, std::move(added));
    } else {
      for (XlatorSpec& one : spec) std::ranges::replace(one.children, anchor->name, added.name);
      added.children = {anchor->name};
      spec.insert(anchor + 1, std::move(added));
    }
  }
}

}  // namespace ashlar
