// Fops that create an object: create, mkdir and symlink.
#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "protocol/keys.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/backend/user_form.h"
#include "xlators/storage/posix/entry/entry.h"
#include "xlators/storage/posix/metadata/xattr_room.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

void warn_unless_set(const Creation& creation, const char* what, Errno outcome) {
  if (outcome != Errno::ok)
    creation.log.warning("cannot set {} on {}/{}: {}", what, creation.parent.text(), creation.name,
                         describe(outcome));
}

/// A refusal of the xattr is only logged, because requests also carry keys that are no xattrs of
/// this object. A disk error fails the creation: the object would lack its ACL, layout or linkto.
/// So does a name that the brick's form does not allow.
Result<Void> set_initial_xattr(const Creation& creation, const Node& node, const std::string& name,
                               std::string_view value, int flags) {
  TRY_VOID(check_xattr_is_storable(creation.brick, creation.log, name));
  Errno set = creation.call.is_internal()
                  ? Errno::ok
                  : check_xattr_room(creation.brick, node, name, value.size());
  if (set == Errno::ok) set = node.set_xattr(name.c_str(), value, flags);
  // The client decrements a counter later, so the counter must exist.
  const bool is_counter = name.starts_with(names::counter) || name == names::disperse_counter;
  if (is_storage_error(set) || (set != Errno::ok && is_counter))
    return creation.brick.fail(set, "cannot set " + name);
  warn_unless_set(creation, name.c_str(), set);
  return Void{};
}

struct ParentXattr {
  std::string name;
  std::string_view value;
};

/// Returns the xattr that the request expects on the parent, given by GlusterFS's key or by ours.
std::optional<ParentXattr> expected_parent_xattr(const Dict& xdata) {
  if (const auto ours = xdata.get_bytes(create_keys::parent_xattr)) {
    const std::size_t zero = ours->find('\0');
    if (zero == std::string_view::npos) return std::nullopt;
    return ParentXattr{.name = std::string(ours->substr(0, zero)), .value = ours->substr(zero + 1)};
  }
  const auto key = xdata.get_text(keys::preop_parent_key);
  const auto value = key ? xdata.get_bytes(*key) : std::nullopt;
  if (!value) return std::nullopt;
  return ParentXattr{.name = std::string(*key), .value = *value};
}

/// Refuses a second name for a directory, which a request can ask for if its sender has lost its
/// locks. Self-heal, the trash and geo-replication may recreate a directory whose old copy they
/// remove later.
/// cost  1 syscall
Result<Void> check_gfid_unused(const Brick& brick, const Call& call, const Gfid& gfid,
                               const Node& name, std::string_view origin) {
  if (call.pid == pids::self_heal || call.pid == pids::trash || call.pid == pids::gsyncd)
    return Void{};
  if (!brick.open_directory(gfid)) return Void{};
  if (struct stat st; name.stat(st) == Errno::ok) return fail(Errno::exist, origin);
  return fail(Errno::busy, origin, "directory " + gfid.text() + " has another name on this brick");
}

}  // namespace

Result<Void> set_requested_xattrs(const Creation& creation, const Node& node, int flags) {
  const auto checked_key = creation.xdata.get_text(keys::preop_parent_key);
  for (const auto& [key, value] : creation.xdata) {
    if (is_creation_key(key.text()) || key.text() == checked_key) continue;
    TRY_VOID(set_initial_xattr(creation, node, std::string(key.text()), on_disk(value), flags));
  }
  return Void{};
}

Ownership ownership_below(const struct stat& parent, const Call& call) {
  const bool inherits = (parent.st_mode & S_ISGID) != 0;
  return {.uid = call.uid, .gid = inherits ? parent.st_gid : call.gid, .has_setgid = inherits};
}

Result<Void> check_parent_xattr(const Node& parent, const Dict& xdata, std::string_view origin) {
  const std::optional<ParentXattr> expected = expected_parent_xattr(xdata);
  if (!expected) return Void{};
  Result<std::string> present = parent.get_xattr(expected->name.c_str());
  if (present && *present == expected->value) return Void{};
  if (!present && is_storage_error(present.error().code)) return fail(present.error().code, origin);
  Error error(present ? Errno::io : present.error().code, origin);
  if (present || error.code == Errno::nodata) error.code = Errno::io;
  error.xdata.set_int(keys::preop_check_failed, 1);
  return std::unexpected(std::move(error));
}

