// ClaimLocks: keeps a claim whose access mode permits one writing node off all other nodes. Any
// thread may use it.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "core/log.h"
#include "core/storage/files.h"
#include "csi/node/state_directory.h"

namespace ashlar::csi {

/// The node holds a lock on a file beside the claim's record for as long as it has a target.
class ClaimLocks {
 public:
  /// Takes the locks of the existing targets again in the background. The object must live until
  /// the process ends.
  explicit ClaimLocks(StateDirectory state);

  /// Does nothing if the target needs no lock, or the claim has no record. Blocks.
  /// errors  failed_precondition: another node has the claim
  Outcome<Void> hold(const Target& target);
  /// Releases the locks that no target needs any more, without waiting for their mounts.
  Outcome<Void> release_unused();

 private:
  Outcome<Void> hold_all();

  const StateDirectory state_;
  const Log log_{"csi"};
  std::mutex mutex_;                         ///< It is not held while a mount is used.
  std::map<std::string, Descriptor> held_;   ///< By claim.
  std::map<std::string, std::mutex> turns_;  ///< By claim; held while its lock is requested.
};

}  // namespace ashlar::csi
