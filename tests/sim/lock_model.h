// LockModel: checks that POSIX locks exclude each other. All locks are write locks on whole files.
#pragma once

#include <string>
#include <vector>

#include "core/result.h"
#include "tests/sim/process.h"
#include "tests/sim/trace.h"

namespace ashlar::sim {

/// A holder whose connection breaks can lose its lock to another owner. Its descriptor must then
/// accept no more writes (docs/reference/consistency.md).
class LockModel {
 public:
  explicit LockModel(Trace& trace) : trace_(trace) {}

  /// Records the outcome of a non-blocking request.
  /// is_calm  nothing fails, and no earlier failure can have left a lock behind
  void requested(const Process& process, const OpenFile& file, const Result<Void>& outcome,
                 bool is_calm);
  /// Call it before the request that releases the lock, and released() after it.
  void releasing(const OpenFile& file);
  void released(const OpenFile& file);
  void forget(const Process& process);
  /// Faults begin, so the present holders may lose their locks.
  void expect_losses();

  /// Whether another owner has been granted the lock that this descriptor held.
  bool is_superseded(const OpenFile& file) const;

 private:
  struct Holder {
    const Process* process = nullptr;
    const OpenFile* file = nullptr;
    Gfid gfid;
    bool is_certain = false;  ///< The lock was granted, and its release has not begun.
    bool may_be_lost = false;
    bool is_superseded = false;
  };

  Trace& trace_;
  std::vector<Holder> holders_;
};

}  // namespace ashlar::sim
