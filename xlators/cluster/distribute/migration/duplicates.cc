// Handles a name that has data on two subvolumes, which can happen when bricks are down in turn.
// The name leads to one of the two; the other is hidden.
#include <fcntl.h>
#include <fmt/format.h>

#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/migrator_job.h"
#include "xlators/cluster/distribute/migration/steps.h"

namespace ashlar::distribute {

/// The name was listed on the source but leads to `other`. Removes the copy on the source if it has
/// the same gfid and the same data. The names are locked.
/// errors  exist: the copies differ, and it is unknown which is newer. Suspends; cost 1 round trip,
///         and that of reading both
Result<Void> Migrator::drop_duplicate(Job& job, Child other) {
  Call call = call_;
  const Loc name = Loc::of(job.name.parent, job.name.name);
  Lookup look{.loc = name, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> left = at(job.source, call, look);
  if (!left && is_absent(left.error().code)) return Void{};
  if (!left) return std::unexpected(left.error());
  if (is_linkto(left) || phase_of(left->stat) == Phase::migrating) return Void{};
  TRY(const bool is_duplicate, has_same_data(left->stat, job.source, other));
  if (is_duplicate) {
    TRY_VOID(durability_.sync_file(call, inodes().intern(left->stat), other));
    TRY_VOID(durability_.sync_directory(call, name.parent, other));
    Unlink leave{.loc = name};
    leave.xdata.set_text(keys::internal_fop, "yes");
    TRY_VOID(at(job.source, call, leave));
    log_.info("{}: removed the duplicate on {}; {} has the same data", describe(name),
              child_name(job.source), child_name(other));
    return Void{};
  }
  return raise(Errno::exist,
               fmt::format("it has data on {} and on {}, and clients see the copy on {}; compare "
                           "them, and move the wrong one out of its bricks",
                           child_name(job.source), child_name(other), child_name(other)));
}

/// The name leads to another object. A failed create can leave a file on one replica, which
/// self-heal restores after the name has been created on another subvolume. Removes that file if it
/// has no data, no xattr and no other name. The names are locked.
/// Suspends; cost 1 to 3 round trips
Result<Void> Migrator::drop_hidden_empty_file(Job& job) {
  Call call = call_;
  Lookup look{.loc = Loc::of(job.name.parent, job.name.name), .xdata = with_own_keys({})};
  TRY(const auto left, unless_gone(at(job.source, call, look)));
  if (!left || left->stat.gfid != job.inode->gfid() || !left->stat.is_regular() ||
      left->stat.size > 0 || left->stat.nlink != 1 || migration_state(*left).has_linkto_xattr)
    return Void{};
  TRY(const Dict xattrs, xattrs_at(job, job.source));
  for (const auto& [key, value] : xattrs)
    if (!is_local_xattr(key.text())) return Void{};
  Unlink leave{.loc = look.loc};
  leave.xdata.set_text(keys::internal_fop, "yes");
  leave.xdata.set_int(dht_keys::not_while_open, static_cast<std::int64_t>(1));
  const Result<Unlink::Reply> removed = at(job.source, call, leave);
  if (!removed)
    return removed.error() == Errno::busy ? Result<Void>() : std::unexpected(removed.error());
  log_.info("{}: removed an unreachable empty file of that name from {}", describe(leave.loc),
            child_name(job.source));
  return Void{};
}

/// Whether `hidden` on `child` has the same data as the copy of the file on `other`.
Result<bool> Migrator::has_same_data(const Iatt& hidden, Child child, Child other) {
  constexpr std::uint32_t block_bytes = 1 << 20;
  const InodePtr inode = inodes().intern(hidden);
  Call call = call_;
  Stat ask{.loc = Loc::of(inode)};
  TRY(const auto seen, unless_gone(at(other, call, ask)));
  if (!seen) return false;  // it is another file
  if (!hidden.is_regular() || !seen->stat.is_regular() || hidden.nlink != 1) return false;
  // A linkto file or an end of a migration can disappear at any time.
  if (phase_of(seen->stat) != Phase::normal) return false;
  if (hidden.size != seen->stat.size) return false;
  for (std::uint64_t offset = 0; offset < hidden.size; offset += block_bytes) {
    const auto blocks = parallel(std::vector{child, other}, [&](Child one) {
      return steps_.read_block(call, Fd::anonymous(inode, O_RDONLY), one, offset, block_bytes);
    });
    TRY_VOID(check_all(blocks));
    if (blocks[0]->to_string() != blocks[1]->to_string()) return false;
  }
  return true;
}

}  // namespace ashlar::distribute
