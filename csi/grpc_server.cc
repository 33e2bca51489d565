// Converts between CSI's messages and the driver's own types.
#include "csi/grpc_server.h"

#include <grpcpp/grpcpp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <initializer_list>

#include "core/log.h"
#include "csi/csi.grpc.pb.h"
#include "csi/registration.grpc.pb.h"

namespace ashlar::csi {
namespace {

namespace wire = ::csi::v1;
using Context = grpc::ServerContext;

// The values of CSI's enumerations.
constexpr int controller_service = 1, online_expansion = 1;
constexpr int creates_volumes = 1, creates_snapshots = 5, clones_volumes = 7, expands_volumes = 9,
              controller_multi_writer = 13;
constexpr int reports_statistics = 2, reports_condition = 4, node_multi_writer = 5,
              applies_mount_group = 6;
constexpr int unit_bytes = 1, unit_inodes = 2;

/// Leaves a second for the reply to reach the caller, or half of a very short time.
Deadline deadline_of(const Context& context) {
  const auto now = std::chrono::system_clock::now();
  const Clock::duration left = std::min(context.deadline(), now + std::chrono::seconds(121)) - now;
  return Clock::now() + std::max<Clock::duration>(left - std::chrono::seconds(1), left / 2);
}

grpc::Status failure(const char* method, const Status& status) {
  if (status != Code::aborted) Log("csi").warning("{}: {}", method, status.message);
  return {static_cast<grpc::StatusCode>(status.code), status.message};
}

grpc::Status status_of(const char* method, const Outcome<Void>& outcome) {
  return outcome ? grpc::Status::OK : failure(method, outcome.error());
}

Capability capability_of(const wire::Capability& sent) {
  return {.is_block = sent.has_block(),
          .is_mount = sent.has_mount(),
          .mode = static_cast<AccessMode>(sent.access_mode().mode()),
          .mount_flags = {sent.mount().mount_flags().begin(), sent.mount().mount_flags().end()},
          .mount_group = sent.mount().volume_mount_group()};
}

std::vector<Capability> capabilities_of(
    const google::protobuf::RepeatedPtrField<wire::Capability>& sent) {
  std::vector<Capability> all;
  for (const wire::Capability& one : sent) all.push_back(capability_of(one));
  return all;
}

Parameters parameters_of(const google::protobuf::Map<std::string, std::string>& sent) {
  Parameters parameters;
  for (const auto& one : sent) parameters[one.first] = one.second;
  return parameters;
}

SizeRange size_of(const wire::Range& sent) {
  return {.required_bytes = sent.required_bytes(), .limit_bytes = sent.limit_bytes()};
}

grpc::Status list_capabilities(std::initializer_list<int> types, wire::ServiceCapabilities* reply) {
  for (const int type : types) reply->add_capabilities()->mutable_rpc()->set_type(type);
  return grpc::Status::OK;
}

class IdentityService final : public wire::Identity::Service {
 public:
  explicit IdentityService(std::function<bool()> is_ready) : is_ready_(std::move(is_ready)) {}

  grpc::Status GetPluginInfo(Context*, const wire::Empty*, wire::PluginInfo* reply) override {
    reply->set_name(driver_name);
    reply->set_vendor_version(ASHLAR_VERSION);
    return grpc::Status::OK;
  }

  grpc::Status GetPluginCapabilities(Context*, const wire::Empty*,
                                     wire::PluginCapabilities* reply) override {
    reply->add_capabilities()->mutable_service()->set_type(controller_service);
    reply->add_capabilities()->mutable_volume_expansion()->set_type(online_expansion);
    return grpc::Status::OK;
  }

  // It reports on this process alone. Otherwise an outage of a pool would restart every plugin.
  grpc::Status Probe(Context*, const wire::Empty*, wire::ProbeReply* reply) override {
    reply->mutable_ready()->set_value(is_ready_());
    return grpc::Status::OK;
  }

 private:
  const std::function<bool()> is_ready_;
};

class ControllerService final : public wire::Controller::Service {
 public:
  explicit ControllerService(Controller& controller) : controller_(controller) {}

  grpc::Status ControllerGetCapabilities(Context*, const wire::Empty*,
                                         wire::ServiceCapabilities* reply) override {
    return list_capabilities({creates_volumes, creates_snapshots, clones_volumes, expands_volumes,
                              controller_multi_writer},
                             reply);
  }