Result<Void> check_parent_for_new_name(const Target& parent, const std::string& new_name,
                                       const Dict& xdata, std::string_view origin) {
  struct stat present;
  if (!expected_parent_xattr(xdata) ||
      Node::of_name(parent.fd(), new_name).stat(present) == Errno::ok)
    return Void{};
  return check_parent_xattr(parent.node(), xdata, origin);
}

Result<Void> initialize_object(const Creation& creation, const Node& node, std::uint32_t mode,
                               const Ownership& owner, Object& object) {
  auto optional = [&](const char* what, Errno outcome) {
    warn_unless_set(creation, what, outcome);
  };
  if (owner.uid != 0 || owner.gid != 0) {
    if (const Errno owned = node.chown(owner.uid, owner.gid); owned != Errno::ok)
      return creation.brick.fail(owned);
    // The kernel clears the set-ID bits of a file whose owner changes.
    if ((mode & 06000) != 0 && !S_ISLNK(mode))
      if (const Errno moded = node.chmod(mode & 07777); moded != Errno::ok)
        return creation.brick.fail(moded);
  }
  for (const char* acl : {names::acl_access, names::acl_default})
    if (const auto value = creation.xdata.get_bytes(acl); value && !S_ISLNK(mode))
      TRY_VOID(set_initial_xattr(creation, node, acl, *value, 0));
  if (!S_ISDIR(mode)) {
    if (creation.settings.options.update_link_count_parent)
      optional("trusted.pgfid", add_to_pgfid(node, creation.parent, 1));
    if (creation.settings.options.gfid2path) {
      const Gfid2Path reference = gfid2path(creation.parent, creation.name);
      Errno recorded = node.set_xattr(reference.key.c_str(), reference.value, XATTR_CREATE);
      if (recorded == Errno::nospc)
        recorded = add_gfid2path(creation.brick, node, creation.parent, creation.name);
      if (is_storage_error(recorded)) return creation.brick.fail(recorded);
      optional(reference.key.c_str(), recorded);
    }
  }
  TRY_VOID(set_requested_xattrs(creation, node, XATTR_CREATE));
  if (const Iatt* wanted = creation.xdata.get_iatt(initial_times::key)) {
    const timespec times[2] = {{.tv_sec = wanted->atime.sec, .tv_nsec = wanted->atime.nsec},
                               {.tv_sec = wanted->mtime.sec, .tv_nsec = wanted->mtime.nsec}};
    if (const Errno dated = node.set_times(times); dated != Errno::ok)
      return creation.brick.fail(dated);
  }
  const std::string_view bytes(reinterpret_cast<const char*>(creation.gfid.bytes.data()), 16);
  const Errno identified = node.set_xattr(names::gfid, bytes, XATTR_CREATE);
  if (identified != Errno::ok) return creation.brick.fail(identified);
  if (S_ISREG(mode) && (mode & 07777) != S_ISVTX)
    optional("checksums", DataFile(creation.brick, creation.gfid, node).initialize());
  if (!creation.settings.options.ctime) return Void{};
  const std::uint32_t flags =
      creation.call.time_flags & (time_flags::ctime | time_flags::mtime | time_flags::atime);
  // Cached times may belong to an earlier object with this gfid. A failed write is retried later.
  if (creation.xdata.contains(names::mdata)) {
    object.times.forget();
    if (flags) optional(names::mdata, object.times.advance(node, flags, creation.call.time));
    optional(names::mdata, object.times.flush(node));
  } else {
    object.times.set_cached({});
    if (flags) optional(names::mdata, object.times.merge(node, Mdata::all(creation.call.time)));
  }
  return Void{};
}

Result<Void> link_new_handle(const Creation& creation, const Node& node, int dirfd, Object& object,
                             struct stat& st) {
  if (const Errno found = node.stat(st); found != Errno::ok) return creation.brick.fail(found);
  const std::string name(creation.name);
  TRY_VOID(creation.brick.link_handle(dirfd, name.c_str(), creation.gfid, st.st_dev, st.st_ino));
  // The link has changed the backend's ctime, which clients see if the object has no mdata.
  if (object.times.value() || node.stat(st) != Errno::ok) ++st.st_nlink;
  return Void{};
}

// --- create -------------------------------------------------------------------------------------

