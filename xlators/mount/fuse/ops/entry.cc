// Operations on names: lookup, create, remove, rename, link.
#include <sys/stat.h>

#include <algorithm>

#include "protocol/keys.h"
#include "xlators/mount/fuse/meta/operations.h"
#include "xlators/mount/fuse/ops/export.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

constexpr std::string_view aux_dir_name = ".gfid";
/// The gfid of the virtual directory in which --aux-gfid-mount shows objects by gfid.
constexpr Gfid aux_dir_gfid = Gfid::reserved(0x0d);

Result<Void> lookup_aux_dir(Request& request) {
  Node& node = request.bridge().nodes_.enter_aux_dir();
  fuse_entry_param entry{};
  entry.ino = node.id;
  entry.generation = node.generation;
  entry.attr.st_ino = aux_dir_gfid.ino();
  entry.attr.st_mode = S_IFDIR | 0555;
  entry.attr.st_nlink = 2;
  entry.attr_timeout = entry.entry_timeout = request.options().entry_timeout_s;
  request.with([&](fuse_req_t raw) {
    if (fuse_reply_entry(raw, &entry) != 0) request.bridge().nodes_.forget(entry.ino, 1);
  });
  return Void{};
}

/// The kernel does not accept the root's nodeid from a lookup, so the root gets a second node.
Result<Void> reply_with_root_alias(Request& request, const Iatt& stat) {
  NodeTable& nodes = request.bridge().nodes_;
  const Node& node = nodes.enter_root_alias();
  fuse_entry_param entry{};
  entry.ino = node.id;
  entry.generation = node.generation;
  entry.attr = request.bridge().to_stat(stat);
  request.with([&](fuse_req_t raw) {
    if (fuse_reply_entry(raw, &entry) != 0) nodes.forget(entry.ino, 1);
  });
  return Void{};
}

Result<Void> lookup_by_gfid(Request& request, fuse_ino_t parent, std::string_view name) {
  const std::optional<Gfid> gfid = Gfid::parse(name);
  if (!gfid || gfid->is_null()) return fail(Errno::noent);
  Lookup op{.loc = Loc::of(request.graph().inodes().intern(*gfid))};
  auto found = request.send(op);
  if (!found) return fail(found.error() == Errno::stale ? Errno::noent : found.error().code);
  if (*gfid == request.bridge().nodes_.find(NodeTable::root_id)->inode->gfid())
    return reply_with_root_alias(request, found->stat);
  return request.entry(found->stat, parent, name);
}

/// An object of the volume that has this name hides the virtual directory. Bricks that do not
/// answer do not.
Result<Void> lookup_meta(Request& request) {
  request.call().deadline = request.began() + std::chrono::seconds(1);
  TRY(Loc loc, request.loc(NodeTable::root_id, meta_name));
  Lookup op{.loc = std::move(loc)};
  if (const auto found = request.send(op))
    return request.entry(found->stat, NodeTable::root_id, meta_name);
  return reply_with_meta_directory(request);
}

Result<Void> lookup(Request& request, fuse_ino_t parent, const char* name) {
  if (const std::string_view text = name;
      request.options().nfs_export && (text == "." || text == ".."))
    return lookup_for_file_handle(request, parent, text == "..");
  if (request.options().aux_gfid_mount) {
    const Node* directory = request.bridge().nodes_.find(parent);
    if (directory && directory->kind == Node::Kind::aux_gfid_dir)
      return lookup_by_gfid(request, parent, name);
    if (parent == NodeTable::root_id && name == aux_dir_name) return lookup_aux_dir(request);
  }
  if (parent == NodeTable::root_id && name == meta_name) return lookup_meta(request);
  TRY(Loc loc, request.loc(parent, name));
  Lookup op{.loc = std::move(loc), .xdata = request.new_gfid_xdata()};
  Bridge& bridge = request.bridge();
  const bool is_retry = bridge.retries_.has(request.thread());
  if (!is_retry && bridge.allows_cached_lookup()) op.xdata.set_int(lookup_keys::may_be_old, 1);
  auto found = is_retry ? bridge.retries_.look_up(request, {parent, name}, op) : request.send(op);
  if (request.options().nfs_export) {
    const Gfid expected =
        bridge.name_searches_.end_at_lookup(request.thread(), bridge.nodes_.gfid_of(parent), name);
    if (!expected.is_null() && (!found || found->stat.gfid != expected)) return fail(Errno::nomem);
  }
  if (found) return request.entry(found->stat, parent, name);
  if (found.error() != Errno::noent) return std::unexpected(std::move(found).error());
  request.no_entry(parent, name);
  return Void{};
}

// Forget requests are frequent, have no reply and need no graph, so they bypass Request.
void forget_multi(fuse_req_t raw, std::size_t count, fuse_forget_data* forgets) {
  Bridge& bridge = *static_cast<Bridge*>(fuse_req_userdata(raw));
  for (std::size_t i = 0; i < count; ++i) bridge.nodes_.forget(forgets[i].ino, forgets[i].nlookup);
  // Some evictions free no node, so the table can still be too large when no new nodes arrive.
  for (std::size_t i = 0; i < count; ++i) bridge.trim_nodes();
  fuse_reply_none(raw);
}

