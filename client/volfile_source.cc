// Fetches volfiles from a file or from glusterd, and turns them into graph specifications.
#include "client/volfile_source.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>

#include "client/brick_changes.h"
#include "client/implicit_xlators.h"
#include "client/report_sender.h"
#include "client/span_xlators.h"
#include "client/thin_arbiter_links.h"
#include "core/text/name_text.h"
#include "protocol/credentials/admission.h"
#include "protocol/s3/locked_objects.h"
#include "rpc/tls/options.h"
#include "rpc/tls/secure_access.h"
#include "volfiles/brick_place.h"
#include "volfiles/text_file.h"
#include "volfiles/volfile.h"
#include "volfiles/volfile_names.h"

namespace ashlar {
namespace {

/// The range of GlusterFS op-versions that this build supports.
constexpr std::int64_t op_version_min = 1, op_version_max = 100000;
constexpr Nanos answer_wait = std::chrono::seconds(30);
/// How long a server may lag behind a brick before a client turns to another one.
constexpr Nanos lag_max = std::chrono::seconds(1);
constexpr std::uint16_t glusterd_port = 24007;

std::vector<Endpoint> servers_of(const Arguments& arguments) {
  std::vector<Endpoint> servers;
  servers.reserve(arguments.volfile_servers.size());
  for (const std::string& host : arguments.volfile_servers)
    servers.push_back(arguments.volfile_server_transport == "unix"
                          ? Endpoint::unix_socket(host)
                          : Endpoint::tcp(host, arguments.volfile_server_port));
  return servers;
}

/// True for a mount or a libgfapi program, and for a self-heal daemon, which must not mix bricks
/// from before and after a snapshot restore. Other daemons serve whichever volume has the name.
bool is_client(const Arguments& arguments) {
  const Result<VolfileId> id = parse_volfile_id(arguments.volfile_id);
  // For a volfile id that has the form of a brick's but names no brick, glusterd sends the client
  // volfile.
  return id && !arguments.is_brick() &&
         (id->kind == VolfileKind::client || id->kind == VolfileKind::brick ||
          id->kind == VolfileKind::self_heal);
}

/// Whether every node serves this volfile. Those of bricks and daemons are for root on the node.
bool is_served_by_all(const Arguments& arguments) {
  const Result<VolfileId> id = parse_volfile_id(arguments.volfile_id);
  return is_client(arguments) && id->kind != VolfileKind::self_heal;
}

/// The nodes whose snapshot daemons a client may use: its volfile servers, and then the others.
std::vector<std::string> snapd_hosts(const GraphSpec& spec, const Arguments& arguments) {
  std::vector<std::string> hosts = arguments.volfile_servers;
  if (hosts.empty() || arguments.volfile_server_transport == "unix") hosts = {"localhost"};
  for (const XlatorSpec& one : spec)
    if (const auto host = one.options.find("remote-host");
        host != one.options.end() && std::ranges::count(hosts, host->second) == 0)
      hosts.push_back(host->second);
  return hosts;
}

/// The TLS files that --xlator-option names. The translators are not known before the volfile is.
TlsFiles tls_files_in(const Arguments& arguments) {
  OptionMap given;
  for (const XlatorOverride& override : arguments.overrides) given[override.key] = override.value;
  // The translators report an invalid value.
  const TlsOptions options = load_options<TlsOptions>(given, "glusterfs").value_or(TlsOptions{});
  return {
      .certificate = options.certificate, .key = options.key, .authorities = options.authorities};
}

bool has_pattern(std::string_view name) {
  return name.find_first_of("*?[") != std::string_view::npos;
}

Result<Void> apply_override(GraphSpec& spec, const XlatorOverride& override) {
  bool matched = false;
  for (XlatorSpec& one : spec) {
    if (::fnmatch(override.pattern.c_str(), one.name.c_str(), FNM_NOESCAPE) != 0) continue;
    one.options[override.key] = override.value;
    matched = true;
  }
  if (matched || has_pattern(override.pattern)) return Void{};
  return fail(Errno::noent, "glusterfs",
              fmt::format("--xlator-option {}.{}: the volfile has no volume of that name",
                          override.pattern, override.key));
}

}  // namespace

/// Serves the callbacks that glusterd sends to this process.
class VolfileSource::Callbacks final : public Program {
 public:
  explicit Callbacks(VolfileSource& source)
      : Program(msg::programs::callback, "GlusterFS Callback"), source_(source) {}

