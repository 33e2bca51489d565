#pragma once

#include <unistd.h>

#include <atomic>
#include <memory>
#include <optional>
#include <thread>
#include <type_traits>

#include "core/real_lane.h"

namespace ashlar::gfapi {

/// What an ordinary thread waits on until another one has done its work.
class Gate {
 public:
  void wait() const { is_open_.wait(0, std::memory_order_acquire); }
  /// Not 0: it is open.
  const std::atomic<std::uint32_t>& state() const { return is_open_; }
  /// False when it did not open in time.
  bool wait_for(Nanos duration) const;
  void open() {
    is_open_.store(1, std::memory_order_release);
    is_open_.notify_all();
  }

 private:
  std::atomic<std::uint32_t> is_open_ = 0;
};

/// A lane for callers that are ordinary threads. Who calls runs it (RealLane::lend); a thread of its own does
/// what is left. That one gets no signals: those are the program's.
class LaneThread {
 public:
  LaneThread();
  /// Whatever ran on the lane has ended.
  ~LaneThread();
  LaneThread(const LaneThread&) = delete;
  LaneThread& operator=(const LaneThread&) = delete;

  RealLane& lane() { return *lane_; }

  /// Starts `task` on a fiber.
  void post(Task task) { lane_->post(std::move(task)); }

  // `user`: the effective one of the calling thread. Who has other rights than the lane's own thread, as Samba has while
  // it serves a user, could neither open files of bricks nor connect to them, and does not run the lane.

  /// Runs `fn` on a fiber, and does not wait for its end.
  /// cost  this thread does what can be done at once, unless another one runs the lane
  template <class F>
  void start(F fn, uid_t user = ::geteuid()) {
    lane_->ask(
        [lane = lane_.get(), fn = std::move(fn)]() mutable {
          fn();
          lane->answered();
        },
        nullptr, user == user_);
  }

  /// Runs `fn` on a fiber and gives its value. Not from the lane itself.
  /// cost  no switch of threads when no other thread runs the lane; else that one is woken unless it is awake, and
  ///       then this one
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

  /// Keeps the lane from running anything until resume(). From any other thread.
  void pause();
  void resume();
  /// In a forked child, where its thread does not exist: closes the child's copies of its descriptors. The rest stays
  /// as it is, for ever: this object must not be destroyed.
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

/// Starts a thread of the library.
std::thread start_thread(const char* name, Task body);

}  // namespace ashlar::gfapi
