// Handlers of volume s3.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/commands/checks/service_port.h"
#include "glusterd/commands/reporting.h"
#include "glusterd/s3/s3.h"
#include "glusterd/state/json_text.h"
#include "rpc/tls/tls.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// Waits briefly for this node's gateway, so that a script can use it at once. Returns what the
/// administrator should know about it, if anything. Suspends.
std::string await_s3_gateway(Services& services, const Volume& volume) {
  if (volume.status != VolumeStatus::started)
    return fmt::format("The gateways start when volume {} is started.", volume.name);
  const Nanos end = services.lane.now() + std::chrono::seconds(5);
  S3Facts facts;
  do {
    this_fiber::sleep_for(std::chrono::milliseconds(50));
    facts = services.feature<S3Gateways>().ask(volume.name);
  } while (!facts.is_online() && services.lane.now() < end);
  if (!facts.is_online())
    return fmt::format("The gateway on this node is not online yet: {}", facts.status.failure);
  if (is_enabled(volume, "features.worm"))
    return "Uploads fail while features.worm is on, because it forbids renames.";
  return "";
}

/// A node that is cut off from the pool keeps serving with the configuration that it has.
std::string note_about_absent_nodes(const Services& services, std::string_view consequence) {
  std::vector<std::string> names;
  for (const Pool::Node& node : services.pool.others())
    if (!node.is_connected) names.push_back(node.name());
  if (names.empty()) return "";
  return fmt::format("A gateway on these nodes {} until their glusterd is connected again: {}",
                     consequence, fmt::join(names, ", "));
}

bool has_s3_certificate(const Volume& volume) {
  return volume.options.contains("s3.tls-certificate") && volume.options.contains("s3.tls-key");
}

/// Nobody may serve HTTP without asking for it. A gateway that runs already only changes its port,
/// and --mode=script consents as it answers every question, except in a secured pool.
Outcome<Void> check_s3_transport(Services& services, const Fields& fields, std::int64_t port) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const bool wants_http, fields.boolean("http"));
  TRY(const bool is_script, fields.boolean("is_script"));
  if (wants_http && has_s3_certificate(volume))
    return refuse(fmt::format(
        "volume {} has a certificate, so its gateway serves HTTPS; leave out 'http', or reset "
        "s3.tls-certificate first",
        volume.name));
  const auto& pool = services.cluster.state().settings;
  if (wants_http || has_s3_certificate(volume) || pool.s3_gateway_of(volume.name).is_enabled() ||
      (is_script && !pool.access.is_secured()))
    return Void{};
  return refuse(fmt::format(
      "without a certificate, objects would cross the network unencrypted. For HTTPS, first run\n"
      "  gluster volume set {0} s3.tls-certificate CERTIFICATE-FILE s3.tls-key KEY-FILE\n"
      "To serve plain HTTP, for example behind a proxy, run\n"
      "  gluster volume s3 {0} enable {1}http",
      volume.name, port == 0 ? "" : fmt::format("port {} ", port)));
}

Outcome<Json> enable_s3(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const std::int64_t port, fields.number("port"));
  const std::int64_t wanted = port == 0 ? s3::default_port : port;
  TRY_VOID(check_service_port(services.settings, wanted));
  if (wanted == services.cluster.state().settings.console.port)
    return refuse(fmt::format("the console uses port {}; choose another port", wanted));
  TRY_VOID(check_s3_transport(services, fields, port));
  TRY_VOID(services.cluster.commit(
      SwitchS3{.volume = name, .is_on = true, .port = static_cast<std::uint16_t>(port)}));
  TRY(const Volume volume, volume_named(services, name));
  return Json{{"note", await_s3_gateway(services, volume)}};
}

Outcome<Json> disable_s3(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY_VOID(services.cluster.commit(SwitchS3{.volume = name}));
  return Json{{"note", note_about_absent_nodes(services, "keeps running")}};
}

// --- Keys ---------------------------------------------------------------------------------------

/// The largest value means "no user" or "no group" in chown(2).
Outcome<std::uint32_t> s3_identity_of(const Json& value) {
  if (value.is_number_integer() && value >= 0 && value < UINT32_MAX)
    return value.get<std::uint32_t>();
  return refuse(fmt::format("a uid or gid must be a number from 0 to {}", UINT32_MAX - 1));
}

/// Returns the command for a key that has no ID and no secret yet.
Outcome<AddS3Key> describe_s3_key(const Fields& fields) {
  AddS3Key command;
  s3::AccessKey& key = command.key;
  TRY(command.volume, fields.text("volname"));
  TRY(key.name, fields.text("name"));
  TRY(const std::int64_t uid, fields.number("uid"));
  TRY(const std::int64_t gid, fields.number("gid"));
  TRY(key.uid, s3_identity_of(uid));
  TRY(key.gid, s3_identity_of(gid));
  for (const Json& group : list_in(fields.all(), "groups")) {
    TRY(const std::uint32_t id, s3_identity_of(group));
    key.groups.push_back(id);
  }
  TRY(key.may_create_buckets, fields.boolean("create_buckets"));
  TRY(key.is_read_only, fields.boolean("read_only"));
  return command;
}

