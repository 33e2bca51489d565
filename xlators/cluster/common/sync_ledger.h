// The ledger that says what the next fsync of an inode must report. See
// docs/internals/sync-ledger.md, and the model in tests/models/sync_ledger.py.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/runtime/invariant.h"
#include "core/xlator.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::cluster {
class ChildGroup;
}

namespace ashlar::ledger {

using cluster::ChildSet;

/// A brick's kernel writes changes back long before they reach this age. The limit applies where no
/// brick announces its checkpoints. Without it, a crash would fail the next fsync of every file
/// that this client has ever written and not synced.
inline constexpr Nanos written_back_after = std::chrono::minutes(10);

/// How many of an account's losses an open fd has reported, or need not report.
using LossCount = std::uint32_t;

/// A child cannot restore a change that it did not receive. Neither can a sink that did receive it,
/// because heal overwrites the sink from a source that may have lost the change. The record
/// outlives the heal of such a child, and ends with the next sync of an up-to-date copy.
class MissedChanges {
 public:
  ChildSet children() const { return children_; }
  /// The children that were last seen awaiting heal. A sync of these makes no change durable.
  ChildSet sinks() const { return sinks_; }

  /// The children that cannot restore the changes that were made from `time` on.
  ChildSet since(Nanos time) const {
    return children_.where([&](std::size_t child) { return missed_at_[child] >= time; });
  }

  void add(ChildSet children) {
    if (children.empty()) return;
    children_ |= children;
    ++additions_;
    for (const std::size_t child : children) {
      missed_at_.resize(std::max(missed_at_.size(), child + 1));
      missed_at_[child] = Lane::current().now();
    }
  }
  /// Also adds the sinks to children().
  void set_sinks(ChildSet sinks) {
    sinks_ = sinks;
    add(sinks);
  }
  /// Ends the record after a sync, unless a child has missed a change that the sync may not cover.
  /// `before` is a copy from the start of the sync.
  void clear_after_sync(const MissedChanges& before) {
    if (before.additions_ == additions_) children_ = {};
  }

 private:
  ChildSet children_;
  ChildSet sinks_;
  std::uint32_t additions_ = 0;
  std::vector<Nanos> missed_at_;  ///< The latest time for each of `children_`.
};

/// What one translator owes to the next sync of one inode. A change stays in the account until a
/// sync or a checkpoint covers it or it becomes a loss. A loss stays until a sync has reported it.
class Account {
 public:
  void record_change(Nanos now) {
    ++changes_;
    changed_at_ = now;
  }
  /// An fdatasync does not cover such a change.
  void record_attribute_change(Nanos now) {
    record_change(now);
    last_attribute_change_ = changes_;
  }
  /// The number of changes that a sync would cover if it were sent now.
  std::uint64_t changes() const { return changes_; }
  bool has_unsynced_changes() const { return changes_ != settled_ || has_unsynced_attributes(); }
  bool has_unsynced_attributes() const { return last_attribute_change_ != 0; }
  /// Whether a crash at `time` would lose changes.
  bool has_cached_changes(Nanos time) const {
    return has_unsynced_changes() && time - changed_at_ < written_back_after;
  }
  /// Records a successful sync of the first `changes` changes.
  void record_sync(std::uint64_t changes, bool is_data_only = false) {
    invariant(changes <= changes_, "a sync covers only changes that were recorded before it");
    settled_ = std::max(settled_, changes);
    if (!is_data_only && last_attribute_change_ <= changes) last_attribute_change_ = 0;
    needs_sync_ = false;
  }
  /// The brick's checkpoint has covered all changes.
  void record_checkpoint() {
    if (!needs_sync_) write_off();
  }
  /// The kernel reports a failed write-back to only one checkpoint, so no later one covers the
  /// unsynced changes.
  void record_failed_checkpoint() {
    if (!has_unsynced_changes()) return;
    needs_sync_ = true;
    ++doubts_;
  }

