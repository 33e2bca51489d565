// Determines and caches which replicas of an object are good, and chooses one to read from.
#pragma once

#include <functional>
#include <vector>

#include "protocol/cluster/lost_writes.h"
#include "protocol/delegation.h"
#include "protocol/recovery/brick_state.h"
#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {

/// One child's answer about an object.
struct ReplicaState {
  Iatt stat;
  Witness witness;
  bool is_bad = false;           ///< The brick knows that its replica is damaged.
  bool has_bad_blocks = false;   ///< The brick has found corrupt or unreadable blocks in it.
  lost_writes::LossId loss = 0;  ///< The failed write-back that has damaged the replica, or 0.
  BrickState brick;              ///< See unverified.h.
  ChildSet down;                 ///< The children that could not be asked when this one answered.
};
/// Indexed by child; empty if the child did not answer.
using ReplicaStates = std::vector<std::optional<ReplicaState>>;

/// Determines the replicas that may be read. See docs/internals/replication.md.
Readable assess(const ReplicaStates& seen, ChildSet arbiters);
/// The children that answered.
ChildSet answered(const ReplicaStates& seen);
/// The children whose replica is damaged by a failed write-back.
ChildSet with_loss(const ReplicaStates& seen);
Witnesses witnesses_of(const ReplicaStates& seen);
/// As find_direction(), for all children of the group.
std::optional<Direction> direction_of(const Group& group, const Witnesses& witnesses,
                                      ChangeType type);

/// Caches which children have a good replica of an inode, and chooses the child to read from.
class GoodReplicas {
 public:
  explicit GoodReplicas(Group& group) : group_(group) {}

  /// Regards all replicas of an object as good for the length of one fop, if the client's
  /// delegations say that they agree. It has no effect if the replicas are known, or if this client
  /// has seen a sign of a bad replica since the bricks granted the delegation.
  class Presumption {
   public:
    Presumption(GoodReplicas& replicas, Inode* inode, std::optional<delegation::Agreement> hint);
    ~Presumption();
    Presumption(const Presumption&) = delete;
    Presumption& operator=(const Presumption&) = delete;

   private:
    GoodReplicas& replicas_;
    InodePtr inode_;  ///< Null if the hint is not used.
    Nanos until_{0};
  };
  /// Disregards the hints of all delegations that have been requested so far.
  void outdate_hints() { doubted_at_ = group_.lane().now(); }

  InodeState& state(Inode& inode) const {
    return inode.slots().get_or_make<InodeState>(group_.index());
  }
  InodeState* find_state(Inode& inode) const {
    return inode.slots().get<InodeState>(group_.index());
  }
  bool is_known(const InodeState& state) const {
    return state.generation == group_.generation() &&
           (state.known_until == never || group_.lane().now() < state.known_until);
  }

  /// Whether all replicas of the directory can be used although each is blamed, see
  /// InodeState::merged_in.
  bool is_merged(Inode& directory) const {
    return state(directory).merged_in == group_.generation();
  }

  /// As Group::is_quorum(), but first finds out whether `having` is the sole holder of the object.
  /// cost  0; with a thin arbiter, 1 round trip if the other child lacks the object. May suspend.
  bool has_quorum(const Call& caller, const InodePtr& inode, ChildSet having, ChildSet lacking);
  /// Adds to a lookup's xdata what assess() needs.
  void request(Dict& xdata) const;
  ReplicaState read(const Lookup::Reply& reply) const;
  /// As above, for the answer of `child`. A child that has not answered counts as down, even if it
  /// has returned since.
  ReplicaState read(const Answers<Lookup>& answers, std::size_t child) const;
  /// Caches an assessment. `asked_at` is epoch() from before the children were asked.
  void learn(Inode& inode, const ReplicaStates& seen, std::uint64_t asked_at);
  void learn(Inode& inode, const Readable& readable, std::uint64_t asked_at);
  /// Takes an assessment that cannot be cached, and invalidates the cache if that trusts more
  /// children.
  void doubt(Inode& inode, const Readable& readable);
  /// Regards all replicas as good until `end`, because no brick had a pending heal a moment ago.
  /// Returns false if some are known to be bad.
  bool trust_all(Inode& inode, Nanos end);
  /// Invalidates the cache, so that the children are asked before the next read.
  void forget(Inode& inode);
  /// Grows with each forget(), connect and disconnect. Answers from an earlier epoch are out of
  /// date.
  std::uint64_t epoch() const { return forgotten_ + group_.generation(); }

  /// As look(), but requires that a quorum has the object.
  /// cost  1 round trip; more while another client creates or removes it. Suspends.
  /// errors  notconn: too few children have it · stale: it is gone
  Result<ReplicaStates> look_at_quorum(const Call& caller, const InodePtr& inode);
  /// The replicas that may be read. Asks the children if the answer is not cached.
  /// cost  0, or 1 round trip after a child connected, disconnected or failed. Suspends.
  /// errors  notconn: no quorum, or only the arbiter answers · stale: the object is gone
  Result<Readable> readable(const Call& caller, const InodePtr& inode);
  /// The readable replicas for `type` that are up; never empty (io: split brain). If none is good,
  /// good_for() waits for a heal, so a caller that holds locks must use good_now().
  Result<ChildSet> good_for(ChangeType type, const Call& caller, const InodePtr& inode);
  Result<ChildSet> good_now(ChangeType type, const Call& caller, const InodePtr& inode);
  /// Heals an object that has no good replica. Returns false if that did not help. Suspends.
  std::function<bool(ChangeType, const Call&, const InodePtr&)> heal_first;
  /// Heals a name, or the names of an object, that too few children have, so that its directory
  /// decides whether it is gone. Returns whether a quorum has it afterwards, whichever process has
  /// healed it. The caller holds no lock. Suspends.
  std::function<bool(const Call&, const Loc&)> heal_if_missing;
  /// Called for each child that reports to look() that its heal index is not empty.
  std::function<void(std::size_t)> on_pending_heal = [](std::size_t) {};
  /// Asks the children about the inode. cost  1 round trip. Suspends. errors  the children's
  Result<ReplicaStates> look(const Call& caller, const InodePtr& inode, const Dict& more = {});

  /// To be called before a change or sync of the object: see blame_unverified(). Returns the
  /// children whose replicas are not good for `type` when it had to blame some, and the empty set
  /// otherwise.
  /// cost  0 once it is known that no blame is missing. Suspends.
  /// errors  as blame_unverified()
  Result<ChildSet> distrust_unverified(ChangeType type, const Call& caller, const InodePtr& inode);

  /// Whether a quorum lacks the object, so that the other children have merely missed its removal.
  /// Waits for a removal that is under way.
  /// cost  1 round trip; up to 200 ms while some lack it. Suspends.
  bool is_gone(const Call& caller, const InodePtr& inode);

  /// Chooses the child to read from; `good` is not empty.
  std::size_t choose(ChildSet good, const Gfid& gfid, bool is_dir) const;

 private:
  Result<Void> adopt_sole_holder(Inode& file, std::size_t holder);
  bool is_whole(const Readable& readable) const;

  Group& group_;
  std::uint64_t forgotten_ = 0;
  Nanos doubted_at_ = Nanos::min();
};

/// The hash of read-hash-mode 1 and 2, which is the same as GlusterFS's.
std::uint32_t read_hash(const Gfid& gfid);

}  // namespace ashlar::replicate
