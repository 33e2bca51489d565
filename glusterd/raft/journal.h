// A node's journal on the disk: one file, written in order; a shorter one takes its place by rename.
#pragma once

#include <string>

#include "glusterd/raft/types.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::raft {

/// Everything but append() blocks: offload.
class Journal {
 public:
  /// `ops` outlives it.
  Journal(glusterd::FileOps& ops, std::string path) : ops_(ops), path_(std::move(path)) {}

  /// errors  noent: there is none · inval: it is damaged, and where · errno of the file system
  Result<PersistentState> load();
  /// Keeps the record for the next sync().
  void append(const Record& record);
  /// errors  errno of the file system: what of it is on the disk is unknown
  Result<Void> sync();
  /// As sync(), but a power loss may take it back.
  Result<Void> write();
  Result<Void> replace(const PersistentState& saved);
  /// For good: this node is a member no more.
  Result<Void> remove();

 private:
  glusterd::FileOps& ops_;
  const std::string path_;
  std::string pending_;
};

}  // namespace ashlar::raft
