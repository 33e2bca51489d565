// The translator features/index, which lists the objects that need heal.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>

#include "core/xlator.h"
#include "index_store.h"
#include "peer_counts.h"
#include "protocol/brick/own_damage.h"
#include "protocol/keys.h"
#include "recovery.h"
#include "watchlist.h"
#include "xlators/features/index/deferred_entries.h"
#include "xlators/features/index/held_locks.h"

namespace ashlar {

/// A directory of the index as clients see it.
struct VirtualDirectory {
  IndexKind kind = IndexKind::pending;
  std::string below;  ///< As in IndexPlace.
};

/// The state of an inode whose counters were seen, or that is a virtual directory.
struct IndexedInode final : Slot {
  enum class Presence : std::uint8_t { unknown, absent, present };

  /// Serializes each xattrop together with its index update.
  Mutex mutex;
  /// Of its entries in `pending` and `dirty`.
  std::array<Presence, 2> presence{};
  std::optional<VirtualDirectory> shows;
  std::optional<std::uint32_t> deferred_slot;  ///< Its slot in DeferredEntries.
};

/// features/index: remembers on disk which objects need heal.
///
/// Place    brick graph, one child.
/// Promise  from before a counter of a watched xattr leaves zero until it is zero again, the
///          object has an entry in the index, whatever crashes. An obsolete entry may stay; heal
///          removes it. A file that is created dirty gets its entry when its client disconnects
///          or this process restarts. An object whose metadata a client had locked when the
///          previous process ended becomes dirty. Fops that touch no watched xattr pass unchanged.
///          The blame of a replica is on the disk before it is acknowledged. A brick that may have
///          lost changes reports that until it is verified; see Recovery.
/// source   docs/internals/on-disk-format.md
class Index final : public Xlator, public checkpoints::Source {
 public:
  struct Options {
    std::string base, watched64 = "trusted.ec.dirty", watched_dirty, watched_pending;
    std::string replicas;
    Seconds checkpoint_interval{60};
    std::string sync_flag;
    std::string mount_id;
    bool records_clean_stop = true;
    static constexpr auto keys = std::tuple{
        key("index-base", &Options::base, "Directory of the index"),
        key("xattrop64-watchlist", &Options::watched64,
            "Prefixes of xattrs with 64-bit counters that mean pending heal"),
        key("xattrop-dirty-watchlist", &Options::watched_dirty,
            "Prefixes of xattrs that mean an operation under way"),
        key("xattrop-pending-watchlist", &Options::watched_pending,
            "Prefixes of xattrs that mean pending heal"),
        key("ashlar.replicas", &Options::replicas, "The names of the bricks in this brick's set"),
        key("checkpoint-interval", &Options::checkpoint_interval,
            "Time between syncs of the file system; 0 turns off recovery from power loss"),
        key("sync-flag", &Options::sync_flag,
            "A file off the brick's disk that exists while a write-back error may be unrecorded"),
        key("mount-id", &Options::mount_id,
            "For tests: a word that replaces the kernel's identity of the mount"),
        key("record-clean-stop", &Options::records_clean_stop,
            "For tests: off makes every stop look as if the process had been killed"),
    };
  };
  Index(Setup setup, const Options& options);

