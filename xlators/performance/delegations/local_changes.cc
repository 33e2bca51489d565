// Checks a change as a brick would, applies it to the cache, and appends it to the log.
#include "local_changes.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "core/runtime/reached.h"
#include "protocol/fops/slow_clock.h"
#include "protocol/keys.h"
#include "protocol/permissions.h"

namespace ashlar::delegation {
namespace {

constexpr std::uint32_t special_bits = S_ISUID | S_ISGID | S_ISVTX;
constexpr std::int32_t unbuffered = O_SYNC | O_DSYNC | O_DIRECT;

/// The rules for set-ID bits, ACLs and capabilities are left to the bricks, and so is the sticky
/// bit of a file, which distribute uses.
bool may_set(const Call& call, const Object& object, const Iatt& wanted, std::uint32_t valid) {
  namespace what = setattr_valid;
  const Iatt& stat = object.stat;
  if (valid == 0 || (valid & (what::size | what::ctime)) != 0) return false;
  if (object.xattr_state != Object::Xattrs::cached || object.xattrs.contains(keys::acl_access) ||
      object.xattrs.contains(keys::capability))
    return false;
  const std::uint32_t modes = stat.mode | (valid & what::mode ? wanted.mode : 0);
  const std::uint32_t gid = valid & what::gid ? wanted.gid : stat.gid;
  if (stat.is_link() && (valid & what::mode) != 0) return false;
  if (!stat.is_dir() && (modes & special_bits) != 0) return false;
  if (call.uid == 0) return true;
  if (call.uid != stat.uid || ((valid & what::uid) != 0 && wanted.uid != stat.uid)) return false;
  return acl::is_in_group(call, gid) || (gid == stat.gid && (modes & S_ISGID) == 0);
}

void set_attributes(Iatt& stat, const Iatt& wanted, std::uint32_t valid, FileTime now) {
  if (valid & setattr_valid::mode) stat.mode = stat.type() | (wanted.mode & 07777);
  if (valid & setattr_valid::uid) stat.uid = wanted.uid;
  if (valid & setattr_valid::gid) stat.gid = wanted.gid;
  if (valid & setattr_valid::atime) stat.atime = wanted.atime;
  if (valid & setattr_valid::mtime) stat.mtime = wanted.mtime;
  stat.ctime = std::max(stat.ctime, now);
}

}  // namespace

bool LocalChanges::prepare(const Gfid& directory, const Gfid& object) {
  directories_.acquire_for_writing(directory);
  if (const Directory* held = cache_.directory(directory); !held || !held->is_write) return false;
  fetcher_.fetch_attributes(object);
  log_.wait_for_room();
  return !this_fiber::stopping() && directories_.leases().use() && !log_.lacks_space();
}

bool LocalChanges::is_writable(const Gfid& directory) {
  const Directory* held = cache_.complete_directory(directory);
  return held && held->is_write;
}

// --- Names --------------------------------------------------------------------------------------

/// With an mtime in the future, the directory's times would depend on the order of the replay.
/// With a stamp from a slow clock, its ctime would depend on which of its copies get the change.
Directory* LocalChanges::parent_for(const Call& call, const Loc& loc) {
  const Object* parent = cache_.stable_object(loc.pargfid());
  if (!parent || !is_writable(loc.pargfid()) || parent->stat.mtime > parent->stat.ctime ||
      is_from_slow_clock(call.time, parent->stat.ctime) ||
      !permits(call, *parent, acl::write | acl::execute))
    return nullptr;
  return cache_.directory(loc.pargfid());
}

Object* LocalChanges::removable_entry(const Call& call, const Loc& loc) {
  const Gfid gfid = cache_.find_name(loc);
  Object* object = cache_.stable_object(gfid);
  if (!object || (loc.inode && loc.gfid() != gfid)) return nullptr;
  const Iatt& parent = cache_.object(loc.pargfid())->stat;
  const bool is_protected = (parent.mode & S_ISVTX) != 0 && call.uid != 0 &&
                            call.uid != parent.uid && call.uid != object->stat.uid;
  return is_protected ? nullptr : object;
}

ParentReply LocalChanges::change_parent(const Call& call, const Loc& loc, int subdirectories) {
  Directory& directory = *cache_.directory(loc.pargfid());
  directory.has_predicted_size = true;
  cache_.touch(directory);
  Iatt& stat = cache_.object(loc.pargfid())->stat;
  const Iatt before = stat;
  stat.mtime = std::max(stat.mtime, call.time);
  stat.ctime = std::max(stat.ctime, call.time);
  // btrfs does not count subdirectories.
  if (stat.nlink > 1) stat.nlink += static_cast<std::uint32_t>(subdirectories);
  return {.preparent = before, .postparent = stat};
}

/// stat  has the mode and the size
template <class F>
std::optional<EntryReply> LocalChanges::add_entry(const Call& call, const F& op, Iatt stat) {
  const Gfid gfid = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
  if (gfid.is_null() || op.xdata.size() != (op.xdata.contains(quota_keys::room) ? 2U : 1U) ||
      (stat.mode & special_bits) != 0 || !is_ordinary_name(op.loc) ||
      !prepare(op.loc.pargfid(), op.loc.pargfid()))
    return {};
  Directory* directory = parent_for(call, op.loc);
  if (!directory || directory->names.contains(op.loc.name) ||
      directory->names.size() >= entries_max || cache_.object(gfid))
    return {};
  const Object& parent = *cache_.object(directory->gfid);
  if (parent.xattr_state != Object::Xattrs::cached || parent.xattrs.contains(keys::acl_default))
    return {};
  const bool inherits_group = (parent.stat.mode & S_ISGID) != 0;
  stat.gfid = gfid;
  stat.ino = gfid.ino();
  stat.flags = parent.stat.flags;
  stat.dev = parent.stat.dev;
  stat.blksize = parent.stat.blksize;
  stat.uid = call.uid;
  stat.gid = inherits_group ? parent.stat.gid : call.gid;
  stat.atime = stat.mtime = stat.ctime = call.time;
  stat.nlink = stat.is_dir() && parent.stat.nlink > 1 ? 2 : 1;
  if (stat.is_dir() && inherits_group) stat.mode |= S_ISGID;
  Object& object = cache_.add_name(*directory, op.loc.name, stat);
  cache_.set_stat(object, stat);
  Cache::set_no_xattrs(object, parent);
  object.has_stored_times = true;
  Record record{.call = call, .op = op, .object = gfid, .before = stat};
  if constexpr (std::same_as<F, Mkdir>) record.acquire = directories_.hold_logged(gfid);
  if constexpr (std::same_as<F, Symlink>) cache_.set_content(object, gfid, op.linkname);
  log_.append(std::move(record));
  const ParentReply change = change_parent(call, op.loc, stat.is_dir() ? 1 : 0);
  directories_.trim();
  return EntryReply{.stat = stat, .preparent = change.preparent, .postparent = change.postparent};
}

LocalChanges::Answer<Create> LocalChanges::apply(const Call& call, const Create& op) {
  if ((op.flags & unbuffered) != 0 || op.flags == 0) return {};
  const auto added = add_entry(call, op, {.mode = S_IFREG | (op.mode & 07777 & ~op.umask)});
  if (!added) return {};
  const InodePtr inode = self_.inodes().intern(added->stat);
  FdPtr fd = opens_.open_file(inode, op.flags, call.pid, op.loc.pargfid());
  opens_.find(fd)->is_creator = true;
  return Create::Reply{.fd = std::move(fd),
                       .stat = added->stat,
                       .preparent = added->preparent,
                       .postparent = added->postparent};
}

LocalChanges::Answer<Mkdir> LocalChanges::apply(const Call& call, const Mkdir& op) {
  return add_entry(call, op,
                   {.size = 4096, .blocks = 8, .mode = S_IFDIR | (op.mode & 07777 & ~op.umask)});
}

LocalChanges::Answer<Symlink> LocalChanges::apply(const Call& call, const Symlink& op) {
  constexpr std::size_t target_bytes_max = 1023;  // of XFS
  if (op.linkname.empty() || op.linkname.size() > target_bytes_max) return {};
  return add_entry(call, op, {.size = op.linkname.size(), .mode = S_IFLNK | 0777});
}

template <class F>
LocalChanges::Answer<F> LocalChanges::remove_entry(const Call& call, F op) {
  constexpr bool is_dir = std::same_as<F, Rmdir>;
  if (!op.xdata.empty() || op.xflags != 0 || !is_ordinary_name(op.loc)) return {};
  if (is_dir && is_writable(op.loc.pargfid()))
    directories_.acquire_for_writing(cache_.find_name(op.loc));
  if (!prepare(op.loc.pargfid(), op.loc.pargfid())) return {};
  Directory* directory = parent_for(call, op.loc);
  const Gfid gfid = cache_.find_name(op.loc);
  const Object* object = directory ? removable_entry(call, op.loc) : nullptr;
  if (!object || object->stat.is_dir() != is_dir) return {};
  if (is_dir ? !is_writable(gfid) || !cache_.directory(gfid)->names.empty() : opens_.has_file(gfid))
    return {};
  op.loc.inode = self_.inodes().intern(object->stat);
  log_.append({.call = call, .op = op, .object = gfid});
  cache_.remove_name(*directory, op.loc.name);
  ParentReply change = change_parent(call, op.loc, is_dir ? -1 : 0);
  directories_.drop(gfid);
  return change;
}

LocalChanges::Answer<Unlink> LocalChanges::apply(const Call& call, const Unlink& op) {
  return remove_entry(call, op);
}

LocalChanges::Answer<Rmdir> LocalChanges::apply(const Call& call, const Rmdir& op) {
  return remove_entry(call, op);
}

LocalChanges::Answer<Rename> LocalChanges::apply(const Call& call, const Rename& op) {
  const Gfid parent = op.from.pargfid();
  if (!op.xdata.empty() || !is_ordinary_name(op.from) || !is_ordinary_name(op.to) ||
      op.to.pargfid() != parent || op.from.name == op.to.name || !prepare(parent, parent))
    return {};
  Directory* directory = parent_for(call, op.from);
  Object* file = directory ? removable_entry(call, op.from) : nullptr;
  if (!file || file->stat.is_dir() || !file->has_stored_times ||
      !log_.find_error(file->stat.gfid) || is_from_slow_clock(call.time, file->stat.ctime))
    return {};
  Rename move = op;
  move.from.inode = self_.inodes().intern(file->stat);
  const Gfid replaced = cache_.find_name(op.to);
  if (!replaced.is_null() || op.to.inode) {
    const Object* victim = removable_entry(call, op.to);
    if (!victim || victim == file || victim->stat.is_dir() || opens_.has_file(replaced)) return {};
    move.to.inode = self_.inodes().intern(victim->stat);
  }
  file->stat.ctime = std::max(file->stat.ctime, call.time);
  if (file->xattr_listing) cache_.forget_xattrs(*file);
  const Iatt stat = file->stat;
  if (!replaced.is_null() || !log_.rename_new_file(stat, op.to, call.time)) {
    reached("delegations: a rename is logged");
    log_.append(
        {.call = call, .op = move, .object = stat.gfid, .replaced = replaced, .attributes = stat});
  }
  cache_.move_name(*directory, op.from.name, op.to.name);
  const ParentReply change = change_parent(call, op.from, 0);
  return Rename::Reply{.stat = stat,
                       .preoldparent = change.preparent,
                       .postoldparent = change.postparent,
                       .prenewparent = change.preparent,
                       .postnewparent = change.postparent};
}

// --- Attributes and data ------------------------------------------------------------------------

LocalChanges::Answer<Setattr> LocalChanges::apply(const Call& call, const Setattr& op) {
  const Gfid gfid = op.loc.gfid();
  Object* object = cache_.object(gfid);
  if (!object || !op.xdata.empty()) return {};
  const bool uses_parent = is_writable(object->parent) || !cache_.directory(gfid);
  const Gfid directory = uses_parent ? object->parent : gfid;
  if (directory.is_null() || !prepare(directory, gfid) || !is_writable(directory)) return {};
  object = cache_.stable_object(gfid);
  if (!object || (uses_parent && object->parent != directory) ||
      !may_set(call, *object, op.stbuf, op.valid))
    return {};
  Setattr::Reply reply{.prestat = object->stat};
  set_attributes(object->stat, op.stbuf, op.valid, call.time);
  reply.poststat = object->stat;
  if (object->xattr_listing) cache_.forget_xattrs(*object);
  if (Record* record = log_.open_record(gfid)) {
    record->attributes = object->stat;
    record->valid |= op.valid & ~(setattr_valid::atime_now | setattr_valid::mtime_now);
  } else {
    Setattr change{.loc = Loc::of(op.loc.inode), .stbuf = op.stbuf, .valid = op.valid};
    directories_.add_agreement(gfid, change.xdata);
    log_.append({.call = call,
                 .op = change,
                 .object = gfid,
                 .before = reply.prestat,
                 .attributes = object->stat});
  }
  return reply;
}

/// Only a new file's data is logged, and only without holes.
LocalChanges::Answer<Write> LocalChanges::apply(const Call& call, const Write& op) {
  const Gfid& gfid = op.fd->gfid();
  const std::int32_t flags = op.fd->flags() | static_cast<std::int32_t>(op.flag);
  if (!log_.open_record(gfid) || !opens_.is_unopened(op.fd) || (flags & unbuffered) != 0 ||
      (op.fd->flags() & O_ACCMODE) == O_RDONLY || op.data.empty())
    return {};
  log_.wait_for_room();
  if (!directories_.leases().use() || log_.lacks_space()) return {};
  Record* record = log_.open_record(gfid);
  Object* file = cache_.stable_object(gfid);
  if (!record || !file || !is_writable(file->parent)) return {};
  if (is_from_slow_clock(call.time, file->stat.ctime)) return {};
  std::string& data = record->data;
  const std::uint64_t offset = op.fd->flags() & O_APPEND ? data.size() : op.offset;
  if (offset > data.size() || offset + op.data.size() > file_bytes_max) return {};
  const std::size_t before = data.size();
  data.replace(offset, op.data.size(), op.data.to_string());
  log_.count_data(data.size() - before);
  cache_.forget_content(*file);
  Iatt& stat = file->stat;
  Write::Reply reply{.written = static_cast<std::uint32_t>(op.data.size()), .prestat = stat};
  stat.size = data.size();
  stat.blocks = (stat.size + 4095) / 4096 * 8;
  stat.mtime = stat.mtime > stat.ctime ? call.time : std::max(stat.mtime, call.time);
  stat.ctime = std::max(stat.ctime, call.time);
  record->written_at = std::max(record->written_at, call.time);
  reply.poststat = record->attributes = stat;
  return reply;
}

}  // namespace ashlar::delegation
