// CatalogFiles: the snapshot catalog in pool/, which an export for GlusterFS leaves out.
//
// snapshots.json is the commit point of every change. It contains a small catalog completely, in
// the form that earlier releases read. For a large catalog it names one file in snapshots/ for each
// record. Such a file never changes: a changed record gets a new one.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/log.h"
#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// Its functions block.
class CatalogFiles {
 public:
  /// `ops` must outlive this object. `directory` is the path of pool/.
  CatalogFiles(FileOps& ops, std::string directory) : ops_(ops), directory_(std::move(directory)) {}

  /// errors  inval: a file is damaged, which the message names · errno of the file system
  Result<SnapshotCatalog> load();
  /// Writes the catalog of `state`, which is durable on return.
  /// errors  errno of the file system: the earlier catalog is still complete
  Result<Void> save(const ClusterState& state);

 private:
  struct Stored {
    Shared<Snapshot> record;
    std::uint64_t number = 0;  // the name of its file
  };
  using Records = std::map<Gfid, Stored>;

  std::string path_of(std::uint64_t number) const;
  Result<std::string> write_records(const SnapshotCatalog& catalog, Records& written);
  Result<Void> remove_unused_records();

  FileOps& ops_;
  const std::string directory_;
  Records records_;  // those that snapshots.json names, by the snapshot's id
  std::uint64_t last_number_ = 0;
  Log log_{"management"};
};

}  // namespace ashlar::glusterd
