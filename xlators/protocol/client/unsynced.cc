// Counts changes and syncs, and compares the brick's cache epoch after a reconnect.
#include "xlators/protocol/client/unsynced.h"

#include "protocol/cluster/directory_sync.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/unsynced_changes.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// The brick's kernel writes changes back long before they reach this age. Without a limit, a crash
/// would fail the next fsync of every file that this client has ever written and not synced.
constexpr Nanos written_back_after = std::chrono::minutes(10);

}  // namespace

UnsyncedChanges::OfInode& UnsyncedChanges::of(Inode& inode) {
  return client_.remote(inode).unsynced;
}

UnsyncedChanges::OfInode* UnsyncedChanges::find(Inode& inode) const {
  auto* known = inode.slots().get<RemoteInode>(client_.index());
  return known ? &known->unsynced : nullptr;
}

void UnsyncedChanges::record_change(const InodePtr& inode) {
  OfInode& known = of(*inode);
  ++known.changes_;
  known.changed_at_ = client_.lane().now();
  known.unsynced_since_ = std::min(known.unsynced_since_, known.changed_at_);
}

Result<Void> UnsyncedChanges::record_sync(const Call& call, Fd& fd, std::uint64_t changes,
                                          Dict& reply_xdata) {
  OfInode& known = of(*fd.inode());
  known.synced_changes_ = std::max(known.synced_changes_, changes);
  if (call.pid != pids::self_heal)
    known.unsynced_since_ = known.changes_ == known.synced_changes_ ? never : client_.lane().now();
  // The loss must be reported to the application, so a translator's own sync does not consume it.
  if (directory_sync::is_internal(fd)) {
    if (known.lost_unsynced_) reply_xdata.set_int(recovery_keys::earlier_loss, 1);
    return Void{};
  }
  bool is_lost = std::exchange(known.lost_unsynced_for_heal_, false);
  if (call.pid != pids::self_heal) is_lost |= std::exchange(known.lost_unsynced_, false);
  if (RemoteFd* file = client_.remote(fd)) {
    is_lost |= std::exchange(file->lost_unsynced, false);
    is_lost |= file->has_other_sync_failed && file->is_reopened;
    file->has_other_sync_failed = file->is_reopened = false;
  }
  if (!is_lost) return Void{};
  client_.log_.error(
      "fsync of <gfid:{}> fails: the host, the file system or the disk of brick {} failed before "
      "earlier "
      "changes were on disk",
      fd.gfid().text(), client_.options_.remote_subvolume);
  return crash_error();
}

Result<Ipc::Reply> UnsyncedChanges::report_known_crash(const Ipc& op) {
  const InodePtr inode = client_.inodes().find(lost_writes::file_in(op));
  if (inode && of(*inode).lost_unsynced_) return crash_error();
  return Ipc::Reply{};
}

Ipc::Reply UnsyncedChanges::record_sync_elsewhere(const Ipc& op) {
  const InodePtr inode = client_.inodes().find(lost_writes::file_in(op));
  OfInode* const known = inode ? find(*inode) : nullptr;
  if (!known) return {};
  known->synced_changes_ = known->changes_;
  if (!std::exchange(known->lost_unsynced_, false)) return {};
  known->lost_unsynced_for_heal_ = false;
  for (const auto& weak : client_.remote_fds_)
    if (const RemoteFdPtr fd = weak.lock(); fd && fd->gfid == inode->gfid())
      fd->lost_unsynced = false;
  return {};
}

std::unexpected<Error> UnsyncedChanges::crash_error() const {
  auto lost = client_.raise(
      Errno::io, "the brick's host or file system went down before earlier changes were on disk");
  // A brick without an epoch does not recover by itself either, so it must count as failed.
  if (!cache_epoch_.empty()) lost.error().xdata.set_int(recovery_keys::earlier_loss, 1);
  return lost;
}

/// A brick keeps the errors of heal apart from those of applications, and heal resends no sync.
void UnsyncedChanges::add_sync_receipt(const Call& call, Fsync& op) {
  if (call.pid == pids::self_heal || client_.boot_id_.empty()) return;
  std::uint64_t& receipt = of(*op.fd->inode()).sync_receipt_;
  if (receipt == 0) receipt = (client_.lane().random() >> 1U) | 1U;
  op.xdata.set_uint(lost_writes::receipt_key, receipt);
}

