// The thread on which libgfapi invokes a program's callbacks.
#pragma once

#include <atomic>
#include <mutex>
#include <thread>
#include <vector>

#include "core/fiber.h"

namespace ashlar::gfapi {

/// Runs callbacks on an ordinary thread, because they may call into the library and may need more
/// stack than a fiber has. The thread starts with the first callback.
class CallbackThread {
 public:
  CallbackThread() = default;
  /// Runs the remaining callbacks first.
  ~CallbackThread();
  CallbackThread(const CallbackThread&) = delete;
  CallbackThread& operator=(const CallbackThread&) = delete;

  /// Queues a callback; callbacks run in order.
  /// cost  one wake-up if the thread is asleep
  void post(Task callback);

 private:
  void serve();

  std::mutex mutex_;
  std::vector<Task> waiting_;
  std::atomic<std::uint32_t> posts_ = 0;  ///< A counter on which the idle thread waits.
  bool is_ending_ = false;
  std::thread thread_;
};

}  // namespace ashlar::gfapi
