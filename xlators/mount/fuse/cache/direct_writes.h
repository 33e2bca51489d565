// Protects writes that bypass the page cache from the write-back of older pages.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <vector>

namespace ashlar::fuse {

/// The writes in progress that have bypassed the page cache.
///
/// A shared mapping may have a dirty page in the range of such a write. The kernel writes the whole
/// page back before it drops it, which would restore the bytes that the write has just replaced.
/// The bridge therefore copies the new bytes into the pages that it receives meanwhile.
class DirectWrites {
 public:
  /// Registers one write for its lifetime. `data` must outlive it.
  class Entry {
   public:
    Entry(DirectWrites& all, std::uint64_t node, std::uint64_t offset,
          std::span<const std::byte> data)
        : all_(all), node_(node), offset_(offset), data_(data) {
      all_.entries_.push_back(this);
    }
    ~Entry() { std::erase(all_.entries_, this); }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

   private:
    friend DirectWrites;
    DirectWrites& all_;
    const std::uint64_t node_, offset_;
    const std::span<const std::byte> data_;
  };

  /// Copies the writes to the node into `pages`, which hold its data from `offset` on.
  void copy_into(std::uint64_t node, std::uint64_t offset, std::span<std::byte> pages) const {
    for (const Entry* write : entries_) {
      const std::uint64_t begin = std::max(offset, write->offset_);
      const std::uint64_t end =
          std::min(offset + pages.size(), write->offset_ + write->data_.size());
      if (write->node_ != node || begin >= end) continue;
      std::memcpy(&pages[begin - offset], &write->data_[begin - write->offset_], end - begin);
    }
  }

 private:
  std::vector<const Entry*> entries_;  ///< Oldest first.
};

}  // namespace ashlar::fuse
