// Finds the descriptors of deep directories that are open anyway.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>

#include "core/gfid.h"
#include "core/storage/files.h"

namespace ashlar::posix {

/// The kernel cannot follow the handle of a directory below 40 levels. Such a directory is opened
/// from a relative that somebody has open, which this index finds. It keeps no descriptor open, and
/// its answers are hints: the caller must verify the gfid at which it arrives. Any thread.
class DeepDirectories {
 public:
  using Shared = std::shared_ptr<const Descriptor>;

  void add(const Gfid& gfid, const Gfid& parent, const Shared& descriptor) {
    const std::lock_guard lock(mutex_);
    known_[gfid].itself = descriptor;
    known_[parent].child = descriptor;
    if (known_.size() < sweep_at_) return;
    std::erase_if(known_, [](const auto& one) {
      return one.second.itself.expired() && one.second.child.expired();
    });
    sweep_at_ = std::max(sweep_at_min, 2 * known_.size());
  }
  /// Null if the directory is not open.
  Shared find(const Gfid& gfid) const { return find(gfid, &Known::itself); }
  /// The subdirectory that was opened last; null if that is closed.
  Shared find_child(const Gfid& gfid) const { return find(gfid, &Known::child); }

 private:
  struct Known {
    std::weak_ptr<const Descriptor> itself, child;
  };
  static constexpr std::size_t sweep_at_min = 1024;

  Shared find(const Gfid& gfid, std::weak_ptr<const Descriptor> Known::* which) const {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(gfid);
    return found == known_.end() ? nullptr : (found->second.*which).lock();
  }

  mutable std::mutex mutex_;
  std::map<Gfid, Known> known_;
  std::size_t sweep_at_ = sweep_at_min;
};

}  // namespace ashlar::posix