  void serve(IncomingCall& call) override {
    if (call.procedure() == msg::statedump) return dump(call);
    if (call.procedure() != msg::fetchspec) return;  // the other procedures concern snapd
    // The fetch runs on its own fiber: this call must end before its connection does, and the reply
    // to the fetch arrives on that connection.
    source_.nursery_.spawn([this] { source_.fetch_again(); });
  }

 private:
  /// glusterd sends the request to every process of a host, so each one checks the pid.
  void dump(IncomingCall& call) {
    XdrReader in(call.arguments());
    const auto asked = xdr::read<msg::StatedumpBody>(in);
    if (!asked)
      return source_.log_.warning("cannot decode a statedump request from glusterd: {}",
                                  describe(asked.error()));
    if (asked->pid != static_cast<std::uint32_t>(::getpid()) || !source_.dump_wanted_) return;
    source_.nursery_.spawn([this] { source_.dump_wanted_(); });
  }

  VolfileSource& source_;
};

VolfileSource::VolfileSource(Lane& lane, const Arguments& arguments)
    : VolfileSource(lane, arguments, servers_of(arguments)) {}

VolfileSource::VolfileSource(Lane& lane, const Arguments& arguments, std::vector<Endpoint> servers)
    : lane_(lane),
      arguments_(arguments),
      callbacks_(std::make_unique<Callbacks>(*this)),
      servers_(std::move(servers)),
      may_use_any_node_(is_served_by_all(arguments)),
      pinned_id_(arguments.volume_id) {}

VolfileSource::~VolfileSource() = default;

Endpoint VolfileSource::next_server() {
  if (preferred_server_) return *std::exchange(preferred_server_, std::nullopt);
  const std::size_t turn = servers_tried_++ % (servers_.size() + learned_servers_.size());
  return turn < servers_.size() ? servers_[turn] : learned_servers_[turn - servers_.size()];
}

/// The reply omits the server that sends it.
void VolfileSource::learn_servers(const Dict& xdata) {
  learned_servers_.clear();
  const auto learn = [this](const Endpoint& server) {
    const auto is_same = [&](const Endpoint& known) { return describe(known) == describe(server); };
    if (std::ranges::none_of(servers_, is_same)) learned_servers_.push_back(server);
  };
  const std::string_view list = xdata.get_text(getspec_keys::other_servers).value_or("");
  for (const auto part : std::views::split(list, ' ')) {
    const std::string_view word(part.begin(), part.end());
    const std::size_t colon = word.rfind(':');
    if (colon == std::string_view::npos) continue;
    const Result<std::int64_t> port = option_text::parse_int(word.substr(colon + 1));
    if (port && std::in_range<std::uint16_t>(*port))
      learn(Endpoint::tcp(std::string(word.substr(0, colon)), static_cast<std::uint16_t>(*port)));
  }
  learn(server_);
  if (!learned_servers_.empty()) client_->transport_options().connect_timeout = server_wait;
}

void VolfileSource::fetch_again() {
  const ConnectionPtr connection = client_->connection();
  if (!connection) return;
  const Result<Void> got = fetch(*connection);
  if (got) return;
  log_.warning("cannot fetch the changed volfile of {}: {}", arguments_.volfile_id,
               describe(got.error()));
  // The node may have left the pool. If it only lags behind, seek() decides when to leave it.
  if (got.error().origin == "tls" || (got.error() != Errno::again && !learned_servers_.empty()))
    connection->close(got.error());
}

void VolfileSource::seek(const generation::Generation& newer, const std::string& host) {
  if (!newest_.advance_to(newer) || !client_ || !may_use_any_node_ || nursery_.is_closing()) return;
  nursery_.spawn([this, host] {
    if (arrived_.wait_until([this] { return is_current(); }, lane_.now() + lag_max) !=
        Wake::timed_out)
      return;
    log_.warning("the bricks of {} have changed, but {} has not sent the new volfile; asking {}",
                 arguments_.volfile_id, describe(server_), host);
    preferred_server_ = Endpoint::tcp(host, glusterd_port);
    if (const ConnectionPtr connection = client_->connection())
      connection->close(Error(Errno::timedout, "glusterfs", "the server's volfile is outdated"));
    client_->retry_now();
  });
}

Result<std::string> VolfileSource::await_current(Nanos deadline) {
  arrived_.wait_until([this] { return is_current(); }, deadline);
  if (client_ && is_current()) return text_;
  return fail(Errno::notconn, "glusterfs",
              fmt::format("the volfile lists other bricks than the volume has now; {}",
                          client_ ? "check that glusterd runs on the nodes of the bricks"
                                  : "use the volfile that glusterd has generated since"));
}

/// Root on a node needs no credential of its own, so it asks again with the node's. Suspends.
std::unexpected<Error> VolfileSource::refused(Errno refusal) {
  if (refusal == admission::missing && !credential_ &&
      offload_brief(admission::has_node_credential)) {
    credential_ = TlsCredentials::of_file(admission::node_credential);
    preferred_server_ = server_;
    return fail(Errno::again, "tls", "the pool is secured");
  }
  return std::unexpected(admission::explain(refusal, arguments_.credential));
}

bool VolfileSource::attempt_failed(const Error& error) {
  last_error_ = error;
  const std::shared_ptr<TlsCredentials>& used = client_->transport_options().tls;
  const bool is_not_admitted =
      error == Errno::acces && error.origin == "tls" && (!used || used->is_credential());
  if (is_not_admitted && credential_ && arguments_.credential.empty()) {
    // This host is a node of another pool.
    credential_ = nullptr;
    last_error_ = admission::explain(admission::missing, "");
  }
  if (has_text_ || preferred_server_) return true;
  // One server may not know of a new grant yet, so all are asked.
  const bool has_tried_all = servers_tried_ >= servers_.size();
  is_refused_ |= is_not_admitted && has_tried_all;
  gave_up_ = is_refused_ || (tries_once_ && has_tried_all);
  arrived_.notify_all();
  return !gave_up_;
}

Result<std::string> VolfileSource::first() {
  if (!arguments_.credential.empty()) {
    credential_ = TlsCredentials::of_file(arguments_.credential);
    TRY_VOID(credential_->current());
  }
  if (!arguments_.volfile.empty())
    return offload([&] { return read_volfile_text(arguments_.volfile); });
  RpcClient::Hooks hooks;
  hooks.find = [this]() -> Result<Endpoint> {
    client_->transport_options().tls =
        credential_ ? credential_
                    : management_credentials(secure_access_directory, tls_files_in(arguments_));
    server_ = next_server();
    return server_;
  };
  hooks.greet = [this](Connection& connection) -> Result<Void> {
    TRY_VOID(fetch(connection));
    return register_ports(connection);
  };
  hooks.down = [this](const Error& reason) {
    if (learned_servers_.empty() || this_fiber::stopping()) return;
    log_.warning("lost the volfile server {}, trying the other nodes: {}", describe(server_),
                 describe(reason));
  };
  hooks.failed = [this](const Error& error) { return attempt_failed(error); };
  client_ = std::make_unique<RpcClient>(lane_, "glusterfs", std::move(hooks));
  client_->add(*callbacks_);
  reports_ = std::make_unique<ReportSender>(lane_, *client_, arguments_.volfile_id);
  TransportOptions options;
  if (servers_.size() > 1) options.connect_timeout = server_wait;
  client_->start({.ping_timeout = Nanos(0)}, options);
  const Nanos wait = first_wait + server_wait * (std::ssize(servers_) - 1);
  arrived_.wait_until([this] { return has_text_ || gave_up_; }, lane_.now() + wait);
  if (has_text_) return text_;
  if (is_refused_) return std::unexpected(last_error_);
  const std::string within = fmt::format(
      " within {} seconds", std::chrono::duration_cast<std::chrono::seconds>(wait).count());
  std::string hint = "; is glusterd running there, and is its port open?";
  if (last_error_ == Errno::acces && last_error_.origin == "tls")
    hint = credential_ || last_error_.detail.contains("secure-access")
               ? ""
               : fmt::format("; this connection uses TLS because {}/secure-access exists",
                             secure_access_directory);
  return fail(
      last_error_.code, "glusterfs",
      fmt::format("no server gave the volfile of \"{}\"{}; the last one tried: {}{}",
                  arguments_.volfile_id, tries_once_ ? "" : within,
                  last_error_.detail.empty() ? "it did not answer" : last_error_.detail, hint));
}

Result<Void> VolfileSource::fetch(Connection& connection) {
  msg::GetspecRequest request{.flags = arguments_.is_brick() ? 0u : 1u,
                              .key = arguments_.volfile_id};
  request.xdata.dict.set_int(DictKey("min-op-version"), op_version_min);
  request.xdata.dict.set_int(DictKey("max-op-version"), op_version_max);
  if (arguments_.is_brick())
    request.xdata.dict.set_text(DictKey("brick_name"), arguments_.brick_name);
  // A server that hangs must not keep a client from the others.
  const bool is_new_server = &connection != client_->connection().get();
  const Nanos wait = is_new_server && !learned_servers_.empty() ? server_wait : answer_wait;
  TRY(const auto reply, connection.ask<msg::GetspecReply>(msg::programs::handshake, msg::getspec,
                                                          request, lane_.now() + wait));
  if (reply.op_ret < 0) {
    if (const auto code = static_cast<Errno>(reply.op_errno); admission::is_refusal(code))
      return refused(code);
    is_refused_ = !has_text_;
    if (const auto reason = reply.xdata.dict.get_text(handshake_keys::refusal))
      return fail(Errno::acces, "glusterd", name_text::for_terminal(*reason));
    const char* remedy = reply.op_errno == EACCES
                             ? "it contains credentials, which only root on that server gets"
                         : arguments_.volfile_id.contains("snaps/")
                             ? "check the name with \"gluster snapshot list\" there, and run "
                               "\"gluster snapshot activate\" if it is not active"
                             : "\"gluster volume list\" there shows its volumes";
    return fail(static_cast<Errno>(reply.op_errno), "glusterd",
                fmt::format("failed to get the 'volume file' of \"{}\" from server; {}",
                            arguments_.volfile_id, remedy));
  }
  // The id is requested after the volfile. Ids are never reused, so if the id is unchanged, the
  // volfile belongs to the same volume.
  TRY_VOID(check_volume_id(connection));
  if (may_use_any_node_) {
    const generation::Generation fetched = generation_of(reply.spec);
    if (fetched.is_superseded_by(newest_))
      return fail(Errno::again, "glusterd",
                  fmt::format("{} has version {} of the volume, whose bricks have changed since",
                              describe(server_), fetched.version));
    generation_ = fetched;
    newest_.advance_to(fetched);
    learn_servers(reply.xdata.dict);
  }
  is_volume_started_ = reply.xdata.dict.get_int(getspec_keys::is_started) == 1;
  const bool is_first = !has_text_, is_new = reply.spec != text_;
  text_ = reply.spec;
  has_text_ = true;
  arrived_.notify_all();
  if (is_first || !is_new) return Void{};
  has_missed_change_ = !changed_;
  if (changed_) nursery_.spawn([this, text = text_] { changed_(text); });
  return Void{};
}

void VolfileSource::watch(std::function<void(const std::string&)> changed) {
  changed_ = std::move(changed);
  if (has_missed_change_) nursery_.spawn([this, text = text_] { changed_(text); });
}

/// Pins the id of a client's volume with the first volfile, and compares it for later ones.
/// errors  stale: the name now belongs to another volume · as ask_volume_id
Result<Void> VolfileSource::check_volume_id(Connection& connection) {
  if (pinned_id_.is_null()) {
    if (has_text_ || !is_client(arguments_)) return Void{};
    const Result<Gfid> id = ask_volume_id(connection);
    if (id)
      pinned_id_ = *id;
    else if (!connection.is_open() || id.error() == Errno::timedout)
      return std::unexpected(id.error());
    else
      log_.warning(
          "cannot get the id of volume {}, so a new volume of the same name will not be detected: "
          "{}",
          arguments_.volfile_id, describe(id.error()));
    return Void{};
  }
  TRY(const Gfid id, ask_volume_id(connection));
  if (id == pinned_id_) return Void{};
  is_refused_ = !has_text_;
  const std::string problem = fmt::format(
      "volume {} has the id {} instead of {}: it was deleted, and another one was created under "
      "its name, or a snapshot was restored; mount it again to use the new one",
      arguments_.volfile_id, id.text(), pinned_id_.text());
  if (std::exchange(foreign_id_, id) != id) log_.error("{}", problem);
  return fail(Errno::stale, "glusterfs", problem);
}

Result<Gfid> VolfileSource::volume_id() {
  if (!pinned_id_.is_null()) return pinned_id_;
  if (!client_)
    return fail(Errno::noent, "glusterfs", "the volfile came from a file, without an id");
  TRY(const ConnectionPtr connection, client_->wait_usable(lane_.now() + first_wait));
  return ask_volume_id(*connection);
}

Result<Gfid> VolfileSource::ask_volume_id(Connection& connection) {
  TRY(const VolfileId volfile, parse_volfile_id(arguments_.volfile_id));
  msg::GetInfoRequest request;
  request.dict.dict.set_text(DictKey("volname"), volfile_id_text({.volume = volfile.volume,
                                                                  .snapshot = volfile.snapshot}));
  request.dict.dict.set_int(DictKey("flags"), 1);
  TRY(const auto reply,
      connection.ask<msg::GetInfoReply>(msg::programs::handshake, msg::get_volume_info, request,
                                        lane_.now() + answer_wait));
  const std::optional<Gfid> id = Gfid::parse(reply.dict.dict.get_text("volume_id").value_or(""));
  if (reply.op_ret < 0 || !id) {
    const bool has_reason = reply.op_ret < 0 && reply.op_errno > 0;
    return fail(
        has_reason ? static_cast<Errno>(reply.op_errno) : Errno::noent, "glusterd",
        fmt::format("returned no id for volume {}: {}", arguments_.volfile_id, reply.op_errstr));
  }
  return *id;
}

std::vector<std::pair<std::string, std::uint16_t>> VolfileSource::ports() const {
  std::vector<std::pair<std::string, std::uint16_t>> ports;
  if (port_ != 0) ports.emplace_back(arguments_.brick_name, port_);
  if (rdma_port_ != 0) ports.emplace_back(arguments_.brick_name + ".rdma", rdma_port_);
  return ports;
}

Result<Void> VolfileSource::register_ports(Connection& connection) {
  for (const auto& [name, port] : ports()) {
    const msg::SignInRequest request{.brick = name, .port = port, .pid = ::getpid()};
    TRY(const auto reply, connection.ask<msg::SignReply>(msg::programs::portmap, msg::sign_in,
                                                         request, lane_.now() + answer_wait));
    if (reply.op_ret < 0)
      return fail(static_cast<Errno>(reply.op_errno), "glusterd",
                  fmt::format("refused to register port {} of brick {}", port, name));
  }
  return Void{};
}

void VolfileSource::sign_in(std::uint16_t port, std::uint16_t rdma_port) {
  port_ = port;
  rdma_port_ = rdma_port;
  if (!client_ || !client_->connection()) return;
  const ConnectionPtr connection = client_->connection();
  if (Result<Void> registered = register_ports(*connection); !registered)
    log_.error("cannot register brick {} with glusterd, so clients will not find it: {}",
               arguments_.brick_name, describe(registered.error()));
}

void VolfileSource::sign_out() {
  if (!client_ || !client_->connection()) return;
  const ConnectionPtr connection = client_->connection();
  for (const auto& [name, port] : ports()) {
    const msg::SignOutRequest request{.brick = name, .port = port};
    const auto reply = connection->ask<msg::SignReply>(
        msg::programs::portmap, msg::sign_out, request, lane_.now() + std::chrono::seconds(1));
    // Glusterd also sees the disconnect.
    if (!reply) log_.debug("sign-out: {}", describe(reply.error()));
  }
}

void VolfileSource::stop() {
  nursery_.close();
  if (reports_) reports_->stop();
  reports_.reset();
  if (client_) client_->stop();
}

void find_default_credential(Arguments& arguments) {
  find_default_credential(arguments, servers_of(arguments));
}

void find_default_credential(Arguments& arguments, const std::vector<Endpoint>& servers) {
  const Result<VolfileId> id = parse_volfile_id(arguments.volfile_id);
  if (!id) return;
  // Several pools can have a volume of this name.
  for (const Endpoint& server : servers)
    if (arguments.credential.empty() && !server.host.empty())
      arguments.credential = admission::find_credential(server.host + '.' + id->volume);
  if (arguments.credential.empty()) arguments.credential = admission::find_credential(id->volume);
}

Result<GraphSpec> graph_spec(const std::string& volfile_text, const std::string& source_name,
                             const Arguments& arguments, const Gfid& volume_id) {
  TRY(const Volfile volfile, parse_volfile(volfile_text, source_name));
  TRY(const Volfile rooted, select_root(volfile, arguments.volume_name));
  GraphSpec spec;
  for (const VolumeBlock& block : rooted.volumes) {
    XlatorSpec one{.name = block.name, .type = block.type, .children = block.subvolumes};
    for (const VolfileOption& option : block.options) one.options[option.key] = option.value;
    spec.push_back(std::move(one));
  }
  // A brick confines a client to the mounted subdirectory and grants access by it, so the handshake
  // has to carry it.
  for (XlatorSpec& one : spec) {
    if (one.type != "protocol/client") continue;
    if (leads_to_snapd(one)) {
      const std::vector<std::string> hosts = snapd_hosts(spec, arguments);
      if (one.options.emplace("remote-host", hosts.front()).second && hosts.size() > 1)
        one.options["ashlar.other-hosts"] =
            fmt::format("{}", fmt::join(hosts.begin() + 1, hosts.end(), ","));
      one.options["transport-type"] = "tcp";
      one.options["ashlar.reconnect-wait"] = "15";
      // An earlier release of the daemon would name the file of one brick.
      one.options["ashlar.near-reads"] = "off";
    }
    if (!arguments.credential.empty()) {
      one.options[admission::credential_option] = arguments.credential;
      for (const char* key : {"username", "password"}) one.options.erase(key);
    }
    if (!arguments.mount.subdir.empty()) one.options["subdir-mount"] = arguments.mount.subdir;
    if (!arguments.process_name.empty()) one.options["process-name"] = arguments.process_name;
    if (arguments.mount_point.empty() && locked_objects::needs_exemption(arguments.process_name))
      one.options[std::string(locked_objects::key.text)] = "on";
    // The handshake carries every option to the brick, which compares this one with its own.
    if (!volume_id.is_null()) one.options["volume-id"] = volume_id.text();
    if (arguments.mount_token.empty()) continue;
    one.options[std::string(mount_keys::token.text)] = arguments.mount_token;
    one.options[std::string(mount_keys::epoch.text)] = std::to_string(arguments.mount_epoch);
  }
  add_thin_arbiter_links(spec);
  add_implicit_xlators(spec, arguments);
  for (const XlatorOverride& override : arguments.overrides)
    TRY_VOID(apply_override(spec, override));
  // glusterd writes the files of geo-replication, which copies shards as they are.
  if (!arguments.volfile.empty() && arguments.process_name != "georep") add_places(spec);
  // The daemons and tools walk their graphs, and expect the translators that the volfile names.
  if (!arguments.mount_point.empty() || arguments.process_name.starts_with("gfapi"))
    add_span_xlators(spec);
  return spec;
}

}  // namespace ashlar