  grpc::Status CreateVolume(Context* context, const wire::CreateVolumeRequest* request,
                            wire::CreateVolumeReply* reply) override {
    const wire::Source& source = request->volume_content_source();
    const Outcome<Description> claim = controller_.create_claim(
        {.name = request->name(),
         .size = size_of(request->capacity_range()),
         .capabilities = capabilities_of(request->volume_capabilities()),
         .parameters = parameters_of(request->parameters()),
         .mutable_parameters = parameters_of(request->mutable_parameters()),
         .has_source = request->has_volume_content_source(),
         .source_claim = source.volume().volume_id(),
         .source_snapshot = source.snapshot().snapshot_id()},
        deadline_of(*context));
    if (!claim) return failure("CreateVolume", claim.error());
    reply->mutable_volume()->set_volume_id(claim->id);
    reply->mutable_volume()->set_capacity_bytes(claim->bytes);
    // Without this, the provisioner concludes that the claim is empty, and deletes it.
    if (request->has_volume_content_source())
      *reply->mutable_volume()->mutable_content_source() = source;
    return grpc::Status::OK;
  }

  grpc::Status DeleteVolume(Context* context, const wire::DeleteVolumeRequest* request,
                            wire::Empty*) override {
    return status_of("DeleteVolume",
                     controller_.delete_claim(request->volume_id(), deadline_of(*context)));
  }

  grpc::Status ControllerExpandVolume(Context* context, const wire::ExpandRequest* request,
                                      wire::ExpandReply* reply) override {
    const Outcome<Description> claim = controller_.expand_claim(
        request->volume_id(), size_of(request->capacity_range()), deadline_of(*context));
    if (!claim) return failure("ControllerExpandVolume", claim.error());
    reply->set_capacity_bytes(claim->bytes);
    return grpc::Status::OK;
  }

  grpc::Status ValidateVolumeCapabilities(Context* context, const wire::ValidateRequest* request,
                                          wire::ValidateReply* reply) override {
    const Outcome<std::string> objection =
        controller_.validate(request->volume_id(), capabilities_of(request->volume_capabilities()),
                             deadline_of(*context));
    if (!objection) return failure("ValidateVolumeCapabilities", objection.error());
    reply->set_message(*objection);
    if (objection->empty())
      *reply->mutable_confirmed()->mutable_volume_capabilities() = request->volume_capabilities();
    return grpc::Status::OK;
  }

  grpc::Status CreateSnapshot(Context* context, const wire::CreateSnapshotRequest* request,
                              wire::CreateSnapshotReply* reply) override {
    const Outcome<Description> taken =
        controller_.create_snapshot(request->name(), request->source_volume_id(),
                                    parameters_of(request->parameters()), deadline_of(*context));
    if (!taken) return failure("CreateSnapshot", taken.error());
    auto& snapshot = *reply->mutable_snapshot();
    snapshot.set_snapshot_id(taken->id);
    snapshot.set_source_volume_id(request->source_volume_id());
    snapshot.set_size_bytes(taken->bytes);
    snapshot.mutable_creation_time()->set_seconds(taken->created_s);
    snapshot.set_ready_to_use(taken->is_ready);
    return grpc::Status::OK;
  }

  grpc::Status DeleteSnapshot(Context* context, const wire::SnapshotId* request,
                              wire::Empty*) override {
    return status_of("DeleteSnapshot",
                     controller_.delete_snapshot(request->snapshot_id(), deadline_of(*context)));
  }

 private:
  Controller& controller_;
};

class NodeService final : public wire::Node::Service {
 public:
  NodeService(Node& node, std::string node_id) : node_(node), node_id_(std::move(node_id)) {}

  grpc::Status NodeGetInfo(Context*, const wire::Empty*, wire::NodeInfo* reply) override {
    reply->set_node_id(node_id_);
    return grpc::Status::OK;
  }

  grpc::Status NodeGetCapabilities(Context*, const wire::Empty*,
                                   wire::ServiceCapabilities* reply) override {
    return list_capabilities(
        {reports_statistics, reports_condition, node_multi_writer, applies_mount_group}, reply);
  }