Outcome<Json> add_s3_key(Services& services, const Fields& fields) {
  constexpr std::size_t id_digits = 20, secret_digits = 40;
  TRY(AddS3Key command, describe_s3_key(fields));
  s3::AccessKey& key = command.key;
  key.id = make_secret().substr(0, id_digits);
  for (char& digit : key.id) digit = static_cast<char>(std::toupper(digit));
  key.secret = make_secret().substr(0, secret_digits);
  TRY_VOID(services.cluster.commit(command));
  return Json{{"access_key", key.id}, {"secret_key", key.secret}};
}

// No message quotes the input, because the two lines may have been swapped.
Outcome<Json> import_s3_key(Services& services, const Fields& fields) {
  TRY(AddS3Key command, describe_s3_key(fields));
  TRY(command.key.id, fields.text("access_key"));
  TRY(command.key.secret, fields.text("secret_key"));
  if (!s3::is_importable_id(command.key.id))
    return refuse(
        "the access key, which comes first, must have 3 to 128 letters, digits and . _ @ -");
  if (!s3::is_importable_secret(command.key.secret))
    return refuse("the secret key must have 8 to 128 printable ASCII characters");
  TRY_VOID(services.cluster.commit(command));
  return Json{{"note", ""}};
}

Outcome<Json> remove_s3_key(Services& services, const Fields& fields) {
  RemoveS3Key command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.name, fields.text("name"));
  TRY_VOID(services.cluster.commit(command));
  return Json{{"note", note_about_absent_nodes(services, "accepts the key")}};
}

Outcome<Json> list_s3_keys(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY_VOID(services.cluster.state().get(name));
  const S3Gateway gateway = services.cluster.state().settings.s3_gateway_of(name);
  Json keys = Json::array();
  for (const s3::AccessKey& key : gateway.keys)
    keys.push_back({{"name", key.name},
                    {"access_key", key.id},
                    {"uid", key.uid},
                    {"gid", key.gid},
                    {"groups", key.groups},
                    {"create_buckets", key.may_create_buckets},
                    {"read_only", key.is_read_only}});
  return Json{{"keys", std::move(keys)}};
}

// --- Status -------------------------------------------------------------------------------------

std::string s3_url(const Volume& volume, std::uint16_t port, const std::string& node_name) {
  const auto address = volume.options.find("s3.address");
  const bool is_specific =
      address != volume.options.end() && address->second != "0.0.0.0" && address->second != "::";
  const std::string& host = is_specific ? address->second : node_name;
  return fmt::format("{}://{}:{}", has_s3_certificate(volume) ? "https" : "http",
                     host.contains(':') ? "[" + host + "]" : host, port);
}

Outcome<Json> report_s3_gateway(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  const S3Facts facts = services.feature<S3Gateways>().ask(name);
  return Json{{"pid", facts.pid}, {"failure", facts.status.failure}};
}

Outcome<Json> s3_status(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  const S3Gateway gateway = services.cluster.state().settings.s3_gateway_of(volume.name);
  std::vector<Pool::Node> nodes;
  if (gateway.is_enabled()) nodes = all_nodes(services);
  std::ranges::sort(nodes, {}, &Pool::Node::name);
  const std::vector<Json> rows = parallel(nodes, [&](const Pool::Node& node) {
    Json row = {{"pid", -1}, {"failure", "the volume is not started"}};
    if (volume.status == VolumeStatus::started)
      row = service_on(services, node, cli_protocol::op::volume_s3_node, {{"volname", volume.name}},
                       row);
    row["node"] = node.name();
    row["url"] = s3_url(volume, gateway.port, node.name());
    return row;
  });
  return Json{{"is_enabled", gateway.is_enabled()}, {"gateways", rows}};
}

}  // namespace

OperationGroups S3Gateways::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_s3_enable, enable_s3, Access::change, true},
      {cli_protocol::op::volume_s3_disable, disable_s3, Access::change, true},
      {cli_protocol::op::volume_s3_add_key, add_s3_key, Access::change, true},
      {cli_protocol::op::volume_s3_import_key, import_s3_key, Access::change, true},
      {cli_protocol::op::volume_s3_remove_key, remove_s3_key, Access::change, true},
      {cli_protocol::op::volume_s3_list_keys, list_s3_keys, Access::inspect, false},
      {cli_protocol::op::volume_s3_status, s3_status, Access::inspect, false},
      {cli_protocol::op::volume_s3_node, report_s3_gateway, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
