// Migrates symbolic links, devices, pipes and sockets. They have no data, and their mode cannot
// show a migration (docs/internals/migration.md).
#include <algorithm>

#include "protocol/keys.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/migrator_job.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// Creates the object on the target and copies its attributes, again if a client changes them
/// meanwhile. While both ends exist, both have the linkto xattr, so that an unlink removes both.
Result<Migrator::Outcome> Migrator::migrate_special(Job& job) {
  Call call = call_;
  for (std::size_t i = 0; i < job.names.size(); ++i) TRY_VOID(clear_name(job, i, job.target));
  TRY_VOID(check_target(job, 0));
  Setxattr set_state{.loc = Loc::of(job.inode)};
  set_state.dict.set_text(DictKey(xattrs_.linkto), child_name(job.target));
  TRY_VOID(at(job.source, call, set_state));
  // Until now a client could move a name into the recycle bin, which takes no lock.
  TRY(const std::vector<Loc> left, existing_names(job, job.source, job.names));
  if (left.size() != job.names.size()) {
    TRY_VOID(steps_.drop_migration_xattrs(call, job.inode, job.source));
    return raise(Errno::again, "a client removed one of its names");
  }
  TRY_VOID(make_special(job));
  for (std::size_t i = 1; i < job.names.size(); ++i)
    TRY_VOID(add_name(job, job.names[i], job.target));
  for (int attempt = 0; attempt < retry_limits::special_file_attributes; ++attempt) {
    Stat ask{.loc = Loc::of(job.inode)};
    TRY(const Stat::Reply before, at(job.source, call, ask));
    TRY_VOID(copy_xattrs(job, false));
    Setattr attributes{.loc = Loc::of(job.inode),
                       .stbuf = before.stat,
                       .valid = setattr_valid::uid | setattr_valid::gid | setattr_valid::atime |
                                setattr_valid::mtime};
    if (!job.stat.is_link()) attributes.valid |= setattr_valid::mode;
    TRY_VOID(at(job.target, call, attributes));
    TRY_VOID(copy_xattrs(job, true));
    TRY(const Stat::Reply after, at(job.source, call, ask));
    if (before.stat == after.stat) break;
  }
  TRY_VOID(durability_.sync_directory(call, job.name.parent, job.target));
  // A client may have renamed the file. Both ends keep their xattrs, as if this process had died.
  if (job.file_lock->is_lost())
    return raise(Errno::again, "the file lock was lost with the connection to the source");
  TRY_VOID(remove_names(job, job.names, job.source, false));
  // The names must not return to the source after the target has lost the xattr that points there.
  TRY_VOID(durability_.sync_directory(call, job.name.parent, job.source));
  TRY_VOID(steps_.drop_migration_xattrs(call, job.inode, job.target));
  for (std::size_t i = 0; i < job.names.size(); ++i)
    if (job.hashed[i] != job.target)
      TRY_VOID(linkto_.repair_locked(call, job.names[i], job.hashed[i], {}));
  cache_location(job.stat, job.target);
  return Outcome{.verdict = Verdict::moved};
}

/// Removes the linkto file of one name. The hashed subvolume then has nothing under the name for a
/// moment, or until the next rebalance if this process dies.
/// Suspends; cost 1 round trip, up to 3 on the hashed subvolume
Result<Void> Migrator::clear_name(Job& job, std::size_t index, Child child) {
  Call call = call_;
  const Loc& name = job.names[index];
  if (job.hashed[index] == child)
    TRY_VOID(directories_.withdraw_commit_hash(call, name.parent, child));
  return linkto_.remove_linkto(call, name, child, true);
}

/// Removes names of the copy on `child`, while another subvolume keeps the file. A name that hashes
/// to `child` gets its linkto file only afterwards.
/// Suspends; cost 1 round trip for each name, up to 3 on its hashed subvolume
Result<Void> Migrator::remove_names(Job& job, const std::vector<Loc>& names, Child child,
                                    bool may_be_gone) {
  Call call = call_;
  for (std::size_t i = 0; i < job.names.size(); ++i)
    if (job.hashed[i] == child)
      TRY_VOID(directories_.withdraw_commit_hash(call, job.names[i].parent, child));
  for (const Loc& name : names) {
    Unlink leave{.loc = name};
    leave.xdata.set_text(keys::internal_fop, "yes");
    if (auto left = at(child, call, leave); !left && !(may_be_gone && is_absent(left.error().code)))
      return std::unexpected(left.error());
  }
  return Void{};
}

