// Tracks changes that the brick has acknowledged but not synced, so that fsync fails if the brick
// has lost them (docs/internals/reconnect.md).
#include "protocol/cluster/directory_sync.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/unsynced_age_key.h"
#include "protocol/cluster/unsynced_changes.h"
#include "protocol/recovery_keys.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// The brick's kernel writes changes back long before they reach this age. Without a limit, a crash
/// would fail the next fsync of every file that this client has ever written and not synced.
constexpr Nanos written_back_after = std::chrono::minutes(10);

}  // namespace

void ProtocolClient::record_unsynced(const InodePtr& inode) {
  RemoteInode& known = remote(*inode);
  ++known.changes;
  known.changed_at = lane().now();
  known.unsynced_since = std::min(known.unsynced_since, known.changed_at);
}

Result<Void> ProtocolClient::record_sync(const Call& call, Fd& fd, std::uint64_t changes,
                                         Dict& reply_xdata) {
  RemoteInode& known = remote(*fd.inode());
  known.synced_changes = std::max(known.synced_changes, changes);
  if (call.pid != pids::self_heal)
    known.unsynced_since = known.changes == known.synced_changes ? never : lane().now();
  // The loss must be reported to the application, so a translator's own sync does not consume it.
  if (directory_sync::is_internal(fd)) {
    if (known.lost_unsynced) reply_xdata.set_int(recovery_keys::earlier_loss, 1);
    return Void{};
  }
  bool is_lost = std::exchange(known.lost_unsynced_for_heal, false);
  if (call.pid != pids::self_heal) is_lost |= std::exchange(known.lost_unsynced, false);
  if (RemoteFd* file = remote(fd)) is_lost |= std::exchange(file->lost_unsynced, false);
  if (!is_lost) return Void{};
  log_.error(
      "fsync of <gfid:{}> fails: the host or the file system of brick {} went down before earlier "
      "changes were on disk",
      fd.gfid().text(), options_.remote_subvolume);
  return crash_error();
}

Result<Ipc::Reply> ProtocolClient::report_known_crash(const Ipc& op) {
  const InodePtr inode = inodes().find(lost_writes::file_in(op));
  if (inode && remote(*inode).lost_unsynced) return crash_error();
  return Ipc::Reply{};
}

std::unexpected<Error> ProtocolClient::crash_error() const {
  auto lost = raise(
      Errno::io, "the brick's host or file system went down before earlier changes were on disk");
  // A brick without an epoch does not recover by itself either, so it must count as failed.
  if (!cache_epoch_.empty()) lost.error().xdata.set_int(recovery_keys::earlier_loss, 1);
  return lost;
}

/// A brick keeps the errors of heal apart from those of applications, and heal resends no sync.
void ProtocolClient::add_sync_receipt(const Call& call, Fsync& op) {
  if (call.pid == pids::self_heal || boot_id_.empty()) return;
  std::uint64_t& receipt = remote(*op.fd->inode()).sync_receipt;
  if (receipt == 0) receipt = (lane().random() >> 1U) | 1U;
  op.xdata.set_uint(lost_writes::receipt_key, receipt);
}

void ProtocolClient::record_sync_error(const Fsync& op, Error& error) {
  if (!error.xdata.erase(lost_writes::receipt_key)) return;
  RemoteInode& known = remote(*op.fd->inode());
  known.sync_receipt = 0;
  known.unsynced_since = never;
}

/// The brick may have restarted, and then does not know that this client has written to the file.
void ProtocolClient::add_unsynced_age(const Call& call, const Gfid& file, Dict& xdata) {
  xdata.erase(lost_writes::unsynced_age_key);  // the request may have been to another brick
  const InodePtr inode = inodes().find(file);
  const Nanos since = inode ? remote(*inode).unsynced_since : never;
  if (since >= connected_at_ || call.pid == pids::self_heal || boot_id_.empty()) return;
  xdata.set_int(lost_writes::unsynced_age_key,
                std::chrono::ceil<std::chrono::seconds>(lane().now() - since).count());
}

void ProtocolClient::record_query(const Ipc& op, const Result<Ipc::Reply>& outcome) {
  if (!lost_writes::is_query(op) || !(outcome || lost_writes::is_loss(outcome))) return;
  if (const InodePtr inode = inodes().find(lost_writes::file_in(op)))
    remote(*inode).unsynced_since = never;
}

/// GlusterFS's bricks send no boot id and have no epoch. Older bricks of this project have only the
/// boot id, which also changes with an orderly reboot.
Result<Void> ProtocolClient::check_cache_epoch(const ConnectionPtr& connection, Nanos deadline) {
  if (boot_id_.empty()) return Void{};
  TRY(std::string epoch, ask_cache_epoch(connection, deadline));
  const bool has_epochs = !epoch.empty() && !cache_epoch_.empty();
  if (has_epochs ? epoch != cache_epoch_
                 : !checked_boot_id_.empty() && boot_id_ != checked_boot_id_)
    record_lost_cache();
  cache_epoch_ = std::move(epoch);
  checked_boot_id_ = boot_id_;
  return Void{};
}

void ProtocolClient::record_lost_cache() {
  request_slots_.distrust_log();  // what it lists as applied may be undone
  for (const auto& weak : remote_fds_) {
    const RemoteFdPtr fd = weak.lock();
    const InodePtr inode = fd ? inodes().find(fd->gfid) : InodePtr();
    const auto* known = inode ? inode->slots().get<RemoteInode>(index()) : nullptr;
    if (known && known->changes != known->synced_changes) fd->lost_unsynced = true;
  }
  inodes().for_each([this](Inode& inode) {
    auto* known = inode.slots().get<RemoteInode>(index());
    if (!known || known->changes == known->synced_changes) return;
    known->synced_changes = known->changes;
    known->unsynced_since = never;
    known->has_ever_lost = true;
    if (lost_at_ - known->changed_at < written_back_after)
      known->lost_unsynced = known->lost_unsynced_for_heal = true;
  });
}

Ipc::Reply ProtocolClient::report_unsynced(const Ipc& op) {
  using unsynced::Fate;
  const InodePtr inode = inodes().find(unsynced::file_in(op));
  const auto* known = inode ? inode->slots().get<RemoteInode>(index()) : nullptr;
  if (known && known->lost_unsynced) return unsynced::reply(Fate::at_risk);
  if (session_ && session_->is_open()) {
    const bool is_kept = !boot_id_.empty() && !(known && known->has_ever_lost);
    return unsynced::reply(is_kept ? Fate::kept : Fate::unknown);
  }
  const bool has_recent_changes = known && known->changes != known->synced_changes &&
                                  lost_at_ - known->changed_at < written_back_after;
  return unsynced::reply(has_recent_changes ? Fate::at_risk : Fate::unknown);
}

}  // namespace ashlar::client