/// cost  a new file of root with default options: 9 syscalls (fstat parent, open, gfid2path, gfid,
///       mdata, link handle, fstat, fstat parent; the descriptor stays), 1 more for another owner,
///       2 more for the first handle of a second-level directory
Result<Create::Reply> Posix::serve(Call& call, Create& op) {
  TRY_VOID(check_entry(op.loc));
  TRY_VOID(check_space(call, op.xdata));
  TRY(const Gfid gfid, requested_gfid(call, op.xdata));
  Target parent(*this, op.loc.parent);
  NewObject made(*this, gfid);
  const Settings& settings = *settings_;
  const std::int32_t flags = op.flags ? op.flags : O_CREAT | O_RDWR | O_EXCL;
  const int open_flags = (flags & ~(O_TRUNC | O_DIRECTORY | sync_open_flags)) | O_CREAT | O_EXCL |
                         O_NOFOLLOW | O_CLOEXEC | (settings.options.o_direct ? O_DIRECT : 0);
  Create::Reply reply;
  Descriptor file;
  struct stat st{};
  Result<Void> outcome = offload_brief([&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    TRY_VOID(check_parent_for_new_name(parent, op.loc.name, op.xdata, name()));
    const std::uint32_t mode = settings.file_mode(masked(op.mode, op.umask));
    TRY_VOID(check_mode_is_storable(*brick_, log_, mode));
    const auto change =
        NameChange::of_creation(*brick_, parent.fd(), {gfid, parent.gfid(), op.loc.name}, op.xdata);
    file = Descriptor(::openat(parent.fd(), op.loc.name.c_str(), open_flags, mode));
    if (!file) return fail(last_errno(), name());
    UndoName undo(parent.fd(), op.loc.name, 0, log_);
    const Creation creation{*brick_,  settings, log_,          call,
                            op.xdata, gfid,     parent.gfid(), op.loc.name};
    const Node node = Node::of_fd(file.get());
    TRY_VOID(initialize_object(creation, node, mode | S_IFREG,
                               ownership_below(parent.before(), call), made.object));
    TRY_VOID(link_new_handle(creation, node, parent.fd(), made.object, st));
    undo.keep();
    return report_creation(call, creation, node, st, made.object, parent, reply);
  });
  if (!outcome) {
    if (outcome.error().code == Errno::exist && !(flags & O_EXCL) && !file)
      return create_existing(call, op);
    return std::unexpected(std::move(outcome).error());
  }
  made.made(st);
  reply.fd = open_fd(made.inode, flags, call, std::move(file));
  return reply;
}

/// Handles a create without O_EXCL of an existing name, as a lookup and an open.
Result<Create::Reply> Posix::create_existing(Call& call, Create& op) {
  Lookup lookup{.loc = Loc::of(op.loc.parent, op.loc.name)};
  lookup.xdata.set_gfid(keys::gfid_req, op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null()));
  TRY(Lookup::Reply found, serve(call, lookup));
  const InodePtr inode = inodes().intern(found.stat);
  Open open{.loc = Loc::of(inode), .flags = op.flags & ~(O_CREAT | O_EXCL)};
  if (const auto capture = capture_; capture && (open.flags & O_TRUNC)) capture->preserve(open);
  TRY(Open::Reply opened, serve(call, open));
  Fstat fstat{.fd = opened.fd};
  TRY(Fstat::Reply now, serve(call, fstat));
  return Create::Reply{.fd = std::move(opened.fd),
                       .stat = now.stat,
                       .preparent = found.postparent,
                       .postparent = found.postparent};
}

// --- mkdir --------------------------------------------------------------------------------------

