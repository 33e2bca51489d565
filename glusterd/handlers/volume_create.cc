// Handler of volume create. It claims the brick directories, then commits the new volume.
#include <fmt/format.h>

#include "glusterd/commands/checks/brick_rules.h"
#include "glusterd/commands/checks/existing_files.h"
#include "glusterd/commands/checks/failure_domains.h"
#include "glusterd/commands/new_bricks.h"
#include "glusterd/commands/new_replicas.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/handlers/volume_option.h"
#include "glusterd/services/witness/witnesses.h"
#include "protocol/access/refusals.h"

namespace ashlar::glusterd {
namespace {

Outcome<VolumeTransport> parse_transport(const std::string& text) {
  if (text == "tcp") return VolumeTransport::tcp;
  if (text == "rdma") return VolumeTransport::rdma;
  if (text == "tcp,rdma") return VolumeTransport::tcp_rdma;
  return refuse(fmt::format("transport {}: give tcp, rdma or tcp,rdma", text));
}

Outcome<Void> take_type(Volume& volume, const Fields& fields) {
  TRY(volume.replica, count_of(fields, "replica_count"));
  TRY(volume.arbiter, count_of(fields, "arbiter_count"));
  TRY(volume.disperse, count_of(fields, "disperse_count"));
  TRY(volume.redundancy, count_of(fields, "redundancy_count"));
  TRY(volume.stripe, count_of(fields, "stripe_count"));
  TRY(const std::string thin_arbiter, fields.text("thin_arbiter"));
  if (volume.disperse > 0) {
    volume.type = VolumeType::disperse;
  } else if (volume.replica != 1) {
    volume.type = VolumeType::replicate;
  }
  if (thin_arbiter.empty()) return Void{};
  TRY(Brick arbiter, parse_brick(thin_arbiter));
  volume.thin_arbiters = {std::move(arbiter)};
  return Void{};
}

Outcome<CreateVolume> read_request(Services& services, const Fields& fields) {
  CreateVolume command;
  Volume& volume = command.volume;
  TRY(volume.name, fields.text("volname"));
  TRY(const std::vector<std::string> bricks, fields.texts("bricks"));
  TRY_VOID(check_brick_count(bricks.size()));
  for (const std::string& text : bricks) {
    TRY(Brick brick, parse_brick(text));
    volume.bricks.push_back(std::move(brick));
  }
  TRY_VOID(take_type(volume, fields));
  TRY(const std::string transport, fields.text("transport"));
  TRY(volume.transport, parse_transport(transport));
  TRY(command.force, fields.boolean("force"));
  volume.id = services.lane.new_gfid();
  volume.username = services.lane.new_gfid().text();
  volume.password = services.lane.new_gfid().text();
  return command;
}

Outcome<Void> make_volume(Services& services, CreateVolume& command, bool force,
                          const FileImport& files) {
  services.hooks.before("create", {"--volname=" + command.volume.name});
  TRY_VOID(claim_directories(services, command.volume, command.volume.bricks, {.force = force}));
  if (!files.empty_replicas.empty()) {
    TRY(const ClusterState next, services.cluster.preview(command));
    TRY_VOID(
        blame_new_replicas(services, next.find(command.volume.name)->volume, files.empty_replicas));
  }
  TRY_VOID(services.cluster.commit(command));
  return Void{};
}

std::string warning_of_user_form(const FileImport& files) {
  if (files.needs_user_form.empty()) return "";
  return fmt::format(
      "{}, so the bricks use user.* xattrs. This volume cannot store symbolic links, devices, "
      "pipes or sockets, and the directory above each brick must keep the mode 700",
      files.needs_user_form);
}

std::string note_on_access(const Services& services, const std::string& volume) {
  const std::string command = services.cluster.state().settings.access.is_secured()
                                  ? fmt::format("gluster volume authorize {} NAME", volume)
                                  : refusals::allow_command(volume, "ADDRESS");
  return fmt::format("Only the pool's nodes can use this volume. To admit a client, run '{}'.",
                     command);
}

Outcome<nlohmann::json> create(Services& services, const Fields& fields) {
  TRY(CreateVolume command, read_request(services, fields));
  command.node_names = locate_bricks(services, command.volume.bricks);
  TRY_VOID(check_placement(services.cluster.state(), command));
  const bool force = command.force;
  command.force = force || is_well_placed_stripe(command.volume, command.volume.bricks);
  TRY(const ClusterState next, preview_located(services, command, command.volume.bricks));
  TRY_VOID(services.graph_check.check(next.find(command.volume.name)->volume));
  TRY(const FileImport files,
      check_existing_files(services.bricks, next.find(command.volume.name)->volume,
                           command.volume.bricks, BrickArrival::founding));
  if (!files.needs_user_form.empty()) command.volume.xattr_form = XattrForm::user;
  const Volume before{.name = command.volume.name, .id = command.volume.id};
  TRY_VOID(journaled(services, before, command.volume.bricks,
                     [&] { return make_volume(services, command, force, files); }));
  // This is a command of its own, so that nodes of the previous release apply it too.
  if (const Outcome<Void> closed = store_access_options(services, command.volume.name); !closed)
    return refuse(
        fmt::format("the volume is created, but its access options are not stored: {}. "
                    "Run 'gluster volume reset {} auth.allow' before you start it",
                    closed.error().text, command.volume.name));
  services.hooks.after("create", {"--volname=" + command.volume.name});
  nlohmann::json reply = warning_of_thin_arbiter(services, command.volume, command.volume.bricks);
  reply.update({{"volname", command.volume.name}, {"id", command.volume.id.text()}});
  reply["notes"] = Json::array({note_on_access(services, command.volume.name)});
  if (std::string note = note_on_witness(services.cluster.state(), command.volume); !note.empty())
    reply["notes"].push_back(std::move(note));
  reply = with_warning(std::move(reply), warning_of_user_form(files));
  return with_warning(std::move(reply), files.warning);
}

}  // namespace

std::span<const Operation> volume_create_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_create, create, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
