#pragma once

#include <functional>
#include <vector>

#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {

/// What one child says of an object.
struct ReplicaState {
  Iatt stat;
  Witness witness;
  bool is_bad = false;  ///< The brick knows that its copy is damaged.
  /// Set when the brick may have lost changes after this time, see unverified.h.
  std::optional<std::int64_t> unverified_since;
  ChildSet down;  ///< The children that could not be asked when this one answered.
};
/// By child; empty where there was no answer.
using ReplicaStates = std::vector<std::optional<ReplicaState>>;

/// Who is good to read from, by what was seen. source  `spec/cluster.md` §3.5
Readable assess(const ReplicaStates& seen, ChildSet arbiters);
/// Children that were seen.
ChildSet answered(const ReplicaStates& seen);
Witnesses witnesses_of(const ReplicaStates& seen);
/// As find_direction(), for all children of the group.
std::optional<Direction> direction_of(const Group& group, const Witnesses& witnesses,
                                      ChangeType type);

/// Knows which children have good copies of what, and chooses whom to read from.
class GoodReplicas {
 public:
  explicit GoodReplicas(Group& group) : group_(group) {}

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

  /// Whether all copies of the directory can be used although each is blamed, see InodeState::merged_in.
  bool is_merged(Inode& directory) const {
    return state(directory).merged_in == group_.generation();
  }

  /// Adds to a lookup's xdata what assess() needs.
  void request(Dict& xdata) const;
  ReplicaState read(const Lookup::Reply& reply) const;
  /// Notes what was seen; `asked_at` is epoch() from before the children were asked.
  void learn(Inode& inode, const ReplicaStates& seen, std::uint64_t asked_at);
  void learn(Inode& inode, const Readable& readable, std::uint64_t asked_at);
  /// For an assessment that cannot be kept: forgets what is known if that trusts more children.
  void doubt(Inode& inode, const Readable& readable);
  /// No brick blamed another a moment ago: all copies are taken for good until `end`. False when it is known that some
  /// are not.
  bool trust_all(Inode& inode, Nanos end);
  /// A child may be behind from now on: the children are asked before the next read.
  void forget(Inode& inode);
  /// Grows with each forget() and each coming and going: what was asked before is old then.
  std::uint64_t epoch() const { return forgotten_ + group_.generation(); }

  /// As look(), with a quorum among those that have it. cost  1 round trip; more while another client makes or removes it.
  /// Suspends. errors  notconn: too few have it · stale: it is gone
  Result<ReplicaStates> look_at_quorum(const Call& caller, const InodePtr& inode);
  /// Who is good for reading; asks the children when it is not known.
  /// cost  0, or 1 round trip after a child came, went or failed. Suspends.
  /// errors  io: split brain · notconn: too few children, or only the arbiter is good · stale: it is gone
  Result<Readable> readable(const Call& caller, const InodePtr& inode);
  /// As readable(); never empty. Where heal can find out who is right, that is awaited: not for callers that have locks.
  Result<ChildSet> good_for(ChangeType type, const Call& caller, const InodePtr& inode);
  Result<ChildSet> good_now(ChangeType type, const Call& caller, const InodePtr& inode);
  /// Heals an object of which no copy is good; false when that is of no use. Suspends.
  std::function<bool(ChangeType, const Call&, const InodePtr&)> heal_first;
  /// Asks the children about the inode. cost  1 round trip. Suspends. errors  the children's
  Result<ReplicaStates> look(const Call& caller, const InodePtr& inode, const Dict& more = {});

  /// To be called before a change or sync of the object: see blame_unverified(). Returns the children whose
  /// replicas are not good for `type` when it had to blame some, and the empty set otherwise.
  /// cost  0 once it is known that no blame is missing. Suspends. errors  as blame_unverified()
  Result<ChildSet> distrust_unverified(ChangeType type, const Call& caller, const InodePtr& inode);

  /// So many children lack it that the others are those that have not heard of its end. Where a removal is under way, that is
  /// awaited. cost  1 round trip; up to 200 ms while some lack it. Suspends.
  bool is_gone(const Call& caller, const InodePtr& inode);

  /// The child to read from; `good` is not empty. source  `spec/cluster.md` §3.7
  std::size_t choose(ChildSet good, const Gfid& gfid, bool is_dir) const;

 private:
  Group& group_;
  std::uint64_t forgotten_ = 0;
};

/// The hash that read-hash-mode 1 and 2 are defined by.
std::uint32_t read_hash(const Gfid& gfid);

}  // namespace ashlar::replicate
