// Keeps a setattr that is conditional on the file's mode consistent across children.
#pragma once

#include "protocol/inode_keys.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Sends a change of attributes; the caller holds the metadata lock. A change that is conditional
/// on the mode takes effect on all children or on none, as the majority of the `good` ones decides.
/// The other children missed part of an earlier change, and are brought in line.
/// sent  the answers, if the change went with its lock
/// cost  1 round trip, 2 if copies differ. Suspends.
template <class F>
Answers<F> wind_attribute_change(ChildGroup& group, ChildSet targets, ChildSet good, Call& call,
                                 F& op, std::optional<Answers<F>> sent = {}) {
  Answers<F> answers = sent ? *std::move(sent) : group.wind_all(targets, call, op);
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    // The caller gets the reply of one child, and takes it for that of all.
    if (!group.all_support_steps())
      for (const std::size_t child : succeeded(answers))
        (*answers[child])->xdata.erase(compound_keys::has_steps);
    if (!setattr_keys::has_conditions(op.xdata)) return answers;
    const auto mode_before = [&](std::size_t child) { return (*answers[child])->prestat.mode; };
    const ChildSet done = succeeded(answers).where(
        [&](std::size_t child) { return setattr_keys::applies_to(op.xdata, mode_before(child)); });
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
