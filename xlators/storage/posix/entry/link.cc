// mknod and link: the fops that may give a name to an object that exists already.
#include <fcntl.h>
#include <unistd.h>

#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/backend/user_form.h"
#include "xlators/storage/posix/entry/entry.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {

// --- mknod --------------------------------------------------------------------------------------

namespace {

Errno errno_of(const Result<Void>& outcome) { return outcome ? Errno::ok : outcome.error().code; }

/// Removes the entry that blocks a mknod or link with force-replace, if it is a linkto file.
Errno replace_linkto(const Brick& brick, int dirfd, const std::string& name) {
  const Node node = Node::of_name(dirfd, name);
  struct stat st;
  if (const Errno outcome = node.stat(st); outcome != Errno::ok) return outcome;
  if (!is_linkto(st)) return Errno::exist;
  const Result<Gfid> gfid = read_gfid(node);
  if (!gfid && gfid.error() != Errno::nodata) return gfid.error().code;
  if (gfid) {
    if (const Errno removed = brick.remove_handle(*gfid); removed != Errno::ok) return removed;
    if (const Result<Void> kept = brick.salvage().keep(node, *gfid); !kept) return errno_of(kept);
  }
  return ::unlinkat(dirfd, name.c_str(), 0) == 0 || errno == ENOENT ? Errno::ok : last_errno();
}

/// Runs `make` again after removing a linkto file that stood in its way, if the request allows it.
template <class Make>
Errno make_replacing(const Brick& brick, int dirfd, const std::string& name, const Dict& xdata,
                     Make make) {
  const Errno outcome = make();
  if (outcome != Errno::exist || !xdata.contains("force-replace")) return outcome;
  if (const Errno replaced = replace_linkto(brick, dirfd, name); replaced != Errno::ok)
    return replaced;
  return make();
}

/// Records a further name of an existing file. After an error the caller removes the name, which it
/// cannot do for a relinked file.
Result<Void> add_back_refs(const Creation& link, const Node& node, Object& object, bool has_path,
                           bool is_relinked) {
  if (link.settings.options.gfid2path && has_path) {
    const Errno recorded = add_gfid2path(link.brick, node, link.parent, link.name);
    if (recorded != Errno::ok && !is_relinked)
      return link.brick.fail(recorded, "cannot record the new link in trusted.gfid2path");
    if (recorded != Errno::ok)
      link.log.warning("cannot record the name of <gfid:{}> in trusted.gfid2path: {}",
                       link.gfid.text(), describe(recorded));
  }
  if (link.settings.options.update_link_count_parent) {
    std::lock_guard lock(object.update);
    add_to_pgfid(node, link.parent, 1);  // lookup repairs a missing count
  }
  return Void{};
}

}  // namespace

/// cost  a regular file: as create, and a close; others: 9 syscalls
Result<Mknod::Reply> Posix::serve(Call& call, Mknod& op) {
  TRY_VOID(check_entry(op.loc));
  TRY_VOID(check_space(call, op.xdata));
  TRY(const Gfid gfid, requested_gfid(call, op.xdata));
  Target parent(*this, op.loc.parent);
  NewObject made(*this, gfid);
  const Settings& settings = *settings_;
  const std::uint32_t type = op.mode & S_IFMT ? op.mode & S_IFMT : S_IFREG;
  if (type == S_IFDIR || type == S_IFLNK) return raise(Errno::inval, "use mkdir or symlink");
  TRY_VOID(check_type_is_storable(*brick_, log_, type, op.loc.name));
  const std::string& name_below = op.loc.name;
  const bool may_exist = op.xdata.contains(keys::internal_fop);
  // Heal relinks a file that was unlinked while open, so that its clients keep using the same file.
  const bool may_be_open =
      may_exist && call.pid == pids::self_heal && type == S_IFREG && (op.mode & 07777) != S_ISVTX;
  bool is_relinked = false;
  Mknod::Reply reply;
  struct stat st{};
  auto work = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    TRY_VOID(check_parent_for_new_name(parent, name_below, op.xdata, name()));
    const std::uint32_t mode = settings.file_mode(masked(op.mode, op.umask));
    TRY_VOID(check_mode_is_storable(*brick_, log_, mode));
    const Ownership owner = ownership_below(parent.before(), call);
    const Creation creation{*brick_,  settings, log_,          call,
                            op.xdata, gfid,     parent.gfid(), name_below};
    bool is_linked = false;
    Descriptor file;
    auto make = [&]() -> Errno {
      is_linked = may_exist && ::linkat(brick_->first_level(gfid), HandleName(gfid).c_str(),
                                        parent.fd(), name_below.c_str(), 0) == 0;
      if (is_linked) return Errno::ok;
      if (may_exist && is_storage_error(last_errno())) return last_errno();
      if (may_be_open) {
        const Errno named = errno_of(brick_->relink(gfid, parent.fd(), name_below));
        is_relinked = named == Errno::ok;
        if (named != Errno::noent) return named;
      }
      if (type != S_IFREG) {
        const SpecialFile special{.mode = type | mode, .owner = owner, .device = op.dev};
        return errno_of(create_special(creation, parent.fd(), special, made.object));
      }
      file = Descriptor(::openat(parent.fd(), name_below.c_str(),
                                 O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode));
      return file ? Errno::ok : last_errno();
    };
    const auto change =
        NameChange::of_creation(*brick_, parent.fd(), {gfid, parent.gfid(), op.loc.name}, op.xdata);
    const Errno outcome = make_replacing(*brick_, parent.fd(), name_below, op.xdata, make);
    if (outcome != Errno::ok) return fail(outcome, name());
    UndoName undo(parent.fd(), name_below, 0, log_);
    const Node node = file ? Node::of_fd(file.get()) : Node::of_name(parent.fd(), name_below);
    if (is_relinked) {
      undo.keep();
      TRY_VOID(set_requested_xattrs(creation, node, 0));
    }
    if (!is_linked && !is_relinked) {
      if (file) TRY_VOID(initialize_object(creation, node, type | mode, owner, made.object));
      TRY_VOID(link_new_handle(creation, node, parent.fd(), made.object, st));
    } else {
      TRY_VOID(add_back_refs(creation, node, made.object, true, is_relinked));
      if (node.stat(st) != Errno::ok) return fail(last_errno(), name());
    }
    undo.keep();
    return report_creation(call, creation, node, st, made.object, parent, reply);
  };
  TRY_VOID(offload_brief(work));
  made.made(st);
  if (is_relinked) clear_unlinked(made.object);
  return reply;
}

