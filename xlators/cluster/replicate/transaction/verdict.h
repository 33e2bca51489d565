#pragma once

#include "xlators/cluster/common/change_outcome.h"
#include "xlators/cluster/replicate/group.h"
#include "xlators/cluster/replicate/keys.h"
#include "xlators/cluster/replicate/transaction/changes.h"

// What the children's answers to one change mean, taken together. Nothing here asks anybody.
namespace ashlar::replicate {

/// More than half of all `size` children, that say alike that the state of names forbids it; or
/// none.
template <Change F>
ChildSet refused_by_most(const Answers<F>& answers, std::size_t size) {
  for (const Errno code : errors_of_state)
    if (const ChildSet alike = refused_as(answers, code); alike.size() * 2 > size) return alike;
  return {};
}

/// The error of a change that some children may have carried out: what a child says of the object's
/// state is no answer then, what it says of itself is.
template <Change F>
std::unexpected<Error> uncertain(const Group& group, const Answers<F>& answers, Error otherwise) {
  Error error = most_relevant_error(answers);
  if (failed(answers).empty() || error == Errno::notconn)
    return std::unexpected(std::move(otherwise));
  const bool is_denied = error == Errno::acces || error == Errno::perm;
  if (is_denied || std::ranges::find(errors_of_state, error.code) != errors_of_state.end())
    return group.raise(Errno::io, "the bricks disagree: " + describe_answers(group, answers));
  // Who hears that the layout has changed looks for the name, and would take what too few have made for done.
  const bool is_left = !succeeded(answers).empty() && !failed_with(answers, Errno::notconn).empty();
  if (is_left && error.xdata.contains(keys::preop_check_failed)) return group.raise(Errno::notconn);
  return std::unexpected(std::move(error));
}

/// Why too few have done it. That the object is gone counts only when enough say so: one may have been away when it was
/// made, and distribute would look for it elsewhere.
template <class A>
Error shortfall(const Group& group, const A& answers) {
  const ChildSet lacking = without_object(answers);
  Error error = most_relevant_error(answers);
  const bool is_absence = error == Errno::noent || error == Errno::stale;
  if (!is_absence || group.quorum().is_met(lacking)) return error;
  return group.raise(Errno::notconn, "too few bricks that have the object can be reached").error();
}

}  // namespace ashlar::replicate
