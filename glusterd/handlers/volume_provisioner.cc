// Handlers of volume provisioner.
#include <fmt/format.h>

#include <span>
#include <string>
#include <utility>

#include "glusterd/handlers/handlers.h"
#include "glusterd/quota/quotas.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {
namespace {

/// Asks the bricks whether the path names a directory. Suspends.
Outcome<Void> check_provisioned_directory(Services& services, const std::string& name,
                                          const std::string& path) {
  TRY(const Volume volume, volume_named(services, name));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("volume {} is not started; start it first", name));
  TRY(auto gfids, services.feature<Quotas>().resolve(volume, {path}));
  if (Gfid::parse(gfids[path]).value_or(Gfid::null()).is_null())
    return refuse(
        fmt::format("volume {} has no directory {}; create it through a mount first", name, path));
  return Void{};
}

Outcome<Json> add_provisioner(Services& services, const Fields& fields) {
  AddProvisioner command;
  Provisioner& added = command.provisioner;
  TRY(command.volume, fields.text("volname"));
  TRY(added.name, fields.text("name"));
  TRY(added.directory, fields.text("directory"));
  while (added.directory.size() > 1 && added.directory.ends_with('/')) added.directory.pop_back();
  added.token = make_secret();
  TRY_VOID(services.cluster.preview(command));
  TRY_VOID(check_provisioned_directory(services, command.volume, added.directory));
  TRY_VOID(services.cluster.commit(command));
  return Json{{"token", added.token}};
}

Outcome<Json> remove_provisioner(Services& services, const Fields& fields) {
  RemoveProvisioner command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.name, fields.text("name"));
  TRY_VOID(services.cluster.commit(command));
  return Json::object();
}

Outcome<Json> list_provisioners(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY_VOID(services.cluster.state().get(name));
  Json rows = Json::array();
  for (const Provisioner& one : services.cluster.state().settings.provisioners_of(name))
    rows.push_back({{"name", one.name}, {"directory", one.directory}});
  return Json{{"provisioners", std::move(rows)}};
}

}  // namespace

std::span<const Operation> volume_provisioner_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_provisioner_add, add_provisioner, Access::change, true},
      {cli_protocol::op::volume_provisioner_remove, remove_provisioner, Access::change, true},
      {cli_protocol::op::volume_provisioner_list, list_provisioners, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
