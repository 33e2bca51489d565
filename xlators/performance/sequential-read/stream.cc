// Decides how far to read ahead of one descriptor.
#include "xlators/performance/sequential-read/stream.h"

#include <algorithm>

namespace ashlar::sequential_read {
namespace {

constexpr std::uint64_t block_bytes_min = 16 << 10, block_bytes_max = 1 << 20;
constexpr std::uint64_t window_per_credit = 4;
constexpr std::int64_t cost_per_wasted_byte = 8;
constexpr std::int64_t credit_max = 256 << 20;

}  // namespace

bool Stream::is_outdated_by(const Iatt& now) const {
  return now.gfid == file_ && (now.size != size_ || now.mtime != mtime_ || now.ctime != ctime_);
}

std::vector<BlockPtr> Stream::begin_read(std::uint64_t offset, std::uint32_t size) {
  const std::uint64_t end = offset + size;
  // Concurrent reads of a sequential reader can arrive out of order.
  const bool is_near =
      is_active() && offset + window_ >= position_ && offset < blocks_.back()->end();
  if (offset != position_ && !is_near) {
    discard();
    credit_ = std::min<std::int64_t>(credit_, 0);
    position_ = offset;
  }
  position_ = std::max(position_, end);
  credit_ = std::min(credit_ + size, credit_max);
  if (!is_active()) return {};

  std::vector<BlockPtr> found;
  if (blocks_.front()->offset <= offset && end <= blocks_.back()->end())
    for (const BlockPtr& block : blocks_)
      if (block->offset < end && offset < block->end()) found.push_back(block);
  while (is_active() && blocks_.front()->end() <= offset) blocks_.pop_front();
  if (!is_active()) std::erase(active_, this);
  return found;
}

void Stream::observe(const Iatt& stat) {
  if (is_active()) return;
  size_ = stat.size;
  mtime_ = stat.mtime;
  ctime_ = stat.ctime;
}

void Stream::widen(std::uint64_t bytes_max) {
  if (credit_ > 0)
    window_ = std::min(bytes_max, window_per_credit * static_cast<std::uint64_t>(credit_));
}

BlockPtr Stream::add_block(Nanos now) {
  const std::uint64_t offset = is_active() ? blocks_.back()->end() : position_;
  const std::uint64_t bytes = std::clamp(window_ / 4, block_bytes_min, block_bytes_max);
  if (offset >= size_ || offset + bytes > position_ + window_) return nullptr;
  if (!is_active()) active_.push_back(this);
  const BlockPtr& block = blocks_.emplace_back(std::make_shared<Block>());
  block->offset = offset;
  block->size = static_cast<std::uint32_t>(bytes);
  block->sent_at = now;
  return block;
}

void Stream::discard() {
  window_ = 0;
  if (!is_active()) return;
  const std::uint64_t end = std::min(blocks_.back()->end(), size_);
  if (end > position_) credit_ -= cost_per_wasted_byte * static_cast<std::int64_t>(end - position_);
  blocks_.clear();
  std::erase(active_, this);
}

std::optional<Read::Reply> read_blocks(const std::vector<BlockPtr>& blocks, std::uint64_t offset,
                                       std::uint32_t size) {
  if (blocks.empty()) return std::nullopt;
  for (const BlockPtr& block : blocks)
    if (block->done.wait_until([&] { return block->is_done; }) != Wake::signaled)
      return std::nullopt;
  Read::Reply reply{.stat = blocks.back()->reply.stat};
  for (const BlockPtr& block : blocks) {
    const std::uint64_t at = offset + reply.data.size();
    if (at < block->offset) return std::nullopt;
    reply.data.append(block->reply.data.slice(at - block->offset, size - reply.data.size()));
  }
  if (reply.data.size() < size) return std::nullopt;
  return reply;
}

}  // namespace ashlar::sequential_read
