// Orders the writes with which one client extends a file (docs/internals/stream-writes.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>

#include "core/fops.h"
#include "core/sync.h"

namespace ashlar::server {

/// The stream writes of one session that have arrived and are not answered yet.
class WriteOrder {
  struct Entry {
    const Inode* file;
    std::uint64_t offset;
  };

 public:
  /// Keeps a write in the list for as long as this object lives.
  class Place {
   public:
    Place(WriteOrder& order, const Write& op)
        : order_(order),
          own_(order.entries_.insert(order.entries_.end(), {op.fd->inode().get(), op.offset})) {}
    ~Place() {
      order_.entries_.erase(own_);
      order_.changed_.notify_all();
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    /// Whether no write in the list goes to a lower offset of the same file.
    bool is_first() const {
      return std::ranges::none_of(order_.entries_, [&](const Entry& other) {
        return other.file == own_->file && other.offset < own_->offset;
      });
    }
    /// Suspends until is_first().
    Wake wait_until_first() {
      return order_.changed_.wait_until([this] { return is_first(); });
    }

   private:
    WriteOrder& order_;
    const std::list<Entry>::iterator own_;
  };

 private:
  std::list<Entry> entries_;
  Condition changed_;
};

}  // namespace ashlar::server
