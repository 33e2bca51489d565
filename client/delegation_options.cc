// The features of a volume that rule out read delegations or write delegations.
#include "client/delegation_options.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include "client/implicit_xlators.h"

namespace ashlar {
namespace {

/// An option that is an obstacle unless it is unset or has this value.
struct Requirement {
  std::string_view type, option, value;
};

/// A client cannot predict the brick's answer if the brick changes the caller's identity, or has to
/// see every open and read.
constexpr std::array for_reading = {
    Requirement{"protocol/server", "root-squash", "off"},
    Requirement{"protocol/server", "all-squash", "off"},
    Requirement{"protocol/server", "manage-gids", "off"},
    Requirement{"features/leases", "leases", "off"},
    Requirement{"features/locks", "mandatory-locking", "off"},
    Requirement{"features/locks", "enforce-mandatory-lock", "off"},
};

/// A client cannot predict the outcome of a change that the brick may refuse or alter.
constexpr std::array for_writing = {
    Requirement{"features/read-only", "read-only", "off"},
    Requirement{"features/worm", "worm", "off"},
    Requirement{"features/worm", "worm-file-level", "off"},
    Requirement{"features/quota", "server-quota", "off"},
    Requirement{"features/trash", "trash", "off"},
    Requirement{"storage/posix", "create-mask", "0777"},
    Requirement{"storage/posix", "create-directory-mask", "0777"},
    Requirement{"storage/posix", "force-create-mode", "0000"},
    Requirement{"storage/posix", "force-directory-mode", "0000"},
};

constexpr std::array on_clients = {
    Requirement{"features/utime", "noatime", "on"},
    Requirement{"protocol/client", "send-gids", "on"},
};

bool is_met(std::span<const Requirement> requirements, const GraphSpec& spec) {
  return std::ranges::all_of(requirements, [&](const Requirement& requirement) {
    const XlatorSpec* xlator = find_type(spec, requirement.type);
    if (!xlator) return true;
    const auto set = xlator->options.find(requirement.option);
    if (set == xlator->options.end() || set->second == requirement.value) return true;
    const Result<bool> is_on = option_text::parse_bool(set->second);
    const Result<bool> must_be_on = option_text::parse_bool(requirement.value);
    return is_on && must_be_on && *is_on == *must_be_on;
  });
}

}  // namespace

/// The translator is there even if it grants nothing, because options change without a restart.
std::optional<OptionMap> brick_delegation_options(const XlatorSpec&, const GraphSpec& spec,
                                                  const Arguments&) {
  const XlatorSpec* storage = find_type(spec, "storage/posix");
  if (!storage || !storage->options.contains("directory") || !find_type(spec, "protocol/server"))
    return {};
  const bool has_unknown_xlator = std::ranges::any_of(spec, [](const XlatorSpec& one) {
    return one.type.starts_with("user/") || one.type == "debug/error-gen";
  });
  const bool may_read = is_met(for_reading, spec) && !has_unknown_xlator;
  return OptionMap{{"grant", !may_read                   ? "none"
                             : is_met(for_writing, spec) ? "write"
                                                         : "read"},
                   {"lease-file", storage->options.at("directory") + "/.glusterfs/leases"}};
}

/// Shard and stripe keep a file's data in other objects than the one that a delegation covers.
std::optional<OptionMap> client_delegation_options(const XlatorSpec& utime, const GraphSpec& spec,
                                                   const Arguments& arguments) {
  const XlatorSpec* distribute = find_type(spec, "cluster/distribute");
  if (!distribute || utime.children != std::vector{distribute->name} ||
      find_type(spec, "cluster/stripe") || find_type(spec, "protocol/server") ||
      !find_type(spec, "protocol/client") || arguments.mount.client_pid.value_or(0) < 0)
    return {};
  OptionMap options;
  for (const auto& [name, own_name] :
       {std::pair("ashlar.delegations", "mode"), {"ashlar.delegation-cache-size", "cache-size"}})
    if (const auto set = utime.options.find(name); set != utime.options.end())
      options[own_name] = set->second;
  if (!is_met(on_clients, spec)) options["mode"] = "off";
  return options;
}

}  // namespace ashlar
