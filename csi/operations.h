// Operations: runs each call on its own thread, so that it continues when its caller has gone, and
// lets a repeated call wait for the first.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "csi/status.h"

namespace ashlar::csi {

using Clock = std::chrono::steady_clock;
/// The time by which a call must be answered.
using Deadline = Clock::time_point;

/// The threads are never joined: every operation tolerates the end of the process at any point. The
/// object must therefore live until the process ends.
template <class T>
class Operations {
 public:
  /// Lets an operation give a preliminary answer to callers that cannot wait for its end.
  class Progress {
   public:
    void offer(T answer) {
      const std::lock_guard lock(mutex_);
      offered_ = std::move(answer);
    }
    /// Ends the offer, and returns whether a caller has received it.
    bool withdraw() {
      const std::lock_guard lock(mutex_);
      offered_.reset();
      return was_taken_;
    }
    std::optional<T> take() {
      const std::lock_guard lock(mutex_);
      was_taken_ = was_taken_ || offered_.has_value();
      return offered_;
    }

   private:
    std::mutex mutex_;
    std::optional<T> offered_;
    bool was_taken_ = false;
  };
  using Work = std::function<Outcome<T>(Progress&)>;

  /// Runs `work` after any other operation on `key`. If that operation has the same `request`, it
  /// returns its outcome instead.
  /// request  any text that is equal only for equal calls
  /// errors   aborted: the deadline has come first · those of `work`
  Outcome<T> run(const std::string& key, const std::string& request, Deadline deadline, Work work) {
    std::unique_lock lock(mutex_);
    std::erase_if(operations_, [](const auto& one) { return one.second->expiry < Clock::now(); });
    for (;;) {
      std::shared_ptr<Operation>& slot = operations_[key];
      if (!slot || (slot->outcome && slot->request != request))
        slot = start(key, request, std::exchange(work, nullptr));
      const std::shared_ptr<Operation> operation = slot;
      const bool is_ours = operation->request == request;
      const bool has_ended =
          ended_.wait_until(lock, deadline, [&] { return operation->outcome.has_value(); });
      if (has_ended && !is_ours) continue;
      if (has_ended) {
        forget(key, *operation);
        return *operation->outcome;
      }
      if (std::optional<T> offered = is_ours ? operation->progress.take() : std::nullopt)
        return *std::move(offered);
      return refuse(Code::aborted, "an operation on " + key + " is still running; repeat the call");
    }
  }

 private:
  struct Operation {
    std::string request;
    Progress progress;
    std::optional<Outcome<T>> outcome;
    Deadline expiry = Deadline::max();
  };

  std::shared_ptr<Operation> start(const std::string& key, const std::string& request, Work work) {
    auto operation = std::make_shared<Operation>();
    operation->request = request;
    std::thread([this, key, operation, work = std::move(work)] {
      Outcome<T> outcome = work(operation->progress);
      const std::lock_guard lock(mutex_);
      // An error stays until a caller has received it. Otherwise an operation that takes longer to
      // fail than its caller waits would never report why.
      if (outcome) forget(key, *operation);
      operation->expiry = Clock::now() + std::chrono::minutes(10);
      operation->outcome = std::move(outcome);
      ended_.notify_all();
    }).detach();
    return operation;
  }

  void forget(const std::string& key, const Operation& operation) {
    const auto found = operations_.find(key);
    if (found != operations_.end() && found->second.get() == &operation) operations_.erase(found);
  }

  std::mutex mutex_;
  std::condition_variable ended_;
  std::map<std::string, std::shared_ptr<Operation>> operations_;
};

}  // namespace ashlar::csi
