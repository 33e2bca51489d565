#pragma once

#include "protocol/inode_keys.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Sends a change of attributes. One that depends on the mode is done by all copies or by none, as most of the `good` ones
/// say; the others, which missed a part of an earlier change, are made like them. The lock on the attributes is held.
/// Suspends; cost 1 round trip, 2 where copies differ
template <class F>
Answers<F> wind_to_all_alike(ChildGroup& group, ChildSet targets, ChildSet good, Call& call,
                             F& op) {
  Answers<F> answers = group.wind_all(targets, call, op);
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    if (!setattr_keys::has_conditions(op.xdata)) return answers;
    const auto mode_before = [&](std::size_t child) { return (*answers[child])->prestat.mode; };
    ChildSet done;
    for (const std::size_t child : succeeded(answers))
      if (setattr_keys::applies_to(op.xdata, mode_before(child))) done.add(child);
    const ChildSet kept = succeeded(answers) - done;
    if (done.empty() || kept.empty()) return answers;
    const std::size_t votes = (done & good).size(), against = (kept & good).size();
    const ChildSet right = votes >= against ? done : kept, wrong = votes >= against ? kept : done;
    F rest = op;
    setattr_keys::drop_conditions(rest.xdata);
    if (right == kept) rest.stbuf.mode = mode_before((kept & good).front()) & 07777;
    Answers<F> late = group.wind_all(wrong, call, rest);
    for (const std::size_t child : wrong)
      answers[child] = *late[child] ? answers[right.front()] : std::move(late[child]);
  }
  return answers;
}

}  // namespace ashlar::cluster
