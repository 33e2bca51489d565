// A thread that sends notifications to the kernel, and has a table of descriptors of its own.
#pragma once

#include <functional>
#include <memory>

#include "core/files.h"
#include "core/real_lane.h"

namespace ashlar::fuse {

/// A notification waits uninterruptibly for a page or a directory that an unanswered request has
/// locked. If the client is killed or suspended meanwhile, that thread remains, and a thread of the
/// pool would keep all descriptors of the process open. The bricks would then keep its locks, and
/// no holder would notice its end (docs/internals/client-restart.md).
class NotifierThread {
 public:
  /// It gets the thread's own descriptor of /dev/fuse, and must use no other. It must not log.
  using Job = std::function<void(int device)>;

  /// Returns null if the process is out of threads or descriptors. Suspends.
  static std::unique_ptr<NotifierThread> start(RealLane& lane, int device);

  /// Runs `job`, which must own all that it uses. Returns false if the fiber was asked to stop; the
  /// object must then be destroyed, and the thread ends after the job. Suspends.
  bool run(Job job);

 private:
  NotifierThread(RealLane& lane, Descriptor socket)
      : socket_(std::move(socket)), watch_(lane, socket_.get()) {}
  /// Returns the thread's next byte, or -1.
  int await_answer();

  Descriptor socket_;  ///< Carries the addresses of jobs, and a byte when one has ended.
  FdWatch watch_;
};

}  // namespace ashlar::fuse
