// Detects a shortage of processors.
#pragma once

#include "core/lane.h"

namespace ashlar {

/// Detects whether threads wait for a processor, in which case another thread does not finish work
/// sooner.
class ProcessorWait {
 public:
  ProcessorWait();
  ~ProcessorWait();
  ProcessorWait(const ProcessorWait&) = delete;
  ProcessorWait& operator=(const ProcessorWait&) = delete;

  /// Whether the calling thread has recently waited for a processor for at least an eighth of the
  /// time. It must be the thread that created this object. False if the kernel has no such
  /// statistics.
  /// cost  a system call every 5 ms
  bool is_long(Nanos now);

 private:
  int fd_;
  bool is_long_ = false;
  Nanos looked_at_{0};
  Nanos waited_{0};
};

}  // namespace ashlar
