// A thread that sends notifications to the kernel, and has a table of descriptors of its own.
#pragma once

#include <functional>
#include <memory>

#include "core/runtime/real_lane.h"
#include "core/storage/files.h"

namespace ashlar::fuse {

/// A notification waits uninterruptibly for a page or a directory that an unanswered request has
/// locked. If the client is killed or suspended meanwhile, that thread remains, and a thread of the
/// pool would keep all descriptors of the process open. The bricks would then keep its locks, and
/// no holder would notice its end (docs/internals/client-restart.md).
class NotifierThread {
 public:
  /// It gets the thread's own descriptor of /dev/fuse, and must use no other. It must not log.
  /// It calls syscall(2), because ThreadSanitizer's wrappers assume one table for the process.
  using Job = std::function<void(int device)>;

  /// Returns null if the process is out of threads or descriptors. Suspends.
  static std::unique_ptr<NotifierThread> start(RealLane& lane, int device);

  /// Runs `job`, which must own all that it uses. Returns false if the fiber was asked to stop; the
  /// object must then be destroyed, and the thread ends after the job. Suspends.
  bool run(Job job);

 private:
  struct Shared;

  NotifierThread(RealLane& lane, Descriptor socket);
  static void* serve(void* argument);
  /// Returns the thread's next byte, or -1.
  int await_answer();

  std::shared_ptr<Shared> shared_;
  Descriptor socket_;  ///< Carries a byte when a job is ready, and a byte when it has ended.
  FdWatch watch_;
};

}  // namespace ashlar::fuse
