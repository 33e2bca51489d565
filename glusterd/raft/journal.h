// Journal: a node's persistent Raft state in one append-only file. Compaction replaces the file by
// rename.
#pragma once

#include <string>

#include "glusterd/raft/types.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::raft {

/// Every function except append() blocks and must be offloaded.
class Journal {
 public:
  /// `ops` must outlive this object.
  Journal(glusterd::FileOps& ops, std::string path) : ops_(ops), path_(std::move(path)) {}

  /// errors  noent: no journal exists · inval: it is damaged · errno of the file system
  Result<PersistentState> load();
  /// Buffers the record until the next sync() or write().
  void append(const Record& record);
  /// Appends the buffered records and syncs them.
  /// errors  errno of the file system: it is unknown how much reached the disk
  Result<Void> sync();
  /// Like sync(), but a power loss may discard the records.
  Result<Void> write();
  Result<Void> replace(const PersistentState& saved);
  /// Deletes the journal, which ends this node's membership.
  Result<Void> remove();

 private:
  glusterd::FileOps& ops_;
  const std::string path_;
  std::string pending_;
};

}  // namespace ashlar::raft
