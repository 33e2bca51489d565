// Creates the fragments that a deleted open file lacks. See docs/internals/deleted-files.md.
#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/deleted_copy.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// The new fragments have no version, so the heal of the file fills them.
Result<Void> Healer::restore_deleted(const Call& caller, const InodePtr& inode) {
  Call call = deleted_files::reaching(own_call(caller));
  const Inspection found = inspect(call, inode);
  if (found.lacking.empty() || !group_.is_enough(found.having) ||
      !cluster::is_deleted(found.answers))
    return Void{};
  // Only the lock shows whether the versions differ because of a change in progress.
  if (!group_.is_enough(found.alike)) {
    const Shield shield;
    HeldLock held(group_, inode, {}, call);
    const auto begun = held.begin(false);
    if (!begun && begun.error() == Errno::io && (found.having | found.lacking) == group_.all())
      return group_.raise(Errno::nodata,
                          "the file is deleted, and too few of its remaining fragments agree; "
                          "close it on all clients");
    TRY_VOID(begun);
    held.end();
  }
  Xattrop mark{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  mark.dict.set_bytes(keys::dirty, encode(Counters{.data = 1, .metadata = 1}));
  if (const auto marked = group_.wind_all(found.having, call, mark); !failed(marked).empty())
    return std::unexpected(group_.relevant_error(marked));
  good_bricks_.forget(*inode);
  Dict xattrs;
  xattrs.set_bytes(keys::config, group_.config());
  xattrs.set_bytes(keys::size, encode(std::uint64_t{0}));
  xattrs.set_bytes(keys::version, encode(Counters{}));
  const Iatt& stat = (*found.answers[found.having.front()])->stat;
  for (const std::size_t child : found.lacking)
    TRY_VOID(cluster::make_deleted_copy(group_, call, child, stat, xattrs));
  reached("disperse heal: a deleted open file gets a new fragment");
  return Void{};
}

}  // namespace ashlar::disperse
