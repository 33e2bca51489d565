// setxattr and removexattr, by path and by fd.
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "protocol/keys.h"
#include "xlators/storage/posix/backend/user_form.h"
#include "xlators/storage/posix/fragments/last_change.h"
#include "xlators/storage/posix/metadata/acl_text.h"
#include "xlators/storage/posix/metadata/xattr_room.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// The xattrs, besides user.*, that sync_backend_xattrs makes equal to those of the request.
constexpr std::array healed_names = {std::string_view(names::acl_access),
                                     std::string_view(names::acl_default),
                                     std::string_view("trusted.glusterfs.quota.limit-set"),
                                     std::string_view("trusted.glusterfs.quota.limit-objects"),
                                     std::string_view("security.selinux"),
                                     std::string_view(names::mdata)};

bool is_acl_text(std::string_view key) {
  return key.starts_with("glusterfs.posix.acl") || key.starts_with("glusterfs.posix.default_acl");
}

/// The arguments of the offloaded part of one (f)setxattr.
struct XattrChange {
  const Brick& brick;
  const Target& target;
  const Dict& wanted;
  int flags;
  bool is_by_fd;
  bool has_ctime;
  bool is_internal;
  Dict& reply;
};

/// Heal and rebalance may use the reserve, because they must copy whatever the source has.
Errno set_stored(const XattrChange& change, const std::string& name, std::string_view value,
                 int flags) {
  const Node& node = change.target.node();
  if (change.is_internal) return node.set_xattr(name.c_str(), value, flags);
  std::lock_guard lock(change.target.object().update);
  const Errno room = check_xattr_room(change.brick, node, name, value.size());
  return room == Errno::ok ? node.set_xattr(name.c_str(), value, flags) : room;
}

Errno set_acl_text(const XattrChange& change, std::string_view key, const DictValue& value) {
  if (is_linkto(change.target.before())) return Errno::ok;
  const char* name =
      key.starts_with("glusterfs.posix.acl") ? names::acl_access : names::acl_default;
  Result<std::string> disk = acl_from_text(on_disk(value));
  if (!disk) return disk.error().code;
  const Errno set = set_stored(change, name, *disk, 0);
  if (set == Errno::ok) change.reply.set_bytes(DictKey(std::string_view(name)), *std::move(disk));
  return set;
}

Errno set_mdata(const XattrChange& change, const std::string& disk) {
  MdataCache& times = change.target.object().times;
  const auto mdata = Mdata::decode(disk);
  if (!mdata) return Errno::inval;
  if (!change.is_by_fd) return times.merge(change.target.node(), *mdata);
  return times.replace(change.target.node(), disk, change.flags);
}

Errno set_one(const XattrChange& change, std::string_view key, const DictValue& value) {
  if (is_identity(key) || key == "trusted.io-stats-dump") return Errno::ok;
  if (key.starts_with("glusterfs.internal-ctx") || key.starts_with("force-replace"))
    return Errno::ok;
  if (key.starts_with("trusted.glusterfs.pathinfo") || key.starts_with("glusterfs.pathinfo"))
    return Errno::acces;
  if (is_gfid2path(key)) return Errno::opnotsupp;
  if (is_acl_text(key)) return set_acl_text(change, key, value);
  if (key == names::acl_access && is_linkto(change.target.before())) return Errno::ok;
  if (key == disperse_keys::undo_last_write.text) {
    std::lock_guard lock(change.target.object().update);
    return roll_back_change(change.brick, change.target.gfid(), change.target.node(),
                            on_disk(value));
  }
  if (key == names::mdata && change.has_ctime) return set_mdata(change, on_disk(value));
  return set_stored(change, std::string(key), on_disk(value), change.flags);
}

Errno set_all(const XattrChange& change) {
  for (const auto& [key, value] : change.wanted)
    if (const Errno set = set_one(change, key.text(), value); set != Errno::ok) return set;
  return Errno::ok;
}

/// Removes the user-level xattrs that the request does not have.
Errno drop_others(const XattrChange& change) {
  Result<std::vector<std::string>> present = change.target.node().list_xattrs();
  if (!present) return present.error().code;
  for (const std::string& name : *present) {
    const bool is_user_level =
        name.starts_with("user.") || std::ranges::find(healed_names, name) != healed_names.end();
    if (!is_user_level || change.wanted.contains(name)) continue;
    const Errno removed = change.target.node().remove_xattr(name.c_str());
    if (removed != Errno::ok && removed != Errno::nodata) return removed;
    if (name == names::mdata) change.target.object().times.forget();
  }
  return Errno::ok;
}

