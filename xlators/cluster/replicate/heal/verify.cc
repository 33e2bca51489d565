// The self-heal daemon's comparison of one object after a brick stopped uncleanly.
#include "protocol/recovery/requests.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

/// Heal does the actual comparison later, by checksums.
/// cost  up to 4 round trips, and that of recover_and_merge_names(). Suspends.
Result<Void> Healer::verify_object(const Call& caller, const InodePtr& inode) {
  Call call = own_call(caller);
  Lookup op{.loc = Loc::of(inode)};
  replicas_.request(op.xdata);
  const Answers<Lookup> answers = group_.wind_all(group_.all(), call, op);
  if (!failed_with(answers, Errno::notconn).empty()) return group_.raise(Errno::notconn);
  // These errors say nothing about the object, which may be the only good replica.
  for (const int shortage : {EMFILE, ENFILE, ENOMEM})
    if (const auto code = static_cast<Errno>(shortage); !failed_with(answers, code).empty())
      return group_.raise(code);
  ChildSet lost;  // unverified bricks that lack the object, or cannot read it
  for (const std::size_t child : failed(answers))
    if (recovery_keys::unverified_in(answers[child]->error().xdata))
      lost.add(child);
    else if (!without_object(answers).contains(child))
      return std::unexpected(answers[child]->error());
  const ChildSet having = succeeded(answers);
  if (having.empty()) return Void{};
  ReplicaStates seen(group_.size());
  for (const std::size_t child : having) seen[child] = replicas_.read(**answers[child]);
  const Iatt& stat = seen[having.front()]->stat;
  TRY_VOID(blame_unverified(group_, group_.inodes().intern(stat), seen,
                            BlameSync::with_next_checkpoint));
  // Such a brick may have lost only the gfid handle. The next lookup by name restores the handle,
  // and the old content would then pass for good.
  if (!lost.empty() && blame_for_new(group_, call, stat, having, lost) != having)
    return group_.raise(Errno::again, "a brick did not record the blame");
  replicas_.forget(*inode);
  // Once the bricks are verified, nothing shows that their names differ because of a power loss.
  if (stat.is_dir() && are_names_in_doubt(seen, group_.arbiters()))
    return recover_and_merge_names(call, group_.inodes().intern(stat));
  return Void{};
}

}  // namespace ashlar::replicate
