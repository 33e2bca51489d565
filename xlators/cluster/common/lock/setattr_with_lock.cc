// Sends a change of attributes with its lock, and falls back to the ordered lock.
#include "xlators/cluster/common/lock/setattr_with_lock.h"

#include <sys/stat.h>

#include <chrono>
#include <cstddef>

#include "protocol/recovery/requests.h"

namespace ashlar::cluster {

LockOutcome SetattrWithLock::lock(BrickLock& lock) {
  constexpr Nanos pause = std::chrono::seconds(5);
  answers_.reset();
  if (std::exchange(is_sent_, true) || !group_.all_support_steps())
    return wait_lock(group_, lock, group_.up());
  Dict request;
  request_lock_first(request, lock);
  // The file may be migrating, and distribute must then see its mode from before the change.
  request.set_int(setattr_keys::no_sticky, 1);
  Answers<Setattr> answers = group_.ask_all<Setattr>(
      group_.all(), [&](std::size_t child) { return send_(child, request); });
  LockOutcome outcome{.granted = with_first_lock(answers),
                      .refused = {},
                      .lacking = {},
                      .error = Errno::notconn,
                      .counted = Answers<Xattrop>(group_.size())};
  for (const std::size_t child : outcome.granted)
    outcome.counted[child] = counters_in((*answers[child])->xdata);
  if (outcome.granted == group_.all()) {
    bool is_skipped = false;
    for (const auto& answer : answers) is_skipped |= ((*answer)->prestat.mode & S_ISVTX) != 0;
    if (!is_skipped) answers_ = std::move(answers);
    return outcome;
  }
  if (!failed_with(answers, Errno::again).empty())
    group_.lock_first_after = group_.lane().now() + pause;
  if (!(succeeded(answers) | failed_with(answers, Errno::notconn)).empty())
    hand_over(lock, outcome);
  return wait_lock(group_, lock, group_.up());
}

/// Waiting for the other bricks with this lock held could deadlock. A shared lock in a domain of
/// its own takes its place: it delays no other change, and the brick treats it as abandoned too.
void SetattrWithLock::hand_over(BrickLock& lock, const LockOutcome& outcome) {
  BrickLock& guard = guard_.emplace(lock);
  guard.domain += ":repeat";
  guard.extent = Extent::whole(ChangeType::metadata);
  guard.extent.is_shared = true;
  guard.counters = {};
  guarded_ = try_lock(group_, guard, outcome.granted).granted;
  unlock(group_, lock, outcome.granted);
}

std::optional<Answers<Setattr>> SetattrWithLock::take_answers(ChildSet members) {
  if (members != group_.all()) answers_.reset();
  return std::exchange(answers_, std::nullopt);
}

void SetattrWithLock::finish(bool has_succeeded, const Dict& dirty) {
  if (!guard_) return;
  BrickLock& guard = *guard_;
  // A brick that fails here flags the object by itself, after a disconnect or once it has room.
  if (!has_succeeded)
    (void)group_.ask_all<Xattrop>(group_.up(), [&](std::size_t child) {
      return update_counters(group_, child, guard, dirty, late_mark::request(), false);
    });
  unlock(group_, guard, guarded_);
}

bool has_partial_setattr(const ChildGroup& group, Answers<Write>& answers) {
  const ChildSet changed = succeeded_with(answers, compound_keys::then_setattr);
  if (changed == group.all()) return false;
  for (const std::size_t child : changed)
    (*answers[child])->xdata.erase(compound_keys::then_setattr);
  return !changed.empty() || !failed_with(answers, Errno::notconn).empty();
}

}  // namespace ashlar::cluster
