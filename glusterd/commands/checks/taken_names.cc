// Looks for reserved names in the roots of a volume's bricks.
#include "glusterd/commands/checks/taken_names.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

#include "glusterd/services/brick_directory.h"
#include "glusterd/state/json_text.h"
#include "protocol/names/reserved_names.h"
#include "protocol/recycle.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

bool needs_reserved_name(const Volume& volume, const ReservedName& reserved) {
  if (reserved.option.empty()) return false;
  if (reserved.name == recycle::root_name) return keeps_deletions(volume);
  const bool is_renamed = reserved.option == "features.trash" &&
                          effective_value(volume, "features.trash-dir") != reserved.name;
  return !is_renamed && is_enabled(volume, reserved.option);
}

bool is_taken_on(const Brick& brick, const ReservedName& reserved) {
  const std::string path = fmt::format("{}/{}", brick.path, reserved.name);
  struct stat status{};
  if (::lstat(path.c_str(), &status) != 0) return false;
  const Gfid gfid = read_gfid_in(brick.path, path);
  return gfid.is_null() || !reserved.is_own(gfid);
}

}  // namespace

std::vector<std::string> taken_names(const std::vector<Brick>& bricks) {
  std::vector<std::string> names;
  for (const ReservedName& reserved : reserved_names)
    if (!reserved.option.empty() &&
        std::ranges::any_of(bricks, [&](const Brick& one) { return is_taken_on(one, reserved); }))
      names.emplace_back(reserved.name);
  return names;
}

Outcome<Void> check_taken_names(Services& services, const Volume& before, const Volume& after) {
  const auto is_switched_on = [&](const ReservedName& reserved) {
    return !needs_reserved_name(before, reserved) && needs_reserved_name(after, reserved);
  };
  if (std::ranges::none_of(reserved_names, is_switched_on)) return Void{};
  TRY(const std::vector<nlohmann::json> others,
      services.bricks.run_on_peers(brick_action::has_shards, before, before.bricks));
  const std::vector<Brick> local = services.bricks.local_bricks(before);
  std::vector<std::string> taken = offload([&] { return taken_names(local); });
  for (const nlohmann::json& node : others)
    for (const nlohmann::json& name : list_in(node, "taken_names"))
      if (name.is_string()) taken.push_back(name.get<std::string>());
  for (const ReservedName& reserved : reserved_names)
    if (is_switched_on(reserved) && std::ranges::count(taken, reserved.name) != 0)
      return refuse(
          fmt::format("{} needs the name /{} in volume {}, but a file or directory has that name. "
                      "Rename it on a mount of the volume, and repeat the command.",
                      reserved.option, reserved.name, before.name));
  return Void{};
}

}  // namespace ashlar::glusterd
