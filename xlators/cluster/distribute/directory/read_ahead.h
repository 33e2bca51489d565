// The read-ahead buffers of one open directory.
#pragma once

#include <map>
#include <memory>

#include "core/fops.h"
#include "core/sync.h"

namespace ashlar::distribute {

/// The first entries of the subvolumes that the reader has not reached yet.
class ReadAhead {
 public:
  class Slot {
   public:
    void finish(Result<Readdirp::Reply> reply) {
      reply_ = std::move(reply);
      is_done_ = true;
      done_.wake_all();
    }
    /// The reply, or nullptr on failure; the caller then repeats the request to get the error.
    /// Suspends
    Readdirp::Reply* wait() {
      while (!is_done_)
        if (done_.wait() == Wake::canceled) return nullptr;
      return reply_ ? &*reply_ : nullptr;
    }

   private:
    Result<Readdirp::Reply> reply_;
    bool is_done_ = false;
    WaitQueue done_;
  };
  using SlotPtr = std::shared_ptr<Slot>;

  /// Starts over at the subvolume `first`. With `never`, the entries do not become too old.
  /// changes  Context::ended_changes
  void begin(Nanos now, std::size_t first, std::uint64_t changes) {
    slots_.clear();
    began_at_ = now;
    next_ = first;
    is_discarded_ = false;
    changes_ = changes;
  }
  /// Whether the entries may lack a change of this client. The caches above distribute rely on a
  /// reply to show every change that ended before its request.
  bool is_behind(std::uint64_t changes) const {
    return !slots_.empty() && began_at_ != never && changes != changes_;
  }
  void discard() {
    slots_.clear();
    is_discarded_ = true;
  }
  bool is_discarded() const { return is_discarded_; }
  /// The first subvolume that has not been asked since begin().
  std::size_t next() const { return next_; }
  SlotPtr expect_next() { return slots_[next_++] = std::make_shared<Slot>(); }
  bool has(std::size_t child) const { return slots_.contains(child); }
  /// Also nullptr if the entries are too old, because names created since must be listed.
  SlotPtr find(std::size_t child, Nanos now) {
    if (now - began_at_ > age_max) slots_.clear();
    const auto found = slots_.find(child);
    return found == slots_.end() ? nullptr : found->second;
  }
  void drop(std::size_t child) { slots_.erase(child); }

 private:
  static constexpr Nanos age_max = std::chrono::seconds(1);
  std::map<std::size_t, SlotPtr> slots_;
  Nanos began_at_{0};
  std::size_t next_ = 1;
  std::uint64_t changes_ = 0;
  bool is_discarded_ = false;
};

}  // namespace ashlar::distribute
