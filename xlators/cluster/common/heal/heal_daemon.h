// The self-heal daemon's crawler, and the interface through which it heals objects.
#pragma once

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <set>

#include "protocol/bitrot.h"
#include "protocol/heal.h"
#include "protocol/qos/pacer.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/heal/backlog.h"
#include "xlators/cluster/common/heal/large_files.h"
#include "xlators/cluster/common/heal/waiting_objects.h"

namespace ashlar::cluster {

class BrickVerification;

/// The outcome of a heal, from best to worst.
enum class Healed : std::uint8_t {
  clean,  ///< Nothing needed heal.
  healed,
  incomplete,  ///< Work is left: a child is down, another healer is active, or an error occurred.
  split_brain,
};
/// The worse of two.
inline Healed worse(Healed a, Healed b) { return std::max(a, b); }

/// The heal operations of replicate or disperse that the daemon calls. All but heal_policy() and
/// zeros() may suspend.
class HealWork {
 public:
  struct Policy {
    bool is_enabled = true;
    std::int64_t timeout_s = 600;  ///< The interval between periodic sweeps.
    std::size_t threads = 1;       ///< Concurrent heals for each child.
    std::size_t children_min = 2;  ///< The number of children that must be up.
    std::string node_uuid;
    /// Each sweep heals the root first, because no index lists a replaced brick.
    bool begins_at_root = false;
    bool repairs_damage = false;  ///< The bricks keep checksums, and list their bad blocks.
    ChildSet without_data = {};   ///< The arbiters.
  };
  virtual Policy heal_policy() const = 0;
  /// Examines the object without locks.
  /// cost  1 round trip
  virtual Result<HealEstimate> estimate(const Call& call, const InodePtr& inode) = 0;
  /// Heals everything that the object needs.
  virtual Result<Healed> heal_object(const Call& call, const InodePtr& inode) = 0;
  /// As heal_object(), but it may save the first look at an object that has been examined.
  virtual Result<Healed> heal_examined(const Call& call, const InodePtr& inode,
                                       const HealEstimate&) {
    return heal_object(call, inode);
  }
  /// Creates empty copies of a deleted file on the children that lack it, if the others can fill
  /// them. A call with deleted_files::reaching_flag then heals it like any other file.
  /// errors  nodata: no heal can restore the file any more · the children's
  virtual Result<Void> restore_deleted(const Call& call, const InodePtr& inode) = 0;
  virtual Result<Healed> heal_entry_of(const Call& call, const InodePtr& directory,
                                       const std::string& entry) = 0;
  /// As heal_entry_of(), in a crawl of the tree. It also takes in a directory that has no gfid yet.
  virtual Result<Healed> take_in_entry(const Call& call, const InodePtr& directory,
                                       const std::string& entry) {
    return heal_entry_of(call, directory, entry);
  }
  /// Called with all children up, for each object that changed since the last checkpoint of an
  /// unverified brick (see recovery_keys). On success the object's ordinary heal xattrs and
  /// index entries cover whatever that brick may have lost, so the brick can be declared verified.
  /// An object that no longer exists is a success. After an error the daemon retries later.
  virtual Result<Void> verify_object(const Call&, const InodePtr&) { return Void{}; }
  /// Rewrites whole blocks of the child's file, which it has listed as bad, from the other
  /// children. Does nothing if the child is behind. errors  io: they cannot supply the data
  virtual Result<Void> repair_range(const Call&, const InodePtr&, std::size_t /*child*/,
                                    std::uint64_t /*offset*/, std::uint32_t /*bytes*/) {
    return fail(Errno::opnotsupp);
  }
  /// Compares unconfirmed blocks between the children, rewrites those that are wrong, and tells the
  /// bricks the right checksums. With `is_whole_file`, it is a step in the comparison of a file
  /// whose checksums were computed, and a block about which the bricks cannot agree becomes bad.
  /// errors  again: the file needs heal first, or a child that could decide is down
  virtual Result<Void> confirm_range(const Call&, const InodePtr&, bitrot::Blocks,
                                     bool /*is_whole_file*/) {
    return fail(Errno::opnotsupp);
  }
  /// An xattrop that adds zero. A brick that then finds all counters zero drops the index entry.
  virtual Xattrop zeros(const InodePtr& inode) const = 0;
  /// Called after a sweep that healed nothing. Returns the number of objects removed.
  virtual Result<std::size_t> clean_up(Call&) { return std::size_t{0}; }

