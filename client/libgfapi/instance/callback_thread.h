#pragma once

#include <atomic>
#include <mutex>
#include <thread>
#include <vector>

#include "core/fiber.h"

namespace ashlar::gfapi {

/// Where a program's callbacks run: an ordinary thread, as they may call any function of the library and need
/// more stack than a fiber has. It starts with the first one.
class CallbackThread {
 public:
  CallbackThread() = default;
  /// Runs what is left first.
  ~CallbackThread();
  CallbackThread(const CallbackThread&) = delete;
  CallbackThread& operator=(const CallbackThread&) = delete;

  /// In order. cost  one wake-up when the thread sleeps
  void post(Task callback);
  /// True on this thread.
  bool is_current() const { return std::this_thread::get_id() == thread_.get_id(); }

 private:
  void serve();

  std::mutex mutex_;
  std::vector<Task> waiting_;
  std::atomic<std::uint32_t> posts_ = 0;  ///< Counts posts.
  bool is_ending_ = false;
  std::thread thread_;
};

}  // namespace ashlar::gfapi
