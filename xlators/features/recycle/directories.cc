// Fills the record of a directory, and creates its successor from that record.
#include "directories.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "protocol/caller_flags.h"
#include "protocol/delegation.h"
#include "protocol/names/internal_xattrs.h"
#include "protocol/recycle.h"

namespace ashlar::recycle {
namespace {

bool is_owner_or_root(const Call& caller, const Iatt& directory) {
  return caller.uid == 0 || caller.uid == directory.uid;
}

bool is_unfinished(const Iatt& directory) { return (directory.mode & 01777) == unfinished_mode; }

/// The caller's request as one that changes `times`. It lacks the flag with which the client's
/// cache claims to know of a change, so the bricks recall the delegation of the parent.
Call changing(Call call, std::uint32_t times) {
  const bool has_time_stamp = (call.time_flags & time_flags::ctime) != 0;
  call.time_flags = (call.time_flags & caller_flags::all) | (has_time_stamp ? times : 0);
  return call;
}

/// It keeps the caller's pid, so that a read-only volume refuses it.
Call privileged(const Call& caller) {
  return caller_flags::for_housekeeping(changing(caller, time_flags::ctime));
}

}  // namespace

Result<FullRecord> Directories::describe_removal(const Call& caller, const Loc& loc) {
  const auto list_xattrs = [&](const InodePtr& directory) {
    return bin_.files().send(Getxattr{.loc = Loc::of(directory)});
  };
  Result<Getxattr::Reply> listed = fail(Errno::stale);
  Nursery beside;
  if (loc.inode) beside.spawn([&] { listed = list_xattrs(loc.inode); });
  Lookup look{.loc = Loc::of(loc.parent, loc.name)};
  for (const KeyName acl : {keys::acl_access, keys::acl_default}) look.xdata.set_int(acl, 0);
  const Result<Lookup::Reply> found = acting_as(caller).send(std::move(look));
  beside.join();
  if (!found) return std::unexpected(found.error());
  const Iatt& stat = found->stat;
  if (!stat.is_dir()) return fail(Errno::notdir, owner_.name());
  if (!listed || loc.gfid() != stat.gfid) listed = list_xattrs(owner_.inodes().intern(stat));
  FullRecord record{.open = {.name = loc.name, .stat = stat}};
  for (const auto& [key, value] : found->xdata)
    if (is_acl_xattr(key.text())) record.open.xattrs.set(key, value);
  if (!listed && listed.error() == Errno::toobig) {
    log_.warning("{} has too many xattrs to list, so the recycle bin keeps only its ACLs",
                 describe(loc));
    return record;
  }
  if (!listed) return std::unexpected(listed.error());
  const bool may_read = is_owner_or_root(caller, stat) ||
                        ((stat.mode & 0044) == 0044 && !found->xdata.contains(keys::acl_access));
  for (const auto& [key, value] : listed->dict) {
    const std::string_view name = key.text();
    if (delegation::is_cached_xattr(name) && (may_read || !name.starts_with("user.")))
      record.open.xattrs.set(key, value);
    else if (!is_internal_xattr(name))
      record.hidden_xattrs.set(key, value);
  }
  return record;
}

Result<Directories::Removal> Directories::read(const Call& caller, std::string_view path) {
  std::vector<std::string> names = {std::string(root_name)};
  for (const auto name : std::views::split(path, '/')) names.emplace_back(name.begin(), name.end());
  const std::optional<Entry> entry = Entry::parse(names.back());
  if (names.size() != 4 || std::ranges::count(names, "") != 0 || !entry ||
      entry->kind != Entry::Kind::directory)
    return fail(Errno::inval, owner_.name(), "the value is not the path of a directory's record");
  if (caller.uid != 0 && names[1] != std::to_string(caller.uid))
    return fail(Errno::acces, owner_.name());
  Iatt stat;
  InodePtr at = owner_.inodes().root();
  for (const std::string& name : names) {
    if (&name != &names.front() && !is_bin(at->gfid())) return fail(Errno::noent, owner_.name());
    TRY(const Lookup::Reply found, acting_as(caller).send(Lookup{.loc = Loc::of(at, name)}));
    stat = found.stat;
    at = owner_.inodes().intern(stat);
  }
  TRY(FullRecord record, bin_.read_record(stat));
  return Removal{.parent = entry->parent, .record = std::move(record)};
}

/// Another user's directory never belongs to the caller, who could otherwise put files into it.
Result<Iatt> Directories::create(const Call& caller, const Loc& name, const FullRecord& record) {
  using namespace time_flags;  // NOLINT(google-build-using-namespace): constants of core/call.h
  const Iatt& old = record.open.stat;
  Call call = changing(caller, atime | ctime | mtime | parent_ctime | parent_mtime);
  if (!is_owner_or_root(caller, old)) {
    TRY_VOID(acting_as(caller).send(Access{.loc = Loc::of(name.parent), .mask = W_OK | X_OK}));
    call = caller_flags::for_housekeeping(call);
    call.uid = old.uid;
    call.gid = old.gid;
  }
  Mkdir make{.loc = name, .mode = unfinished_mode, .xdata = record.hidden_xattrs};
  for (const auto& [key, value] : record.open.xattrs)
    if (!is_acl_xattr(key.text())) make.xdata.set(key, value);
  make.xdata.set_gfid(keys::gfid_req, successor_gfid(old.gfid, owner_.lane().new_gfid()));
  const Result<Mkdir::Reply> made = owner_.next(call, make);
  if (made) return made->stat;
  if (made.error() != Errno::exist) return std::unexpected(made.error());
  Lookup look{.loc = name};
  TRY(const Lookup::Reply found, owner_.next(call, look));
  if (is_same_lineage(found.stat.gfid, old.gfid) && is_unfinished(found.stat)) return found.stat;
  return std::unexpected(made.error());
}

/// Also removes the ACLs that the directory has inherited from its parent.
Result<Void> Directories::set_acls(const Call& caller, const InodePtr& directory,
                                   const Dict& xattrs) {
  Call call = privileged(caller);
  Lookup look{.loc = Loc::of(directory)};
  for (const KeyName acl : {keys::acl_access, keys::acl_default}) look.xdata.set_int(acl, 0);
  TRY(const Lookup::Reply inherited, owner_.next(call, look));
  for (const KeyName acl : {keys::acl_default, keys::acl_access}) {
    if (const DictValue* value = xattrs.find(acl)) {
      Setxattr set{.loc = Loc::of(directory)};
      set.dict.set(acl, *value);
      TRY_VOID(owner_.next(call, set));
    } else if (inherited.xdata.contains(acl)) {
      Removexattr drop{.loc = Loc::of(directory), .name_ = std::string(acl.text)};
      TRY_VOID(owner_.next(call, drop));
    }
  }
  return Void{};
}

Result<Void> Directories::set_attributes(const Call& caller, const InodePtr& directory,
                                         const Iatt& stat, std::uint32_t valid) {
  const Setattr set{.loc = Loc::of(directory), .stbuf = stat, .valid = valid};
  return acting_as(privileged(caller)).perform(set);
}

/// A change of mode alters three entries of an ACL, and finish() changes them back.
Result<Void> Directories::make(const Call& caller, const InodePtr& parent,
                               std::string_view record) {
  namespace what = setattr_valid;
  TRY(const Removal removal, read(caller, record));
  Iatt wanted = removal.record.open.stat;
  const bool is_own = is_owner_or_root(caller, wanted);
  if (is_bin(parent->gfid()) || (!is_own && !is_same_lineage(parent->gfid(), removal.parent)))
    return fail(Errno::perm, owner_.name());
  const Loc name = Loc::of(parent, removal.record.open.name);
  TRY(const Iatt made, create(caller, name, removal.record));
  const InodePtr directory = owner_.inodes().intern(made);
  if (is_own) wanted.mode = unfinished_mode;
  // The owner comes first, so that the ACL never applies to another group.
  if (made.uid != wanted.uid || made.gid != wanted.gid)
    TRY_VOID(set_attributes(caller, directory, wanted, what::uid | what::gid));
  TRY_VOID(set_acls(caller, directory, removal.record.open.xattrs));
  return set_attributes(caller, directory, wanted, what::mode | what::atime | what::mtime);
}

Result<Void> Directories::finish(const Call& caller, const InodePtr& directory,
                                 std::string_view record) {
  namespace what = setattr_valid;
  TRY(const Removal removal, read(caller, record));
  const Iatt& old = removal.record.open.stat;
  if (!is_same_lineage(directory->gfid(), old.gfid)) return fail(Errno::opnotsupp, owner_.name());
  TRY(const Stat::Reply now, acting_as(caller).send(Stat{.loc = Loc::of(directory)}));
  if (is_owner_or_root(caller, now.stat)) {
    const std::uint32_t mode = (now.stat.mode & S_ISVTX) != 0 ? what::mode : 0;
    return set_attributes(caller, directory, old, mode | what::atime | what::mtime);
  }
  TRY_VOID(acting_as(caller).send(Access{.loc = Loc::of(directory), .mask = W_OK}));
  return set_attributes(caller, directory, old, what::atime | what::mtime);
}

}  // namespace ashlar::recycle
