// Truncations of a file that may be deleted meanwhile.
#pragma once

#include <fcntl.h>

#include <utility>

#include "protocol/keys.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// Sends a truncation. With the trash on, only the `current` children keep the old content.
/// cost  1 round trip. Suspends.
template <AnyOf<Truncate, Ftruncate> F>
Answers<F> send_truncation(Group& group, ChildSet targets, ChildSet current, Call& call,
                           const F& op) {
  return group.wind_each<F>(targets, call, [&](std::size_t child) {
    F own = op;
    if (group.options().has_trash && !(current | group.arbiters()).contains(child))
      own.xdata.set_int(trash::stale_key, 1);
    return own;
  });
}

/// This client's own unlink does not wait for the data lock, and can overtake the truncation on
/// some children. A descriptor still reaches the file there.
/// cost  1 round trip, and 1 for each such child. Suspends.
inline Answers<Truncate> truncate_even_if_deleted(Group& group, ChildSet targets, ChildSet current,
                                                  Call& call, const Truncate& op) {
  Answers<Truncate> answers = send_truncation(group, targets, current, call, op);
  if (succeeded(answers).empty()) return answers;
  for (const std::size_t child : without_object(answers)) {
    Ftruncate again{
        .fd = Fd::anonymous(op.loc.inode, O_RDWR), .offset = op.offset, .xdata = op.xdata};
    if (auto cut = group.wind(child, call, std::move(again))) answers[child] = std::move(cut);
  }
  return answers;
}

}  // namespace ashlar::replicate
