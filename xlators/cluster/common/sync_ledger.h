// The ledger that says what the next fsync of an inode must report. See
// docs/internals/sync-ledger.md, and the model in tests/models/sync_ledger.py.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "core/invariant.h"
#include "core/xlator.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::ledger {

using cluster::ChildSet;

/// A brick's kernel writes changes back long before they reach this age. Without a limit, a crash
/// would fail the next fsync of every file that this client has ever written and not synced.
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

  void add(ChildSet children) {
    children_ |= children;
    if (!children.empty()) ++additions_;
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
};

/// What one translator owes to the next sync of one inode. A change stays in the account until a
/// sync covers it or it becomes a loss, and a loss stays until a sync has reported it.
class Account {
 public:
  void record_change(Nanos now) {
    ++changes_;
    changed_at_ = now;
  }
  /// The number of changes that a sync would cover if it were sent now.
  std::uint64_t changes() const { return changes_; }
  bool has_unsynced_changes() const { return changes_ != settled_; }
  /// Whether a crash at `time` would lose changes.
  bool has_cached_changes(Nanos time) const {
    return has_unsynced_changes() && time - changed_at_ < written_back_after;
  }
  /// Records a successful sync of the first `changes` changes.
  void record_sync(std::uint64_t changes) {
    invariant(changes <= changes_, "a sync covers only changes that were recorded before it");
    settled_ = std::max(settled_, changes);
  }

  /// Each fd that is open now reports the loss once.
  void owe_to_open_fds(const Error& error) {
    loss_ = std::make_shared<const Error>(error);
    ++losses_;
  }
  /// The next sync reports the loss, through whichever fd it comes.
  void owe_to_next_sync(const Error& error) {
    loss_ = std::make_shared<const Error>(error);
    is_due_ = is_due_for_heal_ = true;
  }
  /// Turns the unsynced changes into a loss. Only the open fds report those that are old at `time`.
  void record_crash(const Error& error, Nanos time) {
    if (!has_unsynced_changes()) return;
    owe_to_open_fds(error);
    if (has_cached_changes(time)) owe_to_next_sync(error);
    crashed_at_ = std::min(crashed_at_, time);
    settled_ = changes_;
    unchecked_since = never;
  }
  /// Other bricks have synced all changes, so their loss on this brick is no error.
  void record_sync_elsewhere() {
    settled_ = changes_;
    if (!std::exchange(is_due_, false)) return;
    is_due_for_heal_ = false;
    cancelled_ = losses_;
  }
  /// The changes are lost, and the caller reports that or has recorded it.
  void write_off() { settled_ = changes_; }
  LossCount losses() const { return losses_; }
  /// The loss that no sync has reported yet, or null.
  const Error* due_loss() const { return is_due_ ? loss_.get() : nullptr; }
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
    changed_at_ = std::max(changed_at_, old.changed_at_ + outage);
    unchecked_since = std::min(unchecked_since, old.unchecked_since);
    crashed_at_ = std::min(crashed_at_, old.crashed_at_);
  }

  /// For a brick: the time of the oldest change whose write-back it has not yet reported on.
  Nanos unchecked_since = never;
  /// For a set: the children that cannot restore this client's changes since the last sync.
  MissedChanges missed;

 private:
  /// Acknowledged changes of the file's data or the directory's names, through any fd, and how many
  /// of them are durable or have become a loss.
  std::uint64_t changes_ = 0, settled_ = 0;
  Nanos changed_at_{0}, crashed_at_ = never;
  std::shared_ptr<const Error> loss_;  ///< The latest one.
  LossCount losses_ = 0, cancelled_ = 0;
  bool is_due_ = false, is_due_for_heal_ = false;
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

  std::map<std::size_t, Account> accounts;  ///< By Xlator::index().
  std::shared_ptr<WrittenShards> shards;    ///< Null unless the file is sharded.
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
};

}  // namespace ashlar::ledger
