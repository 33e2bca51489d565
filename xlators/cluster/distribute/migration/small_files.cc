// The fast path for a small file with one name, which is the common case.
//
// The copy lock is held from start to end, so a client that changes the file waits and then repeats
// its change on the target. Clients see an ordinary migration (docs/internals/migration.md). The
// migrator saves the repeated checks for concurrent changes, and combines several steps in one
// request.
#include <fcntl.h>

#include <algorithm>

#include "protocol/keys.h"
#include "protocol/names/internal_xattrs.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/migrator_job.h"
#include "xlators/cluster/distribute/migration/steps.h"

namespace ashlar::distribute {
namespace {

/// Limits how long a client waits for the copy lock.
constexpr std::uint64_t bytes_max = 4 << 20;
/// Up to this size, the content comes with the lookup reply.
constexpr std::uint64_t content_bytes_max = 64 << 10;

bool is_xattr(std::string_view name) {
  return name.starts_with("user.") || name.starts_with("trusted.") ||
         name.starts_with("security.") || name.starts_with("system.");
}

bool has_holes(const Iatt& stat) { return stat.blocks * 512 < stat.size; }

}  // namespace

/// Returns no outcome if the file needs the general path; at most its linkto file was created then.
/// The caller holds the file lock and the namespace lock.
/// Suspends; cost 21 round trips
Result<std::optional<Migrator::Outcome>> Migrator::migrate_small_file(Job& job) {
  std::optional<Outcome> general_path;
  Call call = call_;
  const Child hashed = job.hashed[0];
  if (job.names.size() > 1 || !job.stat.is_regular()) return general_path;
  TRY_VOID(choose_target(job));
  // With the hashed subvolume at one end, the name needs no linkto file on a third one.
  const bool has_hashed_end = job.source == hashed || job.target == hashed;
  if (job.target == job.source || job.target != job.home || !has_hashed_end) return general_path;
  if (policy_.target) return general_path;
  Lookup look{.loc = job.names[0], .xdata = with_own_keys({})};
  look.xdata.set_int(DictKey(xattrs_.move), static_cast<std::int64_t>(64));
  look.xdata.set_int(DictKey(xattrs_.clone), static_cast<std::int64_t>(1));
  look.xdata.set_int(keys::posixlk_count, static_cast<std::int64_t>(0));
  look.xdata.set_int(lookup_keys::all_gfid2path, static_cast<std::int64_t>(0));
  const Result<Lookup::Reply> now = at(job.source, call, look);
  const bool is_plain = now && now->stat.gfid == job.inode->gfid() && now->stat.nlink == 1 &&
                        now->stat.size <= bytes_max && migration_state(*now).is_ordinary() &&
                        now->xdata.get_int(keys::posixlk_count).value_or(0) == 0 &&
                        recorded_names(now->xdata, job.names).empty();
  if (!is_plain || now->xdata.contains(xattrs_.clone)) return general_path;
  job.stat = now->stat;
  if (space_objection(job, job.stat, job.target)) return general_path;
  TRY(const bool is_made, make_target(job));
  if (!is_made) return general_path;
  TRY_VOID(check_target(job, 1));
  // As in `begin`. The hashed subvolume has the namespace lock instead.
  if (job.target != hashed)
    TRY_VOID(job.file_lock->lock_inode(job.target, job.inode, dht_keys::turn_domain, Flock::write));

  job.ends = {.inode = job.inode,
              .source = job.source,
              .target = job.target,
              .from = Fd::anonymous(job.inode, O_RDWR),
              .to = Fd::anonymous(job.inode, O_RDWR)};
  TRY_VOID(job.copy_lock.lock_inode(job.source, job.inode, dht_keys::copy_domain, Flock::write));
  job.has_begun = true;
  TRY_VOID(begin_source(job, migration_state(*now)));
  if (Result<Void> locked = block_posix_locks(job); !locked)
    return skip_if_locked(job, locked.error());
  TRY_VOID(sync_source(job));
  Lookup all{.loc = job.names[0]};
  for (const std::string& name : {xattrs_.linkto, xattrs_.move})
    all.xdata.set_int(DictKey(name), static_cast<std::int64_t>(256));
  all.xdata.set_int(keys::list_xattr, static_cast<std::int64_t>(1));
  all.xdata.set_int(DictKey("security.selinux"), static_cast<std::int64_t>(256));
  all.xdata.set_uint(keys::content, content_bytes_max);
  TRY(const Lookup::Reply source, at(job.source, call, all));
  const MigrationState seen = migration_state(source);
  if (!is_unchanged_source(job, seen))
    return raise(Errno::again, "a client changed its mode or link count");
  TRY_VOID(fill_target(job, source, seen));
  return swap_ends(job, seen);
}

/// Creates the linkto file if there is none. Returns false if the existing one is not blank.
/// Suspends; cost 1 round trip, 3 when there is one
Result<bool> Migrator::make_target(Job& job) {
  Call call = call_;
  Mknod make{.loc = job.names[0], .mode = S_IFREG | linkto_bits};
  make.xdata.set_gfid(keys::gfid_req, job.inode->gfid());
  make.xdata.set_text(DictKey(xattrs_.linkto), child_name(job.source));
  make.xdata.set_text(DictKey(xattrs_.move), MigrationState::encode_disposable());
  make.xdata.set_text(keys::internal_fop, "yes");
  Call owner = cluster::as_owner(call_, job.stat);
  const Result<Mknod::Reply> made = at(job.target, owner, make);
  if (made) job.made_for = {made->stat.uid, made->stat.gid};
  if (made) return made->stat.nlink == 1;
  if (made.error() != Errno::exist) return std::unexpected(made.error());
  Lookup look{.loc = job.names[0], .xdata = with_own_keys({})};
  look.xdata.set_int(keys::list_xattr, static_cast<std::int64_t>(1));
  const Result<Lookup::Reply> there = at(job.target, call, look);
  if (!is_linkto(there) || there->stat.gfid != job.inode->gfid()) return false;
  // An earlier migration may have left data and xattrs.
  const bool is_blank =
      there->stat.size == 0 && there->stat.nlink == 1 &&
      migration_state(*there).linkto_target() == job.source &&
      std::ranges::none_of(there->xdata, [](const Dict::Entry& entry) {
        return is_xattr(entry.first.text()) && !is_local_xattr(entry.first.text());
      });
  if (is_blank) TRY_VOID(steps_.set_disposable(call, job.inode, job.target));
  return is_blank;
}

/// Copies everything from the source. The target then shows that it is complete. Suspends; cost 5
/// round trips, up to 4 more for files that are not small, or have holes or ACLs
Result<Void> Migrator::fill_target(Job& job, const Lookup::Reply& source,
                                   const MigrationState& seen) {
  Call call = call_;
  const auto content = source.xdata.get_bytes(keys::content);
  bool is_copied = seen.stat.size == 0;
  if (!is_copied && content && content->size() == seen.stat.size && !has_holes(seen.stat)) {
    Write write{.fd = job.ends.to, .data = Payload(IoBuf::copy_of(*content))};
    write.xdata.set_int(linkto_writes::from_migrator, static_cast<std::int64_t>(1));
    const Result<Write::Reply> written = at(job.target, call, write);
    // EBUSY means that a GlusterFS client wrote first.
    if (!written && written.error() != Errno::busy) return std::unexpected(written.error());
    is_copied = written && written->written == content->size();
  }
  if (!is_copied) {
    TRY_VOID(steps_.copy_range(call, job.ends, 0, seen.stat.size));
    Ftruncate cut{.fd = job.ends.to, .offset = seen.stat.size};  // it may end in a hole
    TRY_VOID(at(job.target, call, cut));
  }
  Setxattr set{.loc = Loc::of(job.inode)};
  bool has_acl = false;
  for (const auto& [key, value] : source.xdata) {
    if (!is_xattr(key.text()) || is_local_xattr(key.text())) continue;
    if (is_acl_xattr(key.text()))
      has_acl = true;
    else
      set.dict.set(key, value);
  }
  Setattr attributes{.loc = Loc::of(job.inode), .stbuf = seen.stat};
  // The chown comes first: it clears capabilities, and all bricks need it before one shows a
  // complete target.
  attributes.valid = setattr_valid::uid | setattr_valid::gid;
  if (job.made_for != std::pair(seen.stat.uid, seen.stat.gid))
    TRY_VOID(at(job.target, call, attributes));
  // A journal can commit the move xattr before the data.
  if (seen.stat.size > 0) TRY_VOID(durability_.sync_file(call, job.ends.to, job.target));
  set.dict.set_text(DictKey(xattrs_.move),
                    MigrationState::encode_target(seen.mode, seen.stat.size));
  TRY_VOID(at(job.target, call, set));
  // The ctime goes first and alone: a brick that sees a new ctime sets the other times to it.
  attributes.valid = setattr_valid::ctime;
  TRY_VOID(at(job.target, call, attributes));
  attributes.valid = setattr_valid::mode | setattr_valid::atime | setattr_valid::mtime;
  for (const std::string& name : {xattrs_.linkto, std::string(keys::acl_access.text)})
    attributes.xdata.set_int(DictKey(name), static_cast<std::int64_t>(256));
  TRY(const Setattr::Reply changed, at(job.target, call, attributes));
  // The target may have inherited an ACL from its directory. A reply without the linkto xattr means
  // that the brick ignored the request for xattrs. ACLs come last, because a brick accepts none on
  // a file with the linkto mode.
  has_acl |= !changed.xdata.contains(xattrs_.linkto) || changed.xdata.contains(keys::acl_access);
  return has_acl ? copy_xattrs(job, true) : Void{};
}

}  // namespace ashlar::distribute
