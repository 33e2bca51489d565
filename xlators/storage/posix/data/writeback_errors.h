// What a brick knows about the unsynced and the lost writes of each file. See
// docs/internals/write-back-errors.md.
#pragma once

#include <atomic>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/call.h"
#include "core/gfid.h"
#include "core/sync.h"
#include "core/wire_errno.h"
#include "protocol/cluster/lost_writes.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Identifies a client across its connections. The heals of a client are a separate writer, so that
/// they do not receive the errors of its applications.
using Writer = std::size_t;
Writer writer_of(const Call& call);
/// Stands for the healers of earlier releases, which learn of a loss only from a failed sync.
inline constexpr Writer any_healer = 1;

/// A failed sync damages the brick's copy of a file until heal repairs or accepts it, or the copy
/// is removed. The clients that had unsynced writes get an error from their next sync, unless the
/// copy is repaired first. On the lane.
///
/// The kernel's own report is not enough. It goes once to each open file description, but all
/// clients share the descriptor behind anonymous fds, and a client that reconnects gets a new one.
class WritebackErrors {
  struct File;

 public:
  using LossId = lost_writes::LossId;

  /// One request's syncs of one file.
  class Sync {
   public:
    /// is_shared  other clients use the descriptor too
    Sync(WritebackErrors& errors, const Gfid& gfid, bool is_shared);
    ~Sync();
    Sync(const Sync&) = delete;
    Sync& operator=(const Sync&) = delete;

    /// Call this before run(). Suspends until no other sync could take this one's error.
    void begin();
    /// Syncs the open file. Any thread; blocks.
    Errno run(const Brick& brick, const Node& node, bool is_data_only);
    /// Takes the place of run() for DataFile::start_write_back(), after which the file's writes
    /// still count as unsynced. Any thread; blocks.
    void start_write_back(const Brick& brick);
    /// The same for DataFile::check_write_back(). It needs no begin().
    void check_write_back(const Brick& brick);
    /// Call this after the last run(), to record the outcome.
    void end();

    const Gfid& gfid() const { return gfid_; }
    Errno error() const { return error_; }
    // The rest is valid after a failure.
    ino_t ino() const { return ino_; }
    /// Whether the file is a fragment that had unsynced writes.
    bool has_damaged_fragment() const { return has_damaged_fragment_; }
    /// Short-circuit reads of the file are revoked while this descriptor is open.
    Descriptor release_revocation() { return std::move(revocation_); }

   private:
    friend class WritebackErrors;
    void announce_failure(const Brick& brick, const Node& node, Errno error);

    WritebackErrors& errors_;
    const Gfid gfid_;
    File& file_;
    const bool is_shared_;
    bool has_turn_ = false, needs_new_descriptor_ = false;
    bool has_succeeded_ = false, is_failure_recorded_ = false;
    std::uint64_t began_at_ = 0;  ///< The value of `writes_`.
    ino_t ino_ = 0;
    bool has_damaged_fragment_ = false;
    Descriptor revocation_;
    std::atomic<Errno> error_ = Errno::ok;  ///< Setting it publishes the three members above.
  };

  /// The errors that a writer has not received yet.
  struct Report {
    Errno current = Errno::ok;  ///< The copy lacks its writes, and heal may restore them.
    Errno earlier = Errno::ok;  ///< A copy that has been accepted or removed since lacked them.
    bool is_final = false;      ///< No brick has the writes of `earlier`.

    bool is_error() const { return current != Errno::ok || earlier != Errno::ok; }
  };

  /// The last failure of the file, even if it has been repaired.
  LossId last_failure(const Gfid& gfid);
  /// The failure that the copy is damaged by, or 0.
  LossId loss_of(const Gfid& gfid);
  /// Whether the file is a fragment that would make a client decode wrong data.
  bool is_damaged_fragment(const Gfid& gfid);
  /// Whether a failed write-back may have discarded data of the file, and the clients may not have
  /// blamed this brick yet. For a minute after a failure, that holds for all files.
  bool may_have_lost(const Gfid& gfid);
  bool has_unsynced_writes(const Gfid& gfid);

