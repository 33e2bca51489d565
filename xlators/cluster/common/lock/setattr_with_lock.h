// A change of attributes that shares a message with the request for its lock, or with a write
// (docs/internals/round-trips.md).
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "protocol/keys.h"
#include "xlators/cluster/common/lock/brick_lock.h"

namespace ashlar::cluster {

/// Each brick makes the change as it grants the lock. Unless all do, the caller takes the lock in
/// the usual order and repeats the change on every member, which gives the same result.
///
/// Promise  from the first brick's change until finish(), each brick that has it also has a lock
///          of this client, so that it flags the object for heal if the client dies.
class SetattrWithLock {
 public:
  /// Whether the bricks support this, and repeating `op` is harmless. Distribute reads the set-ID
  /// and sticky bits from the attributes before the change, which a repetition would falsify.
  template <AnyOf<Setattr, Fsetattr> F>
  static bool is_possible(const ChildGroup& group, const Call& call, const F& op) {
    const bool sets_special_bits = (op.valid & setattr_valid::mode) && (op.stbuf.mode & 07000) != 0;
    return group.all_support_steps() && group.lane().now() >= group.lock_first_after &&
           !call.is_internal() && !sets_special_bits &&
           !op.xdata.contains(setattr_keys::only_from_mode);
  }
  /// `call` and `op` must outlive the object.
  template <AnyOf<Setattr, Fsetattr> F>
  SetattrWithLock(ChildGroup& group, Call& call, const F& op)
      : group_(group), send_([&group, &call, &op](std::size_t child, const Dict& more) {
          F own = op;
          own.xdata.merge(more);
          return group.wind(child, call, std::move(own));
        }) {}

  /// Replaces wait_lock() on the children that are up. Only the first call sends the change.
  /// cost  1 round trip; unless all bricks make the change, up to 2 more and that of wait_lock().
  ///       Suspends.
  LockOutcome lock(BrickLock& lock);
  /// The answers to the change, if all bricks have made it and are still `members`. Otherwise the
  /// caller must send it.
  std::optional<Answers<Setattr>> take_answers(ChildSet members);
  /// Must be called last. If only some bricks may have the change and the repetition has failed,
  /// adds the counters `dirty` on all of them, so that heal makes them equal.
  /// cost  0 if all bricks made the change at once, else up to 2 round trips. Suspends.
  void finish(bool has_succeeded, const Dict& dirty);

 private:
  void hand_over(BrickLock& lock, const LockOutcome& outcome);

  ChildGroup& group_;
  std::function<Result<PrePostReply>(std::size_t, const Dict&)> send_;
  bool is_sent_ = false;
  std::optional<Answers<Setattr>> answers_;
  std::optional<BrickLock> guard_;  ///< Set if the bricks may differ.
  ChildSet guarded_;
};

/// Evaluates the answers to a WRITE with compound_keys::then_setattr, and removes the confirmation
/// from them unless every child has sent it. Returns true if the children may differ in their
/// attributes now.
bool has_partial_setattr(const ChildGroup& group, Answers<Write>& answers);

}  // namespace ashlar::cluster
