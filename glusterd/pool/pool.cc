// Sets up the pool's links and consensus, looks up members, and handles leaving the pool.
#include "glusterd/pool/pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <ranges>

#include "glusterd/raft/codec.h"
#include "glusterd/state/json_text.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

using raft::Role;

/// Loads the node's certificate, which is created at the first start. Blocks.
Result<std::shared_ptr<const TlsContext>> load_identity(FileOps& ops, const std::string& directory,
                                                        const Gfid& node) {
  TlsFiles files{.certificate = directory + "/node.pem",
                 .key = directory + "/node.key",
                 .authorities = directory + "/authorities.pem"};
  const auto is_missing = [](const std::string& path) {
    const Result<std::string> text = read_file(path);
    return !text && text.error() == Errno::noent;
  };
  if (is_missing(files.certificate)) {
    TRY(const TlsIdentity made, make_tls_identity(node.text()));
    TRY_VOID(ops.make_directory(directory, 0700));
    TRY_VOID(replace_file(ops, files.key, made.key));
    TRY_VOID(replace_file(ops, files.certificate, made.certificate));
  }
  if (is_missing(files.authorities)) files.authorities.clear();
  return TlsContext::load(files, {.protocol = pool_protocol});
}

}  // namespace

Pool::Pool(Lane& lane, const Settings& settings, Cluster& cluster, FileOps& ops,
           const ThisNode& node)
    : lane_(lane),
      settings_(settings),
      cluster_(cluster),
      ops_(ops),
      node_(node),
      directory_(settings.working_directory + "/pool"),
      join_token_(lane, directory_),
      links_(lane,
             {.receive = [this](raft::Message message) { consensus_.receive(std::move(message)); },
              .refused = [this](const raft::Member& by,
                                const cli_protocol::Reply& reply) { refused(by, reply); },
              .connection_changed = [this] { notify_peer_change(); }}),
      consensus_(
          lane, cluster, ops, directory_ + "/journal",
          {.send = [this](raft::Message message) { links_.send(message); },
           .forward = [this](const Gfid& leader, const std::string& proposal) -> Result<Void> {
             const raft::Member* member = consensus_.members().find(leader);
             if (member == nullptr) return fail(Errno::notconn, "pool");
             TRY(const cli_protocol::Reply reply, links_.ask(contact_of(*member),
                                                             {.op = std::string(pool_op::propose),
                                                              .args = {{"proposal", proposal}},
                                                              .command = ""},
                                                             std::chrono::seconds(5)));
             if (reply.op_ret == 0) return Void{};
             return fail(static_cast<Errno>(reply.op_errno), "pool", reply.op_errstr);
           },
           .changed =
               [this] {
                 links_.follow(consensus_.members(), consensus_.self());
                 std::erase_if(contacts_, [this](const auto& cached) {
                   return consensus_.members().find(cached.first) == nullptr;
                 });
                 members_changed_.notify_all();
                 notify_peer_change();
               }}) {}

void Pool::notify_peer_change() const {
  if (peer_changed_) peer_changed_();
}

Result<Void> Pool::load() {
  const Gfid node = cluster_.state().node;
  TRY(auto tls, offload([&] { return load_identity(ops_, directory_, node); }));
  links_.set_identity(std::move(tls));
  links_.set_source_host(settings_.bind_address);
  return consensus_.load();
}

void Pool::run(Answer answer) {
  answer_ = std::move(answer);
  // This node agreed to join a pool, but never received the configuration.
  if (consensus_.is_member() && !consensus_.has_configuration()) roll_back();
  if (!is_closing_) nursery_.spawn([this] { publish_version(); });
  consensus_.run();
}

// Updates this node's entry in the member list after an upgrade.
void Pool::publish_version() {
  const auto is_due = [this] {
    const raft::Member* me = consensus_.members().find(consensus_.self());
    return me != nullptr && me->role != Role::removed && !consensus_.leader().is_null() &&
           contact_of(*me).version != pool_version_max;
  };
  while (members_changed_.wait_until(is_due) != Wake::canceled) {
    // The change replaces the whole entry, so let this node catch up with the leader first.
    if (this_fiber::sleep_for(std::chrono::seconds(1)) == Wake::canceled) return;
    if (!is_due() || !consensus_.has_configuration() || !consensus_.are_members_committed())
      continue;
    raft::Member me = *consensus_.members().find(consensus_.self());
    Contact contact = contact_of(me);
    contact.version = pool_version_max;
    me.about = encode(contact);
    if (const Outcome<Void> changed = consensus_.change(me); !changed)
      log_.warning("cannot tell the pool that this node was upgraded, and will try again: {}",
                   changed.error().text);
  }
}

void Pool::close() {
  is_closing_ = true;
  consensus_.close();
  links_.close();
  nursery_.close();
}

// --- Members -------------------------------------------------------------------------------------

std::string Pool::Node::name() const { return name_of(contact); }

// Every request looks at the contacts of all members, and decoding them would dominate its cost.
const Contact& Pool::cached_contact(const raft::Member& member) const {
  auto& [about, contact] = contacts_[member.id];
  if (about != member.about) {
    about = member.about;
    contact = contact_of(member);
  }
  return contact;
}

