// Counts changes and syncs, and compares the brick's cache epoch after a reconnect.
#include "xlators/protocol/client/unsynced.h"

#include "protocol/cluster/directory_sync.h"
#include "protocol/cluster/lost_writes.h"
#include "xlators/cluster/common/redundant_bricks.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {

void UnsyncedChanges::record_change(const InodePtr& inode, bool has_attributes) {
  ledger::Account& known = client_.account(*inode);
  const Nanos now = client_.lane().now();
  has_attributes ? known.record_attribute_change(now) : known.record_change(now);
  known.unchecked_since = std::min(known.unchecked_since, now);
  client_.checkpoints_.keep(inode);
}

Result<Void> UnsyncedChanges::record_sync(const Call& call, Fd& fd, std::uint64_t changes,
                                          bool is_data_only, Dict& reply_xdata) {
  ledger::Account& known = client_.account(*fd.inode());
  const bool is_heal = call.pid == pids::self_heal;
  known.record_sync(changes, is_data_only);
  if (!is_heal) known.unchecked_since = known.has_unsynced_changes() ? client_.lane().now() : never;
  // The loss must be reported to the application, so a translator's own sync does not consume it.
  if (directory_sync::is_internal(fd)) {
    if (known.due_loss()) reply_xdata.set_int(recovery_keys::earlier_loss, 1);
    return Void{};
  }
  RemoteFd* const file = client_.remote(fd);
  bool is_lost = !known.report(file ? &file->losses_seen : nullptr, is_heal);
  if (file) {
    is_lost |= file->has_other_sync_failed && file->is_reopened;
    file->has_other_sync_failed = file->is_reopened = false;
  }
  if (!is_lost) return Void{};
  client_.log_.error(
      "fsync of <gfid:{}> fails: the host, the file system or the disk of brick {} failed before "
      "earlier changes were on disk",
      fd.gfid().text(), client_.options_.remote_subvolume);
  return crash_error();
}

std::unexpected<Error> UnsyncedChanges::crash_error() const {
  auto lost = client_.raise(
      Errno::io, "the brick's host or file system went down before earlier changes were on disk");
  // A brick without an epoch does not recover by itself either, so it must count as failed.
  if (!cache_.epoch.empty()) lost.error().xdata.set_int(recovery_keys::earlier_loss, 1);
  return lost;
}

/// A brick keeps the errors of heal apart from those of applications, and heal resends no sync.
void UnsyncedChanges::add_sync_receipt(const Call& call, Fsync& op) {
  if (call.pid == pids::self_heal || client_.boot_id_.empty()) return;
  std::uint64_t& receipt = client_.remote(*op.fd->inode()).sync_receipt;
  if (receipt == 0) receipt = (client_.lane().random() >> 1U) | 1U;
  op.xdata.set_uint(lost_writes::receipt_key, receipt);
}

void UnsyncedChanges::record_sync_error(const Fsync& op, Error& error) {
  if (!error.xdata.erase(lost_writes::receipt_key)) return;
  client_.remote(*op.fd->inode()).sync_receipt = 0;
  client_.account(*op.fd->inode()).record_failed_write_back();
  RemoteFd* const own = client_.remote(*op.fd);
  if (own == nullptr || !own->has_other_sync_failed)
    for (const RemoteFdPtr& fd : client_.remote_fds_.of_file(op.fd->gfid()))
      fd->has_other_sync_failed = true;
  if (own != nullptr) own->has_other_sync_failed = own->is_reopened = false;
}

/// The brick may have restarted, and then does not know that this client has written to the file.
/// To the brick, the previous graph was another client.
void UnsyncedChanges::add_age(const Call& call, const Gfid& file, Dict& xdata) {
  xdata.erase(lost_writes::unsynced_age_key);  // the request may have been to another brick
  const InodePtr inode = client_.inodes().find(file);
  const Nanos since = inode ? client_.account(*inode).unchecked_since : never;
  const bool is_known = since >= client_.connected_at_ && since > took_over_at_;
  if (is_known || call.pid == pids::self_heal || client_.boot_id_.empty()) return;
  xdata.set_int(lost_writes::unsynced_age_key,
                std::chrono::ceil<std::chrono::seconds>(client_.lane().now() - since).count());
}

void UnsyncedChanges::record_query(const Ipc& op, const Result<Ipc::Reply>& outcome) {
  if (!lost_writes::is_query(op) || !(outcome || lost_writes::is_loss(outcome))) return;
  if (const InodePtr inode = client_.inodes().find(lost_writes::file_in(op)))
    client_.account(*inode).unchecked_since = never;
}

/// GlusterFS's bricks send no boot id and have no epoch. Older bricks of this project have only the
/// boot id, which also changes with an orderly reboot.
Result<Void> UnsyncedChanges::check_cache_epoch(const ConnectionPtr& connection, Nanos deadline) {
  if (client_.boot_id_.empty()) return Void{};
  TRY(std::string epoch, client_.ask_cache_epoch(connection, deadline));
  const Cache now{
      .boot_id = client_.boot_id_, .epoch = std::move(epoch), .checked_at = client_.lane().now()};
  check_for_crash(std::exchange(cache_, now), client_.lost_at_);
  return Void{};
}

/// Either graph can have had the later handshake.
void UnsyncedChanges::take_over(const UnsyncedChanges& old) {
  took_over_at_ = client_.lane().now();
  if (cache_.checked_at > old.cache_.checked_at)
    check_for_crash(old.cache_, took_over_at_);
  else
    cache_ = old.cache_;
}

void UnsyncedChanges::check_for_crash(const Cache& before, Nanos lost_at) {
  const bool has_epochs = !before.epoch.empty() && !cache_.epoch.empty();
  if (has_epochs ? before.epoch == cache_.epoch
                 : before.boot_id.empty() || before.boot_id == cache_.boot_id)
    return;
  client_.request_slots_.distrust_log();  // what it lists as applied may be undone
  const Error error = crash_error().error();
  const CheckpointWatch& checkpoints = client_.checkpoints_;
  root_ = client_.inodes().root();
  ++ledger::Ledger::of(*root_).crashes;
  client_.inodes().for_each([&](Inode& inode) {
    ledger::Account* const known = ledger::find_account(inode, client_);
    if (known == nullptr) return;
    // Recovery may prefer a peer that has lost power too, although a checkpoint of this brick has
    // covered more. This brick therefore cannot hide the loss of that peer.
    if (checkpoints.is_active() && !known->has_unsynced_changes() &&
        ledger::is_at_risk_in_set(client_, inode))
      record_change(InodePtr(&inode));
    known->record_crash(error, lost_at, checkpoints.uncovered_since(inode),
                        !checkpoints.is_active() && !known->has_cached_changes(lost_at));
    ledger::note_kept_changes(client_.graph(), inode);
  });
}

}  // namespace ashlar::client