void forget(fuse_req_t raw, fuse_ino_t id, std::uint64_t nlookup) {
  fuse_forget_data one{.ino = id, .nlookup = nlookup};
  forget_multi(raw, 1, &one);
}

Result<Void> mknod(Request& request, fuse_ino_t parent, const char* name, mode_t mode, dev_t dev) {
  TRY(Loc loc, request.loc(parent, name));
  Mknod op{.loc = std::move(loc),
           .dev = dev,
           .mode = mode,
           .umask = request.umask(),
           .xdata = request.new_gfid_xdata()};
  TRY(Mknod::Reply reply, request.send(op));
  return request.entry(reply.stat, parent, name);
}

Result<Void> mkdir(Request& request, fuse_ino_t parent, const char* name, mode_t mode) {
  TRY(Loc loc, request.loc(parent, name));
  Mkdir op{.loc = std::move(loc),
           .mode = mode,
           .umask = request.umask(),
           .xdata = request.new_gfid_xdata()};
  TRY(Mkdir::Reply reply, request.send(op));
  return request.entry(reply.stat, parent, name);
}

Result<Void> symlink(Request& request, const char* target, fuse_ino_t parent, const char* name) {
  TRY(Loc loc, request.loc(parent, name));
  Symlink op{.loc = std::move(loc),
             .umask = request.umask(),
             .linkname = target,
             .xdata = request.new_gfid_xdata()};
  TRY(Symlink::Reply reply, request.send(op));
  return request.entry(reply.stat, parent, name);
}

/// The kernel sends a create when it has found no file, so it has checked the directory only. If
/// another client has created the file since, the bricks must check that file for every process.
Result<Create::Reply> create_or_open(Request& request, Create& op) {
  if (request.call().uid == 0 || (op.flags & O_EXCL) != 0) return request.send(op);
  Create exclusive = op;
  exclusive.flags |= O_EXCL;
  Result<Create::Reply> reply = request.send(exclusive);
  if (reply || reply.error() != Errno::exist) return reply;
  request.caller().rely_on_bricks();
  reply = request.send(op);
  // After ESTALE the kernel looks the name up again, and then checks the file with all it knows.
  if (!reply && reply.error() == Errno::acces && !request.options().nfs_export)
    return fail(Errno::stale);
  return reply;
}

Result<Void> create(Request& request, fuse_ino_t parent, const char* name, mode_t mode,
                    fuse_file_info* info) {
  TRY(Loc loc, request.loc(parent, name));
  request.bridge().retries_.end(request.thread());
  Create op{.loc = std::move(loc),
            .flags = flags_for_bricks(request.options(), info->flags),
            .mode = mode,
            .umask = request.umask(),
            .xdata = request.new_gfid_xdata()};
  TRY(Create::Reply reply, create_or_open(request, op));
  info->keep_cache = request.options().fopen_keep_cache == MountOptions::KeepCache::on;
  return request.created(reply.stat, parent, name, std::move(reply.fd), *info);
}

Result<Void> unlink(Request& request, fuse_ino_t parent, const char* name) {
  TRY(Loc loc, request.loc(parent, name));
  Unlink op{.loc = std::move(loc)};
  TRY_VOID(request.send(op));
  request.bridge().cache_.removed({parent, name});
  request.done();
  return Void{};
}

/// The directory with this name was renamed, replaced or removed. The attributes that the last
/// change of a name in it returned (RecentParents) no longer describe it.
void outdate_directory(Bridge& bridge, fuse_ino_t parent, std::string_view name) {
  if (const Node* node = bridge.nodes_.find_directory(parent, name))
    bridge.outdate(node->inode->gfid());
}

Result<Void> rmdir(Request& request, fuse_ino_t parent, const char* name) {
  TRY(Loc loc, request.loc(parent, name));
  loc.inode = request.directory_at(parent, name);
  Rmdir op{.loc = std::move(loc)};
  TRY_VOID(request.send(op));
  outdate_directory(request.bridge(), parent, name);
  request.bridge().cache_.removed({parent, name});
  request.done();
  return Void{};
}

/// Records the new name of a renamed node, for later invalidations by name.
void record_rename(Bridge& bridge, const Iatt& stat, fuse_ino_t parent, std::string_view name) {
  if (Node* node = stat.gfid.is_null() ? nullptr : bridge.nodes_.find(stat.gfid))
    bridge.nodes_.place(*node, parent, name);
}

/// Returns the attributes of the object with this name, or nothing if the name does not exist.
Result<std::optional<Iatt>> object_at(Request& request, const Loc& loc) {
  Lookup op{.loc = loc};
  Result<Lookup::Reply> found = request.send(op);
  if (found) return found->stat;
  if (found.error() == Errno::noent) return std::nullopt;
  return std::unexpected(std::move(found).error());
}

