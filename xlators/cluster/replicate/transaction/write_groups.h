// Sends the overwrites of a file that begin at the same time in one request to each child.
// See docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <vector>

#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {

/// Groups the requests of writes, and nothing else: each write keeps its own transaction, which
/// evaluates the answers and blames the children as usual.
///
/// Promise  a write waits for the fibers that are ready to run and, while the host is short of
///          processors, for a reply to an earlier write. Each answer is one that the child could
///          have given to that write alone.
class WriteGroups {
 public:
  explicit WriteGroups(Group& group) : group_(group) {}

  /// Sends `op` under the lock `held`, together with other writes if possible. A child of `targets`
  /// gets no answer if it has not begun this write of a group, and the caller must then send the
  /// write to it alone.
  /// cost  1 round trip. Suspends.
  Answers<Write> send(Call& call, const Write& op, ChildSet targets, const HeldLock& held);
  /// Records from the final answers to a write whether the file's next writes may be grouped.
  /// `generation` is that of the group before the write was sent.
  void learn(Inode& file, std::uint32_t generation, Answers<Write>& answers) const;
  /// Suspends until the writes under the lock are no longer waiting for others to join them.
  void await_sent(const HeldLock& held);

 private:
  /// A write within send().
  struct Member {
    const Call& call;
    const Write& op;
    std::optional<Answers<Write>> answers = {};
    Condition answered = {};
  };
  /// The writes of one request. It lives on the stack of the first.
  struct Batch {
    const HeldLock& held;
    const ChildSet targets;
    std::vector<Member*> members;  ///< In the order of their arrival.
    std::size_t bytes;
  };

  bool may_be_grouped(const Call& call, const Write& op, ChildSet targets,
                      const HeldLock& held) const;
  Batch* find_batch(const Member& write, ChildSet targets, const HeldLock& held) const;
  void gather(Batch& batch);
  void send_batch(const Batch& batch);

  Group& group_;
  std::vector<Batch*> open_;                // the batches that take further writes
  std::vector<const HeldLock*> under_way_;  // the lock of each batch that awaits its replies
  std::size_t syncs_waiting_ = 0;
  Condition closed_, may_send_;
};

}  // namespace ashlar::replicate
