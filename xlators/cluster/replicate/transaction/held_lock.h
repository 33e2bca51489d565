#pragma once

#include <memory>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "xlators/cluster/common/lock/eager_lock_table.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

class GoodReplicas;

/// Names that may be in a directory which nobody else changes meanwhile.
class KnownNames {
 public:
  void add(const std::vector<std::string>& names) {
    if (!is_too_large_) names_.insert(names.begin(), names.end());
  }
  /// All that were there.
  void complete(const std::vector<DirEntry>& entries) {
    for (const DirEntry& entry : entries) names_.insert(entry.name);
    is_complete_ = true;
  }
  void give_up() {
    is_too_large_ = true;
    names_.clear();
  }
  bool lack(const std::string& name) const { return is_complete_ && !names_.contains(name); }
  /// A name was looked for in vain. True once, when that has happened so often that listing them all pays.
  bool count_miss() { return ++misses_ == misses_until_listed; }

 private:
  static constexpr int misses_until_listed = 8;
  std::unordered_set<std::string> names_;
  int misses_ = 0;
  bool is_complete_ = false, is_too_large_ = false;
};

/// The time for which this client has something of an inode for itself: locks it, marks on the
/// bricks that changes are under way, lets changes through, takes the mark away, unlocks. One
/// change may have a tenure of its own; with eager locks many share one, and what is done before
/// and after them is done once.
///
/// Promise  a member that may lack a change is blamed on enough others before fail() returns.
///          A mark goes only when every member has every change, on disk where that is asked for.
class HeldLock : public SharedLock {
 public:
  struct Plan {
    bool is_eager = false;  ///< Kept for further changes.
    bool gives_up = false;  ///< When somebody else has the lock, instead of waiting.
  };
  HeldLock(Group& group, GoodReplicas& replicas, BrickLock lock, Plan plan);

  // --- In this order ----------------------------------------------------------------------------

  /// Locks, and marks data dirty where the bricks are ours. cost  1 round trip, with contention more. Suspends.
  /// errors  again: somebody has it (gives_up) · notconn: too few children have it · stale: the object is gone · the bricks'
  Result<Void> begin();
  /// The same for a file that `op` makes: asks for it all there. The bricks must know how, see ChildGroup::Child::joins.
  /// cost  none
  void request_with_create(Create& op);
  /// What came of it. Where not every child is a member, end() is due. cost  none
  void adopt_created(const Answers<Create>& answers);
  /// Marks what must be marked before a change; `names` of the directory for the brick's index of
  /// changed names. True when these are noted there: while nobody is away they are not.
  /// cost  0, or 1 round trip where there is no mark yet and one is due; 2 when a child is away.
  /// Suspends.
  /// errors  notconn: too few children are left · stale: the object is gone · io: none of them is good
  Result<bool> pre_op(const std::vector<std::string>& names);
  /// Whether a change of somebody else was cut short here, so that copies may differ that nobody blames.
  /// cost  0, or 1 round trip the first time. Suspends.
  bool finds_doubt();
  /// Notes the names of a change that somebody lacks, should pre_op() not have done so.
  /// cost  1 round trip for each where names are noted. Suspends. errors  notconn: as fail()
  Result<Void> record_names(const std::vector<std::string>& names);
  /// These lack a change that others have: blames them on all others, until enough have the blame.
  /// cost  1 round trip. Suspends. errors  notconn: too few are left; then nothing is sure
  Result<Void> fail(ChildSet children);
  /// As fail(), but whoever looks after another inode blames them there.
  void exclude(ChildSet children);
  /// These children were blamed after the counters were read with the lock. They take part in
  /// changes, but their copies are not good.
  void distrust(ChildSet children);
  /// Nobody knows which children have the change: the mark stays, and is made if there is none.
  /// cost  0 or 1 round trip. Suspends.
  void leave_in_doubt();
  /// Syncs, takes the mark away, unlocks. cost  1 to 3 round trips. Suspends.
  void end();

  // --- What is known ----------------------------------------------------------------------------

  ChangeType type() const { return lock_.extent.type; }
  const BrickLock& lock() const { return lock_; }
  bool is_eager() const { return plan_.is_eager; }
  /// Those that still hold the lock and have every change so far.
  ChildSet members() const;
  /// Somebody takes no part, or no more, and the others do not know.
  bool has_unblamed() const { return !(group_.all() - members() - blamed_).empty(); }
  /// Members whom no counter blamed, where the counters were asked.
  std::optional<ChildSet> good() const { return good_; }
  Nanos began_at() const { return began_at_; }

  /// Some child made a change.
  void record_change() { has_changes_ = true; }
  bool has_changes() const { return has_changes_; }
  /// What was written is not on disk yet; `fd` is needed to sync it.
  void set_unsynced(const FdPtr& fd);
  void set_synced() { is_unsynced_ = false; }

  KnownNames known_names;  ///< Of a directory that is locked as a whole.

 private:
  void prepare_request();
  bool needs_pre_op() const;
  bool indexes_names() const;
  Result<Void> check_quorum() const;
  Result<Void> check_there(ChildSet lacking) const;
  Result<Void> check_pre_op(const Answers<Xattrop>& answers) const;
  Result<Void> check_good() const;
  Answers<Xattrop> xattrop(ChildSet targets, const Dict& counters, const Dict& xdata,
                           bool is_last = false);
  ChildSet add_names(ChildSet targets, std::span<const std::string> names);
  Result<Void> blame_outsiders();
  void sync();
  void record_refusals(const Answers<Xattrop>& answers);
  void post_op();
  void learn(const Answers<Xattrop>& answers, std::uint32_t own_dirty);
  void apply_new_blame(const Answers<Xattrop>& answers);

  Group& group_;
  GoodReplicas& replicas_;
  const Plan plan_;
  Sessions sessions_{};
  ChildSet locked_;
  ChildSet failed_;
  ChildSet refusing_;  // could not change their counters because of `refusal_`, a disk error
  Error refusal_;
  Nanos began_at_{0};

  Answers<Xattrop> pre_op_replies_;  // until pre_op() has learned from them
  Mutex xattrop_mutex_;              // one xattrop that others must wait for at a time
  ChildSet dirty_on_;                // have the dirty mark
  ChildSet blamed_;                  // are blamed since this tenure began
  ChildSet absent_;  // of these, those blamed before any change, as they took no part
  std::vector<std::string> names_;  // in the bricks' index of changed names
  std::optional<ChildSet> good_;
  ChildSet distrusted_;
  bool had_pending_ = false;  // a counter blamed somebody when this tenure looked first
  bool has_found_doubt_ = false;
  bool has_changes_ = false;
  bool is_in_doubt_ = false;
  bool is_unsynced_ = false;
};

using HeldLockPtr = std::shared_ptr<HeldLock>;

}  // namespace ashlar::replicate