/// Links the copy on `child` to a name that is free there. Suspends; cost 1 round trip
Result<Void> Migrator::add_name(Job& job, const Loc& name, Child child) {
  Call call = call_;
  Link link{.from = Loc::of(job.inode), .to = name};
  link.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(child, call, link));
  return Void{};
}

/// Resolves copies that a dead migrator left on other subvolumes, which nothing would lead to once
/// the source points to a new target. A copy whose names the source also has is removed, because it
/// may lack attributes. A copy with other names is the file: a target gets all names and attributes
/// before the source loses one. It gets the names that clients have since added on the source.
/// Returns true if another copy was the file and the source is now removed. The names are locked.
/// Suspends; cost 1 round trip, 2 or more for each other copy
Result<bool> Migrator::drop_special_copies(Job& job) {
  Call call = call_;
  const auto has = [](const std::vector<Loc>& names, const Loc& name) {
    return std::ranges::any_of(
        names, [&](const Loc& one) { return one.parent == name.parent && one.name == name.name; });
  };
  const Answers<Lookup> copies = ask_all(call, Loc::of(job.inode), with_own_keys({}));
  if (!copies[job.source]) return std::unexpected(copies[job.source].error());
  // Before the locks were granted, another migrator may have replaced the object with a linkto
  // file.
  if (copies[job.source]->stat.is_regular())
    return raise(Errno::again, "another migrator has moved it since it was listed");
  for (const Child child : all_) {
    if (child == job.source) continue;
    if (!copies[child] && is_absent(copies[child].error().code)) continue;
    if (!copies[child]) return std::unexpected(copies[child].error());
    if (copies[child]->stat.is_regular()) continue;
    TRY(const std::vector<Loc> names, names_on(job, child, {}));
    if (std::ranges::all_of(names, [&](const Loc& name) { return has(job.names, name); })) {
      TRY(const std::vector<Loc> spare,
          existing_names(job, child, job.names));  // GlusterFS may have recorded no names
      // The copy that stays may be the target of a migrator that died before it synced it.
      TRY_VOID(durability_.sync_directory(call, job.name.parent, job.source));
      TRY_VOID(remove_names(job, spare, child, true));
      continue;
    }
    for (std::size_t i = 0; i < job.names.size(); ++i) {
      if (has(names, job.names[i])) continue;
      TRY_VOID(clear_name(job, i, child));
      TRY_VOID(add_name(job, job.names[i], child));
    }
    TRY_VOID(durability_.sync_directory(call, job.name.parent, child));
    TRY_VOID(remove_names(job, job.names, job.source, true));
    TRY_VOID(durability_.sync_directory(call, job.name.parent, job.source));
    TRY_VOID(steps_.drop_migration_xattrs(call, job.inode, child));
    for (std::size_t i = 0; i < job.names.size(); ++i)
      if (job.hashed[i] != child)
        TRY_VOID(linkto_.repair_locked(call, job.names[i], job.hashed[i], {}));
    return true;
  }
  return false;
}

/// Creates the object under its first name with all xattrs and times in one request, because the
/// copy on the hashed subvolume is the one that stays if this process dies.
/// Suspends; cost 2 to 3 round trips
Result<Void> Migrator::make_special(Job& job) {
  Call call = call_;
  Call owner = cluster::as_owner(call_, job.stat);
  TRY(const Dict xattrs, xattrs_at(job, job.source));
  Dict xdata;
  for (const auto& [key, value] : xattrs)
    if (!is_local_xattr(key.text()) || key.text() == keys::mdata.text) xdata.set(key, value);
  xdata.set_iatt(initial_times::key, job.stat);
  xdata.set_gfid(keys::gfid_req, job.inode->gfid());
  xdata.set_text(DictKey(xattrs_.linkto), child_name(job.source));
  xdata.set_text(keys::internal_fop, "yes");
  if (job.stat.is_link()) {
    Readlink read{.loc = Loc::of(job.inode), .size = 4096};
    TRY(const Readlink::Reply link, at(job.source, call, read));
    Symlink make{.loc = job.names[0], .linkname = link.path, .xdata = std::move(xdata)};
    TRY_VOID(at(job.target, owner, make));
  } else {
    Mknod make{.loc = job.names[0],
               .dev = job.stat.device(),
               .mode = job.stat.mode,
               .xdata = std::move(xdata)};
    TRY_VOID(at(job.target, owner, make));
  }
  return Void{};
}

}  // namespace ashlar::distribute
