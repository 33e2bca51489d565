// Recovers a file of which only a linkto file with data is left.
//
// Both ends of a migration look like linkto files at some time while they hold the file's data. If
// a migrator does not sync the target's final mode before it removes the source, power loss leaves
// such a linkto file as the last copy. GlusterFS, earlier releases, and `ensure-durability off` can
// do that. An end whose data does not count has the disposable role, and is never recovered.
#include <algorithm>
#include <tuple>

#include "core/reached.h"
#include "protocol/inode_keys.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {
namespace {

/// For a file whose own mode is recorded nowhere.
constexpr std::uint32_t private_mode = 0600;

}  // namespace

Result<bool> LinktoRepair::recover_last_copy(Call& caller, const Loc& loc,
                                             const Answers<Lookup>& answers) {
  const auto is_object = [&](const auto& answer) { return answer && !is_linkto(answer); };
  const auto named =
      std::ranges::find_if(answers, [&](const auto& answer) { return may_be_last_copy(answer); });
  if (named == answers.end() || std::ranges::any_of(answers, is_object)) return false;
  Call call = as_root(caller);
  const InodePtr inode = inodes().intern((*named)->stat);
  // The file may exist under another name.
  const Answers<Lookup> copies = ask_all(call, Loc::of(inode), with_own_keys({}));
  if (std::ranges::any_of(copies, is_object)) return false;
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
    if (!answers[child] || answers[child]->stat.gfid != inode->gfid()) continue;
    if (may_be_last_copy(copies[child]) && (!best || rank(child) > rank(*best))) best = child;
  }
  if (!best) return false;
  const MigrationState end = migration_state(*copies[*best]);
  const bool has_mode = end.is_ashlar_migration();
  Setattr restore{.loc = Loc::of(inode), .valid = setattr_valid::mode};
  restore.stbuf.mode = S_IFREG | (has_mode ? end.mode : private_mode);
  restore.xdata.set_uint(setattr_keys::only_from_mode, linkto_bits);
  TRY_VOID(at(*best, call, restore));
  TRY_VOID(steps_.drop_migration_xattrs(call, inode, *best));
  TRY_VOID(durability_.sync_file(call, inode, *best));
  reached("distribute: a linkto file with the last copy becomes the file again");
  log_.warning("{}: recovered from an interrupted migration: {} has the only copy ({} bytes){}",
               describe(loc), child_name(*best), end.stat.size,
               has_mode ? "" : "; its mode was lost and is now 0600; check its content and mode");
  return true;
}

Result<bool> LinktoRepair::recover_if_last_copy(const Call& caller, const Loc& loc, Child child) {
  Call call = as_root(caller);
  Lookup look{.loc = Loc::of(loc.parent, loc.name), .xdata = with_own_keys({})};
  const Result<Lookup::Reply> seen = at(child, call, look);
  if (!seen && !is_absent(seen.error().code)) return std::unexpected(seen.error());
  if (!may_be_last_copy(seen)) return false;
  if (is_single()) {
    TRY(const bool is_alone, has_all_names(call, loc.parent));
    return is_alone ? recover_last_copy(call, look.loc, {seen}) : false;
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