void UnsyncedChanges::record_sync_error(const Fsync& op, Error& error) {
  if (!error.xdata.erase(lost_writes::receipt_key)) return;
  OfInode& known = of(*op.fd->inode());
  known.sync_receipt_ = 0;
  known.unsynced_since_ = never;
  RemoteFd* const own = client_.remote(*op.fd);
  if (own == nullptr || !own->has_other_sync_failed)
    for (const auto& weak : client_.remote_fds_)
      if (const RemoteFdPtr fd = weak.lock(); fd && fd->gfid == op.fd->gfid())
        fd->has_other_sync_failed = true;
  if (own != nullptr) own->has_other_sync_failed = own->is_reopened = false;
}

/// The brick may have restarted, and then does not know that this client has written to the file.
void UnsyncedChanges::add_age(const Call& call, const Gfid& file, Dict& xdata) {
  xdata.erase(lost_writes::unsynced_age_key);  // the request may have been to another brick
  const InodePtr inode = client_.inodes().find(file);
  const Nanos since = inode ? of(*inode).unsynced_since_ : never;
  if (since >= client_.connected_at_ || call.pid == pids::self_heal || client_.boot_id_.empty())
    return;
  xdata.set_int(lost_writes::unsynced_age_key,
                std::chrono::ceil<std::chrono::seconds>(client_.lane().now() - since).count());
}

void UnsyncedChanges::record_query(const Ipc& op, const Result<Ipc::Reply>& outcome) {
  if (!lost_writes::is_query(op) || !(outcome || lost_writes::is_loss(outcome))) return;
  if (const InodePtr inode = client_.inodes().find(lost_writes::file_in(op)))
    of(*inode).unsynced_since_ = never;
}

/// GlusterFS's bricks send no boot id and have no epoch. Older bricks of this project have only the
/// boot id, which also changes with an orderly reboot.
Result<Void> UnsyncedChanges::check_cache_epoch(const ConnectionPtr& connection, Nanos deadline) {
  if (client_.boot_id_.empty()) return Void{};
  TRY(std::string epoch, client_.ask_cache_epoch(connection, deadline));
  const bool has_epochs = !epoch.empty() && !cache_epoch_.empty();
  if (has_epochs ? epoch != cache_epoch_
                 : !checked_boot_id_.empty() && client_.boot_id_ != checked_boot_id_)
    record_lost_cache();
  cache_epoch_ = std::move(epoch);
  checked_boot_id_ = client_.boot_id_;
  return Void{};
}

void UnsyncedChanges::record_lost_cache() {
  client_.request_slots_.distrust_log();  // what it lists as applied may be undone
  for (const auto& weak : client_.remote_fds_) {
    const RemoteFdPtr fd = weak.lock();
    const InodePtr inode = fd ? client_.inodes().find(fd->gfid) : InodePtr();
    const auto* known = inode ? find(*inode) : nullptr;
    if (known && known->changes_ != known->synced_changes_) fd->lost_unsynced = true;
  }
  client_.inodes().for_each([this](Inode& inode) {
    auto* known = find(inode);
    if (!known || known->changes_ == known->synced_changes_) return;
    known->synced_changes_ = known->changes_;
    known->unsynced_since_ = never;
    known->has_ever_lost_ = true;
    if (client_.lost_at_ - known->changed_at_ < written_back_after)
      known->lost_unsynced_ = known->lost_unsynced_for_heal_ = true;
  });
}

Ipc::Reply UnsyncedChanges::report_fate(const Ipc& op) {
  using unsynced::Fate;
  const InodePtr inode = client_.inodes().find(unsynced::file_in(op));
  const auto* known = inode ? find(*inode) : nullptr;
  if (known && known->lost_unsynced_) return unsynced::reply(Fate::at_risk);
  if (client_.session_ && client_.session_->is_open()) {
    const bool is_kept = !client_.boot_id_.empty() && !(known && known->has_ever_lost_);
    return unsynced::reply(is_kept ? Fate::kept : Fate::unknown);
  }
  const bool has_recent_changes = known && known->changes_ != known->synced_changes_ &&
                                  client_.lost_at_ - known->changed_at_ < written_back_after;
  return unsynced::reply(has_recent_changes ? Fate::at_risk : Fate::unknown);
}

}  // namespace ashlar::client
