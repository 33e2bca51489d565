#include "xlators/protocol/client/checkpoint_watch.h"

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/recovery/checkpoints.h"
#include "xlators/cluster/common/redundant_bricks.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {

/// The brick may run on another clock now.
void CheckpointWatch::connected() {
  progress_.clear();
  is_active_ = client_.peer_ == PeerKind::current;
  if (!is_active_) release_all();
  ask_for_time();
}

void CheckpointWatch::keep(const InodePtr& inode) {
  if (!is_active_) return;
  RemoteInode& known = client_.remote(*inode);
  if (std::exchange(known.last_change, ++changes_) != 0) return;
  known.kept_since = client_.lane().now();
  kept_.push_back(inode);
  if (kept_.size() < kept_after_cover_ + kept_max || is_making_room_ ||
      client_.nursery_.is_closing())
    return;
  is_making_room_ = true;
  client_.nursery_.spawn([this] {
    const std::uint64_t changes = changes_;
    const Nanos now = client_.lane().now();
    // After a failure, the next attempt comes with the next `kept_max` inodes.
    if (send(checkpoints::take_ipc, never)) cover(changes, now);
    kept_after_cover_ = kept_.size();
    is_making_room_ = false;
  });
}

/// Changes share an entry for a tenth of a second, or for longer if no checkpoint succeeds.
void CheckpointWatch::record_time(Dict& reply_xdata) {
  constexpr Nanos step = std::chrono::milliseconds(100);
  constexpr std::size_t entries_max = 4096;
  const std::optional<std::int64_t> time = reply_xdata.get_int(checkpoints::time);
  if (!time) return;
  reply_xdata.erase(checkpoints::time);
  if (progress_.empty() ? kept_.empty() : progress_.back().changes == changes_) return;
  const Nanos now = client_.lane().now();
  const std::int64_t latest =
      progress_.empty() ? *time : std::max(*time, progress_.back().brick_time);
  if (progress_.empty() ||
      (now - progress_.back().began_at >= step && progress_.size() < entries_max))
    progress_.push_back({.began_at = now});
  progress_.back().changes = changes_;
  progress_.back().brick_time = latest;
  progress_.back().recorded_at = now;
}

void CheckpointWatch::ask_for_time() {
  if (kept_.empty() || client_.nursery_.is_closing()) return;
  // If the request fails, the next connection or the next change brings the time.
  client_.nursery_.spawn([this] { (void)send(checkpoints::time_ipc, never); });
}

/// Suspends.
Result<Ipc::Reply> CheckpointWatch::send(std::uint32_t request, Nanos deadline) {
  const ConnectionPtr connection = client_.session_;
  if (!connection || !connection->is_open()) return client_.not_connected();
  Call call{.deadline = deadline};
  Ipc op{.op = request};
  Result<Ipc::Reply> reply = client_.exchange(connection, call, op);
  if (!reply && reply.error() == Errno::nosys) {
    is_active_ = false;
    release_all();
  }
  return reply;
}

void CheckpointWatch::handle_notice(const Dict& notice) {
  const std::optional<std::int64_t> began = notice.get_int(checkpoints::time);
  if (!began) return;
  if (notice.contains(checkpoints::has_failed)) {
    if (has_uncovered_changes())
      failure_ = client_.raise(Errno::io, "the brick could not sync its file system").error();
    for (const InodePtr& inode : kept_) client_.account(*inode).record_failed_checkpoint();
    return;
  }
  std::optional<Progress> covered;
  for (; !progress_.empty() && progress_.front().brick_time < *began; progress_.pop_front())
    covered = progress_.front();
  if (covered) cover(covered->changes, covered->recorded_at);
}

bool CheckpointWatch::has_uncovered_changes() const {
  return std::ranges::any_of(
      kept_, [&](const InodePtr& inode) { return client_.account(*inode).has_unsynced_changes(); });
}

void CheckpointWatch::cover(std::uint64_t changes, Nanos recorded_at) {
  covered_until_ = std::max(covered_until_, recorded_at);
  // The end of an inode runs the destructors of other translators, so it comes last.
  const std::vector<InodePtr> before = std::exchange(kept_, {});
  for (const InodePtr& inode : before) {
    RemoteInode& known = client_.remote(*inode);
    ledger::Account& account = client_.account(*inode);
    if (known.last_change <= changes && account.has_unsynced_changes()) {
      reached("client: a checkpoint settles an account");
      account.record_checkpoint();
    }
    ledger::note_kept_changes(client_.graph(), *inode);
    if (account.is_at_risk())
      kept_.push_back(inode);
    else
      known.last_change = 0;
  }
  kept_after_cover_ = kept_.size();
}

Result<Void> CheckpointWatch::take(Nanos deadline) {
  if (has_uncovered_changes()) {
    const std::uint64_t changes = changes_;
    const Nanos now = client_.lane().now();
    const Result<Ipc::Reply> taken = send(checkpoints::take_ipc, deadline);
    if (taken)
      cover(changes, now);
    else if (is_active_)
      failure_ = taken.error();
  }
  if (!failure_) return Void{};
  return std::unexpected(*std::exchange(failure_, std::nullopt));
}

Nanos CheckpointWatch::uncovered_since(Inode& inode) const {
  const RemoteInode& known = client_.remote(inode);
  return known.last_change == 0 ? Nanos::min() : std::max(known.kept_since, covered_until_);
}

void CheckpointWatch::take_over(const CheckpointWatch& old) {
  if (client_.connection_count_ == 0) is_active_ = old.is_active_;
  if (old.failure_) failure_ = old.failure_;
  client_.inodes().for_each([&](Inode& inode) {
    const ledger::Account* const account = ledger::find_account(inode, client_);
    if (account == nullptr || (!account->has_unsynced_changes() && !account->due_loss())) return;
    keep(InodePtr(&inode));
    client_.remote(inode).kept_since = Nanos::min();
  });
  ask_for_time();
}

void CheckpointWatch::release_all() {
  progress_.clear();
  kept_after_cover_ = 0;
  for (const InodePtr& inode : std::exchange(kept_, {})) client_.remote(*inode).last_change = 0;
}

}  // namespace ashlar::client