  /// Each fd that is open now reports the loss once.
  void owe_to_open_fds(const Error& error) {
    loss_ = std::make_shared<const Error>(error);
    ++losses_;
    ++doubts_;
  }
  /// The next sync reports the loss, through whichever fd it comes.
  void owe_to_next_sync(const Error& error) {
    loss_ = std::make_shared<const Error>(error);
    is_due_ = is_due_for_heal_ = true;
    ++doubts_;
  }
  /// Turns the unsynced changes, none of which precedes `since`, into a loss. Only the open fds
  /// report them if they are `probably_written`.
  void record_crash(const Error& error, Nanos time, Nanos since, bool probably_written) {
    if (!has_unsynced_changes()) return;
    lost_since_ = is_due_ ? std::min(lost_since_, since) : since;
    loss_ = std::make_shared<const Error>(error);
    ++losses_;
    if (!probably_written) owe_to_next_sync(error);
    crashed_at_ = std::min(crashed_at_, time);
    kept_by = {};
    write_off();
    unchecked_since = never;
  }
  /// The brick has reported a failed write-back, which can concern any change since the last sync.
  void record_failed_write_back() {
    lost_since_ = Nanos::min();
    kept_by = {};
    unchecked_since = never;
    ++doubts_;
  }
  /// No change that the latest loss concerns precedes this time.
  Nanos lost_since() const { return lost_since_; }
  /// Grows with each loss that may concern recent writes.
  std::uint32_t doubts() const { return doubts_; }
  /// Other bricks have synced all changes, so their loss on this brick is no error.
  void record_sync_elsewhere() {
    write_off();
    if (!std::exchange(is_due_, false)) return;
    is_due_for_heal_ = false;
    cancelled_ = losses_;
  }
  /// The changes are lost, and the caller reports that or has recorded it.
  void write_off() { record_sync(changes_); }
  LossCount losses() const { return losses_; }
  /// The loss that no sync has reported yet, or null.
  const Error* due_loss() const { return is_due_ ? loss_.get() : nullptr; }
  /// Whether changes can still be lost, or are lost and not known to be on other disks.
  bool is_at_risk() const { return has_unsynced_changes() || (is_due_ && kept_by.empty()); }
  /// The time of the first crash that has cost changes, or `never`. No sync resets it.
  Nanos crashed_at() const { return crashed_at_; }

  /// Returns the loss that a sync has to report, and counts it as reported. A sync by self-heal is
  /// no report to the application. `seen` is the fd's count, or null for an anonymous fd.
  Result<Void> report(LossCount* seen = nullptr, bool is_heal = false) {
    invariant(!seen || *seen <= losses_, "an fd has seen only losses of its own account");
    bool is_lost = std::exchange(is_due_for_heal_, false);
    if (!is_heal) is_lost |= std::exchange(is_due_, false);
    if (seen) is_lost |= std::max(std::exchange(*seen, losses_), cancelled_) < losses_;
    if (is_lost) return std::unexpected(*loss_);
    return Void{};
  }

  bool is_settled() const {
    return !has_unsynced_changes() && !is_due_ && unchecked_since == never;
  }
  /// Adds the changes of the same translator's account in the previous graph. They have not aged
  /// during `outage`, because a brick may have been without power.
  void take_over_changes(const Account& old, Nanos outage) {
    if (old.has_unsynced_changes()) ++changes_;
    if (old.has_unsynced_attributes()) last_attribute_change_ = changes_;
    needs_sync_ |= old.needs_sync_;
    changed_at_ = std::max(changed_at_, old.changed_at_ + outage);
    unchecked_since = std::min(unchecked_since, old.unchecked_since);
    crashed_at_ = std::min(crashed_at_, old.crashed_at_);
  }

  /// For a brick: the time of the oldest change whose write-back it has not yet reported on.
  Nanos unchecked_since = never;
  /// For a set: the children that cannot restore this client's changes since the last sync.
  MissedChanges missed;
  /// For a brick with a due loss: the peers whose checkpoints have covered the lost changes.
  ChildSet kept_by;

