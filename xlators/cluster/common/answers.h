// Collects and classifies the answers of a group's children to one fop.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "core/fops.h"
#include "protocol/fops/gone.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::cluster {

/// One entry for each child; empty if the child was not asked.
template <class F>
using Answers = std::vector<std::optional<Result<typename F::Reply>>>;

/// The xdata of a child's answer, whether it is a reply or an error.
template <class Reply>
const Dict& xdata_of(const Result<Reply>& answer) {
  return answer ? answer->xdata : answer.error().xdata;
}
/// The children that succeeded.
template <class A>
ChildSet succeeded(const A& answers) {
  ChildSet set;
  for (std::size_t child = 0; child < answers.size(); ++child)
    if (answers[child] && *answers[child]) set.add(child);
  return set;
}
/// The children that were asked and failed.
template <class A>
ChildSet failed(const A& answers) {
  ChildSet set;
  for (std::size_t child = 0; child < answers.size(); ++child)
    if (answers[child] && !*answers[child]) set.add(child);
  return set;
}
template <class A>
ChildSet failed_with(const A& answers, Errno code) {
  return failed(answers).where([&](std::size_t child) { return answers[child]->error() == code; });
}
/// The children whose error, or whose reply, has the key.
template <class A>
ChildSet failed_with(const A& answers, KeyName key) {
  return failed(answers).where(
      [&](std::size_t child) { return answers[child]->error().xdata.contains(key); });
}
template <class A>
ChildSet succeeded_with(const A& answers, KeyName key) {
  return succeeded(answers).where(
      [&](std::size_t child) { return (*answers[child])->xdata.contains(key); });
}
/// The children that synced their current state, but report changes lost in an earlier crash.
template <class A>
ChildSet with_earlier_loss(const A& answers) {
  return failed_with(answers, recovery_keys::earlier_loss);
}
/// The children that report that the object does not exist.
template <class A>
ChildSet without_object(const A& answers) {
  return failed_with(answers, Errno::noent) | failed_with(answers, Errno::stale);
}
/// The children that failed with `code`. ENOENT and ESTALE count as the same error: a brick returns
/// either for a removed object, depending on whether it still knows the inode.
template <class A>
ChildSet refused_as(const A& answers, Errno code) {
  return is_gone(code) ? without_object(answers) : failed_with(answers, code);
}
/// The children that have the name without a gfid: the creation was interrupted, or the object was
/// not created through the volume.
inline ChildSet without_gfid(const Answers<Lookup>& answers) {
  return failed_with(answers, Errno::nodata);
}
/// The first error other than ENOTCONN, or ENOTCONN if there is no other.
template <class A>
Error most_relevant_error(const A& answers) {
  Error error(Errno::notconn);
  for (const std::size_t child : failed(answers)) {
    if (error == Errno::notconn) error = answers[child]->error();
  }
  return error;
}

/// The largest subset of `children` with equal `value(child)`; on a tie, the first such subset.
template <class Value>
ChildSet most_alike(ChildSet children, Value value) {
  ChildSet best;
  for (const std::size_t child : children) {
    const ChildSet alike =
        children.where([&](std::size_t other) { return value(other) == value(child); });
    if (alike.size() > best.size()) best = alike;
  }
  return best;
}

/// The subset of `children` with the highest `value(child)`.
template <class Value>
ChildSet with_highest(ChildSet children, Value value) {
  ChildSet best;
  for (const std::size_t child : children) {
    if (!best.empty() && value(child) > value(best.front())) best = {};
    if (best.empty() || value(child) == value(best.front())) best.add(child);
  }
  return best;
}

/// Moves the fds out of the answers of `children`. That of `replier` is already in `reply`.
template <class A, class Reply>
std::array<FdPtr, children_max> take_fds(A& answers, ChildSet children, std::size_t replier,
                                         Reply& reply) {
  std::array<FdPtr, children_max> fds;
  fds[replier] = std::move(reply.fd);
  for (const std::size_t child : children - ChildSet::of(replier))
    fds[child] = std::move((*answers[child])->fd);
  return fds;
}

/// The error of a lookup that failed on every child. ENOENT is preferred, because a child that
/// lacks the parent knows nothing of its names. Among those, an error that reports a changed parent
/// layout is preferred, because distribute needs it.
Error lookup_error(const Answers<Lookup>& answers);

/// Whether the error concerns the child rather than the object, so that another child may succeed.
bool is_child_failure(Errno code);
/// Errors with which a file system reports that it cannot read or write what it has stored.
bool is_damage(Errno code);
/// The errors of is_damage(), and those of a file system that is full or read-only.
bool is_disk_error(Errno code);

/// The children that failed with a disk error.
template <class A>
ChildSet with_disk_error(const A& answers) {
  return failed(answers).where(
      [&](std::size_t child) { return is_disk_error(answers[child]->error().code); });
}

}  // namespace ashlar::cluster
