// Sends the write of a transaction to the children (docs/internals/stream-writes.md).
#pragma once

#include <cstdint>
#include <list>

#include "xlators/cluster/replicate/transaction/held_lock.h"
#include "xlators/cluster/replicate/transaction/relay_planner.h"
#include "xlators/cluster/replicate/transaction/write_groups.h"

namespace ashlar::replicate {

/// A brick refuses a stream write that arrives before the one that it follows, and a relayed write
/// of which a part is missing. It can also refuse a group because of another write in it. None of
/// these is a failure of the brick, so the write is repeated alone and with its whole payload
/// before the transaction evaluates the answers.
class WriteSender {
 public:
  explicit WriteSender(Group& group) : group_(group), relays_(group), groups_(group) {}

  /// Sends `op` under the lock `held`, and returns an answer for each of `targets`. Suspends.
  /// cost  1 round trip; 2 after a refusal
  Answers<Write> send(Call& call, const Write& op, ChildSet targets, const HeldLock& held);
  /// See WriteGroups::learn(). Must follow each write that does not go through send().
  void learn(Inode& file, std::uint32_t generation, Answers<Write>& answers) const {
    groups_.learn(file, generation, answers);
  }
  /// Lets the writes under the lock leave before an early sync does. Suspends.
  void await_sent(const HeldLock& held) { groups_.await_sent(held); }
  void dump(StateDump& out) const { relays_.dump(out); }

 private:
  /// A write within send().
  struct Sending {
    const Inode* file;
    std::uint64_t offset;
    bool is_repeated = false;
  };
  enum class Earlier : std::uint8_t { all, repeated };

  Answers<Write> send_plain(Call& call, const Write& op, ChildSet targets, const HeldLock& held);
  Answers<Write> send_and_repeat(Call& call, const Write& op, ChildSet targets,
                                 const HeldLock& held);
  void await_earlier(const Sending& own, Earlier which);
  Write request_for(std::size_t child, const Write& op) const;
  Answers<Write> send_first(Call& call, const Write& op, ChildSet targets);
  void repeat(Call& call, const Write& op, ChildSet children, Answers<Write>& answers);
  void reconcile(const HeldLock& held, ChildSet targets, Answers<Write>& answers) const;

  Group& group_;
  RelayPlanner relays_;
  WriteGroups groups_;
  std::list<Sending> sending_;
  Condition sent_;
};

}  // namespace ashlar::replicate
