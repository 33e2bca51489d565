// The records of a brick, and its part in deciding their outcomes.
#pragma once

#include <map>

#include "xlators/features/name-records/coverage.h"
#include "xlators/features/name-records/local_names.h"
#include "xlators/features/name-records/record_log.h"

namespace ashlar::name_votes {

/// A record reaches the log before the change that it describes, and before any answer about it.
/// Functions that return a Result may suspend.
class RecordTable {
 public:
  RecordTable(Xlator& owner, const LocalNames& names, const Log& log);

  /// Starts without records, and under a new ID, if the log is unusable.
  Result<Void> load(const std::string& brick_directory);

  /// Returns the client's session, which the first call begins.
  Session session_of(const ClientPtr& client);
  bool has_session(const ClientPtr& client) const { return number_of(client.get()) != 0; }
  void end_session(Client& client);
  /// Returns the client that is still at work on the change, or null.
  ClientPtr owner_of(const Change& change) const;
  /// Whether the record is pending, and its owner or this brick is going to end that state. An
  /// owner counts however slow it is, for as long as it answers pings.
  bool is_in_progress(const Record& record) const;
  /// Whether the record stays pending until another client acts.
  bool is_stranded(const Record& record) const { return record.undo && !is_in_progress(record); }

  /// Records a change that `client` is about to make. Returns null if it comes too late.
  Result<RecordPtr> begin(const ClientPtr& client, Change change, Undo undo);
  /// Returns whether the change counts as carried out. Otherwise it is rolled back. May suspend.
  bool end(const RecordPtr& record, bool has_changed);
  /// Call this after a change of attributes, which the rollback of the object's removal must keep.
  /// errors  stale: the removal has overtaken that change
  Result<Void> save_attributes(const Gfid& object);
  /// The same for a file that has got this mode from a client; see Undo::deleted_mode.
  Result<Void> save_mode(const Gfid& file, std::uint32_t mode);

  /// errors  perm: the client is read-only, and the change is not its own
  Result<Answer> answer(const ClientPtr& client, const Proposal& proposal);
  /// Applies an outcome. Only an abort suspends.
  void learn(const Decision& decision);
  /// Applies the outcomes that the client may report.
  void learn_from(const ClientPtr& client, const std::vector<Decision>& decisions);
  Result<Void> receive(const ClientPtr& client, const Notice& notice);
  /// Returns the stranded changes, followed by the others that their owners have left.
  std::vector<Change> without_owner() const;
  std::vector<Progress> progress() const;
  /// Whether the brick has promised or voted in a ballot whose record it still has.
  bool has_promise() const;
  Result<Void> flush() { return file_.flush(); }

  Coverage& coverage() { return coverage_; }
  const Coverage& coverage() const { return coverage_; }
  const std::map<ChangeId, RecordPtr>& pending() const { return pending_; }
  std::size_t size() const { return records_.size(); }
  std::uint64_t rollbacks() const { return rollbacks_; }
  /// Is notified when a record stops being pending, or loses its owner.
  Condition changed;

 private:
  struct Peer {
    ClientPtr client;
    std::uint64_t ended_below = 0;
  };

  Result<Void> read_log(const std::string& path, const std::string& cache_epoch);
  std::uint64_t number_of(Client* client) const;
  bool may_decide(const ClientPtr& client, const Change& change) const;
  RecordLog::Entries snapshot() const;
  void store(const RecordPtr& record);
  Result<Void> hold_file(Record& record);
  void roll_back(const RecordPtr& record);
  void finish(const RecordPtr& record);

  Xlator& owner_;
  const LocalNames& names_;
  const Log& log_;
  RecordLog file_{[this] { return snapshot(); }, log_};
  Coverage coverage_;
  std::map<ChangeId, RecordPtr> records_, pending_;
  std::map<std::uint64_t, Peer> peers_;  ///< By the number of the session.
  Mutex saving_;
  std::uint64_t rollbacks_ = 0;
};

}  // namespace ashlar::name_votes
