// Refuses new files on a brick whose removal is being committed; see seal::set_ipc.
#pragma once

#include "core/fops.h"
#include "core/keys.h"
#include "core/sync.h"

namespace ashlar::server {

/// Whether the request adds a file that would be lost with the brick. Directories and linkto files
/// would not be, and heal and rebalance add only what other bricks have too.
template <class F>
bool creates_file(const Call& call, const F& op) {
  if constexpr (AnyOf<F, Create, Mknod, Symlink, Put>)
    return call.pid != pids::self_heal && call.pid != pids::rebalance &&
           !op.xdata.contains(keys::dht_linkto);
  else
    return false;
}

class Seal {
 public:
  /// Counts a creation for as long as it is in progress.
  class Creation {
   public:
    explicit Creation(Seal& seal) : seal_(seal) { ++seal_.creations_; }
    ~Creation() {
      if (--seal_.creations_ == 0) seal_.idle_.notify_all();
    }
    Creation(const Creation&) = delete;
    Creation& operator=(const Creation&) = delete;

   private:
    Seal& seal_;
  };

  bool is_set() const { return is_set_; }
  /// Waits for the creations in progress. Suspends.
  /// errors  again: they have not ended within a minute
  Result<Ipc::Reply> set(Lane& lane) {
    is_set_ = true;
    const Nanos deadline = lane.now() + std::chrono::minutes(1);
    if (idle_.wait_until([this] { return creations_ == 0; }, deadline) != Wake::signaled)
      return fail(Errno::again, "server", "files are still being created");
    return Ipc::Reply{};
  }
  void clear() { is_set_ = false; }

 private:
  bool is_set_ = false;
  std::size_t creations_ = 0;
  Condition idle_;
};

}  // namespace ashlar::server