// --- link ---------------------------------------------------------------------------------------

/// cost  6 syscalls (fstat parent, stat handle, link, gfid2path, fstat, fstat parent); for heal 1
///       more, or those of Brick::relink
Result<Link::Reply> Posix::serve(Call& call, Link& op) {
  TRY_VOID(check_entry(op.to));
  TRY_VOID(check_space(call, op.xdata));
  TRY(const InodePtr inode, inode_of(call, op.from));
  if (inode->is_dir()) return raise(Errno::perm, "directories cannot be hard-linked");
  Target parent(*this, op.to.parent);
  Target file(*this, inode);
  const Settings& settings = *settings_;
  Link::Reply reply;
  bool is_relinked = false;
  auto work = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    TRY_VOID(check_parent_for_new_name(parent, op.to.name, op.xdata, name()));
    const Gfid gfid = file.gfid();
    const NameChange change(*brick_, {{gfid, parent.gfid(), op.to.name}});
    if (call.pid == pids::self_heal) {
      const Result<Void> named =
          brick_->relink(gfid, parent.fd(), op.to.name, file.object().is_held);
      is_relinked = named.has_value();
      if (!named && named.error().code != Errno::noent) return fail(named.error().code, name());
    }
    TRY_VOID(file.resolve());
    if (file.is_dir()) return fail(Errno::perm, name(), "directories cannot be hard-linked");
    const std::uint64_t user_links = file.before().st_nlink - (is_relinked ? 2 : 1);
    if (settings.options.max_hardlinks != 0 && user_links >= settings.options.max_hardlinks)
      return fail(Errno::mlink, name(), "the file has storage.max-hardlinks links already");
    const Errno outcome =
        make_replacing(*brick_, parent.fd(), op.to.name, op.xdata, [&]() -> Errno {
          if (is_relinked) return Errno::ok;
          return ::linkat(brick_->first_level(gfid), HandleName(gfid).c_str(), parent.fd(),
                          op.to.name.c_str(), 0) == 0
                     ? Errno::ok
                     : last_errno();
        });
    if (outcome != Errno::ok) return fail(outcome, name());
    UndoName undo(parent.fd(), op.to.name, 0, log_);
    const Creation link{*brick_, settings, log_, call, op.xdata, gfid, parent.gfid(), op.to.name};
    TRY_VOID(add_back_refs(link, file.node(), file.object(), user_links < gfid2path_links_max,
                           is_relinked));
    undo.keep();
    TRY(reply.stat, file.iatt_after(call));
    TRY(reply.postparent, parent.parent_after(call));
    return Void{};
  };
  TRY_VOID(offload_brief(work));
  if (is_relinked) clear_unlinked(file.object());
  clear_dying(file.object());
  return reply;
}

}  // namespace ashlar::posix
