// The credentials and permission flags that a mount sends to the bricks with a request.
//
// The kernel checks every request against its cached attributes, and the bricks check it again
// against the current ones. For an ordinary process the bricks have all they need: uid, gid and
// groups. For a process with capabilities, in a user namespace, or not visible in /proc they do
// not, so the mount tells them which checks the kernel has made (protocol/caller_flags.h). Without
// MountOptions::acl the kernel knows no ACLs; the bricks then enforce them for every process,
// and the mount repeats a refused request if the process has the capability to override them.
//
// With the mount option `idmap`, the kernel sends ids only with the requests that create an object,
// and the ids of a process say nothing about its permissions. The bricks then rely on the kernel
// for every process. They still get the process's own ids, so that what they reserve for root stays
// reserved.
#pragma once

#include <linux/capability.h>
#include <sys/stat.h>

#include <array>

#include "core/xlator.h"
#include "protocol/caller_flags.h"
#include "xlators/mount/fuse/identity/credentials.h"
#include "xlators/mount/fuse/mount_options.h"

namespace ashlar::fuse {

/// Keeps the groups and flags of one request's Call in line with the credentials of its process.
class Caller {
 public:
  /// `call` must outlive the caller.
  Caller(CredentialCache& cache, const MountOptions& options, Call& call)
      : cache_(cache), options_(options), call_(call) {}

  /// Completes the call, whose uid and gid are set, for a request of this process. May suspend.
  void identify(std::int32_t pid);

  /// Adapts the flags to an operation that is about to be sent to `top`. May suspend.
  /// cost  nothing, except for a change of permissions: a read of /proc, and in a user namespace 1
  ///       round trip
  template <class F>
  void prepare(Xlator& top, const F& op) {
    if (call_.uid == 0) return;
    // The rule for hard links depends on a sysctl of this host, fs.protected_hardlinks.
    if constexpr (std::same_as<F, Link>) rely_on_kernel();
    if (options_.idmap) {
      // In these requests the kernel has cleared set-group-ID if the process may not keep it.
      if constexpr (AnyOf<F, Create, Mknod, Setattr, Fsetattr>)
        if (!relies_on_bricks_) call_.time_flags |= caller_flags::keeps_setgid;
      return;
    }
    if (may_clear_setgid(op)) refresh();
    if (changes_permissions(op) && credentials_->user_namespace)
      limit_to_namespace(top, target_inode(op));
  }

  /// Called when the bricks have refused `op` with EACCES or EPERM. Returns true when the call now
  /// has other groups or flags, so that a retry may succeed. Suspends.
  template <class F>
  bool reconsider(Xlator& top, const F& op) {
    if (call_.uid == 0 || relies_on_bricks_) return false;
    const Call refused = call_;
    refresh();
    prepare(top, op);
    override_acls(top, checked_inodes(op), lesser_capability(op));
    return differs_from(refused);
  }

  /// Tells the bricks that the kernel has checked the permissions.
  void rely_on_kernel();
  /// From now on the bricks check everything, because the kernel has not seen the object.
  void rely_on_bricks();

  bool has_fsetid_over(const Iatt& file) const {
    return credentials_->has_over(CAP_FSETID, file.uid, file.gid);
  }
  /// True when a write by this caller clears no set-ID bits of any file. Suspends.
  bool keeps_setid();

 private:
  using Inodes = std::array<Inode*, 2>;

  static bool names_acl(const Dict& xattrs) {
    return xattrs.contains(keys::acl_access) || xattrs.contains(keys::acl_default);
  }
  /// True for the operations that only the owner of an object, or a privileged process, may use.
  template <class F>
  static bool changes_permissions(const F& op) {
    if constexpr (AnyOf<F, Setattr, Fsetattr>)
      return (op.valid & (setattr_valid::mode | setattr_valid::uid | setattr_valid::gid)) != 0;
    if constexpr (AnyOf<F, Setxattr, Fsetxattr>) return names_acl(op.dict);
    if constexpr (AnyOf<F, Removexattr, Fremovexattr>) return op.name_.starts_with("system.");
    return false;
  }
  /// True when outdated credentials could make a brick clear set-group-ID instead of refusing.
  template <class F>
  static bool may_clear_setgid(const F& op) {
    if constexpr (AnyOf<F, Create, Mknod>) return (op.mode & S_ISGID) != 0;
    if constexpr (AnyOf<F, Setattr, Fsetattr>)
      if ((op.valid & setattr_valid::mode) != 0) return (op.stbuf.mode & S_ISGID) != 0;
    return changes_permissions(op);
  }
  /// The objects whose ACLs decide about the operation.
  template <class F>
  static Inodes checked_inodes(const F& op) {
    if constexpr (std::same_as<F, Rename>)
      return {op.from.parent.get(), op.to.parent.get()};
    else if constexpr (std::same_as<F, Link>)
      return {op.to.parent.get(), op.from.inode.get()};
    else if constexpr (EntryWrite<F> || std::same_as<F, Lookup>)
      return {op.loc.parent.get(), nullptr};
    else
      return {target_inode(op), nullptr};
  }
  /// The capability that overrides an ACL for this operation, as CAP_DAC_OVERRIDE does for all.
  template <class F>
  static int lesser_capability(const F& op) {
    if constexpr (std::same_as<F, Open>) return capability_to_open(op.flags);
    if constexpr (AnyOf<F, Lookup, Opendir, Getxattr, Fgetxattr>) return CAP_DAC_READ_SEARCH;
    if constexpr (AnyOf<F, Setattr, Fsetattr>) return CAP_FOWNER;
    return CAP_DAC_OVERRIDE;
  }
  static int capability_to_open(std::int32_t flags);

  void use(CredentialsPtr credentials);
  void refresh();
  void limit_to_namespace(Xlator& top, Inode* inode);
  void override_acls(Xlator& top, const Inodes& inodes, int lesser);
  bool differs_from(const Call& other) const;

  CredentialCache& cache_;
  const MountOptions& options_;
  Call& call_;
  std::int32_t pid_ = 0;
  CredentialsPtr credentials_;
  bool is_fresh_ = false;  ///< The credentials were read for this request.
  bool relies_on_bricks_ = false;
};

}  // namespace ashlar::fuse
