#pragma once

#include <algorithm>
#include <array>

#include "core/keys.h"
#include "protocol/entry_keys.h"
#include "xlators/cluster/common/answers.h"

// What children did, by their answers to one change.
namespace ashlar::cluster {

/// What children say of the state of names and objects, not of themselves.
inline constexpr std::array errors_of_state = {Errno::noent,    Errno::stale,  Errno::exist,
                                               Errno::notempty, Errno::nodata, Errno::notdir,
                                               Errno::isdir,    Errno::busy};

/// The op made the object, and did not find it.
template <NewEntry F>
bool is_new_object(const F& op, const Iatt& stat) {
  return op.xdata.get_gfid(keys::gfid_req) == stat.gfid;
}

/// Those that did what was asked. A child that wrote less than another one has failed, and so has
/// one that found, made or renamed another object than most, or left the old name of what others
/// renamed.
template <class F>
ChildSet full_successes(const Answers<F>& answers) {
  ChildSet ok = succeeded(answers);
  const auto gfid = [&](auto child) { return (*answers[child])->stat.gfid; };
  if constexpr (std::same_as<F, Write>) {
    std::uint32_t most = 0;
    for (const std::size_t child : ok) most = std::max(most, (*answers[child])->written);
    for (const std::size_t child : ok)
      if ((*answers[child])->written < most) ok.remove(child);
  } else if constexpr (std::same_as<F, Rename>) {
    ChildSet kept_both;
    for (const std::size_t child : ok)
      if ((*answers[child])->xdata.contains(rename_keys::kept_both)) kept_both.add(child);
    if (kept_both != ok) ok -= kept_both;
    ok = most_alike(ok, gfid);
  } else if constexpr (NewEntry<F>) {
    ok = most_alike(ok, gfid);
  }
  return ok;
}

/// Some children refused a new name, as its directory had another layout there already: who chose the place is told, though
/// the others made it.
template <class F>
void tell_of_refusals(const Answers<F>& answers, typename F::Reply& reply) {
  for (const std::size_t child : failed(answers))
    if (answers[child]->error().xdata.contains(keys::preop_check_failed))
      reply.xdata.set_int(keys::preop_check_failed, static_cast<std::int64_t>(1));
}

}  // namespace ashlar::cluster
