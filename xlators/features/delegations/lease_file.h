// Carries the leases of a brick process over to the next one.
#pragma once

#include <map>
#include <string>

#include "core/result.h"
#include "core/sync.h"
#include "table.h"

namespace ashlar::delegation {

/// A client that is cut off does not notice a restart of the brick, and uses its cache until its
/// lease ends. The brick therefore records in a file whose leases may be running, and the next
/// process delays changes until each of these has ended or its client has connected again. The file
/// is never synced: its times are those of the monotonic clock, and a reboot outlasts every lease.
class LeaseFile {
 public:
  LeaseFile(Lane& lane, std::string path) : lane_(lane), path_(std::move(path)) {}

  /// Reads the file of the previous process. Suspends.
  void load();
  /// The time until which a client may rely on a lease of the previous process.
  Nanos grace_end() const;
  /// Waits for grace_end(). Suspends.
  Wake wait_for_grace();
  /// The client has connected to this process, so it has discarded its cache.
  void connected(HolderId holder);

  /// Precedes the grant of a lease. Suspends; writes the file at most once for each lease_time.
  /// errors  those of open(2) and write(2)
  Result<Void> record(HolderId holder);
  /// The client has given up its lease. Suspends.
  Result<Void> forget(HolderId holder);

 private:
  using Leases = std::map<HolderId, Nanos>;

  Result<Void> store(HolderId holder, Nanos end);

  Lane& lane_;
  const std::string path_;
  std::string boot_id_;
  Leases inherited_, recorded_;
  Mutex writing_;
  Condition inherited_changed_;
};

}  // namespace ashlar::delegation
