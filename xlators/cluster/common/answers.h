#pragma once

#include <optional>
#include <vector>

#include "core/fops.h"
#include "protocol/recovery_keys.h"
#include "xlators/cluster/common/child_set.h"

// What the children of a group answered to one fop, and which of them.
namespace ashlar::cluster {

/// By child; empty for those that were not asked.
template <class F>
using Answers = std::vector<std::optional<Result<typename F::Reply>>>;

/// What came with a child's answer, whether it succeeded or not.
template <class Reply>
const Dict& xdata_of(const Result<Reply>& answer) {
  return answer ? answer->xdata : answer.error().xdata;
}
/// Those that succeeded.
template <class A>
ChildSet succeeded(const A& answers) {
  ChildSet set;
  for (std::size_t child = 0; child < answers.size(); ++child)
    if (answers[child] && *answers[child]) set.add(child);
  return set;
}
/// Those that were asked and failed.
template <class A>
ChildSet failed(const A& answers) {
  ChildSet set;
  for (std::size_t child = 0; child < answers.size(); ++child)
    if (answers[child] && !*answers[child]) set.add(child);
  return set;
}
template <class A>
ChildSet failed_with(const A& answers, Errno code) {
  ChildSet set;
  for (const std::size_t child : failed(answers))
    if (answers[child]->error() == code) set.add(child);
  return set;
}
/// Children that have synced what they have now; their error is about changes from before a crash.
template <class A>
ChildSet with_earlier_loss(const A& answers) {
  ChildSet set;
  for (const std::size_t child : failed(answers))
    if (answers[child]->error().xdata.contains(recovery_keys::earlier_loss)) set.add(child);
  return set;
}
/// Children that say for certain that there is no such object.
template <class A>
ChildSet without_object(const A& answers) {
  return failed_with(answers, Errno::noent) | failed_with(answers, Errno::stale);
}
/// Children that refused it for that reason. That something is gone, a brick tells in one of two ways: it may know the object
/// still, or not.
template <class A>
ChildSet refused_as(const A& answers, Errno code) {
  const bool is_gone = code == Errno::noent || code == Errno::stale;
  return is_gone ? without_object(answers) : failed_with(answers, code);
}
/// Children that have something of the name without a gfid: the creation was cut short, or it was not made by the volume.
inline ChildSet without_gfid(const Answers<Lookup>& answers) {
  return failed_with(answers, Errno::nodata);
}
/// The error that says most: a lost connection says least.
template <class A>
Error most_relevant_error(const A& answers) {
  Error error(Errno::notconn);
  for (const std::size_t child : failed(answers)) {
    if (error == Errno::notconn) error = answers[child]->error();
  }
  return error;
}

/// Of `children`, those that most have the same value with. Ties: the first.
template <class Value>
ChildSet most_alike(ChildSet children, Value value) {
  ChildSet best;
  for (const std::size_t child : children) {
    ChildSet alike;
    for (const std::size_t other : children)
      if (value(other) == value(child)) alike.add(other);
    if (alike.size() > best.size()) best = alike;
  }
  return best;
}

/// The error of a lookup that no child found. A child that lacks the directory knows nothing of its
/// names. One that says that the directory is not what the caller expects is heard before others (see
/// distribute's lookups).
Error lookup_error(const Answers<Lookup>& answers);

/// Errors that say something of the child rather than of the object.
bool is_child_failure(Errno code);
/// Errors with which a file system reports that it cannot read or write what it has stored.
bool is_damage(Errno code);
/// These, and the errors of a file system that is full or read-only.
bool is_disk_error(Errno code);

/// The children that failed with a disk error.
template <class A>
ChildSet with_disk_error(const A& answers) {
  ChildSet set;
  for (const std::size_t child : failed(answers))
    if (is_disk_error(answers[child]->error().code)) set.add(child);
  return set;
}

}  // namespace ashlar::cluster
