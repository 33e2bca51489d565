// Self-heal for replicated volumes.
#pragma once

#include <functional>
#include <set>
#include <span>

#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/replicate/block_vote.h"
#include "xlators/cluster/replicate/faults.h"
#include "xlators/cluster/replicate/heal/name/locked_name.h"

namespace ashlar::replicate {

/// A symbolic link, device or pipe. It has no data, but can be blamed for data while one replica is
/// still its linkto file. The heal of its metadata clears that blame.
inline bool is_special(const Iatt& stat) { return !stat.is_regular() && !stat.is_dir(); }

/// The kinds of heal that an object needs.
struct Needs {
  bool data = false, metadata = false, entry = false;
  bool any() const { return data || metadata || entry; }
};

/// Makes replicas equal, as their changelogs direct. Clients and the self-heal daemon use it.
///
/// While children are down, the others are healed if Quorum::may_heal() permits; GlusterFS waits
/// for all. These rules make that safe (see also docs/internals/self-heal.md):
/// - Every acknowledged change is on a quorum. A replica that lacks one is therefore blamed by a
///   present child, and is no source (find_direction_among). If all are blamed, heal waits.
/// - Only the source may know what an absent child lacks. So all present children blame that child
///   before heal withdraws any blame (blame_absent). They also do if a dirty xattr shows that it
///   may have more than the others.
/// - The absent child may return after the source has failed, and meet a half-written replica. Such
///   a replica blames itself until it is complete.
/// - A file that heal removes may carry the last reachable blame of other replicas. It is kept as
///   an anonymous inode until all children are up.
/// - A minority must not decide. Split brains, names with different objects and operators' requests
///   wait for all children.
/// - Heal can be interrupted after any step, and the child that it was changing may then be the
///   only source. So it replaces a file in one step, and gives a file its other name before it
///   takes the last one.
/// - The absent child may still blame a child that was healed without it. When it returns, heal
///   finds equal replicas and clears that blame.
class Healer final : public HealWork, private HealSteps {
 public:
  explicit Healer(Engine& engine) : HealSteps(engine) {}

  /// Whether enough children are up for the heals that do not need all of them.
  bool can_begin() const { return !present({}).empty(); }
  /// Heals everything that the object needs.
  /// cost  1 round trip if it needs nothing. Suspends. errors  the children's
  Result<Healed> heal(const Call& caller, const InodePtr& inode, const HealRequest& request = {});
  Result<Healed> heal_data(const Call& caller, const InodePtr& inode,
                           const HealRequest& request = {});
  Result<Healed> heal_metadata(const Call& caller, const InodePtr& inode,
                               const HealRequest& request = {});
  Result<Healed> heal_entries(const Call& caller, const InodePtr& directory);
  /// Creates, removes or replaces one name on the children where it is wrong. Suspends.
  /// errors  a child's
  Result<Healed> heal_name(const Call& caller, const InodePtr& parent, const std::string& entry,
                           const HealRequest& request = {});
  /// Blames the children on which the name does not lead to `gfid`, including those that are down.
  /// A null `gfid` stands for a missing name.
  /// cost  1 round trip if all children agree, else 7. Suspends.
  /// errors  notconn: the other children are no quorum, or none of them is a source
  Result<Void> settle_name(const Call& caller, const Loc& name, const Gfid& gfid);
  /// Makes the blocks equal on the `rivals` (see Readable), and blames those that are down.
  /// cost  1 round trip if they are equal, else about 10. Suspends. errors  the children's
  Result<Void> settle_range(const Call& caller, const InodePtr& inode, ChildSet rivals,
                            bitrot::Blocks blocks);
  /// Heals the paths to an object that is known only by its gfid and that some children lack. The
  /// child `having` supplies the paths. This keeps open files usable when a volume gets more
  /// replicas. Returns the number of its names that other children may have missed and cannot get
  /// yet.
  /// cost  2 round trips, and for each directory on the path 1, or as heal_name(). Suspends.
  std::uint32_t heal_paths(const Call& caller, const InodePtr& object, std::size_t having);
  /// Finds the heals that the object needs, and changes nothing.
  /// cost  1 round trip. Suspends.
  Result<Needs> inspect(const Call& caller, const InodePtr& inode);
  /// Blame counts only if it is against one of `whom`.
  Needs needs(const ReplicaStates& seen, ChildSet whom) const;
  /// For heal info: "no-heal", "heal", "possibly-healing", "split-brain", with "-pending" or not.
  /// cost  1 round trip. Suspends.
  Result<std::string> describe_state(const Call& caller, const InodePtr& inode);