/// cost  a directory of root with default options: 9 syscalls (fstat parent, open handle, mkdir,
///       open, gfid, mdata, symlink handle, fstat, fstat parent; the descriptor stays, cached)
Result<Mkdir::Reply> Posix::serve(Call& call, Mkdir& op) {
  TRY_VOID(check_entry(op.loc));
  TRY_VOID(check_space(call, op.xdata));
  TRY(const Gfid gfid, requested_gfid(call, op.xdata));
  Target parent(*this, op.loc.parent);
  NewObject made(*this, gfid);
  const Settings& settings = *settings_;
  Mkdir::Reply reply;
  struct stat st{};
  SharedFd opened;
  auto work = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    TRY_VOID(check_parent_xattr(parent.node(), op.xdata, name()));
    TRY_VOID(
        check_gfid_unused(*brick_, call, gfid, Node::of_name(parent.fd(), op.loc.name), name()));
    const Ownership owner = ownership_below(parent.before(), call);
    const std::uint32_t mode = settings.directory_mode(masked(op.mode, op.umask)) |
                               (owner.has_setgid ? std::uint32_t{S_ISGID} : 0u);
    TRY_VOID(check_mode_is_storable(*brick_, log_, S_IFDIR | mode));
    const auto change =
        NameChange::of_creation(*brick_, parent.fd(), {gfid, parent.gfid(), op.loc.name}, op.xdata);
    if (::mkdirat(parent.fd(), op.loc.name.c_str(), mode) != 0) return fail(last_errno(), name());
    UndoName undo(parent.fd(), op.loc.name, AT_REMOVEDIR, log_);
    opened = std::make_shared<const Descriptor>(::openat(
        parent.fd(), op.loc.name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!*opened) return fail(last_errno(), name());
    const Node node = Node::of_fd(opened->get());
    // mkdir(2) may leave the set-id bits out.
    if ((mode & 06000) != 0 && owner.uid == 0 && owner.gid == 0)
      if (const Errno moded = node.chmod(mode); moded != Errno::ok) return fail(moded, name());
    const Creation creation{*brick_,  settings, log_,          call,
                            op.xdata, gfid,     parent.gfid(), op.loc.name};
    TRY_VOID(initialize_object(creation, node, S_IFDIR | mode, owner, made.object));
    TRY_VOID(brick_->link_directory_handle(gfid, parent.gfid(), op.loc.name));
    undo.keep();
    if (node.stat(st) != Errno::ok) return fail(last_errno(), name());
    return report_creation(call, creation, node, st, made.object, parent, reply);
  };
  TRY_VOID(offload_brief(work));
  made.made(st);
  fds_.put(made.object, std::move(opened));
  return reply;
}

// --- symlink ------------------------------------------------------------------------------------

/// cost  8 syscalls (fstat parent, symlink, gfid2path, gfid, mdata, fstat, link handle, fstat
///       parent), 1 more for another owner than root
Result<Symlink::Reply> Posix::serve(Call& call, Symlink& op) {
  TRY_VOID(check_entry(op.loc));
  TRY_VOID(check_space(call, op.xdata));
  if (op.linkname.empty()) return raise(Errno::noent);
  TRY_VOID(check_type_is_storable(*brick_, log_, S_IFLNK, op.loc.name));
  TRY(const Gfid gfid, requested_gfid(call, op.xdata));
  Target parent(*this, op.loc.parent);
  NewObject made(*this, gfid);
  const Settings& settings = *settings_;
  Symlink::Reply reply;
  struct stat st{};
  auto work = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    TRY_VOID(check_parent_for_new_name(parent, op.loc.name, op.xdata, name()));
    const Creation creation{*brick_,  settings, log_,          call,
                            op.xdata, gfid,     parent.gfid(), op.loc.name};
    const SpecialFile link{.mode = S_IFLNK | 0777,
                           .owner = ownership_below(parent.before(), call),
                           .target = op.linkname.c_str()};
    const auto change =
        NameChange::of_creation(*brick_, parent.fd(), {gfid, parent.gfid(), op.loc.name}, op.xdata);
    if (const Result<Void> named = create_special(creation, parent.fd(), link, made.object); !named)
      return fail(named.error().code, name(), named.error().detail);
    UndoName undo(parent.fd(), op.loc.name, 0, log_);
    const Node node = Node::of_name(parent.fd(), op.loc.name);
    TRY_VOID(link_new_handle(creation, node, parent.fd(), made.object, st));
    undo.keep();
    return report_creation(call, creation, node, st, made.object, parent, reply);
  };
  TRY_VOID(offload_brief(work));
  made.made(st);
  return reply;
}

// --- Fops that no release-10 brick serves either ------------------------------------------------

Result<Icreate::Reply> Posix::serve(Call&, Icreate&) {
  return raise(Errno::nosys, "icreate is not supported, as in GlusterFS 10; use create");
}

Result<Namelink::Reply> Posix::serve(Call&, Namelink&) {
  return raise(Errno::nosys, "namelink is not supported, as in GlusterFS 10; use link");
}

}  // namespace ashlar::posix