  grpc::Status NodePublishVolume(Context* context, const wire::PublishRequest* request,
                                 wire::Empty*) override {
    return status_of("NodePublishVolume",
                     node_.publish({.claim = request->volume_id(),
                                    .target = request->target_path(),
                                    .capability = capability_of(request->volume_capability()),
                                    .is_read_only = request->readonly()},
                                   deadline_of(*context)));
  }

  grpc::Status NodeUnpublishVolume(Context* context, const wire::UnpublishRequest* request,
                                   wire::Empty*) override {
    return status_of(
        "NodeUnpublishVolume",
        node_.unpublish(request->volume_id(), request->target_path(), deadline_of(*context)));
  }

  grpc::Status NodeGetVolumeStats(Context*, const wire::StatsRequest* request,
                                  wire::StatsReply* reply) override {
    const Outcome<Statistics> found =
        node_.statistics(request->volume_id(), request->volume_path());
    if (!found) return failure("NodeGetVolumeStats", found.error());
    const auto add = [&](const Usage& usage, int unit) {
      auto& added = *reply->add_usage();
      added.set_available(usage.available);
      added.set_total(usage.total);
      added.set_used(usage.used);
      added.set_unit(unit);
    };
    // The kubelet discards a reply without any usage, and with it the condition.
    add(found->bytes.value_or(Usage{}), unit_bytes);
    if (found->inodes) add(*found->inodes, unit_inodes);
    reply->mutable_volume_condition()->set_abnormal(!found->problem.empty());
    reply->mutable_volume_condition()->set_message(found->problem.empty() ? "the mount works"
                                                                          : found->problem);
    return grpc::Status::OK;
  }

 private:
  Node& node_;
  const std::string node_id_;
};

class RegistrationService final : public pluginregistration::Registration::Service {
 public:
  RegistrationService(std::string node_socket, std::function<void(const std::string&)> on_refusal)
      : node_socket_(std::move(node_socket)), on_refusal_(std::move(on_refusal)) {}

  grpc::Status GetInfo(Context*, const pluginregistration::Empty*,
                       pluginregistration::PluginInfo* reply) override {
    reply->set_type("CSIPlugin");
    reply->set_name(driver_name);
    reply->set_endpoint(node_socket_);
    reply->add_supported_versions("1.0.0");
    return grpc::Status::OK;
  }

  grpc::Status NotifyRegistrationStatus(Context*,
                                        const pluginregistration::RegistrationStatus* status,
                                        pluginregistration::Empty*) override {
    if (!status->plugin_registered()) on_refusal_(status->error());
    return grpc::Status::OK;
  }

 private:
  const std::string node_socket_;
  const std::function<void(const std::string&)> on_refusal_;
};

/// The server and its services are never destroyed.
Outcome<Void> listen_on(const std::string& socket, std::initializer_list<grpc::Service*> services) {
  struct stat status{};
  if (::lstat(socket.c_str(), &status) == 0 && S_ISSOCK(status.st_mode) &&
      ::unlink(socket.c_str()) != 0)
    return cannot("remove the stale socket", socket);
  grpc::ServerBuilder builder;
  builder.AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials());
  for (grpc::Service* service : services) builder.RegisterService(service);
  if (builder.BuildAndStart().release() != nullptr) return Void{};
  return refuse(Code::internal, "cannot listen on " + socket);
}

}  // namespace

Outcome<Void> serve_controller(const std::string& socket, Controller& controller) {
  return listen_on(socket,
                   {new IdentityService([] { return true; }), new ControllerService(controller)});
}

Outcome<Void> serve_node(const std::string& socket, Node& node, const std::string& node_id) {
  return listen_on(socket, {new IdentityService([&node] { return node.is_ready(); }),
                            new NodeService(node, node_id)});
}

Outcome<Void> serve_registration(const std::string& socket, const std::string& node_socket,
                                 std::function<void(const std::string&)> on_refusal) {
  return listen_on(socket, {new RegistrationService(node_socket, std::move(on_refusal))});
}

Outcome<Void> probe(const std::string& socket) {
  const auto identity = wire::Identity::NewStub(
      grpc::CreateChannel("unix:" + socket, grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(10));
  wire::ProbeReply reply;
  const grpc::Status status = identity->Probe(&context, {}, &reply);
  if (status.ok()) return Void{};
  return refuse(Code::unavailable, socket + " does not answer: " + status.error_message());
}

}  // namespace ashlar::csi
