// The xattr fops. Disperse's own xattrs are hidden from callers, and some names go to all bricks.
#include "protocol/cluster/locations.h"
#include "xlators/cluster/common/location_xattrs.h"
#include "xlators/cluster/common/quota_move.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

template <class F>
Result<DictReply> Disperse::get_xattr(Call& call, F& op) {
  if (is_location_xattr(op.name_)) return gather_locations(group_, call, op, "EC");
  if (cluster::is_quota_move_question(op)) return cluster::gather_quota_move(group_, call, op);
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  if (auto answer = answer_heal_question(call, inode, op.name_, op.xdata))
    return *std::move(answer);
  if (op.name_ == locations::holders.text) {
    TRY(const ChildSet good, good_children(call, inode));
    return gather_holders(group_, call, inode, good, locations::fragments);
  }
  if (is_own_xattr(op.name_)) return raise(Errno::nodata);
  TRY(DictReply reply, ask_one(call, op));
  drop_own_xattrs(reply.dict);
  return reply;
}

Result<Getxattr::Reply> Disperse::fop(Call& call, Getxattr& op) { return get_xattr(call, op); }
Result<Fgetxattr::Reply> Disperse::fop(Call& call, Fgetxattr& op) { return get_xattr(call, op); }

}  // namespace ashlar::disperse
