// Determines from the children's answers which of them carried out a change.
#pragma once

#include "core/keys.h"
#include "protocol/compound/atomic_put.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

/// Whether `op` created the object, rather than finding an existing one.
template <NewEntryOrPut F>
bool is_new_object(const F& op, const Iatt& stat) {
  return op.xdata.get_gfid(keys::gfid_req) == stat.gfid;
}

/// The children that carried out the change in full. A child counts as failed if it wrote less than
/// another child, if it found, created or renamed another object than the majority, or if it kept
/// the old name of an object that the others renamed.
template <class F>
ChildSet full_successes(const Answers<F>& answers) {
  ChildSet ok = succeeded(answers);
  const auto gfid = [&](auto child) { return (*answers[child])->stat.gfid; };
  if constexpr (std::same_as<F, Write>) {
    ok = with_highest(ok, [&](std::size_t child) { return (*answers[child])->written; });
  } else if constexpr (std::same_as<F, CopyFileRange>) {
    ok = with_highest(ok, [&](std::size_t child) { return (*answers[child])->copied; });
  } else if constexpr (std::same_as<F, Rename>) {
    const ChildSet kept_both = succeeded_with(answers, rename_keys::kept_both);
    if (kept_both != ok) ok -= kept_both;
    ok = most_alike(ok, gfid);
  } else if constexpr (NewEntryOrPut<F>) {
    ok = most_alike(ok, gfid);
  }
  return ok;
}

/// Reports in `reply` that some children refused a new name because the parent's layout had already
/// changed there. Distribute must learn this even though the other children created the name.
template <class F>
void report_layout_refusals(const Answers<F>& answers, typename F::Reply& reply) {
  for (const std::size_t child : failed(answers))
    if (answers[child]->error().xdata.contains(keys::preop_check_failed))
      reply.xdata.set_int(keys::preop_check_failed, static_cast<std::int64_t>(1));
}

}  // namespace ashlar::cluster
