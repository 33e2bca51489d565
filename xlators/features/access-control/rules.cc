// The kernel's permission rules for each kind of operation.
#include "rules.h"

#include <fcntl.h>

#include "core/fops.h"
#include "core/keys.h"
#include "protocol/caller_flags.h"
#include "protocol/names/internal_xattrs.h"

namespace ashlar::acl {
namespace {

/// The kernel's FMODE_EXEC, which travels in the flags of open.
constexpr std::int32_t open_to_execute = 0x20;
constexpr std::uint32_t set_id = S_ISUID | S_ISGID, runs_as_group = S_ISGID | S_IXGRP;

bool kernel_has_checked(const Call& call) {
  return caller_flags::has(call, caller_flags::modes_checked);
}

bool acts_as_owner(const Call& call, const Permissions& object) {
  return call.uid == object.uid || kernel_has_checked(call);
}

bool has_rights(const Call& call, const Permissions& object, std::uint32_t rights) {
  if (caller_flags::has(call, caller_flags::acls_checked)) return true;
  if (kernel_has_checked(call) && !object.has_extended_acl()) return true;
  return object.permits(call, rights);
}

bool keeps_setgid(const Call& call, std::uint32_t gid) {
  return is_in_group(call, gid) || caller_flags::has(call, caller_flags::keeps_setgid);
}

/// True when the new mode is what a write leaves of the old one. The kernel of a GlusterFS client
/// sends this change in the name of the writer, who need not be the owner.
bool is_result_of_write(const Permissions& file, std::uint32_t mode) {
  const std::uint32_t changed = (file.mode ^ mode) & 07777;
  return S_ISREG(file.mode) && changed != 0 && (changed & ~set_id) == 0 && (changed & mode) == 0;
}

/// True when the request sets no time but the current one, which write permission allows.
/// NFS-Ganesha reads the clock itself instead of passing UTIME_NOW, hence the tolerance.
bool is_touch(const Iatt& stat, std::uint32_t valid, FileTime now) {
  constexpr std::int64_t tolerance_s = 5;
  const auto is_now = [&](std::uint32_t given, std::uint32_t as_now, const FileTime& time) {
    return (valid & given) == 0 || (valid & as_now) != 0 ||
           (time.sec <= now.sec && time.sec >= now.sec - tolerance_s);
  };
  return is_now(setattr_valid::atime, setattr_valid::atime_now, stat.atime) &&
         is_now(setattr_valid::mtime, setattr_valid::mtime_now, stat.mtime);
}

Errno check_times(const Call& call, const Permissions& object, FileTime now, const Iatt& stat,
                  std::uint32_t valid) {
  constexpr std::uint32_t times = setattr_valid::atime | setattr_valid::mtime |
                                  setattr_valid::atime_now | setattr_valid::mtime_now;
  if ((valid & times) == 0 || call.uid == object.uid) return Errno::ok;
  if (is_touch(stat, valid, now)) return check_rights(call, object, write);
  return kernel_has_checked(call) ? Errno::ok : Errno::perm;
}

bool may_chown(const Call& call, const Permissions& object, const Iatt& stat, std::uint32_t valid) {
  if (kernel_has_checked(call)) return true;
  if (call.uid != object.uid) return false;
  if ((valid & setattr_valid::uid) != 0 && stat.uid != object.uid) return false;
  return (valid & setattr_valid::gid) == 0 || stat.gid == object.gid || is_in_group(call, stat.gid);
}

/// Storage changes owners as root, which keeps set-group-ID on a file that its group cannot
/// execute. The kernel clears it for a caller outside of the old group. When set-user-ID goes too,
/// the kernel treats that as a chmod, for which the new group counts as well.
bool chown_clears_inert_setgid(const Call& call, const Permissions& object, const Iatt& stat,
                               std::uint32_t valid) {
  if (S_ISDIR(object.mode) || (object.mode & runs_as_group) != S_ISGID) return false;
  const bool new_group_counts = (object.mode & S_ISUID) != 0 && (valid & setattr_valid::gid) != 0;
  return !keeps_setgid(call, object.gid) || (new_group_counts && !keeps_setgid(call, stat.gid));
}

/// True for `trusted.*` names that belong to applications. Translators keep their own state in that
/// namespace too, and GlusterFS's clients access it with the identity of the user.
bool is_trusted_name(std::string_view name) {
  return name.starts_with("trusted.") &&
         !xattr_prefixes::has_trait(name, xattr_prefixes::unchecked);
}

Errno check_user_xattr(const Call& call, const Permissions& object, XattrUse use) {
  if (!S_ISREG(object.mode) && !S_ISDIR(object.mode))
    return use == XattrUse::get ? Errno::nodata : Errno::perm;
  if (use == XattrUse::get) return check_rights(call, object, read);
  if (S_ISDIR(object.mode) && removes_only_own(call, object)) return Errno::perm;
  return check_rights(call, object, write);
}

Errno check_security_xattr(const Call& call, const Permissions& object, std::string_view name,
                           XattrUse use) {
  if (use == XattrUse::get || kernel_has_checked(call)) return Errno::ok;
  if (name == "security.selinux" && call.uid == object.uid) return Errno::ok;
  // The kernel removes file capabilities in the name of a user who writes or changes the group.
  const bool is_side_effect = name == keys::capability.text && use == XattrUse::remove &&
                              (call.uid == object.uid || has_rights(call, object, write));
  return is_side_effect ? Errno::ok : Errno::perm;
}

}  // namespace

bool is_access_acl(std::string_view name) {
  return name == keys::acl_access.text || name.starts_with("glusterfs.posix.acl");
}

bool is_acl(std::string_view name) {
  return is_access_acl(name) || name == keys::acl_default.text ||
         name.starts_with("glusterfs.posix.default_acl");
}

Errno check_rights(const Call& call, const Permissions& object, std::uint32_t rights) {
  return has_rights(call, object, rights) ? Errno::ok : Errno::acces;
}

Errno check_open(const Call& call, const Permissions& file, std::int32_t flags) {
  std::uint32_t rights = 0;
  const std::int32_t access = flags & O_ACCMODE;
  if (access != O_WRONLY) rights |= (flags & open_to_execute) ? execute : read;
  if (access != O_RDONLY || (flags & O_TRUNC) != 0) rights |= write;
  if (!has_rights(call, file, rights)) return Errno::acces;
  return (flags & O_NOATIME) == 0 || acts_as_owner(call, file) ? Errno::ok : Errno::perm;
}

bool removes_only_own(const Call& call, const Permissions& directory) {
  return (directory.mode & S_ISVTX) != 0 && !acts_as_owner(call, directory);
}

Errno check_link_source(const Call& call, const Permissions& file) {
  if (call.uid == file.uid) return Errno::ok;
  const bool is_plain = S_ISREG(file.mode) && (file.mode & S_ISUID) == 0 &&
                        (file.mode & runs_as_group) != runs_as_group;
  const bool is_allowed =
      (is_plain || kernel_has_checked(call)) && has_rights(call, file, read | write);
  return is_allowed ? Errno::ok : Errno::perm;
}

Errno check_mknod(const Call& call, std::uint32_t mode, std::uint64_t device) {
  // The character device 0:0 is a whiteout, which every user may create.
  const bool is_device = S_ISBLK(mode) || (S_ISCHR(mode) && device != 0);
  return !is_device || kernel_has_checked(call) ? Errno::ok : Errno::perm;
}

std::uint32_t mode_of_new(const Call& call, const Permissions& parent, std::uint32_t mode,
                          bool is_directory) {
  if (kernel_has_checked(call)) return mode;
  if (is_directory) return mode & ~set_id;
  const bool gets_foreign_group = (parent.mode & S_ISGID) != 0 && !is_in_group(call, parent.gid);
  if (gets_foreign_group && (mode & runs_as_group) == runs_as_group)
    return mode & ~std::uint32_t{S_ISGID};
  return mode;
}

Errno check_setattr(const Call& call, const Permissions& object, FileTime now, Iatt& stat,
                    std::uint32_t& valid) {
  const bool is_chown = (valid & (setattr_valid::uid | setattr_valid::gid)) != 0;
  const bool is_chmod = (valid & setattr_valid::mode) != 0;
  if (is_chown && !may_chown(call, object, stat, valid)) return Errno::perm;
  if (is_chmod && !kernel_has_checked(call)) {
    const bool is_for_a_write =
        is_result_of_write(object, stat.mode) && has_rights(call, object, write);
    if (call.uid != object.uid && !is_for_a_write) return Errno::perm;
    if (!is_in_group(call, (valid & setattr_valid::gid) != 0 ? stat.gid : object.gid))
      stat.mode &= ~std::uint32_t{S_ISGID};
  }
  if (const Errno dated = check_times(call, object, now, stat, valid); dated != Errno::ok)
    return dated;
  if (is_chown && !is_chmod && chown_clears_inert_setgid(call, object, stat, valid)) {
    valid |= setattr_valid::mode;
    stat.mode = object.mode & 07777 & ~set_id;
  }
  return Errno::ok;
}

bool acl_clears_setgid(const Call& call, const Permissions& object) {
  // On a regular file, set-group-ID together with the sticky bit marks a migration.
  const bool is_migrating = S_ISREG(object.mode) && (object.mode & S_ISVTX) != 0;
  return (object.mode & S_ISGID) != 0 && !is_migrating && !keeps_setgid(call, object.gid);
}

Errno check_xattr(const Call& call, const Permissions& object, std::string_view name, XattrUse use,
                  Handle handle) {
  const bool is_read = use == XattrUse::get;
  if (is_acl(name)) return is_read || acts_as_owner(call, object) ? Errno::ok : Errno::perm;
  if (name.starts_with("user.")) return check_user_xattr(call, object, use);
  if (name.starts_with("security.")) return check_security_xattr(call, object, name, use);
  if (is_trusted_name(name)) {
    if (kernel_has_checked(call)) return Errno::ok;
    return is_read ? Errno::nodata : Errno::perm;
  }
  // The remaining names belong to translators, which use them on open files whatever their mode.
  if (handle == Handle::writable || (is_read && handle == Handle::read_only)) return Errno::ok;
  return check_rights(call, object, is_read ? read : write);
}

void filter_xattrs(const Call& call, const Permissions& object, Dict& listing) {
  const bool sees_trusted = caller_flags::has(call, caller_flags::sees_trusted);
  Dict shown;
  for (const auto& [key, value] : listing) {
    if (is_trusted_name(key.text()) && !sees_trusted) continue;
    if (check_xattr(call, object, key.text(), XattrUse::get, Handle::none) == Errno::ok)
      shown.set(key, value);
    else
      shown.set_bytes(key, "");
  }
  listing = std::move(shown);
}

}  // namespace ashlar::acl
