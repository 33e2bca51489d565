// Adds nodes to the pool and removes them: probe, detach and recover.
//
// A probe has two steps. In the invite step, both sides prove that they know the join token
// (join_token.h) and learn each other's key. In the join step, the new node creates a journal as a
// learner; the pool then commits the membership change, and the leader sends the configuration. If
// anything fails in between, each node that was standalone returns to what it had before.
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <mutex>

#include "core/manual.h"
#include "core/reports/report.h"
#include "glusterd/pool/inbound_connection.h"
#include "glusterd/pool/pool.h"
#include "glusterd/raft/codec.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/pool_version.h"
#include "glusterd/store/checksum.h"
#include "glusterd/store/volume_text.h"
#include "protocol/previous_release.h"

namespace ashlar::glusterd {
namespace {

using cli_protocol::Reply;
using cli_protocol::Request;
using Json = nlohmann::json;
using raft::Role;
using std::chrono::seconds;

constexpr Nanos answer_wait = seconds(10);
// The new node syncs its journal before it answers a join.
constexpr Nanos join_answer_wait = seconds(30);
constexpr Nanos arrival_wait = seconds(30);
// A node that agreed to join becomes standalone again if no configuration arrives in this time.
constexpr Nanos join_wait = seconds(60);
constexpr int in_another_pool = 3;

Json ids_of_volumes(const ClusterState& state) {
  Json ids = Json::object();
  for (const auto& [name, record] : state.volumes) ids[name] = record.volume.id.text();
  return ids;
}

/// The version and checksum of each volume, which GlusterFS peers also use to compare definitions.
Json versions_of(const ClusterState& state) {
  Json versions = Json::object();
  for (const auto& [name, record] : state.volumes)
    versions[name] = {{"version", record.volume.version},
                      {"checksum", info_checksum(print_volume_info(record))}};
  return versions;
}

/// The pool's volume definitions will replace this node's, so they must not be older. `theirs` is
/// versions_of() the pool.
Outcome<Void> check_not_newer(const ClusterState& state, const Json& theirs,
                              const std::string& host) {
  const Json ours = versions_of(state);
  for (const auto& [name, mine] : ours.items()) {
    const Json other = object_in(theirs, name);
    const std::uint64_t here = number_in(mine, "version"), there = number_in(other, "version");
    if (other.empty() || here < there || mine == other) continue;
    return refuse(fmt::format(
        "{0} has {1} definition of volume {2} (version {3}, here {4}). Compare 'gluster volume "
        "info {2}' on both. If that of {0} is right, probe from there; if this one is, run "
        "'gluster volume set {2} user.note checked' here until its version is the higher one",
        host, here > there ? "a later" : "another", name, here, there));
  }
  return Void{};
}

/// The prober shows this text to its administrator.
cli_protocol::Reply refuse_old_prober() {
  return error_reply({.text = fmt::format("this node {}", previous_release::refusal)});
}

Gfid replaced_in(const Json& invite) {
  return Gfid::parse(text_in(invite, "replaces")).value_or(Gfid::null());
}

Json as_json(const raft::Members& members) {
  Json list = Json::array();
  for (const raft::Member& member : members.list) list.push_back(raft::encode(member));
  return list;
}

Result<Reply> exchange(Transport& transport, Frames& frames, std::string_view op, Json args,
                       Nanos wait = answer_wait) {
  const Deadline deadline(transport, wait);
  const Request request{.op = std::string(op), .args = std::move(args), .command = ""};
  TRY_VOID(frames.send(cli_protocol::encode(request)));
  TRY(const std::string text, frames.receive());
  return cli_protocol::decode_reply(text);
}

std::unexpected<CommandError> unreachable(const Error& error) {
  Log("management").error("probe: {}", describe(error));
  return refuse("Probe returned with Transport endpoint is not connected", ENOTCONN);
}

std::unexpected<CommandError> already_in_a_pool() {
  return refuse("this node is in a pool already; run 'gluster peer accept' on the one to be added");
}

/// Lists the ways in which `host` can consent to a probe from the address `caller`.
std::string ways_to_consent(const std::string& host, const std::string& caller, bool has_token) {
  return fmt::format(
      "{0} has not agreed{2}. Do one of the following:\n"
      "- Run 'gluster peer accept {1}' on {0}, and repeat this command.\n"
      "- Run 'gluster peer accept' on {0}, then 'gluster peer probe {0} token TOKEN' here.\n"
      "- For Ansible and scripts, put one secret of 16 or more letters and digits into "
      "/var/lib/glusterd/pool/token (mode 600) on all nodes.\n" ASHLAR_DOC_DIR
      "docs/guide/security.md compares these methods, and describes certificate authorities",
      host, caller, has_token ? ": the token is wrong, has expired or has already been used" : "");
}

}  // namespace

/// trusts_address  the administrator gave no token and installed no credentials, so the host need
///                 not prove who it is
struct Pool::Invitation {
  std::string host;
  std::string token;
  Gfid replaces;
  bool trusts_address = false;
};

Contact Pool::own_contact() const {
  const raft::Member* me = consensus_.members().find(consensus_.self());
  if (me != nullptr) return contact_of(*me);
  return {.uuid = cluster_.state().node,
          .hostnames = {},
          .port = settings_.listen_port,
          .key = links_.identity()->own_key(),
          .pool = make_secret(),
          .version = pool_version_max};
}

Outcome<std::string> Pool::issue_join_token() {
  if (consensus_.is_member()) return already_in_a_pool();
  return join_token_.make_token();
}

Outcome<Void> Pool::accept_probe_from(const std::string& host) {
  if (consensus_.is_member()) return already_in_a_pool();
  if (offload([&] { return node_.is_local(host); }))
    return refuse(fmt::format("{} is this node; name the node that will run the probe", host));
  std::vector<std::string> addresses = offload([&] { return addresses_of(host); });
  if (addresses.empty())
    return refuse(fmt::format("{} has no address; add it to DNS or /etc/hosts", host));
  join_token_.accept_addresses(std::move(addresses));
  return Void{};
}

// --- The prober ----------------------------------------------------------------------------------

Outcome<std::string> Pool::probe(const std::string& host, const std::string& token) {
  const std::lock_guard lock(changing_);
  const bool was_alone = !consensus_.is_member();
  Outcome<Void> taken = add_member(host, token, Gfid::null());
  if (!taken && was_alone && consensus_.is_member() &&
      (others().empty() || !consensus_.are_members_committed()))
    roll_back();
  if (!taken) return std::unexpected(std::move(taken).error());
  return std::string("success");
}

// Returns the host's reply once both sides have accepted each other.
Outcome<Json> Pool::invite(const Invitation& invitation, TlsTransport& transport,
                           Frames& frames) const {
  const std::string& host = invitation.host;
  TRY(const std::string proof, join_token_.prove(invitation.token, transport, "probe"));
  const Result<Reply> reply = exchange(transport, frames, pool_op::invite,
                                       {{"proof", proof},
                                        {"hostnames", own_contact().hostnames},
                                        {"port", settings_.listen_port},
                                        {"host", host},
                                        {"uuid", cluster_.state().node.text()},
                                        {"replaces", invitation.replaces.text()},
                                        {"volumes", ids_of_volumes(cluster_.state())},
                                        {"versions", versions_of(cluster_.state())}});
  if (!reply) return unreachable(reply.error());
  if (reply->op_ret != 0) return refuse(reply->op_errstr, reply->op_errno);
  TRY(const std::string expected, join_token_.prove(invitation.token, transport, "accept"));
  const bool is_proved =
      !expected.empty() && is_same_secret(text_in(reply->data, "proof"), expected);
  if (!is_proved && !transport.is_certified()) {
    if (!invitation.trusts_address)
      return refuse(fmt::format("{} has not shown that it knows the token", host), EACCES);
    log_.warning("adding {} without a token: only its address identifies it", host);
  }
  return reply->data;
}

Outcome<Void> Pool::add_member(const std::string& host, const std::string& token,
                               const Gfid& replaces) {
  using LocalPort = TransportOptions::LocalPort;
  const bool is_new = replaces.is_null();
  const Invitation invitation{
      .host = host,
      .token = token,
      .replaces = replaces,
      .trusts_address = is_new && token.empty() && !join_token_.has_credentials()};
  Contact contact{.hostnames = {host}, .port = settings_.listen_port};
  auto dialed =
      links_.dial(contact, invitation.trusts_address ? LocalPort::privileged : LocalPort::any);
  if (!dialed) return unreachable(dialed.error());
  TlsTransport& transport = **dialed;
  Frames frames(transport);
  contact.key = transport.peer_key();
  if (const raft::Member* known = member_of(contact.key);
      is_new && known != nullptr && known->role != Role::removed) {
    raft::Member renamed = *known;  // a member is probed under an additional name
    Contact same = contact_of(renamed);
    same.hostnames.push_back(host);
    renamed.about = encode(same);
    return consensus_.change(renamed);
  }
  Contact me = own_contact();
  TRY(const Json invited, invite(invitation, transport, frames));
  const auto uuid = Gfid::parse(text_in(invited, "uuid"));
  if (!uuid || *uuid == me.uuid)
    return refuse(
        fmt::format("{} has the same uuid as this node; 'gluster system:: uuid reset' "
                    "there gives it another",
                    host));
  if (const std::optional<Node> twin = is_new ? find(*uuid) : std::nullopt)
    return refuse(
        fmt::format("{} has the uuid of {}. {}", host, twin->name(), replace_advice(twin->name())));
  contact.uuid = *uuid;
  contact.version =
      static_cast<std::uint32_t>(std::max<std::uint64_t>(number_in(invited, "pool_version"), 1));
  if (contact.version < pool_version_min)
    return refuse(fmt::format("{} {}", host, previous_release::refusal));
  if (contact.version < pool_version(cluster_.state()) || (!is_new && *uuid != replaces))
    return refuse(fmt::format("{} runs an older release of Ashlar; upgrade it first", host));
  if (!is_new) TRY_VOID(remove_replaced(contact));
  if (!consensus_.is_member()) {
    me.hostnames = {text_in(invited, "caller")};
    TRY_VOID(or_refuse(consensus_.bootstrap(encode(me))));
  }
  contact.pool = me.pool;
  return admit(contact, transport, frames);
}

// Makes the invited node join, and commits it as a member.
Outcome<Void> Pool::admit(const Contact& contact, TlsTransport& transport, Frames& frames) {
  const raft::Member member{
      .id = lane_.new_gfid(), .role = Role::learner, .about = encode(contact)};
  raft::Members members = consensus_.members();
  members.list.push_back(member);
  const Result<Reply> join_reply =
      exchange(transport, frames, pool_op::join,
               {{"id", member.id.text()}, {"members", as_json(members)}}, join_answer_wait);
  if (!join_reply) return unreachable(join_reply.error());
  if (join_reply->op_ret != 0) return refuse(join_reply->op_errstr, join_reply->op_errno);
  if (Outcome<Void> changed = consensus_.change(member); !changed) {
    // Best effort: the node gives up by itself after join_wait.
    (void)exchange(transport, frames, pool_op::leave, Json::object());
    return changed;
  }
  return wait_for(contact, member.id);
}

// Waits until the new member is usable, because the next command may put bricks on it.
Outcome<Void> Pool::wait_for(const Contact& contact, const Gfid& id) {
  const Nanos deadline = lane_.now() + arrival_wait;
  while (lane_.now() < deadline) {
    const Result<Reply> reply =
        links_.ask(contact, {.op = std::string(pool_op::state)}, answer_wait);
    const bool has_it = reply && flag_in(reply->data, "has_configuration");
    if (has_it && links_.is_connected(id)) return Void{};
    if (this_fiber::sleep_for(std::chrono::milliseconds(50)) == Wake::canceled) break;
  }
  return refuse(fmt::format(
      "{} is a member now, but has not received the configuration yet; see 'gluster peer status'",
      contact.hostnames.front()));
}

// --- The node that is probed ---------------------------------------------------------------------

// A node with volumes may join only if it is being upgraded from a GlusterFS pool: it lists the
// prober as a peer, and the prober has each of its volumes.
Outcome<Void> Pool::check_joinable(const Json& args) const {
  const ClusterState& state = cluster_.state();
  const auto refuse_it = [&] {
    return refuse(fmt::format("{} is either already part of another cluster or having volumes "
                              "configured",
                              text_in(args, "host")),
                  in_another_pool);
  };
  const auto prober = Gfid::parse(text_in(args, "uuid"));
  if (const std::optional<Node> twin = prober ? find(*prober) : std::nullopt)
    return refuse(fmt::format("{} already has a peer with this node's uuid. {}",
                              text_in(args, "host"), replace_advice(twin->name())),
                  in_another_pool);
  if (consensus_.is_member()) return refuse_it();
  const Gfid replaces = replaced_in(args);
  if (!replaces.is_null() && replaces != state.node && !state.volumes.empty()) return refuse_it();
  const Json theirs = object_in(args, "volumes");
  const bool was_peer = std::ranges::any_of(
      state.peers, [&](const Peer& peer) { return peer.uuid.text() == text_in(args, "uuid"); });
  for (const auto& [name, record] : state.volumes)
    if (!was_peer || text_in(theirs, name) != record.volume.id.text()) return refuse_it();
  return check_not_newer(state, object_in(args, "versions"), text_in(args, "host"));
}

Outcome<Void> Pool::check_consent(const Json& args, const TlsTransport& transport) const {
  if (transport.is_certified() || join_token_.is_proved(text_in(args, "proof"), transport, "probe"))
    return Void{};
  const PeerAddress& from = transport.peer();
  const std::string host = text_in(args, "host");
  const bool is_accepted = join_token_.accepts_address(from.host);
  // Only root can connect from a privileged port, so the host's other users cannot use the consent.
  if (is_accepted && from.port < IPPORT_RESERVED) return Void{};
  log_.warning("rejected a probe from {} without a valid join token; see 'gluster peer accept'",
               from.text);
  post_event(lane_, "PEER_REJECT", {{"peer", from.text}});
  if (!replaced_in(args).is_null())
    return refuse(fmt::format("{} has not agreed. {}", host, replace_advice(host)), EACCES);
  if (is_accepted)
    return refuse(
        fmt::format("{0} has not agreed: it accepts this address, but only from a privileged port. "
                    "A probe does not use one if it has a token, or if this node has pool/token "
                    "or pool/authorities.pem. Run 'gluster peer accept' "
                    "on {0}, then 'gluster peer probe {0} token TOKEN' here",
                    host),
        EACCES);
  return refuse(ways_to_consent(host, from.host.substr(from.host.starts_with("::ffff:") ? 7 : 0),
                                !text_in(args, "proof").empty()),
                EACCES);
}

// Returns the name under which this node reaches the prober. A prober that is in a pool sends its
// names; a standalone one takes the name that this function finds for its address.
Outcome<std::string> Pool::name_of_prober(const Json& args, const TlsTransport& transport) const {
  const std::string address = transport.peer().host;
  std::vector<std::string> names;
  for (const Json& name : list_in(args, "hostnames"))
    if (name.is_string()) names.push_back(name.get<std::string>());
  if (names.empty()) {
    const std::string name = offload([&] { return name_behind(address); });
    names = {name.empty() ? address : name, address};
  }
  const auto port = static_cast<std::uint16_t>(number_in(args, "port"));
  names.erase(std::ranges::unique(names).begin(), names.end());
  std::string reason;
  for (const std::string& name : names) {
    const auto dialed =
        links_.dial({.hostnames = {name}, .port = port, .key = transport.peer_key()});
    if (dialed) return name;
    reason = describe(dialed.error());
  }
  return refuse(
      fmt::format("{} cannot connect back to this node: {}. Check that it resolves {}, that no "
                  "firewall blocks port {}, and that glusterd here listens on that address",
                  text_in(args, "host"), reason, names.front(), port),
      ENOTCONN);
}

Reply Pool::on_invite(const Request& request, InboundConnection& inbound) {
  TlsTransport& transport = inbound.transport;
  if (!request.args.contains(previous_release::sign_of_prober)) return refuse_old_prober();
  Outcome<Void> allowed = check_joinable(request.args);
  if (allowed) allowed = check_consent(request.args, transport);
  if (!allowed) return error_reply(allowed.error());
  const Outcome<std::string> caller = name_of_prober(request.args, transport);
  if (!caller) return error_reply(caller.error());
  inbound.was_accepted = true;
  inbound.replaces = replaced_in(request.args);
  const Gfid uuid = inbound.replaces.is_null() ? cluster_.state().node : inbound.replaces;
  return {.data = {{"uuid", uuid.text()},
                   {"caller", *caller},
                   {"pool_version", pool_version_max},
                   {"proof", join_token_.answer(text_in(request.args, "proof"), transport)}}};
}

Reply Pool::on_join(const Request& request, InboundConnection& inbound) {
  if (!inbound.was_accepted)
    return error_reply(
        {.text = "join request without a preceding accepted invite", .op_errno = EACCES});
  const Nanos prober_gives_up = lane_.now() + join_answer_wait;
  const std::lock_guard lock(changing_);
  if (consensus_.is_member())
    return error_reply(
        {.text = "the node has joined another pool in the meantime", .op_errno = in_another_pool});
  raft::Members members;
  const auto id = Gfid::parse(text_in(request.args, "id"));
  for (const Json& text : list_in(request.args, "members")) {
    const auto member = raft::decode_member(text.is_string() ? text.get<std::string>() : "");
    if (!member) return error_reply({.text = member.error().detail, .op_errno = EINVAL});
    const Contact contact = contact_of(*member);
    if (contact.key == inbound.transport.peer_key() && contact.version < pool_version_min)
      return refuse_old_prober();
    members.list.push_back(*member);
  }
  if (!id || members.find(*id) == nullptr)
    return error_reply(
        {.text = "the member list in the join request lacks the new member", .op_errno = EINVAL});
  if (const Outcome<Void> taken = inbound.replaces.is_null() ? Void{} : take_uuid(inbound.replaces);
      !taken)
    return error_reply(taken.error());
  const Result<Void> begun = consensus_.join(*id, std::move(members));
  if (!begun) return error_reply({.text = describe(begun.error())});
  if (lane_.now() >= prober_gives_up) {
    roll_back();  // as a member, this node would refuse the next probe
    return error_reply({.text = "the disk took too long to store the journal"});
  }
  inbound.id = *id;
  join_token_.drop_token();
  log_.info("this node joined the pool of {}", inbound.name());
  nursery_.spawn([this, id = *id] {
    if (this_fiber::sleep_for(join_wait) == Wake::canceled) return;
    const std::lock_guard again(changing_);
    if (consensus_.self() != id || consensus_.has_configuration()) return;
    log_.error(
        "no configuration arrived within 60 s of joining the pool; this node is standalone again "
        "and must be probed again");
    roll_back();
  });
  return {};
}

// The prober could not commit this node as a member.
Reply Pool::on_failed_probe() {
  const std::lock_guard lock(changing_);
  if (consensus_.is_member()) roll_back();
  return {};
}

// --- Leaving -------------------------------------------------------------------------------------

Outcome<Void> Pool::detach(const Node& node, bool is_forced) {
  const std::lock_guard lock(changing_);
  for (const auto& [name, record] : cluster_.state().volumes) {
    const auto is_there = [&](const Brick& brick) { return brick.node == node.contact.uuid; };
    if (std::ranges::none_of(record.volume.bricks, is_there)) continue;
    return std::unexpected(CommandError{
        .text = fmt::format(
            "Peer {} hosts one or more bricks. If the peer is in not recoverable state then use "
            "either replace-brick or remove-brick command with force to remove all bricks from the "
            "peer and attempt the peer detach again. Prefer replace-brick: remove-brick with force "
            "discards the files that only those bricks have. If the host was reinstalled, 'gluster "
            "peer replace' keeps its bricks.",
            node.name()),
        .op_errno = 3,
        .op_ret = -255});
  }
  if (!node.is_connected && !is_forced)
    return refuse("One of the peers is probably down. Check with 'peer status'");
  const raft::Member* found = member_of(node.contact.key);
  if (found == nullptr) return refuse(fmt::format("{} is not part of cluster", node.name()), 2);
  raft::Member member = *found;
  member.role = Role::removed;
  TRY_VOID(consensus_.change(member));
  // If this request fails, the node learns of the detach when it next connects; see refused().
  const Result<Reply> notified =
      links_.ask(node.contact, {.op = std::string(pool_op::leave)}, answer_wait);
  if (!notified)
    log_.warning("cannot notify {} that it was detached; it leaves the pool when it next connects",
                 node.name());
  if (!others().empty()) return Void{};
  if (const Result<Void> left = consensus_.leave(state_alone(true)); !left)
    log_.error("cannot end the pool after its last peer was detached: {}", describe(left.error()));
  return Void{};
}

Outcome<Void> Pool::recover(const std::vector<std::string>& lost) {
  const std::lock_guard lock(changing_);
  if (!consensus_.is_member())
    return refuse("this node is in no pool; there is nothing to recover");
  if (!consensus_.leader().is_null())
    return refuse("the pool has a majority and works; use 'gluster peer detach' to take nodes out");
  std::set<Gfid> ids;
  for (const std::string& host : lost) {
    const std::optional<Node> node = find_host(host);
    if (!node) return refuse(fmt::format("{} is not part of cluster", host), 2);
    if (node->is_connected)
      return refuse(fmt::format(
          "{} is connected, so it is not lost; name only nodes that are permanently down", host));
    ids.insert(member_of(node->contact.key)->id);
  }
  for (const Node& node : others()) {
    if (ids.contains(member_of(node.contact.key)->id)) continue;
    const Result<Reply> reply =
        links_.ask(node.contact, {.op = std::string(pool_op::state)}, answer_wait);
    if (!reply) {
      return refuse(
          fmt::format("{} does not answer: bring it up, or name it as lost, too", node.name()));
    }
    const std::pair theirs{number_in(reply->data, "term"), number_in(reply->data, "index")};
    if (theirs > consensus_.last_entry())
      return refuse(
          fmt::format("{0} knows later changes than this node: recover on {0}", node.name()));
  }
  const Result<Void> done = consensus_.force_reconfigure(ids);
  if (done) return Void{};
  if (done.error() == Errno::nodata)
    return refuse("this node never had the pool's configuration; recover on one that had it");
  return refuse(done.error());
}

}  // namespace ashlar::glusterd