/// Emulates RENAME_NOREPLACE for bricks without the conditional rename. LINK fails atomically if
/// the name exists, so this links the new name and then unlinks the old one.
Result<Iatt> link_and_unlink(Request& request, const Iatt& source, Loc from, Loc to) {
  const InodePtr inode = request.graph().inodes().intern(source.gfid, source.type());
  Link link{.from = Loc::of(inode), .to = to};
  link.to.inode = inode;
  link.xdata.set_gfid(rename_keys::old_parent, from.pargfid());
  TRY(Link::Reply linked, request.send(link));
  Unlink op{.loc = std::move(from)};
  op.xdata.set_int(recycle::bypass_key, 1);
  Result<Unlink::Reply> unlinked = request.send(op);
  // If another client has removed the old name meanwhile, the result is the same.
  if (unlinked || unlinked.error() == Errno::noent) return linked.stat;
  // If the old name may be gone, the new one may be the file's last.
  if (const Error& error = unlinked.error(); error == Errno::notconn || error == Errno::timedout ||
                                             error == Errno::io || error == Errno::nospc)
    return std::unexpected(error);
  Unlink undo{.loc = std::move(to)};
  undo.xdata.set_int(recycle::bypass_key, 1);
  if (Result<Unlink::Reply> undone = request.send(undo); !undone)
    request.bridge().log_.warning("<gfid:{}> keeps two names after a failed rename: {}",
                                  source.gfid.text(), describe(undone.error()));
  return std::unexpected(std::move(unlinked).error());
}

/// Implements RENAME_NOREPLACE, which mv(1) tries first. A directory has no conditional rename: it
/// is renamed after a check, and can replace only an empty directory that was created since.
/// cost  2 fops; 3 for a directory
Result<Iatt> rename_to_free_name(Request& request, Loc from, Loc to) {
  TRY(const std::optional<Iatt> source, object_at(request, from));
  if (!source) return fail(Errno::noent);
  Rename op{.from = from, .to = to};
  if (source->is_dir()) {
    TRY(const std::optional<Iatt> taken, object_at(request, to));
    if (taken) return fail(Errno::exist);
  } else {
    // With the inode, protocol/client can find the outcome after a lost reply.
    op.from.inode = request.graph().inodes().intern(source->gfid, source->type());
    op.xdata.set_gfid(replace_condition::key, Gfid::null());
  }
  const Result<Rename::Reply> reply = request.send(op);
  if (reply) return reply->stat;
  if (reply.error() == Errno::isdir) return fail(Errno::exist);
  if (reply.error() != Errno::opnotsupp || source->is_dir()) return std::unexpected(reply.error());
  return link_and_unlink(request, *source, std::move(from), std::move(to));
}

// RENAME_EXCHANGE and RENAME_WHITEOUT are refused, because the protocol's RENAME has no flags.
Result<Void> rename(Request& request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent,
                    const char* new_name, unsigned flags) {
  if ((flags & ~RENAME_NOREPLACE) != 0) {
    if (!std::exchange(request.bridge().has_refused_rename_flags_, true))
      request.bridge().log_.warning(
          "renameat2 fails with EINVAL, because volumes support neither RENAME_EXCHANGE nor "
          "RENAME_WHITEOUT; for an overlay, put the upper layer on a local file system or use "
          "fuse-overlayfs");
    return fail(Errno::inval);
  }
  TRY(Loc from, request.loc(parent, name));
  TRY(Loc to, request.loc(new_parent, new_name));
  Iatt stat;
  if (flags == RENAME_NOREPLACE) {
    TRY(stat, rename_to_free_name(request, std::move(from), std::move(to)));
  } else {
    if (request.directory_at(parent, name)) to.inode = request.directory_at(new_parent, new_name);
    Rename op{.from = std::move(from), .to = std::move(to)};
    TRY(Rename::Reply reply, request.send(op));
    stat = reply.stat;
  }
  outdate_directory(request.bridge(), parent, name);
  outdate_directory(request.bridge(), new_parent, new_name);
  record_rename(request.bridge(), stat, new_parent, new_name);
  request.bridge().cache_.renamed(request.bridge().nodes_, {parent, name}, {new_parent, new_name});
  request.done();
  return Void{};
}

Result<Void> link(Request& request, fuse_ino_t id, fuse_ino_t new_parent, const char* new_name) {
  TRY(InodePtr inode, request.inode(id));
  TRY(Loc to, request.loc(new_parent, new_name));
  to.inode = inode;
  Link op{.from = Loc::of(inode), .to = std::move(to)};
  TRY(Link::Reply reply, request.send(op));
  return request.entry(reply.stat, new_parent, new_name);
}

}  // namespace

void add_entry_operations(fuse_lowlevel_ops& ops) {
  ops.lookup = operation<&lookup>;
  ops.forget = &forget;
  ops.forget_multi = &forget_multi;
  ops.mknod = operation<&mknod>;
  ops.mkdir = operation<&mkdir>;
  ops.symlink = operation<&symlink>;
  ops.create = operation<&create>;
  ops.unlink = operation<&unlink>;
  ops.rmdir = operation<&rmdir>;
  ops.rename = operation<&rename>;
  ops.link = operation<&link>;
}

}  // namespace ashlar::fuse
