// VolumeSnapshots: the temporary snapshots of one whole volume, from which claims are copied. There
// is at most one at a time. Every function blocks. See docs/internals/csi.md.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "csi/controller/store.h"

namespace ashlar::csi {

class VolumeSnapshots {
 public:
  /// An active snapshot. The last owner deletes it, unless a record still needs it.
  struct Instant {
    Management::VolumeSnapshot snapshot;
    std::shared_ptr<Volume> volume;
  };
  using InstantPtr = std::shared_ptr<Instant>;

  /// Returns a snapshot that began after this call. All calls that are waiting then share it.
  /// errors  unavailable: also while an unfinished copy needs the previous snapshot
  Outcome<InstantPtr> take(const Store& store);
  /// Returns the snapshot for an interrupted copy.
  /// errors  not_found: it no longer exists
  Outcome<InstantPtr> reopen(const Store& store, const std::string& uuid);
  /// Deletes a snapshot that is left over, or returns the entries whose copies still need it. It
  /// does nothing while the snapshot is in use.
  Outcome<std::vector<std::string>> clean_up(const Store& store);

 private:
  using SharedOutcome = std::optional<Outcome<InstantPtr>>;

  /// The caller has set `is_busy_`. The destruction of the result clears it.
  InstantPtr new_instant(const Store& store);
  void release();

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_busy_ = false;
  std::shared_ptr<SharedOutcome> next_;  ///< For the calls that wait for the next snapshot.
};

}  // namespace ashlar::csi
