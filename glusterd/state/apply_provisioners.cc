// State transitions of the provisioners of a volume.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/state/apply.h"
#include "protocol/provisioner/login.h"

namespace ashlar::glusterd {
namespace {

Outcome<Void> check_provisioner(const Provisioner& one) {
  constexpr std::size_t name_bytes_max = 32;
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
  if (one.name.empty() || one.name.size() > name_bytes_max ||
      one.name.find_first_not_of(letters) != std::string::npos)
    return refuse(
        fmt::format("'{}' is not a valid name for a provisioner; use up to {} letters, digits and "
                    "underscores",
                    one.name, name_bytes_max));
  if (!provisioner::is_normal_path(one.directory))
    return refuse(
        fmt::format("'{}' is not a valid directory; give its absolute path within the volume, "
                    "without '.' and '..'",
                    one.directory));
  return Void{};
}

}  // namespace

Outcome<Change> apply_command(ClusterState& state, const AddProvisioner& command) {
  TRY_VOID(state.get(command.volume));
  TRY_VOID(check_provisioner(command.provisioner));
  std::vector<Provisioner> all = state.settings.provisioners_of(command.volume);
  std::erase_if(all, [&](const Provisioner& one) { return one.name == command.provisioner.name; });
  if (all.size() >= provisioners_max)
    return refuse(fmt::format(
        "a volume can have at most {} provisioners; remove one that is unused", provisioners_max));
  all.push_back(command.provisioner);
  state.settings.provisioners[command.volume] = std::move(all);
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const RemoveProvisioner& command) {
  TRY_VOID(state.get(command.volume));
  std::vector<Provisioner> all = state.settings.provisioners_of(command.volume);
  if (std::erase_if(all, [&](const Provisioner& one) { return one.name == command.name; }) == 0)
    return refuse(fmt::format(
        "volume {0} has no provisioner named {1}; see 'gluster volume provisioner {0} list'",
        command.volume, command.name));
  if (all.empty()) {
    state.settings.provisioners.erase(command.volume);
  } else {
    state.settings.provisioners[command.volume] = std::move(all);
  }
  return Change{.settings = true};
}

}  // namespace ashlar::glusterd
