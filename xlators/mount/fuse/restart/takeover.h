// Continues a mount from the state that an earlier client has left. See
// docs/internals/client-restart.md.
#pragma once

#include <memory>
#include <vector>

#include "core/result.h"
#include "xlators/mount/fuse/restart/inheritance.h"
#include "xlators/mount/fuse/restart/table_file.h"

namespace ashlar::fuse {

class Bridge;
struct Handle;
struct StopState;

/// The side of a restart or a resumption that starts. FuseBridge documents its steps.
class Takeover {
 public:
  explicit Takeover(Bridge& bridge);
  ~Takeover();

  Result<Void> prepare(const Inheritance& inheritance);
  Result<Void> complete();

 private:
  Result<Void> adopt_device();
  Result<Void> restore_nodes(const TableContents& table);
  void restore_handles(const TableContents& table);
  void restore_details();
  void report_lost_writes(const TableContents& table);
  Result<Void> for_each_working_handle(Result<Void> (Takeover::*step)(Handle&));
  Result<Void> reopen_file(Handle& handle);
  Result<Void> acquire_locks(Handle& handle);
  Result<Void> return_lock_delegation(Handle& handle);

  Bridge& bridge_;
  Inheritance inheritance_;
  bool is_held_ = false;
  std::unique_ptr<StopState> stop_;  ///< Null after a crash.
  std::vector<std::uint64_t> nodes_with_lost_writes_;
};

}  // namespace ashlar::fuse
