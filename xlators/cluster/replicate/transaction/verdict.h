// Derives the error of a failed change from the children's answers. Sends no fops.
#pragma once

#include "protocol/cluster/migration.h"
#include "xlators/cluster/common/change_outcome.h"
#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/replicate/group.h"
#include "xlators/cluster/replicate/keys.h"
#include "xlators/cluster/replicate/transaction/changes.h"

namespace ashlar::replicate {

/// The error for a change that some children may have carried out. A child's error about the
/// object's state is not valid then, but one about the child itself is.
template <Change F>
std::unexpected<Error> uncertain(const Group& group, const F& op, const Answers<F>& answers,
                                 Error otherwise) {
  // An arbiter accepts every change of data, and has none that could contradict the refusal.
  const ChildSet with_replica = (succeeded(answers) | failed(answers)) - group.arbiters();
  Error error =
      judge_failure(group, answers, [&](ChildSet refusers) {
        return DataChange<F> && refusers == with_replica && without_object(answers).empty();
      }).error;
  if constexpr (std::same_as<F, Write>) {
    // If only linkto files have taken the write, the file itself is unchanged.
    const ChildSet refused = failed_with(answers, linkto_writes::refused);
    bool is_stray = !refused.empty() && refused == failed(answers);
    for (const std::size_t child : succeeded(answers))
      is_stray &= (*answers[child])->prestat.mode == (S_IFREG | S_ISVTX);
    if (is_stray) return std::unexpected(answers[refused.front()]->error());
    const ChildSet with_data = succeeded(answers) - group.arbiters();
    const bool is_short = full_successes<F>(answers) != succeeded(answers);
    if (!with_data.empty() && (failed(answers).empty() ? is_short : error == Errno::nospc)) {
      error = group.raise(Errno::nospc, "too few bricks have room for all of the data").error();
      error.xdata.set_uint(partial_write::size_before, (*answers[with_data.front()])->prestat.size);
      return std::unexpected(std::move(error));
    }
  }
  if (failed(answers).empty() || error == Errno::notconn)
    return std::unexpected(std::move(otherwise));
  // The change cannot be rolled back on a child that was lost, whatever kept the others from it.
  // If another subvolume has decided the outcome, as for a mkdir, distribute needs the cause.
  if (EntryWriteOrPut<F> && !op.xdata.contains(quota_keys::accepted) &&
      !failed_with(answers, Errno::notconn).empty() &&
      (error == Errno::nospc || error == Errno::dquot || error == Errno::rofs))
    return group.raise(Errno::notconn, describe_answers(group, answers));
  // After a layout error the caller looks the name up, and would regard an entry on too few
  // children as created. A rename is never rolled back, so only a majority can overrule it.
  const bool may_prevail = !failed_with(answers, Errno::notconn).empty() ||
                           (std::same_as<F, Rename> && 2 * failed(answers).size() <= group.size());
  const bool is_left = !succeeded(answers).empty() && may_prevail;
  if (is_left && error.xdata.contains(keys::preop_check_failed)) return group.raise(Errno::notconn);
  return std::unexpected(std::move(error));
}

/// Whether the change is an append or an addition, and no quorum has refused it.
template <Change F>
bool may_have_taken_effect_once(const Group& group, const F& op, const Answers<F>& answers) {
  bool is_once = Counts<F>;
  if constexpr (std::same_as<F, Write>) is_once = (op.fd->flags() & O_APPEND) != 0;
  if (!is_once) return false;
  ChildSet refusers;
  for (const std::size_t child : failed(answers))
    if (!cluster::is_unanswered(answers[child]->error().code)) refusers.add(child);
  return refusers.empty() || !group.quorum().is_met(refusers);
}

/// A file may have migrated together with such a change, and distribute would make it again after
/// any error which says that the file is gone.
inline std::unexpected<Error> hide_absence(const Group& group, Error error) {
  if (error != Errno::stale && error != Errno::noent && error != Errno::badfd)
    return std::unexpected(std::move(error));
  return group.raise(Errno::notconn, "the change may have taken effect: " + describe(error));
}

/// The error for a fop that too few children carried out. ENOENT and ESTALE count only from a
/// quorum: a child may have been down when the object was created, and distribute would search
/// elsewhere.
template <class A>
Error shortfall(const Group& group, const A& answers) {
  const ChildSet lacking = without_object(answers);
  Error error = most_relevant_error(answers);
  // Only a quorum can tell that a descriptor is unusable.
  if (error == Errno::badfd && !group.quorum().is_met(group.up()))
    return group.raise(Errno::notconn).error();
  if (!is_gone(error) || group.quorum().is_met(lacking)) return error;
  return group.raise(Errno::notconn, "too few bricks that have the object can be reached").error();
}

}  // namespace ashlar::replicate