 private:
  /// Acknowledged changes of the object's data, attributes or names, through any fd, and how many
  /// of them are durable or have become a loss.
  std::uint64_t changes_ = 0, settled_ = 0;
  std::uint64_t last_attribute_change_ = 0;  ///< Its number, or 0 if it is settled.
  Nanos changed_at_{0}, crashed_at_ = never, lost_since_ = Nanos::min();
  std::shared_ptr<const Error> loss_;  ///< The latest one.
  LossCount losses_ = 0, cancelled_ = 0;
  std::uint32_t doubts_ = 0;
  bool is_due_ = false, is_due_for_heal_ = false, needs_sync_ = false;
};

/// A shard with writes that are not synced.
struct WrittenShard {
  InodePtr inode;  ///< Its own ledger records whether a brick has lost those writes.
  std::uint64_t index = 0;
  std::uint64_t truncations = 0;  ///< The file's count at the last write.
  /// False if those writes have failed or lay beyond the end of the file. No data is lost then if
  /// the shard is gone.
  bool is_acknowledged = true;
};
using WrittenShards = std::map<Gfid, WrittenShard>;

/// The slot of an inode that all translators of a client share.
struct Ledger final : Slot {
  static constexpr std::size_t slot_index = UINT32_MAX;  ///< No translator has this index.
  static Ledger& of(Inode& inode) { return inode.slots().get_or_make<Ledger>(slot_index); }
  static Ledger* find(Inode& inode) { return inode.slots().get<Ledger>(slot_index); }
  const std::shared_ptr<WrittenShards>& written_shards() {
    return shards ? shards : shards = std::make_shared<WrittenShards>();
  }
  bool is_settled() const {
    return (!shards || shards->empty()) &&
           std::ranges::all_of(accounts, [](const auto& one) { return one.second.is_settled(); });
  }
  std::size_t due_losses() const {
    return std::ranges::count_if(accounts, [](const auto& one) { return one.second.due_loss(); });
  }
  /// Grows whenever recent writes to `file`, whose ledger this is, may have been lost.
  /// cost  linear in the written shards after a crash, and otherwise in the accounts
  std::uint64_t doubts(Inode& file) {
    if (shards) {
      const std::uint32_t now = of(*file.table().root()).crashes;
      const auto has_loss = [](const auto& one) { return of(*one.second.inode).due_losses() > 0; };
      if (std::exchange(shards_checked_at_, now) != now && std::ranges::any_of(*shards, has_loss))
        ++shard_doubts_;
    }
    std::uint64_t sum = shard_doubts_;
    for (const auto& [index, account] : accounts) sum += account.doubts();
    return sum;
  }

  std::map<std::size_t, Account> accounts;  ///< By Xlator::index().
  std::shared_ptr<WrittenShards> shards;    ///< Null unless the file is sharded.
  std::uint64_t doubts_at_volume_sync = 0;
  std::uint32_t crashes = 0;  ///< Only for the root: counts the crashes of all bricks.

 private:
  std::uint32_t shards_checked_at_ = UINT32_MAX, shard_doubts_ = 0;
};

inline Account& account_of(Inode& inode, const Xlator& keeper) {
  return Ledger::of(inode).accounts[keeper.index()];
}
/// Returns null if nothing was ever recorded.
inline Account* find_account(Inode& inode, const Xlator& keeper) {
  Ledger* const ledger = Ledger::find(inode);
  if (!ledger) return nullptr;
  const auto found = ledger->accounts.find(keeper.index());
  return found != ledger->accounts.end() ? &found->second : nullptr;
}

/// The protocol/client that is `child`, or below it.
inline const Xlator& brick_below(const Xlator& child) {
  const Xlator* leaf = &child;
  while (!leaf->children().empty()) leaf = leaf->children().front();
  return *leaf;
}

/// A translator that needs more than its accounts from the previous graph; found by dynamic_cast.
class Heir {
 public:
  virtual ~Heir() = default;
  /// `old` has the same type. The accounts have been taken over already.
  virtual void take_over(Xlator& old) = 0;
};

/// What protocol/client knows about its brick's cache; found by dynamic_cast.
class Brick : public Heir {
 public:
  /// Whether the next handshake will show if the brick has lost its cache.
  virtual bool reveals_crashes() const = 0;
  /// When the connection was lost; `never` while the brick is connected.
  virtual Nanos lost_at() const = 0;
  /// Waits for a checkpoint if the brick has unsynced changes of this client, and can be asked for
  /// one. Suspends.
  /// errors  notconn, timedout · that of a checkpoint which has failed since the last call
  virtual Result<Void> take_checkpoint(Nanos deadline) = 0;
};

/// cluster/replicate and cluster/disperse; found by dynamic_cast.
class Set {
 public:
  explicit Set(const cluster::ChildGroup& bricks) : bricks_(bricks) {}
  virtual ~Set() = default;
  const cluster::ChildGroup& bricks() const { return bricks_; }

 private:
  const cluster::ChildGroup& bricks_;
};

}  // namespace ashlar::ledger