  // For the heal daemon.
  Policy heal_policy() const override;
  Result<HealEstimate> estimate(const Call& caller, const InodePtr& inode) override;
  Result<Healed> heal_object(const Call& call, const InodePtr& inode) override;
  Result<Healed> heal_examined(const Call& call, const InodePtr& inode,
                               const HealEstimate& estimate) override;
  Result<Void> restore_deleted(const Call& caller, const InodePtr& inode) override;
  Result<Healed> heal_entry_of(const Call& call, const InodePtr& directory,
                               const std::string& entry) override {
    return heal_name(call, directory, entry);
  }
  Result<Healed> take_in_entry(const Call& call, const InodePtr& directory,
                               const std::string& entry) override {
    return heal_name(call, directory, entry, {.child = {}, .takes_in_directory = true});
  }
  Result<Void> verify_object(const Call& caller, const InodePtr& inode) override;
  Result<Void> repair_range(const Call& caller, const InodePtr& inode, std::size_t child,
                            std::uint64_t offset, std::uint32_t bytes) override;
  Result<Void> confirm_range(const Call& caller, const InodePtr& inode, bitrot::Blocks blocks,
                             bool is_whole_file) override;
  Xattrop zeros(const InodePtr& inode) const override;
  Result<std::size_t> clean_up(Call& caller) override {
    Call call = own_call(caller);
    return anonymous_.clean(call);
  }

 private:
  /// The source and the sinks of a heal.
  struct Plan {
    ChildSet present;
    std::size_t source = 0;
    ChildSet sources, sinks;
    ChildSet healed;  ///< The sinks that have not failed so far.
  };

  /// A byte range of a file.
  struct Part {
    std::uint64_t offset = 0;
    std::uint32_t size = 0;
  };

  // healer.cc
  Result<Void> blame_absent(Call& call, const InodePtr& inode, ChangeType type, Witnesses& before,
                            ChildSet torn);
  ChildSet make_durable(Call& call, const InodePtr& inode, std::uint32_t type, ChildSet children);
  ChildSet absent_and_unblamed(const ReplicaStates& seen) const;
  enum class Source : std::uint8_t { intact, damaged_but_last, unusable };
  Source verify_source(Call& call, const InodePtr& inode, std::size_t source, ChildSet good,
                       const ReplicaStates& seen);
  ChildSet keep_dirty(Call& call, const InodePtr& inode, ChildSet sinks);
  Inspection look_and_blame_damaged(Call& call, const InodePtr& inode, ChildSet present);
  using Words = std::initializer_list<ChangeType>;
  using Update = std::function<Result<DictReply>(std::size_t child, const Dict& counters)>;
  Result<Void> undo(Call& call, const InodePtr& inode, Words words, const Witnesses& before,
                    ChildSet unhealed, const Update& update = {});
  Result<Void> make_source(Call& call, const InodePtr& inode, ChangeType type, std::size_t source,
                           const Witnesses& before, ChildSet spared = {});

  /// Posts AFR_SPLIT_BRAIN, in the self-heal daemon only. `type` is "data" or "metadata".
  void post_split_brain(const Inode& inode, const char* type) const;

  // small_file.cc
  struct SmallFilePlan;
  std::optional<Healed> heal_small_file(const Call& caller, const InodePtr& inode, ChildSet present,
                                        const HealEstimate& estimate);
  struct SmallFileLocks;
  std::optional<Inspection> lock_and_look(Call& call, SmallFileLocks& locks, ChildSet present,
                                          const HealEstimate& estimate);
  std::optional<Payload> read_small_file(Call& call, const FdPtr& fd, const Lookup::Reply& found,
                                         std::size_t source);
  std::optional<SmallFilePlan> plan_small_file(const Inspection& found) const;
  ChildSet copy_small_file(Call& call, const InodePtr& inode, const Inspection& found,
                           const SmallFilePlan& plan);

  // data.cc
  struct DataPlan;
  std::optional<DataPlan> plan_data(Call& call, const InodePtr& inode, ChildSet present,
                                    const HealRequest& request, Healed& outcome);
  bool commit_source(Call& call, const InodePtr& inode, std::size_t winner, DataPlan& plan);
  void choose_data_source(DataPlan& plan) const;
  Result<Ftruncate::Reply> truncate_sink(Call& call, const FdPtr& fd, DataPlan& plan,
                                         std::size_t sink);
  Result<Void> truncate_sinks(Call& call, const FdPtr& fd, DataPlan& plan);
  Result<Void> extend_peers(Call& call, const FdPtr& fd, DataPlan& plan);
  Result<Healed> fill_sinks(Call& call, const FdPtr& fd, DataPlan& plan, BrickLock& lock);
  Result<Void> copy_data(Call& call, const FdPtr& fd, DataPlan& plan);
  ChildSet still_good(Call& call, const FdPtr& fd, const DataPlan& plan);
  Result<Payload> read_good(Call& call, const FdPtr& fd, const DataPlan& plan, Part part);
  Result<Void> copy_block(Call& call, const FdPtr& fd, DataPlan& plan, Part block);
  std::vector<Part> parts_that_differ(Call& call, const FdPtr& fd, DataPlan& plan, Part block);
  static std::vector<Part> chunks_that_differ(std::string_view right,
                                              std::span<const std::string_view> sums,
                                              const DataPlan& plan, Part block);
  Result<Void> copy_part(Call& call, const FdPtr& fd, DataPlan& plan, Part part);
  Result<Healed> heal_data_of(Call& call, const FdPtr& fd, ChildSet present,
                              const HealRequest& request);

