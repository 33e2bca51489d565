// Writer: collects the records of a brick in memory, and appends them to the segments each second.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>

#include "core/dict.h"
#include "core/log.h"
#include "core/sync.h"
#include "protocol/journal.h"
#include "xlators/features/changelog/segments.h"

namespace ashlar::journal {

/// A failure of the journal never fails a fop. Records that cannot be kept become a gap.
class Writer {
 public:
  struct Limits {
    std::int64_t age_s = 0;
    std::uint64_t bytes = 0;
  };

  /// `closed` is the text that close() has returned, if no program has served the brick since.
  Writer(Lane& lane, const Log& log, const std::string& brick, Limits limits, std::string closed);

  /// Finds out whether records are missing since the previous process. Call it before the brick
  /// serves fops; without it, the journal continues after a gap. Suspends.
  void open();
  /// Writes the records each second until the fiber is canceled. Suspends.
  void run();
  /// Writes the remaining records. Returns the proof that none is missing and that the changes are
  /// on the disk, or an empty text. Suspends.
  std::string close();

  void add(const NameChange& change);
  /// An empty range stands for the attributes and xattrs.
  void add(const Gfid& gfid, std::uint64_t begin, std::uint64_t end, bool is_migration);
  /// Writes and syncs the records so far. Concurrent callers share a sync. Suspends.
  void sync();
  /// Changes have gone unrecorded, or recorded changes may have been undone.
  void add_gap() { has_gap_ = true; }
  /// The file system has been synced, beginning after the previous call.
  void checkpoint();
  void set_limits(Limits limits) { limits_ = limits; }

  /// Suspends. errors  those of the disk, if the newest records cannot be written
  Result<ReadReply> read(const ReadRequest& request);
  /// The counters of docs/internals/change-journal.md.
  Dict status() const;

 private:
  struct Job;

  void begin_record();
  void added(std::size_t bytes);
  void seal();
  Result<Void> flush();
  Result<Void> write(Job& job);
  std::string end_text() const;

  Lane& lane_;
  const Log& log_;
  const std::string brick_, closed_;
  Limits limits_;

  std::string names_;
  std::unordered_map<Gfid, ObjectChange, GfidHash> objects_;
  std::size_t buffer_bytes_ = 0;   ///< An upper bound for the encoded size of those two.
  std::int64_t block_ends_s_ = 0;  ///< The latest time that the buffered records may get.
  std::deque<Block> sealed_;
  bool has_gap_ = true;
  bool is_synced_ = false;  ///< There has been no change since the last checkpoint.
  std::int64_t checkpoint_s_, next_checkpoint_s_;

  Mutex mutex_;  ///< Held while offloaded work uses the next three members.
  Segments segments_;
  bool is_loaded_ = false, needs_segment_ = false;

  bool is_failing_ = false;
  std::uint64_t records_ = 0, gaps_ = 0, stored_bytes_ = 0;
  std::int64_t oldest_s_ = 0;
};

}  // namespace ashlar::journal
