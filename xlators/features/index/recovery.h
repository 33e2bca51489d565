// Detection of changes that a brick has lost in a power loss or a write-back error. See
// docs/reference/durability.md.
#pragma once

#include <functional>

#include "core/xlator.h"
#include "protocol/recovery/checkpoints.h"
#include "recovery_file.h"
#include "xlators/features/common/changed_objects.h"

namespace ashlar {

/// Detects that a brick may have lost acknowledged changes, and answers the requests of
/// protocol/keys/recovery.inc.
///
/// The brick syncs its file system at intervals and records the time as a checkpoint. It becomes
/// unverified when such a sync reports a write-back error, and when it starts on a new mount of the
/// file system without having stopped cleanly. It stays so, across restarts, until the self-heal
/// daemon has dealt with everything that changed after the checkpoint.
///
/// That time only selects the objects to compare. Whether a fragment of a dispersed file has lost
/// writes follows from the WriteEpochs, which the brick goes on counting while it is unverified.
class Recovery {
 public:
  struct Settings {
    std::string directory;  ///< Of the index.
    Nanos checkpoint_interval{0};
    std::string mount;       ///< Empty: ask the kernel.
    bool has_peers = false;  ///< Other bricks have copies with which this one can be compared.
    /// The kernel reports an error to only one syncfs. This file exists from before such a call
    /// until the record has its outcome. Empty: there is no such file.
    std::string sync_flag;
    /// Sends a request to storage/posix. May suspend.
    std::function<Result<Ipc::Reply>(Ipc&)> ask_storage;
    /// Called after each sync of the file system, before the next begins. May suspend.
    std::function<void(bool is_synced)> on_checkpoint;
  };
  Recovery(Lane& lane, const Log& log) : lane_(lane), log_(log) {}

  /// Examines how the previous process ended, and starts the checkpoints in `nursery`. Suspends.
  /// errors  the directory cannot be opened
  Result<Void> start(Settings settings, Nursery& nursery);
  /// Syncs and records a clean stop. No fop may change the brick afterwards. Suspends.
  void stop();
  /// Makes the brick unverified for all its objects, because its disk has gone back in time. Then
  /// suspends, and returns the result of storing that state.
  Errno become_reverted();

  /// See checkpoints::Source.
  void set_listener(checkpoints::Source::Listener listener) { listener_ = std::move(listener); }
  Result<Void> checkpoint_on_request();

  /// Tries again to store the record if the last attempt has failed, because storage/posix refuses
  /// writes to fragments until then. May suspend.
  void store_if_due();

  bool is_started() const { return is_started_; }
  /// The time of the last checkpoint while the brick is unverified.
  std::optional<std::int64_t> unverified_since() const {
    return record_.is_unverified ? std::optional(record_.checkpoint_s) : std::nullopt;
  }
  /// The counts that the brick's last checkpoint vouches for.
  const std::optional<Survivals>& survivals() const { return record_.survivals; }
  /// Follows the peer's counts if the request has them, and adds this brick's to the reply. If that
  /// or the peer's absence raises a count, a checkpoint in `nursery` stores it.
  void exchange_survivals(const Dict& request, bool is_peer_absent, Dict& reply, Nursery& nursery);
  /// The checkpoint that a recovery would find, or 0 if an earlier process may have left changes
  /// that no checkpoint has covered.
  std::int64_t stored_checkpoint_s() const { return has_synced_ ? stored_checkpoint_s_ : 0; }
  /// See recovery_keys::token.
  std::int64_t token() const { return record_.token; }

  static bool is_query(std::string_view name);
  /// errors  nodata: the brick is verified · perm: not the self-heal daemon · inval. May suspend.
  Result<DictReply> answer(const Call& call, const Getxattr& op);
  static bool is_command(const Dict& xattrs);
  /// errors  perm: not the self-heal daemon · again: stale token · as checkpoint(). Suspends.
  Result<Void> run_command(const Call& call, const Dict& xattrs);
  /// Handles the xdata of recovery_keys::trim_recent_ipc. Suspends.
  void compare_clocks(const Dict& request);
  /// Handles clock_jump::event(), and stores the outcome in `nursery`.
  void notice_clock_jump(Nursery& nursery);

 private:
  /// Syncs the file system. Suspends. errors  those of syncfs(2); the brick is unverified then
  Result<Void> checkpoint(const Dict& command = {});
  bool has_hidden_errors(const RecoveryRecord& last) const;
  bool may_have_missed_error(const RecoveryRecord& last);
  Errno sync_file_system();
  void set_sync_flag(bool is_set);
  void continue_epochs(const std::optional<RecoveryRecord>& last, bool has_crashed);
  bool announce_epochs();
  bool sync_written_fragments();
  void discard_outdated_record();
  void become_unverified();
  void check_clock();
  void suspect_clock(std::string_view reason);
  Result<Void> sync(bool begins_period = true);
  Result<Void> complete_checkpoint(Nanos began, Result<Void> synced);
  Errno store();
  Result<DictReply> list_changes(const Dict& request);
  Result<ChangedObjects> find_changes(const ChangeScan& scan);

  // survivals.cc
  void continue_survivals(const std::optional<RecoveryRecord>& last, bool has_crashed);
  void freeze_survivals();
  void restart_survivals();

  Lane& lane_;
  const Log& log_;
  Settings settings_;
  RecoveryFile file_;
  RecoveryRecord record_;
  Mutex mutex_;  ///< Orders syncs and updates of the record.
  checkpoints::Source::Listener listener_;
  std::uint64_t requested_checkpoints_ = 0;  ///< Counts those that have begun.
  Result<Void> requested_outcome_;           ///< Of the latest one.
  bool is_started_ = false, has_synced_ = false;
  bool has_unstored_error_ = false;
  bool is_stored_ = true, is_discarded_ = false;  ///< The state of the record on the disk.
  std::int64_t stored_checkpoint_s_ = 0;
  std::int64_t known_clock_offset_s_ = 0;  ///< As of the start, or of the last jump.
  Nanos clock_suspected_at_{0};
  /// The checkpoint of the previous process, until a daemon has compared this process's clock. A
  /// clock that is ahead must not date a later one, because a reboot can correct it unnoticed.
  std::optional<std::int64_t> trusted_checkpoint_s_;
  std::optional<Survivals> wanted_survivals_;  ///< The next checkpoint makes these the record's.
  Survivals best_of_set_;                      ///< Those that a verified brick would have.
  bool is_storing_survivals_ = false;
  bool has_failed_sync_ = false;  ///< Since the brick was last verified.
};

}  // namespace ashlar
