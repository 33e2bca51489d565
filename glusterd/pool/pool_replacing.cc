// Replaces a node that has lost its identity, as a reinstalled host has. The new node is a new
// member with a key of its own, but takes the old node's UUID, by which volumes refer to it.
#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "core/manual.h"
#include "glusterd/pool/pool.h"

namespace ashlar::glusterd {

std::string replace_advice(const std::string& host) {
  return fmt::format(
      "If {0} was reinstalled, run 'gluster peer accept' on it, then 'gluster peer replace {0} "
      "token TOKEN' on a node of the pool; see " ASHLAR_DOC_DIR "docs/guide/replacing-a-host.md",
      host);
}

bool Pool::is_reinstalled(const Node& node) const {
  if (node.is_connected) return false;
  if (const auto dialed = links_.dial(node.contact); !dialed) return dialed.error() == Errno::acces;
  // A node that has lost only its journal still has its key.
  const auto reply =
      links_.ask(node.contact, {.op = std::string(pool_op::state)}, std::chrono::seconds(5));
  return reply && reply->op_errno == EACCES;
}

// The node is no longer a member after `peer recover`, or after a replacement that was interrupted.
Outcome<Gfid> Pool::uuid_to_replace(const std::string& host) const {
  if (const std::optional<Node> node = find_host(host)) {
    if (!node->is_connected) return node->contact.uuid;
    return refuse(fmt::format(
        "{} is connected, so it has not lost its identity. To replace only a disk, use 'gluster "
        "volume reset-brick'",
        host));
  }
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& brick : record.volume.bricks)
      if (is_same_name(brick.host, host) && brick.node != cluster_.state().node &&
          !find(brick.node))
        return brick.node;
  return refuse(fmt::format("{} is not part of cluster, and no volume has a brick under that name; "
                            "add it with 'gluster peer probe'",
                            host),
                2);
}

Outcome<Gfid> Pool::replace(const std::string& host, const std::string& token) {
  const std::lock_guard lock(changing_);
  if (!consensus_.is_member())
    return refuse(
        "this node is in no pool; run the command on a node of the pool, and name the "
        "reinstalled host");
  TRY(const Gfid uuid, uuid_to_replace(host));
  TRY_VOID(add_member(host, token, uuid));
  return uuid;
}

// The old member leaves before the new one joins, so that no two members ever have one UUID.
Outcome<Void> Pool::remove_replaced(Contact& successor) {
  const std::optional<Node> old = find(successor.uuid);
  if (!old) return Void{};
  successor.hostnames = old->contact.hostnames;
  raft::Member member = *member_of(old->contact.key);
  member.role = raft::Role::removed;
  return consensus_.change(member);
}

Outcome<Void> Pool::take_uuid(const Gfid& uuid) {
  if (uuid == cluster_.state().node) return Void{};
  // Administrators who follow GlusterFS's procedure copy peers/ from another node.
  if (!cluster_.state().peers.empty()) cluster_.adopt(state_alone(true));
  TRY_VOID(cluster_.commit(ResetUuid{.uuid = uuid}));
  return Void{};
}

}  // namespace ashlar::glusterd