std::vector<Pool::Node> Pool::others() const {
  std::vector<Node> nodes;
  for (const raft::Member& member : consensus_.members().list) {
    if (member.role == Role::removed || member.id == consensus_.self()) continue;
    nodes.push_back({.contact = cached_contact(member),
                     .is_connected = links_.is_connected(member.id),
                     .silent_since = links_.silent_since(member.id)});
  }
  return nodes;
}

std::optional<Pool::Node> Pool::find(const Gfid& uuid) const {
  for (Node& node : others())
    if (node.contact.uuid == uuid) return std::move(node);
  return std::nullopt;
}

std::optional<Pool::Node> Pool::find_host(const std::string& host) const {
  const std::vector<Node> nodes = others();
  for (const Node& node : nodes)
    if (has_name(node.contact, host)) return node;
  if (nodes.empty()) return std::nullopt;
  return offload([&]() -> std::optional<Node> {
    const std::vector<std::string> wanted = addresses_of(host);
    for (const Node& node : nodes)
      for (const std::string& name : node.contact.hostnames)
        for (const std::string& address : addresses_of(name))
          if (std::ranges::find(wanted, address) != wanted.end()) return node;
    return std::nullopt;
  });
}

bool Pool::answers_at(const Node& node, const std::string& host) const {
  Contact contact = node.contact;
  contact.hostnames = {host};
  return links_.dial(contact).has_value();
}

Outcome<Void> Pool::rename(const Gfid& uuid, const std::string& from, const std::string& to) {
  const std::lock_guard lock(changing_);
  for (raft::Member member : consensus_.members().list) {
    Contact contact = contact_of(member);
    if (member.role == Role::removed || contact.uuid != uuid) continue;
    std::erase_if(contact.hostnames, [&](const std::string& name) {
      return is_same_name(name, from) || is_same_name(name, to);
    });
    contact.hostnames.insert(contact.hostnames.begin(), to);
    member.about = encode(contact);
    return consensus_.change(member);
  }
  return Void{};  // a standalone node has no host names
}

Gfid Pool::leader() const {
  if (!consensus_.is_member()) return cluster_.state().node;
  const raft::Member* member = consensus_.members().find(consensus_.leader());
  return member == nullptr ? Gfid::null() : cached_contact(*member).uuid;
}

std::vector<Gfid> Pool::reachable() const {
  if (!consensus_.is_member()) return {};
  std::vector<Gfid> nodes = {cluster_.state().node};
  for (const Node& node : others())
    if (node.is_connected) nodes.push_back(node.contact.uuid);
  return nodes;
}

const raft::Member* Pool::member_of(const std::string& key) const {
  // A node that was taken out and came back is there twice.
  for (const raft::Member& member : std::views::reverse(consensus_.members().list))
    if (cached_contact(member).key == key) return &member;
  return nullptr;
}

Result<cli_protocol::Reply> Pool::ask(const Node& node, const cli_protocol::Request& request,
                                      Nanos wait) const {
  return channels_.ask(node.contact, request, wait);
}

Result<cli_protocol::Reply> Pool::instruct(const Node& node, const cli_protocol::Request& request,
                                           Nanos wait) const {
  return links_.ask(node.contact, request, wait);
}

// --- Leaving the pool ----------------------------------------------------------------------------

ClusterState Pool::state_alone(bool keeps_volumes) const {
  if (!keeps_volumes) return ClusterState{.node = cluster_.state().node};
  ClusterState state = cluster_.state();
  state.peers.clear();
  return state;
}

void Pool::roll_back() {
  if (const Result<Void> left = consensus_.roll_back(); !left)
    log_.error("cannot undo a failed probe: {}", describe(left.error()));
}

// A node that was detached while it was down learns of it here and leaves the pool. After a forced
// recovery the administrator must decide instead, because this node may have changes that the
// recovered pool lacks.
void Pool::refused(const raft::Member& by, const cli_protocol::Reply& reply) {
  const std::string name = Node{.contact = contact_of(by)}.name();
  const std::uint64_t generation = number_in(reply.data, "generation");
  if (reply.op_errno != static_cast<int>(Errno::stale) ||
      generation != consensus_.members().generation) {
    return log_.error(
        "{} does not accept this node as a member: {}. To probe this node again, first run "
        "'gluster peer recover forget' on it",
        name, reply.op_errstr);
  }
  if (is_closing_) return;
  nursery_.spawn([this, name] {
    const std::lock_guard lock(changing_);
    if (!consensus_.is_member()) return;
    log_.warning(
        "{} reports that this node was detached; leaving the pool and dropping its volume "
        "definitions",
        name);
    if (const Result<Void> left = consensus_.leave(state_alone(false)); !left)
      log_.error("{}", describe(left.error()));
  });
}

Outcome<Void> Pool::forget() {
  const std::lock_guard lock(changing_);
  if (!consensus_.is_member()) return refuse("this node is in no pool");
  if (!consensus_.has_configuration()) return or_refuse(consensus_.roll_back());
  return or_refuse(consensus_.leave(state_alone(false)));
}

}  // namespace ashlar::glusterd
