// The read-ahead state of one descriptor.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "core/fops.h"
#include "core/sync.h"

namespace ashlar::sequential_read {

/// One read that was sent ahead of the program.
struct Block {
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  Nanos sent_at{0};
  bool is_done = false;
  Read::Reply reply = {};  ///< Has no data if the read failed.
  Condition done = {};

  std::uint64_t end() const { return offset + size; }
};
using BlockPtr = std::shared_ptr<Block>;

/// Follows the reads on a descriptor, and keeps the consecutive blocks ahead of them.
///
/// The window opens only when a read had to wait, so a reader that is slower than the bricks causes
/// no read-ahead. It is limited by a credit, which sequential reads earn and discarded blocks cost.
/// With any pattern of reads, the wasted data thus stays a small part of the data that is read.
class Stream final : public Slot {
 public:
  /// `active` lists the streams that have blocks. The stream adds and removes itself.
  Stream(std::vector<Stream*>& active, const Gfid& file) : active_(active), file_(file) {}
  ~Stream() override { discard(); }

  const Gfid& file() const { return file_; }
  bool is_active() const { return !blocks_.empty(); }
  bool has_block_before(Nanos time) const { return is_active() && blocks_.front()->sent_at < time; }
  /// True if the file has changed since before the first block was sent.
  bool is_outdated_by(const Iatt& now) const;

  /// Records a read of the program. Returns the blocks that contain all of it, or none.
  std::vector<BlockPtr> begin_read(std::uint64_t offset, std::uint32_t size);
  /// Records the attributes that came with the reply to a read.
  void observe(const Iatt& stat);
  /// A read had to wait: widens the window, up to `bytes_max`.
  void widen(std::uint64_t bytes_max);
  /// Returns a new block for the caller to read, or null if the window is full.
  BlockPtr add_block(Nanos now);
  void discard();

 private:
  std::vector<Stream*>& active_;
  const Gfid file_;
  std::deque<BlockPtr> blocks_;
  std::uint64_t position_ = 0;  ///< The end of the furthest read since the last seek.
  std::uint64_t window_ = 0;
  std::int64_t credit_ = 0;
  std::uint64_t size_ = 0;
  FileTime mtime_, ctime_;
};

/// Waits for the blocks and returns the range from them. Returns nothing if one of them has
/// failed or is short; the end of a file is always confirmed by the bricks. Suspends.
std::optional<Read::Reply> read_blocks(const std::vector<BlockPtr>& blocks, std::uint64_t offset,
                                       std::uint32_t size);

}  // namespace ashlar::sequential_read