  using Xlator::fop;
  Result<Xattrop::Reply> fop(Call& call, Xattrop& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override;
  Result<Mknod::Reply> fop(Call& call, Mknod& op) override;
  Result<Symlink::Reply> fop(Call& call, Symlink& op) override;
  Result<Inodelk::Reply> fop(Call& call, Inodelk& op) override;
  Result<Finodelk::Reply> fop(Call& call, Finodelk& op) override;
  Result<Put::Reply> fop(Call& call, Put& op) override;
  Result<Fxattrop::Reply> fop(Call& call, Fxattrop& op) override;
  Result<Fsync::Reply> fop(Call& call, Fsync& op) override;
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op) override;
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override;
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  Result<Write::Reply> fop(Call& call, Write& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;
  // virtual_directories.cc
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;

  Result<Void> init() override;
  void fini() override;
  void notify(Xlator& from, const Event& event) override;
  Result<Void> reconfigure(const OptionMap& map) override;
  void dump(StateDump& out) const override;
  bool listen_to_checkpoints(Listener listener) override {
    recovery_.set_listener(std::move(listener));
    return recovery_.is_started();
  }
  Result<Void> take_checkpoint() override { return recovery_.checkpoint_on_request(); }

 private:
  static constexpr std::string_view one_metadata_change{"\0\0\0\0\0\0\0\1\0\0\0\0", 12};
  static constexpr std::size_t pending_index = 0, dirty_index = 1;

  /// The effect of one xattrop on the index, by kind (`pending`, `dirty`).
  struct Plan {
    std::array<bool, 2> is_watched{}, is_raised{};
    std::string name_added, name_removed;
    bool purges = false, withdraws_blame = false;
    bool is_empty() const {
      return !is_watched[0] && !is_watched[1] && name_added.empty() && name_removed.empty() &&
             !purges;
    }
  };
  void apply(const Options& options);
  /// The kind of index in which a file that is created dirty belongs.
  std::size_t kind_for_new_files() const { return dirty_.empty() ? 0 : 1; }
  const Watchlist& watchlist(std::size_t kind) const { return kind == 0 ? pending_ : dirty_; }
  Result<Void> make_directories();
  Result<Void> link_deferred_entries();
  void flag_held_locks();
  void record_metadata_lock(const Gfid& gfid, const LkOwner& owner);
  template <class F>
  Result<XdataReply> pass_lock(Call& call, F& op, const InodePtr& inode);
  template <class F>
  Result<typename F::Reply> pass_creation(Call& call, F& op);
  std::string current_heal_stamp() const;
  bool index_failed_create(const Call& caller, const Gfid& gfid);
  void index_before_unlock(const InodePtr& file, const Flock& range);
  void release_deferred(IndexedInode& state);
  Plan plan_of(XattropFlags flags, const Dict& operands, const Dict& xdata) const;
  static bool reports_interruption(const Dict& operands);
  template <class F>
  Result<DictReply> pass_xattrop(Call& call, F& op, const InodePtr& inode);
  template <class F>
  Result<DictReply> track(Call& call, F& op, const InodePtr& inode);
  /// Whether the xattrop took a counter that blames a replica from zero.
  bool begins_blame(const Dict& operands, const Dict& results) const;
  Result<Void> sync_object(const InodePtr& inode);
  /// Ensures that the blame which has been withdrawn so far cannot return unnoticed. Heal would
  /// believe it, and overwrite the other replica with one that has lost its later changes. A sync
  /// rules that out for a power loss, and higher counts reveal an earlier snapshot of the disk.
  /// cost  0, or 1 commit of the journal. Suspends.
  void finalize_withdrawals();
  Result<Ipc::Reply> exchange_counts(const Ipc& op);
  /// Sends the fop down by `send`, and adds recovery_keys::unverified_since where it is asked for.
  template <class F, class Send>
  Result<typename F::Reply> with_recovery_state(F& op, Send send) {
    const bool is_asked = op.xdata.erase(recovery_keys::unverified_since);
    // The state is read before the fop too: the fop may miss the blame that replaces this state.
    std::optional<std::int64_t> since = recovery_.unverified_since();
    std::optional<Survivals> survivals = recovery_.survivals();
    Result<typename F::Reply> reply = send();
    if (!since)
      std::tie(since, survivals) = std::pair(recovery_.unverified_since(), recovery_.survivals());
    if (reply && reply->xdata.contains(disperse_keys::checkpointed_at))
      reply->xdata.set_int(disperse_keys::checkpointed_at, recovery_.stored_checkpoint_s());
    if (!is_asked || !since) return reply;
    Dict& xdata = reply ? reply->xdata : reply.error().xdata;
    xdata.set_int(recovery_keys::unverified_since, *since);
    if (survivals) xdata.set_int(recovery_keys::survivals, survivals->encode());
    xdata.set_int(recovery_keys::token, recovery_.token());
    return reply;
  }
  /// Adds the entries that must exist before the fop runs. Suspends.
  Result<Void> prepare(const Plan& plan, const Gfid& gfid, IndexedInode& state);
  /// Adds and removes entries according to the counters that the fop returned. Suspends.
  void apply_results(const Plan& plan, const Gfid& gfid, IndexedInode& state, const Dict& results);
  Result<Void> purge(const Gfid& gfid);
  Result<Void> remove_name(const Gfid& gfid, const std::string& entry);
  Result<Void> add(const Gfid& gfid, std::size_t kind, IndexedInode& state);
  /// Makes sure that there is no such entry; the caller holds the inode's mutex.
  Result<Void> remove(const Gfid& gfid, std::size_t kind, IndexedInode& state);
  /// Adds an entry as a link to the current base file, or to a new one if that is full. Suspends.
  Result<bool> link(const IndexPlace& place);

  IndexedInode& state_of(Inode& inode) { return inode.slots().get_or_make<IndexedInode>(index()); }
  /// If the request asks, adds to the reply or the error whether anything is pending heal.
  template <class F>
  Result<typename F::Reply> next_with_link_count(Call& call, F& op) {
    if (op.xdata.empty() || op.xdata.get_text(keys::link_count) != keys::xattrop_index_count.text)
      return next(call, op);
    op.xdata.erase(keys::link_count);
    Result<typename F::Reply> reply = next(call, op);
    Dict& xdata = reply ? reply->xdata : reply.error().xdata;
    const bool needs_heal = counts_.front() > 0 || !interrupted_.empty() || !late_marks_.empty();
    xdata.set_int(keys::link_count, needs_heal || recovery_.unverified_since() ? 1 : 0);
    return reply;
  }
  /// Counts the entries on disk. This corrects the cached count after outside changes to the index.
  Result<std::uint64_t> recount(std::size_t kind);
  /// Recounts a short index. For a long one it returns the cached count, and starts a recount.
  Result<std::uint64_t> current_count(std::size_t kind);

  // late_marks.cc
  void postpone_mark(const Xattrop& mark, const Error& cause);
  void store_late_marks();
  void flag_unstored_marks();
  Xattrop mark_of_everything(const InodePtr& inode);

  // damage.cc
  void list_damage();
  Result<Void> mark_unreadable(const InodePtr& file, IndexedInode& state);
  bool is_still_damaged(const Gfid& gfid);

  // virtual_directories.cc
  const VirtualDirectory* virtual_of(const InodePtr& inode) const;
  Result<Iatt> attributes(const Gfid& gfid, const IndexPlace& place);
  Result<Lookup::Reply> lookup_directory(const VirtualDirectory& shown, Lookup& op);
  Result<Lookup::Reply> lookup_entry(const VirtualDirectory& parent, Lookup& op);
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);
  void look_up_types(const Call& call, std::vector<DirEntry>& entries);
  Result<Void> remove_entry(const VirtualDirectory& parent, const std::string& entry);
  bool has_other_blame(const Gfid& gfid, const Dict& results);
  Result<Void> check_name(const std::string& entry) const;