  /// Records a change of the file's data. `failure_before` is last_failure() when the change began.
  void record_write(const Gfid& gfid, Writer writer, LossId failure_before);
  /// Precedes report_to(). Makes an error due for the writes that `request` names with
  /// lost_writes::unsynced_age_key, which an earlier process may have served.
  void record_earlier_writes(const Gfid& gfid, Writer writer, const Dict& request);
  /// The number of failed syncs of all files.
  std::uint64_t failures() const { return failures_; }
  /// Returns the errors of a writer, which count as received afterwards. As on a local file system,
  /// each fd that was open at a failure reports it too, because a client has many applications.
  /// seen  failures() when the fd was opened or last reported, which is updated; null without an fd
  Report report_to(const Gfid& gfid, Writer writer, std::uint64_t* seen = nullptr);
  /// Precedes report_to() in an FSYNC. The errors that were sent for the same `receipt` have not
  /// arrived, and are due again. See lost_writes::receipt_key.
  void record_receipt(const Gfid& gfid, Writer writer, std::uint64_t receipt);
  void record_sent(const Gfid& gfid, Writer writer, std::uint64_t receipt, const Report& report);
  /// As report_to(), for Report::current only.
  Errno report_current_to(const Gfid& gfid, Writer writer, std::uint64_t* seen = nullptr);

  /// No brick has the lost writes, so a repair of this copy must not cancel the errors.
  void make_final(const Gfid& gfid);
  /// Ends the damage, and cancels the errors that are not final.
  void record_repair(const Gfid& gfid);
  /// The fragment has been rebuilt, and may be read again.
  void record_rebuilt_fragment(const Gfid& gfid);
  /// The copy is gone from this brick. The file may have migrated, so its writers can still ask.
  void record_removal(const Gfid& gfid);
  /// A name of the file has been created, which may lead to a new copy.
  void record_creation(const Gfid& gfid, ino_t ino);
  /// The inode has left the brick's cache.
  void forget_writers(const Gfid& gfid);

  // loss_records.cc
  /// The state of the file as text, unless that is already stored. Empty if nothing is left.
  std::optional<std::string> changed_record(const Gfid& gfid);
  void record_stored(const Gfid& gfid, std::string text);
  /// Takes over the state from an earlier process. Returns false if it is incomplete or obsolete.
  /// ino  of the brick's present copy, or 0
  bool restore(const Gfid& gfid, const std::string& text, ino_t ino);

 private:
  struct WriterState {
    Writer writer = 0;
    std::uint64_t written_at = 0;  ///< The value of `writes_`; 0 if all its writes are synced.
    Report report = {};
    Report sent = {};  ///< The last reply to a request with `receipt`, which may have been lost.
    std::uint64_t receipt = 0;
  };
  struct File {
    std::vector<WriterState> writers;
    std::vector<Sync*> syncs;
    LossId last_failure = 0;
    /// The value of `failures_` after the last failure, and after the last one that is final.
    std::uint64_t failed_at = 0, final_at = 0;
    Errno error = Errno::ok;  ///< Of the last failure.
    ino_t ino = 0;            ///< Of the copy that had the last failure.
    std::int64_t failed_at_s = 0;
    std::string stored;  ///< The record on the disk.
    bool is_damaged = false, is_damaged_fragment = false;
    bool is_removed = false;  ///< The copy with the last failure was removed, and not repaired.
    bool is_turn_taken = false;
    bool is_cached = true;
  };

  /// Also records the failures of syncs that have not returned to the lane yet.
  File* find(const Gfid& gfid);
  static LossId new_loss_id();
  static WriterState& state_of(File& file, Writer writer);
  void record_failure(File& file, Sync& sync);
  void end_damage(const Gfid& gfid, File& file);
  void erase_if_unused(const Gfid& gfid);

  std::unordered_map<Gfid, File, GfidHash> files_;
  std::deque<Gfid> formerly_damaged_;  ///< Oldest first.
  std::uint64_t writes_ = 0, failures_ = 0;
  Condition turn_ended_;
  Nanos in_doubt_until_ = Nanos::min();
};

}  // namespace ashlar::posix
