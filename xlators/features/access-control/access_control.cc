// features/access-control: checks each request against owner, mode and POSIX ACLs.
//
// Place     brick graph, below locks; one child. Storage runs everything as root.
// Promise   a caller gets EACCES or EPERM where the kernel would return it on a local file system
//           (rules.h). Root, super-uid, internal callers and a client's housekeeping are exempt,
//           and checks that the client's kernel has made for a privileged process are not repeated
//           (protocol/caller_flags.h). New objects inherit the default ACL of their directory. The
//           permissions of an inode are read from the child once and follow every change that
//           passes here.
// Skips     reads and writes on an open file, as the kernel does. The access fop succeeds or
//           fails with EACCES; it does not list the granted rights for GlusterFS's NFS server.
// Cost      for root: none, except 1 lookup for a new object in a directory not seen before
// source    docs/reference/permissions.md
#include <fcntl.h>

#include <algorithm>
#include <memory>

#include "core/xlator.h"
#include "protocol/caller_flags.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/fops/effects.h"
#include "protocol/recycle.h"
#include "rules.h"

namespace ashlar {
namespace {

using acl::Permissions;
using PermissionsPtr = std::shared_ptr<const Permissions>;

constexpr KeyName mode_key{"mode"};
constexpr std::uint32_t change_names = acl::write | acl::execute;

template <class F>
acl::Handle handle_of(const F& op) {
  if constexpr (FdFop<F>)
    if (op.fd)
      return (op.fd->flags() & O_ACCMODE) == O_RDONLY ? acl::Handle::read_only
                                                      : acl::Handle::writable;
  return acl::Handle::none;
}

/// Returns the xattrs that a request sets or removes. A removal without a name lists them in its
/// xdata.
template <class F>
std::vector<std::string_view> changed_xattrs(const F& op) {
  std::vector<std::string_view> names;
  const Dict* listed = &op.xdata;
  if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    listed = &op.dict;
  else if (!op.name_.empty())
    return {op.name_};
  for (const auto& [key, value] : *listed) names.push_back(key.text());
  return names;
}

std::optional<Acl> acl_in(const Dict& xdata, KeyName key) {
  const auto value = xdata.get_bytes(key);
  if (!value) return {};
  Result<Acl> parsed = Acl::parse(*value);
  return parsed ? std::optional(*std::move(parsed)) : std::nullopt;
}

}  // namespace

class AccessControl final : public Xlator {
 public:
  struct Options {
    std::uint32_t super_uid = 0;
    static constexpr auto keys = std::tuple{
        key("super-uid", &Options::super_uid, "Another user who is exempt from all checks")};
  };
  AccessControl(Setup setup, Options options) : Xlator(std::move(setup)), options_(options) {}

  using Xlator::fop;