  Options options_;
  Watchlist pending_, dirty_;
  std::vector<std::string> replica_counters_;  ///< The pending xattrs of the brick's set.
  IndexStore store_;
  DeferredEntries deferred_;
  HeldLocks held_locks_;
  /// The entries of `dirty` that are left from an interrupted change of data or attributes.
  std::set<Gfid> interrupted_;
  struct LateMark {
    Xattrop op;
    std::optional<std::uint32_t> slot = {};  ///< In `unstored_`.
  };
  /// The marks that are not stored yet, by their object and their content.
  std::map<std::pair<Gfid, std::string>, LateMark> late_marks_;
  DeferredEntries unstored_;  ///< The objects of those marks, for the next process.
  Recovery recovery_{lane(), log_};
  PeerCounts peer_counts_{lane(), log_, [this] { return recovery_.become_reverted(); }};
  bool has_withdrawn_blame_ = false;  ///< Since finalize_withdrawals() last began its sync.
  bool has_finalizing_failed_ = false;
  Mutex finalizing_;
  std::array<Gfid, index_kinds> tokens_;  ///< Of the base files.
  std::array<Gfid, index_kinds> gfids_;   ///< Of the virtual directories, while this brick runs.
  std::array<VirtualDirectory, index_kinds> tops_;
  std::array<std::uint64_t, 2> counts_{};  ///< Entries in `pending` and `dirty`.
  std::array<Nanos, 2> recount_after_{};   ///< For a long index.
  std::uint64_t changes_ = 0;  ///< Counts updates; one during a recount voids that recount.
  std::uint64_t created_by_heal_ = 0;
  /// A healer has asked for the index. A brick without redundancy has the same options, but nobody
  /// would remove its entries.
  bool has_healer_ = false;
  std::set<std::pair<Gfid, own_damage::Kind>> unlisted_damage_;
  std::map<Gfid, std::uint64_t> failed_syncs_;  ///< Counts them for each file that may be damaged.
};

}  // namespace ashlar
