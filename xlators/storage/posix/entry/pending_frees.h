// The deleted files whose space the brick is about to free.
#pragma once

#include <algorithm>
#include <map>

#include "core/gfid.h"
#include "core/lane.h"
#include "core/sync.h"

namespace ashlar::posix {

/// A held file (protocol/brick/held_files.h) is freed only after the reply to its removal. Programs
/// expect the space at once, so STATFS and the requests that lack room wait for it.
class PendingFrees {
 public:
  /// No request waits for the file longer than `time` from now.
  void add(const Gfid& file, Nanos time) { deadlines_[file] = Lane::current().now() + time; }
  void remove(const Gfid& file) {
    deadlines_.erase(file);
    removed_.notify_all();
  }
  bool empty() const { return deadlines_.empty(); }

  /// Waits for the files that are pending now, but not beyond `deadline`. May suspend.
  void await(Nanos deadline = never) {
    const Shield shield;
    for (const auto& [file, first_deadline] : std::map(deadlines_))
      while (deadlines_.contains(file)) {
        const Nanos until = std::min(deadline, deadlines_.at(file));
        if (until <= Lane::current().now()) break;
        removed_.wait(until);
      }
  }

 private:
  std::map<Gfid, Nanos> deadlines_;
  Condition removed_;
};

}  // namespace ashlar::posix