void add_attributes(const Iatt& before, const Iatt& after, Dict& reply) {
  reply.set_iatt(keys::prestat, before);
  reply.set_iatt(keys::poststat, after);
  reply.set_iatt(keys::iatt_in_xattr, after);
}

}  // namespace

template <class F>
Result<XdataReply> Posix::set_xattrs(Call& call, F& op, Target& target) {
  constexpr bool is_by_fd = FdFop<F>;
  for (const auto& [key, value] : op.dict)
    TRY_VOID(check_xattr_is_storable(*brick_, log_, key.text()));
  TRY_VOID(check_space(call, op.xdata));
  const Settings& settings = *settings_;
  auto set = [&]() -> Result<XdataReply> {
    TRY_VOID(target.resolve());
    XdataReply reply;
    const Iatt before = target.iatt();
    const XattrChange change{*brick_,
                             target,
                             op.dict,
                             static_cast<int>(op.flags),
                             is_by_fd,
                             settings.options.ctime,
                             call.is_internal(),
                             reply.xdata};
    if (const DictValue* given = op.dict.find(keys::set_ctime_mdata)) {
      const auto* mdata = std::get_if<MdataIatt>(given);
      if (!mdata)
        return fail(Errno::inval, name(), "the value of set-ctime-mdata is not a set of times");
      if (settings.options.ctime) {
        const Errno merged = target.object().times.merge(
            target.node(), {.ctime = mdata->ctime, .mtime = mdata->mtime, .atime = mdata->atime});
        if (merged != Errno::ok) return fail(merged, name());
      }
    } else {
      Errno outcome = set_all(change);
      if (outcome == Errno::ok && op.xdata.get_int("sync_backend_xattrs").value_or(0) != 0)
        outcome = drop_others(change);
      if (outcome != Errno::ok) return fail(outcome, name());
    }
    target.object().xattr_changes.record_change();
    TRY(const Iatt after, target.iatt_after(call, call.time_flags & time_flags::ctime));
    add_attributes(before, after, reply.xdata);
    return reply;
  };
  return offload_brief(set);
}

/// cost  2 syscalls and 1 for each xattr; see also check_xattr_room
Result<Setxattr::Reply> Posix::serve(Call& call, Setxattr& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return set_xattrs(call, op, target);
}

/// cost  as setxattr; with durable-op an fsync more
Result<Fsetxattr::Reply> Posix::serve(Call& call, Fsetxattr& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return set_xattrs(call, op, target);
}

namespace {

Errno remove_one(const Target& target, std::string_view key) {
  if (is_gfid2path(key)) return Errno::nodata;
  std::string name(key);
  if (is_acl_text(key))
    name = key.starts_with("glusterfs.posix.acl") ? names::acl_access : names::acl_default;
  const Errno removed = target.node().remove_xattr(name.c_str());
  if (name == names::mdata) target.object().times.forget();
  return removed;
}

}  // namespace

template <class F>
Result<XdataReply> Posix::remove_xattrs(Call& call, F& op, Target& target) {
  const bool is_bulk = op.name_.empty();
  if (is_identity(op.name_)) return raise(Errno::perm);
  TRY_VOID(check_xattr_is_storable(*brick_, log_, op.name_));
  for (const auto& [key, value] : op.xdata)
    if (is_bulk && is_identity(key.text())) return raise(Errno::perm);
  return offload_brief([&]() -> Result<XdataReply> {
    TRY_VOID(target.resolve());
    const Iatt before = target.iatt();
    XdataReply reply;
    if (is_bulk) {
      for (const auto& [key, value] : op.xdata) {
        if (!has_namespace(key.text())) continue;
        const Errno removed = remove_one(target, key.text());
        if (removed != Errno::ok && removed != Errno::nodata) return fail(removed, name());
      }
    } else if (const Errno removed = remove_one(target, op.name_); removed != Errno::ok) {
      return fail(removed, name());
    }
    target.object().xattr_changes.record_change();
    TRY(const Iatt after, target.iatt_after(call));
    add_attributes(before, after, reply.xdata);
    return reply;
  });
}

/// cost  3 syscalls; in bulk 2 and 1 for each name
Result<Removexattr::Reply> Posix::serve(Call& call, Removexattr& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return remove_xattrs(call, op, target);
}

/// cost  as removexattr
Result<Fremovexattr::Reply> Posix::serve(Call& call, Fremovexattr& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return remove_xattrs(call, op, target);
}

}  // namespace ashlar::posix