  // unreadable.cc
  struct Repair;
  Result<Healed> repair_unreadable(Call& call, const FdPtr& fd, ChildSet present);
  ChildSet suspects(Call& call, const FdPtr& fd, ChildSet replicas, Part block);
  Result<Void> repair_block(Call& call, const FdPtr& fd, Repair& repair, ChildSet suspects,
                            Part block);
  Result<Void> find_unreadable(Call& call, const FdPtr& fd, std::size_t child, Part part,
                               std::vector<Part>& found);
  Result<Payload> read_from_any(Call& call, const FdPtr& fd, ChildSet replicas, Part part,
                                ChildSet* outvoted = nullptr);
  bool restore_from_stale(Call& call, const FdPtr& fd, std::size_t child, ChildSet others,
                          Part part);
  static std::pair<Part, Part> halves_of(Part part);

  // unconfirmed.cc
  Result<Void> confirm_locked(Call& call, const FdPtr& fd, ChildSet present, bitrot::Blocks blocks,
                              bool is_whole_file);
  Result<Void> rewrite_differing(Call& call, const FdPtr& fd, std::size_t child,
                                 const BlockVote& vote, const Lookup::Reply& before);

  // interrupted_write.cc
  Result<Void> settle_locked(Call& call, const FdPtr& fd, ChildSet present, bitrot::Blocks blocks);

  // metadata.cc
  std::optional<Plan> plan_metadata(Call& call, const InodePtr& inode, Inspection& inspection,
                                    const HealRequest& request, Healed& outcome);
  ChildSet outdated(const ReplicaStates& seen, const Plan& plan) const;

  // directory.cc
  struct EntryPlan;
  std::optional<EntryPlan> plan_entries(Call& call, const InodePtr& directory, ChildSet present,
                                        Healed& outcome);
  Result<Void> crawl(Call& call, const InodePtr& directory, EntryPlan& plan, std::size_t child,
                     Healed& outcome);
  Result<Healed> heal_batch(Call& call, const InodePtr& directory,
                            std::span<const std::string> names, ChildSet present,
                            const std::function<void(const std::string&)>& when_healed);
  void clear_name_index(const Call& caller, const InodePtr& directory);
  void purge_name_index(Call& call, const InodePtr& directory, ChildSet present);

  // name_recovery.cc
  class Recovery;
  Result<Void> recover_name(Call& call, const Loc& place, ChildSet present);
  Result<Void> recover_directory(Call& call, const InodePtr& directory, ChildSet present);
  Result<Void> recover_and_merge_names(Call& call, const InodePtr& directory);

  // paths.cc
  Result<bool> heal_path(const Call& caller, std::size_t having, std::string_view path,
                         const HealRequest& request);
  Result<std::vector<std::string>> paths_on(const Call& caller, const InodePtr& object,
                                            std::size_t child);
  Result<Void> heal_names_of(const Call& caller, const RenamedFile& renamed);
  Result<Void> heal_names_in_dirty_directories(const Call& caller, const RenamedFile& renamed);
  Result<std::set<Gfid>> dirty_directories(Call& call, ChildSet children);

  // name/heal_name.cc
  Result<Healed> lock_and_heal_name(const Call& caller, const Loc& place, ChildSet present,
                                    const HealRequest& request, Awaited awaited);
  Result<Healed> heal_name_after(const Call& caller, const RenamedFile& renamed, const Loc& place,
                                 ChildSet present, const HealRequest& request);
  Result<std::optional<Healed>> heal_locked_name(Call& call, const Loc& place,
                                                 const Inspection& found,
                                                 const Inspection& directory,
                                                 const HealRequest& request, Awaited awaited,
                                                 bool may_recover);

  /// The generation of the connections in which a brick has ignored the lock of a lookup.
  std::uint32_t lookups_lock_nothing_in_ = 0;
};

}  // namespace ashlar::replicate
