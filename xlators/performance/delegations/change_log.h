// The changes that the client has acknowledged under write delegations and not yet completed.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <unordered_map>

#include "activity.h"
#include "core/xlator.h"
#include "protocol/mount/failed_changes.h"
#include "record.h"
#include "successor.h"

namespace ashlar::delegation {

/// Records are replayed at once and in parallel. A record waits for the earlier ones that have the
/// same object or the same name, and a change of a directory is ordered with the changes of its
/// entries. The record of a new file stays *open* for data and attributes until the file is closed,
/// for 100 ms at most. If the previous new file was renamed, it stays open until the rename or the
/// next new file instead.
class ChangeLog {
 public:
  struct Hooks {
    std::function<void()> busy;    ///< Called regularly while there are records.
    std::function<void()> idle;    ///< Called some time after the last one.
    std::function<void()> failed;  ///< The cache shows a change that the bricks will not get.
  };
  using Position = std::uint64_t;

  ChangeLog(Xlator& self, Nursery& nursery, Activity& activity, Successor& successor)
      : self_(self),
        nursery_(nursery),
        log_(self.name()),
        activity_(activity),
        successor_(successor) {}
  void attach(Leases& leases, Hooks hooks) {
    leases_ = &leases;
    hooks_ = std::move(hooks);
  }

  /// Suspends while the log is full, unless it lacks_space().
  void wait_for_room();
  /// Whether a full disk has refused a record since the log was last empty. No change may be logged
  /// then.
  bool lacks_space() const { return full_since_ != never; }
  void append(Record record);
  /// Null unless the file's record is open.
  Record* open_record(const Gfid& file);
  /// The caller has added this much to an open record.
  void count_data(std::size_t bytes) { bytes_ += bytes; }
  /// The fd that created the file is gone.
  void file_closed(const Gfid& file);
  /// Makes the file's open record create it under `name`, a free name in the same directory.
  /// Returns false, and changes nothing, if the rename needs a record of its own.
  /// stat  the file's attributes after the rename
  bool rename_new_file(const Iatt& stat, const Loc& name, FileTime time);

  /// Other clients may get ahead of the present records.
  void record_lost_lease() { last_late_ = last_; }

  Position end() const { return last_; }
  /// Waits until all records up to this one have succeeded or failed. Suspends.
  /// errors  canceled
  Result<Void> drain(Position last);
  /// The same, up to the last record that touches one of these keys.
  Result<Void> wait_for(const Touched& touched);
  Result<Void> wait_for(const Gfid& object) {
    Touched touched;
    touched.add(object_key(object));
    return wait_for(touched);
  }
  /// Drains the log. While it lacks_space(), this is wait_for(), so that a removal can make room.
  Result<Void> drain_for_removal(const Touched& touched);

  /// Reports, once, a failed record of this object. A directory reports any failed record.
  Result<Void> take_error(const Inode& object);
  /// The same for a file, without clearing the error.
  Result<Void> find_error(const Gfid& file) const;
  /// Only failures count as unwritten: a mount that logs changes is not resumed after a crash.
  bool has_unwritten(const Gfid& file) const { return !find_error(file); }
  /// See failed_changes::Keeper. errors  canceled
  Result<failed_changes::Failures> take_failures();

  void dump(StateDump& out) const;

 private:
  struct Entry {
    Record record;
    Position position = 0;
    Touched touched;
    Key object = 0, replaced = 0, parent = 0, name = 0, new_name = 0;  ///< 0: it has none.
    std::size_t blockers = 0;
    Errno canceled_by = Errno::ok;  ///< The error of a record without which it must not be sent.
    bool is_running = false;
    Nanos closes_at = Nanos::min();
  };
  using Entries = std::list<Entry>;

  struct NewestFile {
    Gfid gfid;
    bool expects_rename = false;
    bool is_renamed = false;
    bool is_closed = false;
  };

  static bool overlap(const Entry& a, const Entry& b);
  static bool conflict(const Entry& a, const Entry& b);
  static bool depends_on(const Entry& later, const Entry& failed);
  void close_record(const Gfid& file);
  void start_ready();
  void run(Entries::iterator entry);
  Result<Void> replay_with_retries(const Entry& entry);
  Result<Void> drain_until(Position last, const std::function<bool()>& may_stop);
  void report(const Record& record, const Error& error);
  void tick();

  Xlator& self_;
  Nursery& nursery_;
  const Log log_;
  Activity& activity_;
  Successor& successor_;
  Leases* leases_ = nullptr;
  Hooks hooks_;
  Entries entries_;
  std::unordered_map<Gfid, Entry*, GfidHash> open_;
  NewestFile newest_;
  Position last_ = 0;
  Position last_late_ = 0;  ///< The records up to here have lost their lease.
  std::size_t running_ = 0, bytes_ = 0;
  bool has_timer_ = false;
  Nanos disconnected_at_ = never, full_since_ = never;
  Condition finished_;
  std::unordered_map<Gfid, Errno, GfidHash> errors_;
  Errno any_error_ = Errno::ok;  ///< For the next sync of a directory.
  bool has_lost_errors_ = false;
  std::uint64_t failures_ = 0;
};

}  // namespace ashlar::delegation
