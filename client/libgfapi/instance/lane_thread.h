// Lets a program's ordinary threads run work on a lane.
#pragma once

#include <unistd.h>

#include <atomic>
#include <memory>
#include <optional>
#include <thread>
#include <type_traits>

#include "core/runtime/real_lane.h"

namespace ashlar::gfapi {

/// A one-shot event on which an ordinary thread waits for another thread.
class Gate {
 public:
  void wait() const { is_open_.wait(0, std::memory_order_acquire); }
  /// Nonzero once the gate is open.
  const std::atomic<std::uint32_t>& state() const { return is_open_; }
  /// Returns false on timeout.
  bool wait_for(Nanos duration) const;
  void open() {
    is_open_.store(1, std::memory_order_release);
    is_open_.notify_all();
  }

 private:
  std::atomic<std::uint32_t> is_open_ = 0;
};

/// A lane for callers that are ordinary threads. The calling thread runs the lane (RealLane::lend),
/// and a dedicated thread runs the work that is left over. The dedicated thread blocks all signals,
/// because they belong to the program.
class LaneThread {
 public:
  LaneThread();
  /// All work on the lane must have ended.
  ~LaneThread();
  LaneThread(const LaneThread&) = delete;
  LaneThread& operator=(const LaneThread&) = delete;

  RealLane& lane() { return *lane_; }

  /// Starts `task` on a fiber.
  void post(Task task) { lane_->post(std::move(task)); }

  // `user` is the effective uid of the calling thread. A thread whose uid differs from that of the
  // lane's own thread, as Samba's does while it serves a user, does not run the lane: it could
  // neither open brick files nor connect to bricks.

  /// Runs `fn` on a fiber without waiting for it to end.
  /// cost  this thread does the work that is ready, unless another thread is running the lane
  template <class F>
  void start(F fn, uid_t user = ::geteuid()) {
    lane_->ask(
        [lane = lane_.get(), fn = std::move(fn)]() mutable {
          fn();
          lane->answered();
        },
        nullptr, user == user_);
  }

  /// Runs `fn` on a fiber and returns its value. Must not be called from the lane.
  /// cost  no thread switch unless another thread is running the lane; then up to one wake-up of
  ///       that thread and one of this thread
  template <class F>
  std::invoke_result_t<F&> run(F&& fn, uid_t user = ::geteuid()) {
    using R = std::invoke_result_t<F&>;
    std::optional<R> value;
    Gate done;
    lane_->ask(
        [&] {
          value.emplace(fn());
          lane_->answered();
          done.open();
        },
        &done.state(), user == user_);
    done.wait();
    return *std::move(value);
  }

  /// Stops the lane until resume(). Must not be called from the lane.
  void pause();
  void resume();
  /// Closes the lane's descriptors in a forked child, where the lane's thread does not exist.
  /// Everything else is leaked: this object must not be destroyed afterwards.
  void close_inherited_fds();

 private:
  struct Pause {
    Gate is_paused, is_over;
  };

  std::unique_ptr<RealLane> lane_;
  const uid_t user_;
  std::shared_ptr<Pause> pause_;
  std::thread thread_;
};

/// Starts a named thread with all signals blocked.
std::thread start_thread(const char* name, Task body);

}  // namespace ashlar::gfapi
