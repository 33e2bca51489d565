// Creates the replicas that a deleted open file lacks. See docs/internals/deleted-files.md.
#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/deleted_copy.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {

/// A majority that lacks the file may have changed it, and freed it together with its blame and its
/// shards. A brick that is down may have the only blame against the remaining replicas, unless
/// these are a quorum.
Result<Void> Healer::restore_deleted(const Call& caller, const InodePtr& inode) {
  Call call = deleted_files::reaching(own_call(caller));
  const Inspection found = look(call, Loc::of(inode), {}, group_.up());
  const ChildSet having = succeeded(found.answers), lacking = without_object(found.answers);
  if (lacking.empty() || !cluster::is_deleted(found.answers)) return Void{};
  if (2 * lacking.size() > group_.size()) return Void{};
  if ((having | lacking) != group_.all() && !group_.quorum().may_heal(having)) return Void{};
  const ChildSet sources =
      having - group_.arbiters() - self_accused(found.witnesses, ChangeType::data);
  if (sources.empty() && (having | lacking) == group_.all())
    return group_.raise(Errno::nodata,
                        "the file is deleted, and no good replica of it remains; close it on all "
                        "clients");
  if (sources.empty()) return Void{};
  // The brick that has lost the file may have had the only blame against the other.
  if (ThinArbiter* arbiter = group_.thin_arbiter()) {
    arbiter->inquire(true);
    if (arbiter->last_stale().contains(sources)) return Void{};
  }
  const Iatt& stat = found.seen[sources.front()]->stat;
  if (blame_for_new(group_, call, stat, having, lacking) != having)
    return group_.raise(Errno::notconn, "a brick did not record the blame");
  replicas_.forget(*inode);
  for (const std::size_t child : lacking)
    TRY_VOID(cluster::make_deleted_copy(group_, call, child, stat,
                                        first_counters(child, found, having)));
  reached("replicate heal: a deleted open file gets a new replica");
  return Void{};
}

}  // namespace ashlar::replicate
