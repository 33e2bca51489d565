// The xattr fops. Replicate's own xattrs are hidden from callers, and some names go to all
// children.
#include "protocol/cluster/locations.h"
#include "xlators/cluster/common/location_xattrs.h"
#include "xlators/cluster/common/quota_move.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view own_prefix = "trusted.afr", own_virtual_prefix = "trusted.glusterfs.afr";

bool is_own(std::string_view name) {
  return name.starts_with(own_prefix) || name.starts_with(own_virtual_prefix);
}
bool has_own(const Dict& dict) {
  return std::ranges::any_of(dict, [](const auto& entry) { return is_own(entry.first.text()); });
}

void drop_own(Dict& dict) {
  std::vector<std::string> own;
  for (const auto& [key, value] : dict)
    if (is_own(key.text())) own.emplace_back(key.text());
  for (const std::string& name : own) dict.erase(name);
}

}  // namespace

/// cost  1 round trip. Suspends.
template <class F>
Result<DictReply> Replicate::get_xattr(Call& call, F& op) {
  const std::string& wanted = op.name_;
  if (is_own(wanted)) return raise(Errno::nodata);
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  if (auto answer = answer_heal_question(call, inode, wanted, op.xdata)) return *std::move(answer);
  if (is_location_xattr(wanted)) {
    Result<DictReply> found = gather_locations(group_, call, op, "REPLICATE");
    // Less than a quorum may have missed the creation of the object.
    if (ashlar::is_gone(found) && !replicas_.is_gone(call, inode))
      return raise(Errno::notconn, "too few bricks that have the object can be reached");
    return found;
  }
  if (wanted == locations::holders.text) {
    TRY(const ReplicaStates seen, replicas_.look_at_quorum(call, inode));
    const ChildSet good = assess(seen, group_.arbiters()).data;
    if (good.empty()) return raise(Errno::io, "no brick with a good replica is reachable");
    return gather_holders(group_, call, inode, good, locations::copies);
  }
  if (cluster::is_quota_move_question(op)) return cluster::gather_quota_move(group_, call, op);
  TRY(DictReply reply, read(call, op));
  if (op.name_.empty()) drop_own(reply.dict);
  return reply;
}

Result<Getxattr::Reply> Replicate::fop(Call& call, Getxattr& op) { return get_xattr(call, op); }
Result<Fgetxattr::Reply> Replicate::fop(Call& call, Fgetxattr& op) { return get_xattr(call, op); }

/// cost  see Transaction. Suspends.
template <class F>
Result<XdataReply> Replicate::set_xattr(Call& call, F& op) {
  if (has_own(op.dict)) return raise(Errno::perm);
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  if (auto answer = obey_heal_command(call, inode, op.dict)) return *std::move(answer);
  return change(call, op);
}

Result<Setxattr::Reply> Replicate::fop(Call& call, Setxattr& op) { return set_xattr(call, op); }
Result<Fsetxattr::Reply> Replicate::fop(Call& call, Fsetxattr& op) { return set_xattr(call, op); }

/// cost  see Transaction. Suspends.
template <class F>
Result<XdataReply> Replicate::remove_xattr(Call& call, F& op) {
  // With an empty name, xdata lists the xattrs to remove.
  if (is_own(op.name_) || (op.name_.empty() && has_own(op.xdata))) return raise(Errno::perm);
  return change(call, op);
}

Result<Removexattr::Reply> Replicate::fop(Call& call, Removexattr& op) {
  return remove_xattr(call, op);
}
Result<Fremovexattr::Reply> Replicate::fop(Call& call, Fremovexattr& op) {
  return remove_xattr(call, op);
}

}  // namespace ashlar::replicate