  /// A heal asks this between its steps, and ends if it is true. Heals must not be canceled within
  /// a step: a write that is abandoned could reach its brick after the unlock.
  bool is_stopping() const {
    return this_fiber::stopping() || (lifetime && lifetime->is_closing());
  }

  const Nursery* lifetime = nullptr;  ///< The translator's. HealDaemon sets it, in clients too.
  /// A heal calls this between its steps, while it holds no lock that clients need, with the number
  /// of bytes that it has dealt with since the last call. The daemon sets it. May suspend.
  std::function<void(const Inode&, std::uint64_t bytes)> between_steps = [](const Inode&,
                                                                            std::uint64_t) {};
  struct Created {
    Iatt stat;
    std::optional<HealEstimate> estimate = {};  ///< If the heal of the name has shown it.
  };
  /// A heal calls this when it has created an entry of `directory` on a brick. The daemon sets it.
  std::function<void(const Gfid& directory, const Created&)> on_created = [](auto&&...) {};

 protected:
  ~HealWork() = default;
};

/// Returns the first error, but for those of bricks that do not know the request because they run
/// GlusterFS or the previous release.
Result<Void> evaluate_confirmations(const Answers<Ipc>& answers);

/// Drives heal for one group in the self-heal daemon. For each child on this node, it heals the
/// objects in the brick's index when a child comes up, and every heal-timeout seconds. On command
/// it crawls the child's whole tree. See docs/internals/self-heal.md.
class HealDaemon {
 public:
  HealDaemon(ChildGroup& group, HealWork& work, Nursery& nursery)
      : group_(group), work_(work), nursery_(nursery) {
    work.lifetime = &nursery;
  }

  struct Counts {
    std::uint64_t crawls = 0, healed = 0, failed = 0, split_brain = 0;
  };

  /// Starts six fibers for each child, and one that verifies bricks after an unclean stop.
  void start();
  /// Starts an index sweep, because a child came up or an operator asked for one.
  void wake();
  /// Starts an index sweep if the daemon has been switched on or its interval has changed.
  void follow_policy(const HealWork::Policy& before);
  /// Starts a full crawl.
  void wake_fully();
  /// Heals the objects in the child's index, once. Returns the number of objects healed. It does
  /// not wait for LargeFiles. Suspends.
  /// errors  the child's
  Result<std::size_t> sweep(std::size_t child);
  /// Walks the whole tree through the child, healing names and objects. Suspends.
  /// errors  the child's
  Result<std::size_t> crawl_everything(std::size_t child);
  /// Answers a request that glusterd sends as a getxattr on the root, see heal_names::of_daemon.
  /// errors  opnotsupp: unknown request
  Result<DictReply> answer(std::string_view wanted);
  /// The totals of all finished crawls.
  const Counts& counts() const { return counts_; }
  /// The most recent crawls of the child, oldest first.
  const std::list<HealCrawl>& crawls(std::size_t child) const { return crawls_[child]; }

 private:
  static constexpr std::size_t crawls_kept = 50;

  struct RunningHeal {
    HealEstimate estimate = {};
    ChildSet up = {};  ///< When the heal began.
    std::uint64_t copied_bytes = 0;
    bool is_deleted = false;
    /// If they are set, they follow HealWork::on_created and HealWork::between_steps.
    std::function<void(const HealWork::Created&)> on_created = {};
    std::function<void()> on_step = {};
  };

