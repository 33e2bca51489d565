// Recovers a file of which only a linkto file with data is left.
//
// Both ends of a migration look like linkto files at some time while they hold the file's data. If
// a migrator does not sync the target's final mode before it removes the source, power loss leaves
// such a linkto file as the last copy. GlusterFS, earlier releases, and `ensure-durability off` can
// do that. An end whose data does not count has the disposable role, and is never recovered.
// Only the role of a source or of a complete target proves that the data is the whole file.
#include <algorithm>
#include <tuple>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/check/messages.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

Result<bool> LinktoRepair::recover_last_copy(Call& caller, const Loc& loc,
                                             const Answers<Lookup>& answers) {
  Call call = as_root(caller);
  bool has_changed = false;
  bool is_name_taken =
      std::ranges::any_of(answers, [&](const auto& one) { return one && !is_linkto(one); });
  for (const Result<Lookup::Reply>& answer : answers) {
    if (!may_be_last_copy(answer)) continue;
    TRY(const std::optional<Child> child, find_last_copy(call, answers, answer->stat));
    if (!child) continue;
    const MigrationState copy = migration_state(*answers[*child]);
    const bool is_revived = copy.is_ashlar_migration() && !is_name_taken;
    TRY_VOID(is_revived ? revive(call, loc, *child, copy) : set_aside(call, loc, *child, copy));
    is_name_taken |= is_revived;
    has_changed = true;
  }
  return has_changed;
}

/// Chooses among the linkto files in `answers` that hold data of `file`. Returns nothing if the
/// file itself exists, under whatever name. Suspends; cost 0 or 1 round trip
Result<std::optional<Child>> LinktoRepair::find_last_copy(Call& call,
                                                          const Answers<Lookup>& answers,
                                                          const Iatt& file) {
  const auto is_file = [&](const Result<Lookup::Reply>& answer) {
    return answer && !is_linkto(answer) && answer->stat.gfid == file.gfid;
  };
  if (std::ranges::any_of(answers, is_file)) return std::nullopt;
  const Answers<Lookup> copies = ask_all(call, Loc::of(inodes().intern(file)), with_own_keys({}));
  if (std::ranges::any_of(copies, is_file)) return std::nullopt;
  // Prefer a source, which was the file itself, then a target that was complete.
  const auto rank = [&](Child child) {
    const MigrationState::Role role = migration_state(*copies[child]).role;
    return std::tuple(role == MigrationState::Role::source, role == MigrationState::Role::target,
                      copies[child]->stat.size);
  };
  std::optional<Child> best;
  for (const Child child : all_) {
    for (const auto* answer : {&answers[child], &copies[child]})
      if (!*answer && !is_absent(answer->error().code)) return std::unexpected(answer->error());
    if (!answers[child] || answers[child]->stat.gfid != file.gfid) continue;
    if (may_be_last_copy(copies[child]) && (!best || rank(child) > rank(*best))) best = child;
  }
  return best;
}

/// Suspends; cost 3 round trips
Result<Void> LinktoRepair::revive(Call& call, const Loc& loc, Child child,
                                  const MigrationState& copy) {
  invariant(copy.is_linkto() && copy.is_ashlar_migration(),
            "only the source or the complete target of a migration becomes the file again");
  TRY_VOID(make_ordinary(call, child, copy));
  reached("distribute: a linkto file with the last copy becomes the file again");
  log_.warning("{}: recovered from an interrupted migration: {} has the only copy ({} bytes)",
               describe(loc), child_name(child), copy.stat.size);
  return Void{};
}

/// Only the last name of the copy goes to /lost+found, because the file would otherwise come back
/// under the others. The copy lock keeps two clients from removing one name each. Suspends
Result<Void> LinktoRepair::set_aside(Call& caller, const Loc& loc, Child child,
                                     const MigrationState& copy) {
  LockSet lock(context_, caller);
  TRY_VOID(lock.lock_inode(child, inodes().intern(copy.stat), dht_keys::copy_domain, Flock::write));
  Call call = lock.guard(caller);
  Lookup look{.loc = Loc::of(loc.parent, loc.name), .xdata = with_own_keys({})};
  look.xdata.set_uint(lookup_keys::fewest_links, 0);
  const Result<Lookup::Reply> now = at(child, call, look);
  if (!now && !is_absent(now.error().code)) return std::unexpected(now.error());
  if (!may_be_last_copy(now) || now->stat.gfid != copy.stat.gfid) return Void{};
  if (now->xdata.get_int(lookup_keys::fewest_links).value_or(now->stat.nlink) > 1)
    return remove_linkto(call, loc, child, true);
  const fsck::Finding finding{
      .kind = fsck::Kind::stale_linkto,
      .path = describe(look.loc),
      .condition = "a linkto file had data of a file that no subvolume has"};
  TRY_VOID(move_to_lost_found(call, loc, child, copy, finding));
  return Void{};
}

/// A file whose own mode is recorded nowhere becomes readable by its owner only.
/// Suspends; cost 3 round trips
Result<Void> LinktoRepair::make_ordinary(Call& call, Child child, const MigrationState& linkto) {
  const InodePtr inode = inodes().intern(linkto.stat);
  Setattr restore{.loc = Loc::of(inode), .valid = setattr_valid::mode};
  restore.stbuf.mode = S_IFREG | (linkto.is_ashlar_migration() ? linkto.mode : S_IRUSR);
  restore.xdata.set_uint(setattr_keys::only_from_mode, linkto_bits);
  TRY_VOID(at(child, call, restore));
  TRY_VOID(steps_.drop_migration_xattrs(call, inode, child));
  return durability_.sync_file(call, inode, child);
}

Result<bool> LinktoRepair::recover_if_last_copy(const Call& caller, const Loc& loc, Child child) {
  Call call = as_root(caller);
  Lookup look{.loc = Loc::of(loc.parent, loc.name), .xdata = with_own_keys({})};
  const Result<Lookup::Reply> seen = at(child, call, look);
  if (!seen && !is_absent(seen.error().code)) return std::unexpected(seen.error());
  if (!may_be_last_copy(seen)) return false;
  if (is_single()) {
    TRY(const bool is_alone, has_all_names(call, loc.parent));
    if (!is_alone) return false;
    TRY(const bool has_changed, recover_last_copy(call, look.loc, {seen}));
    return has_changed && migration_state(*seen).is_ashlar_migration();
  }
  hints_.record(look.loc, NameHints::Kind::linked);  // so that a miss is not final
  TRY(const Place place, lookup_.find(call, look.loc, {}));
  return place.cached == child;
}

Result<bool> LinktoRepair::has_all_names(Call& call, const InodePtr& directory) {
  Lookup look{.loc = Loc::of(directory), .xdata = with_own_keys({})};
  TRY(const Lookup::Reply found, xlator().next(call, look));
  const auto bytes = found.xdata.get_bytes(xattrs_.layout);
  const std::optional<Range> range = bytes ? Range::parse(*bytes) : std::nullopt;
  return !range || (range->start == 0 && range->stop == ~std::uint32_t{0});
}

}  // namespace ashlar::distribute
