// Handles a change that has not had the same effect on all children.
#pragma once

#include "xlators/cluster/replicate/transaction/transaction.h"

namespace ashlar::replicate {

/// As full_successes(). If two replicas have renamed different objects, the good one decides.
/// cost  0, or 1 round trip for such a tie. Suspends.
template <Change F>
ChildSet Transaction<F>::valid_successes(const Answers<F>& answers) {
  const ChildSet ok = full_successes<F>(answers);
  if constexpr (std::same_as<F, Rename>) {
    const ChildSet other = succeeded(answers) - ok;
    if (ok.size() != 1 || other.size() != 1) return ok;
    forget_what_is_readable();
    const auto current = replicas_.good_now(type, call_, op_.from.parent);
    if (current && (*current & succeeded(answers)) == other) return other;
  }
  return ok;
}

/// Removes a new object that too few children created. Another object could get its name, which
/// would be a split brain. If a child that may have it is unreachable, the object is left in
/// doubt instead: other clients may be using it, and must not lose it.
template <Change F>
void Transaction<F>::roll_back(const Answers<F>& answers) {
  if constexpr (std::same_as<F, Rename>)
    keep_old_link(group_, op_, answers, succeeded(answers) & members());
  if constexpr (NewEntryOrPut<F>) {
    const ChildSet out_of_reach =
        failed_with(answers, Errno::notconn) | (succeeded(answers) - members());
    if (!out_of_reach.empty()) return;
    ChildSet made;
    for (const std::size_t child : succeeded(answers) & members())
      if (is_new_object(op_, (*answers[child])->stat)) made.add(child);
    if constexpr (std::same_as<F, Mkdir>)
      (void)group_.wind_all(made, call_, Rmdir{.loc = op_.loc});
    else
      (void)group_.wind_all(made, call_, Unlink{.loc = op_.loc});
  }
}

/// Makes readers and heal prefer the replicas in `ok`, which have all of a change of the data, to
/// those that may have a part of it. They would also prefer a replica whose disk has failed in a
/// truncation, because it is longer.
/// cost  0, or 2 round trips. Suspends.
template <Change F>
void Transaction<F>::blame_torn(const Answers<F>& answers, ChildSet ok) {
  if (!DataChange<F> || std::same_as<F, Fsync>) return;
  ChildSet torn = succeeded(answers) - ok;
  // A write reports its progress as a short count. The other changes can only fail.
  if (!std::same_as<F, Write>) torn |= failed_with(answers, Errno::io);
  if (std::same_as<F, CopyFileRange>) torn |= failed_with(answers, Errno::nospc);
  if (torn.empty()) return;
  if constexpr (std::same_as<F, CopyFileRange>)
    blame_unless_last(group_, replicas_, op_.to->inode(), torn);
  else
    blame_unless_last(group_, replicas_, refs_.front().held->inode(), torn,
                      AnyOf<F, Truncate, Ftruncate> ? Shorter::may_be_good : Shorter::is_stale);
}

/// Whether the children in `ok` have accepted a change of names only because they are stale.
/// cost  0, or 1 round trip for each locked directory. Suspends.
template <Change F>
bool Transaction<F>::have_missed_names(ChildSet ok, ChildSet refusers) {
  if (!EntryWriteOrPut<F>) return false;
  forget_what_is_readable();
  ChildSet current = group_.all();
  for (const auto& ref : refs_)
    if (ref.uses_changelog)
      current &= replicas_.good_now(type, call_, ref.held->inode()).value_or(ChildSet());
  return (current & ok).empty() && !(current & refusers).empty();
}

}  // namespace ashlar::replicate
