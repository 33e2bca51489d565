// Asks the nodes whether bricks are on encrypted disks.
#include "glusterd/commands/checks/encryption.h"

#include <fmt/format.h>

#include <string>

#include "glusterd/services/disk_encryption.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

nlohmann::json examine_encryption(const std::vector<Brick>& bricks) {
  nlohmann::json reasons = nlohmann::json::object();
  for (const Brick& brick : bricks) {
    const Outcome<Void> checked = check_encrypted_directory(brick.path);
    reasons[brick_name(brick)] = checked ? std::string() : checked.error().text;
  }
  return reasons;
}

Outcome<Void> check_bricks_encrypted(Services& services, const Volume& volume,
                                     const std::vector<Brick>& bricks) {
  if (!requires_encryption(volume)) return Void{};
  std::vector<Brick> local = bricks;
  std::erase_if(local, [&](const Brick& brick) { return !services.bricks.is_local(brick); });
  nlohmann::json reasons = offload([&] { return examine_encryption(local); });
  TRY(const std::vector<nlohmann::json> others,
      services.bricks.run_on_peers(brick_action::examine_encryption, volume, bricks));
  for (const nlohmann::json& answer : others)
    if (answer.is_object()) reasons.update(answer);
  for (const Brick& brick : bricks) {
    const std::string name = brick_name(brick);
    const auto reason = reasons.find(name);
    if (reason == reasons.end() || !reason->is_string())
      return refuse(fmt::format("storage.require-encryption cannot be checked for {}, because {} "
                                "is not connected; see 'gluster peer status'",
                                name, brick.host),
                    cli_protocol::op_errno::node_down);
    if (const auto text = reason->get<std::string>(); !text.empty())
      return refuse(
          fmt::format("storage.require-encryption does not allow {}, because {}. Put the brick on "
                      "a LUKS device that is unlocked and mounted",
                      name, text));
  }
  return Void{};
}

Outcome<Void> check_encryption_option(Services& services, const Volume& before,
                                      const Volume& after) {
  if (requires_encryption(before)) return Void{};
  std::vector<Brick> bricks = after.bricks;
  for (const Brick& spare : services.cluster.state().settings.spares_of(after.name))
    bricks.push_back(spare);
  return check_bricks_encrypted(services, after, bricks);
}

}  // namespace ashlar::glusterd
