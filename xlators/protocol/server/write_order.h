// Orders the writes with which one client extends a file (docs/internals/stream-writes.md), and
// the syncs that it sends right behind its writes (docs/internals/durable-writes.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>

#include "core/fops.h"
#include "core/sync.h"
#include "protocol/keys.h"

namespace ashlar::server {

/// The writes of one session that have arrived and have not ended.
class WriteOrder {
  struct Entry {
    const Inode* file;
    std::uint64_t offset;
    std::uint64_t arrival;
    bool is_stream;
  };

 public:
  /// Keeps a write in the list for as long as this object lives.
  class Place {
   public:
    Place(WriteOrder& order, const Write& op)
        : order_(order),
          own_(order.entries_.insert(order.entries_.end(),
                                     {.file = op.fd->inode().get(),
                                      .offset = op.offset,
                                      .arrival = ++order.arrived_,
                                      .is_stream = op.xdata.contains(stream_keys::stream)})) {}
    ~Place() {
      order_.entries_.erase(own_);
      order_.changed_.notify_all();
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    /// Whether no stream write in the list goes to a lower offset of the same file.
    bool is_first() const {
      return std::ranges::none_of(order_.entries_, [&](const Entry& other) {
        return other.is_stream && other.file == own_->file && other.offset < own_->offset;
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

  /// Suspends until the writes to `file` that have arrived so far have ended.
  Wake wait_for_writes_to(const Inode& file) {
    const auto is_awaited = [&file, last = arrived_](const Entry& entry) {
      return entry.file == &file && entry.arrival <= last;
    };
    return changed_.wait_until([&] { return std::ranges::none_of(entries_, is_awaited); });
  }

 private:
  std::list<Entry> entries_;
  std::uint64_t arrived_ = 0;
  Condition changed_;
};

}  // namespace ashlar::server