  // By name

  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Mknod::Reply> fop(Call& call, Mknod& op) override;
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override {
    return next_if(prepare_new(call, op), call, op);
  }
  Result<Symlink::Reply> fop(Call& call, Symlink& op) override {
    TRY_VOID(check_outside_bin(call, op.loc));
    return next_if(check_rights(call, op.loc.parent, change_names), call, op);
  }
  Result<Put::Reply> fop(Call& call, Put& op) override {
    TRY_VOID(prepare_new(call, op));
    if (atomic_put::is_requested(op)) return next_if(check_new_owner(call, op), call, op);
    if ((op.flag & O_EXCL) == 0) TRY_VOID(check_existing(call, op.loc, O_RDWR, op.xdata));
    return next(call, op);
  }
  Result<Link::Reply> fop(Call& call, Link& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override {
    return next_if(check_removal(call, op.loc), call, op);
  }
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override {
    return next_if(check_removal(call, op.loc), call, op);
  }
  Result<Rename::Reply> fop(Call& call, Rename& op) override;

  // By inode or fd

  Result<Access::Reply> fop(Call& call, Access& op) override;
  Result<Open::Reply> fop(Call& call, Open& op) override {
    return next_if(check_open(call, op.loc.inode, op.flags), call, op);
  }
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override {
    return next_if(check_rights(call, op.loc.inode, acl::read), call, op);
  }
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override { return list(call, op); }
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override { return list(call, op); }
  Result<Truncate::Reply> fop(Call& call, Truncate& op) override {
    return next_if(check_rights(call, op.loc.inode, acl::write), call, op);
  }
  Result<Stat::Reply> fop(Call& call, Stat& op) override { return look(call, op); }
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override { return look(call, op); }
  Result<Setattr::Reply> fop(Call& call, Setattr& op) override { return set_attributes(call, op); }
  Result<Fsetattr::Reply> fop(Call& call, Fsetattr& op) override {
    return set_attributes(call, op);
  }

  // Extended attributes

  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override { return get_xattrs(call, op); }
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override { return get_xattrs(call, op); }
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override { return change_xattrs(call, op); }
  Result<Fsetxattr::Reply> fop(Call& call, Fsetxattr& op) override {
    return change_xattrs(call, op);
  }
  Result<Removexattr::Reply> fop(Call& call, Removexattr& op) override {
    return change_xattrs(call, op);
  }
  Result<Fremovexattr::Reply> fop(Call& call, Fremovexattr& op) override {
    return change_xattrs(call, op);
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

  /// storage/posix reports a new owner of the root.
  void notify(Xlator& from, const Event& event) override {
    if (const auto* changed = std::get_if<CacheInvalidation>(&event))
      if (const InodePtr inode = inodes().find(changed->gfid)) forget(*inode);
    Xlator::notify(from, event);
  }

 private:
  struct Known final : Slot {
    PermissionsPtr permissions;
  };

  bool is_exempt(const Call& call) const {
    return call.is_internal() || call.uid == 0 || call.uid == options_.super_uid ||
           caller_flags::has(call, caller_flags::housekeeping);
  }
  template <class F>
  Result<typename F::Reply> next_if(const Result<Void>& allowed, Call& call, F& op) {
    if (!allowed) return std::unexpected(allowed.error());
    return next(call, op);
  }

  // The cache of permissions

  PermissionsPtr known(Inode& inode) const;
  /// Returns the cached permissions, or looks them up in the child, which suspends.
  Result<PermissionsPtr> permissions(Inode& inode);
  /// Caches the result of a lookup, unless a change has happened since `changes` was read.
  PermissionsPtr cache_permissions(Inode& inode, const Lookup::Reply& reply, std::uint64_t changes);
  void revalidate(Inode& inode, const Iatt& stat);
  void forget(Inode& inode);

  // Permission checks

  /// Applies `rule`, a function from Permissions to Errno, unless the caller is exempt.
  /// errors  that of the rule · whatever the child gives when asked. May suspend.
  template <class Rule>
  Result<Void> check(const Call& call, const InodePtr& inode, Rule rule);
  Result<Void> check_rights(const Call& call, const InodePtr& inode, std::uint32_t rights);
  Result<Void> check_open(const Call& call, const InodePtr& inode, std::int32_t flags);
  /// Checks the open of the file, if there is one, that a creation without O_EXCL finds.
  Result<Void> check_existing(Call& call, const Loc& loc, std::int32_t flags, const Dict& xdata);
  /// owner  of the object that loses the name; looked up when needed and not given
  Result<Void> check_removal(Call& call, const Loc& loc, std::optional<std::int64_t> owner = {});
  Result<Void> check_link_for_rename(Call& call, const Link& op, const Gfid& old_parent);
  /// Only a deletion adds a name to the recycle bin. Otherwise a user could forge entries that root
  /// restores, or keep files there that no quota counts.
  Result<Void> check_outside_bin(const Call& call, const Loc& new_name) const {
    if (is_exempt(call) || !recycle::is_bin(new_name.pargfid())) return Void{};
    return raise(Errno::perm);
  }
  /// Checks the creation of an object, and gives it the mode and ACLs that the kernel would.
  template <class F>
  Result<Void> prepare_new(const Call& call, F& op);
  /// Admits the owners that the caller could give its own new file. Any other change of owner needs
  /// an FSETATTR, whose caller is checked.
  Result<Void> check_new_owner(const Call& call, const Put& op);
  Result<Void> clear_setgid_after_acl(Call& call, const InodePtr& inode, Dict& reply);

  template <class F>
  Result<typename F::Reply> list(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> look(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> set_attributes(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> get_xattrs(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> change_xattrs(Call& call, F& op);

  Options options_;
  std::uint64_t changes_ = 0;  ///< Counts the changes that may have outdated a lookup's reply.
};

PermissionsPtr AccessControl::known(Inode& inode) const {
  const Known* slot = inode.slots().get<Known>(index());
  return slot ? slot->permissions : nullptr;
}

Result<PermissionsPtr> AccessControl::permissions(Inode& inode) {
  if (PermissionsPtr found = known(inode)) return found;
  Call call{.pid = pids::translator};
  Lookup ask{.loc = Loc::of(InodePtr(&inode))};
  ask.xdata.set_int(keys::acl_access, 0);
  ask.xdata.set_int(keys::acl_default, 0);
  ask.xdata.set_int(keys::unlinked_lookup, 1);
  const std::uint64_t changes = changes_;
  TRY(const Lookup::Reply reply, next(call, ask));
  return cache_permissions(inode, reply, changes);
}

PermissionsPtr AccessControl::cache_permissions(Inode& inode, const Lookup::Reply& reply,
                                                std::uint64_t changes) {
  auto fresh = std::make_shared<Permissions>(reply.stat);
  fresh->access = acl_in(reply.xdata, keys::acl_access);
  fresh->default_acl = acl_in(reply.xdata, keys::acl_default);
  if (changes == changes_) inode.slots().get_or_make<Known>(index()).permissions = fresh;
  return fresh;
}

/// Drops cached permissions that differ from `stat`. Attributes can change without passing through
/// this translator, for example by a repair tool or another brick process.
void AccessControl::revalidate(Inode& inode, const Iatt& stat) {
  const PermissionsPtr before = known(inode);
  if (before && !before->is_as_in(stat)) forget(inode);
}

void AccessControl::forget(Inode& inode) {
  ++changes_;
  inode.slots().drop(index());
}

template <class Rule>
Result<Void> AccessControl::check(const Call& call, const InodePtr& inode, Rule rule) {
  if (is_exempt(call) || !inode) return Void{};  // without an inode, the child decides
  TRY(const PermissionsPtr found, permissions(*inode));
  if (const Errno refusal = rule(*found); refusal != Errno::ok) return raise(refusal);
  return Void{};
}

Result<Void> AccessControl::check_rights(const Call& call, const InodePtr& inode,
                                         std::uint32_t rights) {
  return check(call, inode,
               [&](const Permissions& object) { return acl::check_rights(call, object, rights); });
}

Result<Void> AccessControl::check_open(const Call& call, const InodePtr& inode,
                                       std::int32_t flags) {
  return check(call, inode,
               [&](const Permissions& file) { return acl::check_open(call, file, flags); });
}

Result<Void> AccessControl::check_existing(Call& call, const Loc& loc, std::int32_t flags,
                                           const Dict& xdata) {
  if (is_exempt(call)) return Void{};
  Lookup ask{.loc = Loc::of(loc.parent, loc.name)};
  const Result<Lookup::Reply> found = next(call, ask);
  if (!found && found.error() == Errno::noent) return Void{};
  if (!found) return std::unexpected(found.error());
  // A request that is sent again finds the file that it created, whose mode does not matter.
  if (found->stat.gfid == xdata.get_gfid(keys::gfid_req)) return Void{};
  // A linkto file says nothing about permissions. Distribute follows it and opens the real file.
  if (found->stat.mode == (S_IFREG | S_ISVTX)) return raise(Errno::exist);
  return check_open(call, inodes().intern(found->stat), flags);
}

Result<Void> AccessControl::check_removal(Call& call, const Loc& loc,
                                          std::optional<std::int64_t> owner) {
  if (is_exempt(call) || !loc.parent) return Void{};
  TRY_VOID(check_rights(call, loc.parent, change_names));
  TRY(const PermissionsPtr parent, permissions(*loc.parent));
  if (!acl::removes_only_own(call, *parent)) return Void{};
  if (!owner) {
    Lookup ask{.loc = Loc::of(loc.parent, loc.name)};
    const Result<Lookup::Reply> victim = next(call, ask);
    if (!victim && victim.error() == Errno::noent) return Void{};
    if (!victim) return std::unexpected(victim.error());
    owner = victim->stat.uid;
  }
  if (*owner != call.uid) return raise(Errno::perm);
  return Void{};
}

Result<Void> AccessControl::check_link_for_rename(Call& call, const Link& op,
                                                  const Gfid& old_parent) {
  if (is_exempt(call) || !op.from.inode) return Void{};
  TRY(const PermissionsPtr file, permissions(*op.from.inode));
  TRY_VOID(check_removal(call, Loc{.parent = inodes().intern(old_parent)}, file->uid));
  if (effects_of(op).is_deletion) return Void{};  // it needs only the permission to unlink
  return check_removal(call, op.to, op.xdata.get_int(rename_keys::replaced_uid).value_or(call.uid));
}

Result<Link::Reply> AccessControl::fop(Call& call, Link& op) {
  if (!effects_of(op).is_deletion) TRY_VOID(check_outside_bin(call, op.to));
  if (const auto old_parent = op.xdata.get_gfid(rename_keys::old_parent);
      old_parent && !old_parent->is_null())
    return next_if(check_link_for_rename(call, op, *old_parent), call, op);
  // GlusterFS's clients mark the link with which they begin a rename as internal.
  if (!op.xdata.contains(keys::internal_fop))
    TRY_VOID(check(call, op.from.inode,
                   [&](const Permissions& file) { return acl::check_link_source(call, file); }));
  return next_if(check_rights(call, op.to.parent, change_names), call, op);
}

Result<Rename::Reply> AccessControl::fop(Call& call, Rename& op) {
  TRY_VOID(check_removal(call, op.from));
  if (effects_of(op).is_deletion) return next(call, op);
  TRY_VOID(check_outside_bin(call, op.to));
  TRY_VOID(check_removal(call, op.to, op.xdata.get_int(rename_keys::replaced_uid)));
  const bool is_in_place = op.from.parent == op.to.parent;
  if (is_exempt(call) || (is_in_place && op.from.name != recycle::root_name)) return next(call, op);
  // A directory that gets another parent must be writable, because its ".." entry changes.
  Lookup ask{.loc = Loc::of(op.from.parent, op.from.name)};
  TRY(const Lookup::Reply moved, next(call, ask));
  if (recycle::is_bin(moved.stat.gfid)) return raise(Errno::perm);
  if (moved.stat.is_dir() && !is_in_place)
    TRY_VOID(check_rights(call, inodes().intern(moved.stat), acl::write));
  return next(call, op);
}

/// Tries an exclusive creation first, so that a new file costs no lookup.
Result<Create::Reply> AccessControl::fop(Call& call, Create& op) {
  TRY_VOID(prepare_new(call, op));
  const std::int32_t flags = op.flags;
  if (is_exempt(call) || flags == 0 || (flags & O_EXCL) != 0) return next(call, op);
  op.flags |= O_EXCL;
  Result<Create::Reply> created = next(call, op);
  op.flags = flags;
  if (created || created.error() != Errno::exist) return created;
  return next_if(check_existing(call, op.loc, flags, op.xdata), call, op);
}

Result<Void> AccessControl::check_new_owner(const Call& call, const Put& op) {
  const auto attributes = atomic_put::Attributes::of(op);
  return check(call, op.loc.parent, [&](const Permissions& parent) {
    const std::uint32_t usual_gid = (parent.mode & S_ISGID) != 0 ? parent.gid : call.gid;
    const std::uint32_t gid = attributes.gid_or(usual_gid);
    const bool is_own = attributes.uid_or(call.uid) == call.uid &&
                        (gid == usual_gid || acl::is_in_group(call, gid));
    return is_own ? Errno::ok : Errno::opnotsupp;
  });
}

Result<Mknod::Reply> AccessControl::fop(Call& call, Mknod& op) {
  TRY_VOID(prepare_new(call, op));
  const Errno refusal = is_exempt(call) ? Errno::ok : acl::check_mknod(call, op.mode, op.dev);
  if (refusal != Errno::ok) return raise(refusal);
  return next(call, op);
}

Result<Lookup::Reply> AccessControl::fop(Call& call, Lookup& op) {
  if (op.loc.is_named()) TRY_VOID(check_rights(call, op.loc.parent, acl::execute));
  if (is_exempt(call)) {
    TRY(Lookup::Reply reply, next(call, op));
    if (const InodePtr inode = inodes().find(reply.stat.gfid)) revalidate(*inode, reply.stat);
    return reply;
  }
  std::array<KeyName, 2> wanted = {keys::acl_access, keys::acl_default};
  std::array<bool, 2> is_added{};
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    is_added[i] = !op.xdata.contains(wanted[i]);
    if (is_added[i]) op.xdata.set_int(wanted[i], 0);
  }
  const std::uint64_t changes = changes_;
  TRY(Lookup::Reply reply, next(call, op));
  PermissionsPtr found;
  if (!reply.stat.gfid.is_null())
    found = cache_permissions(*inodes().intern(reply.stat), reply, changes);
  // A client can serve reads from the content in this reply without ever sending an open.
  if (reply.xdata.contains(keys::content) &&
      (!found || acl::check_rights(call, *found, acl::read) != Errno::ok))
    reply.xdata.erase(keys::content);
  for (std::size_t i = 0; i < wanted.size(); ++i)
    if (is_added[i]) reply.xdata.erase(wanted[i]);
  return reply;
}

Result<Access::Reply> AccessControl::fop(Call& call, Access& op) {
  constexpr std::uint32_t all = acl::read | acl::write | acl::execute;
  if (is_exempt(call)) return next(call, op);
  TRY_VOID(check_rights(call, op.loc.inode, op.mask & all));
  return Access::Reply{};
}

/// An open directory stays readable whatever becomes of its mode. An anonymous fd was never opened.
template <class F>
Result<typename F::Reply> AccessControl::list(Call& call, F& op) {
  if (op.fd && op.fd->is_anonymous()) TRY_VOID(check_rights(call, op.fd->inode(), acl::read));
  return next(call, op);
}

template <class F>
Result<typename F::Reply> AccessControl::look(Call& call, F& op) {
  const InodePtr inode = inode_of(op);
  TRY(typename F::Reply reply, next(call, op));
  if (inode) revalidate(*inode, reply.stat);
  return reply;
}

template <class F>
Result<typename F::Reply> AccessControl::set_attributes(Call& call, F& op) {
  const InodePtr inode = inode_of(op);
  TRY_VOID(check(call, inode, [&](const Permissions& object) {
    const FileTime now = call.time == FileTime{} ? lane().wall_time() : call.time;
    return acl::check_setattr(call, object, now, op.stbuf, op.valid);
  }));
  TRY(typename F::Reply reply, next(call, op));
  if (!inode) return reply;
  const PermissionsPtr before = known(*inode);
  forget(*inode);
  if (before && reply.poststat.is_valid()) {
    auto after = std::make_shared<Permissions>(*before);
    after->set(reply.poststat);
    inode->slots().get_or_make<Known>(index()).permissions = std::move(after);
  }
  return reply;
}

template <class F>
Result<typename F::Reply> AccessControl::get_xattrs(Call& call, F& op) {
  const InodePtr inode = inode_of(op);
  if (is_exempt(call) || !inode) return next(call, op);
  TRY(const PermissionsPtr object, permissions(*inode));
  if (!op.name_.empty()) {
    const Errno refusal =
        acl::check_xattr(call, *object, op.name_, acl::XattrUse::get, handle_of(op));
    if (refusal != Errno::ok) return raise(refusal);
    return next(call, op);
  }
  TRY(typename F::Reply reply, next(call, op));
  acl::filter_xattrs(call, *object, reply.dict);
  return reply;
}

template <class F>
Result<typename F::Reply> AccessControl::change_xattrs(Call& call, F& op) {
  constexpr acl::XattrUse use =
      AnyOf<F, Setxattr, Fsetxattr> ? acl::XattrUse::set : acl::XattrUse::remove;
  const InodePtr inode = inode_of(op);
  bool sets_acl = false;
  TRY_VOID(check(call, inode, [&](const Permissions& object) {
    for (const std::string_view name : changed_xattrs(op)) {
      const Errno refusal = acl::check_xattr(call, object, name, use, handle_of(op));
      if (refusal != Errno::ok) return refusal;
      sets_acl = sets_acl || (use == acl::XattrUse::set && acl::is_access_acl(name));
    }
    return Errno::ok;
  }));
  Result<typename F::Reply> reply = next(call, op);
  // Some virtual xattrs set ACLs too, and reading them again is cheap.
  if (inode) forget(*inode);
  if (reply && sets_acl) TRY_VOID(clear_setgid_after_acl(call, inode, reply->xdata));
  return reply;
}

/// Storage sets an ACL as root, which keeps set-group-ID. Suspends.
Result<Void> AccessControl::clear_setgid_after_acl(Call& call, const InodePtr& inode, Dict& reply) {
  TRY(const PermissionsPtr object, permissions(*inode));
  if (!acl::acl_clears_setgid(call, *object)) return Void{};
  Setattr clear{.loc = Loc::of(inode),
                .stbuf = {.mode = object->mode & 07777 & ~std::uint32_t{S_ISGID}},
                .valid = setattr_valid::mode};
  const Result<Setattr::Reply> cleared = next(call, clear);
  forget(*inode);
  if (!cleared) return std::unexpected(cleared.error());
  for (const KeyName key : {keys::poststat, keys::iatt_in_xattr})
    if (reply.contains(key)) reply.set_iatt(key, cleared->poststat);
  return Void{};
}

/// The directory's default ACL replaces the caller's umask. Suspends if the directory's permissions
/// are not cached.
template <class F>
Result<Void> AccessControl::prepare_new(const Call& call, F& op) {
  constexpr bool is_directory = std::same_as<F, Mkdir>;
  TRY_VOID(check_outside_bin(call, op.loc));
  TRY_VOID(check_rights(call, op.loc.parent, change_names));
  // GlusterFS's clients send the umask and the unmasked mode in the xdata.
  if (const auto umask = op.xdata.get_int(keys::umask)) {
    op.umask = static_cast<std::uint32_t>(*umask) & 0777;
    const auto mode = op.xdata.get_int(mode_key);
    if (mode) op.mode = (op.mode & ~07777u) | (static_cast<std::uint32_t>(*mode) & 07777);
    op.xdata.erase(keys::umask);
    op.xdata.erase(mode_key);
  }
  if (!op.loc.parent) return Void{};
  TRY(const PermissionsPtr parent, permissions(*op.loc.parent));
  if (!is_exempt(call)) op.mode = acl::mode_of_new(call, *parent, op.mode, is_directory);
  if (!parent->default_acl) return Void{};
  const Acl::Inherited inherited = parent->default_acl->inherit(op.mode);
  op.mode = inherited.mode;
  op.umask = 0;
  op.xdata.set_bytes(keys::acl_access, inherited.access.xattr());
  if (is_directory) op.xdata.set_bytes(keys::acl_default, parent->default_acl->xattr());
  return Void{};
}

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::AccessControl, "features/access-control")
