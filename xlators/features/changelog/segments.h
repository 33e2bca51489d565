// Segments: the files of the change journal in .glusterfs/journal.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "core/result.h"
#include "protocol/journal.h"

namespace ashlar::journal {

/// The records that are written, checked and read as a unit.
struct Block {
  /// No change in a block is more than this much older than the block's time.
  static constexpr std::int64_t span_s = 2;
  /// The records of all changes before this time are in this block or in earlier ones.
  std::int64_t time_s = 0;
  /// The changes before this time were on the disk, so a power loss cannot undo them.
  std::int64_t checkpoint_s = 0;
  std::string records;
};

struct Segment {
  std::uint64_t number = 0, id = 0, bytes = 0;
  std::int64_t start_s = 0, checkpoint_s = 0;
  bool follows_gap = false;  ///< Records are missing before this segment.
};

/// All methods block, and only one may run at a time. All but load() and begin() need a segment.
class Segments {
 public:
  explicit Segments(std::string directory) : directory_(std::move(directory)) {}

  /// Reads the headers of the segments, and cuts off a torn block at the end of the last one.
  /// Returns the checkpoint of the last block, if there is one.
  Result<std::optional<std::int64_t>> load();
  /// Durably starts the next segment, and sets its number and size. `segment.id` is random and not
  /// 0. The id of the first segment also identifies the journal.
  Result<Void> begin(Segment segment);
  /// Appends the blocks to the last segment and syncs it.
  Result<Void> append(const std::deque<Block>& blocks);
  /// Removes segments, except the last, that ended before `oldest_s` or exceed `bytes_max`.
  Result<Void> expire(std::int64_t oldest_s, std::uint64_t bytes_max);
  /// The records of all changes before `now_s` have been appended. What cannot be read is a gap.
  ReadReply read(const ReadRequest& request, std::int64_t now_s) const;

  const std::deque<Segment>& list() const { return list_; }
  bool last_has_records() const;
  std::uint64_t bytes() const;

 private:
  std::string path_of(std::uint64_t number) const;
  std::optional<Segment> load_header(std::uint64_t number);
  const Segment* first_from(std::uint64_t number) const;
  bool is_foreign(const Cursor& cursor) const;
  Cursor cursor_at(const Segment& segment, std::uint64_t offset, std::int64_t time_s) const;
  Cursor seek(std::int64_t time_s) const;
  ReadReply gap_before(const Segment& segment, const Cursor& cursor) const;
  ReadReply damage_in(const Segment& segment, const Cursor& cursor, std::int64_t now_s) const;

  const std::string directory_;
  std::uint64_t journal_ = 0;
  std::deque<Segment> list_;
};

}  // namespace ashlar::journal