  Result<Healed> heal_paced(const InodePtr& inode, RunningHeal heal);
  void between_steps(const Inode& inode, std::uint64_t bytes);
  void yield_to_clients();
  void clear_index_entries(const InodePtr& inode, bool is_deleted);
  Result<DictReply> report_progress();
  void sweep_when_woken(std::size_t child);
  void verify_when_woken();
  Result<Void> verify_bricks(BrickVerification& verification);
  void renew_counts();
  void crawl_when_asked(std::size_t child);
  void heal_trash_when_due(std::size_t child);
  Result<Void> heal_trash(std::size_t child);
  HealCrawl& begin(std::size_t child, bool is_full);
  void finish(std::size_t child, HealCrawl& crawl);
  Result<Void> heal_index(std::size_t child, HealCrawl& crawl);
  Result<Void> heal_tree(std::size_t child, const InodePtr& top, HealCrawl& crawl);
  void heal_in_tree(std::size_t child, const InodePtr& inode, HealCrawl& crawl);
  bool is_local(std::size_t child);
  std::size_t clean_up();
  void record_outcome(const Gfid& gfid, const Result<Healed>& outcome, HealCrawl& crawl);
  void record_late_outcome(std::size_t child, const Gfid& gfid, const Result<Healed>& outcome);
  void add_to_counts(const HealCrawl& crawl);
  bool may_run(std::size_t child) const;
  static Call daemon_call();
  /// Calls `work` for each item on a fiber of its own, by default with the concurrency that the
  /// policy allows. Stops early when may_run() turns false.
  template <class Things, class Work>
  void for_each_parallel(std::size_t child, Things& things, Work work, std::size_t at_once = 0) {
    Semaphore slots(std::max<std::size_t>({work_.heal_policy().threads, at_once, 1}));
    Nursery fibers;
    for (auto& thing : things) {
      if (slots.acquire() == Wake::canceled || !may_run(child)) break;
      fibers.spawn([&] {
        work(thing);
        slots.release();
      });
    }
    fibers.join();
  }

  // damage_repair.cc
  using ListedWork = Result<Void> (HealDaemon::*)(std::size_t, const Gfid&,
                                                  const std::vector<bitrot::Blocks>&);
  void work_on_list(std::size_t child, KeyName list, ListedWork work, std::string_view failure);
  void repair_when_damaged(std::size_t child);
  void confirm_when_listed(std::size_t child);
  Result<Void> repair_file(std::size_t child, const Gfid& gfid,
                           const std::vector<bitrot::Blocks>& ranges);

  // confirmation.cc
  Result<Void> confirm_listed(std::size_t child, const Gfid& gfid,
                              const std::vector<bitrot::Blocks>& ranges);
  Result<Void> confirm_window(const InodePtr& inode, std::uint64_t first, std::uint64_t end,
                              bool is_whole_file);
  Result<Void> confirm_whole_file(std::size_t child, const InodePtr& inode);

  // large_files.cc
  bool hand_over(const LargeFile& file);
  void begin_large_heals();
  void heal_large_file(const LargeFile& file);

  // lost_names.cc
  void compare_names_when_scrubbed(std::size_t child);
  Result<Void> compare_tree(std::size_t child);
  Result<Void> restore_names(const InodePtr& directory);

  // heal_index.cc
  class Sweep;

  ChildGroup& group_;
  HealWork& work_;
  Nursery& nursery_;
  bool is_cleaning_ = false;
  Mutex sweeping_, walking_;
  std::uint64_t wakes_ = 0, full_wakes_ = 0;
  std::uint64_t own_wakes_ = 0;  ///< The sweeps that the heals of large files have asked for.
  std::array<bool, children_max> is_trash_due_{};
  Condition woken_, slot_freed_;
  Counts counts_;
  qos::Pacer pacer_ = qos::Pacer::below(group_.xlator());
  Backlog backlog_;  ///< Of the running sweep, or what the last one has left.
  LargeFiles large_files_;
  bool has_healed_large_file_ = false;  ///< Since the queue was last empty.
  std::map<Gfid, RunningHeal> running_;
  std::array<WaitingObjects, children_max> waiting_;
  int fruitless_restarts_ = 0;  ///< Sweeps in a row that gave way to a new one before any heal.
  bool has_local_child_ = false;
  std::array<std::list<HealCrawl>, children_max> crawls_;
};

}  // namespace ashlar::cluster
