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
  /// Lets an operation give a preliminary answer, which its callers get at once.
  class Progress {
   public:
    explicit Progress(Operations& all) : all_(all) {}

    void offer(T answer) {
      const std::lock_guard lock(all_.mutex_);
      offered_ = std::move(answer);
      all_.changed_.notify_all();
    }
    /// Ends the offer, and returns whether a caller has received it.
    bool withdraw() {
      const std::lock_guard lock(all_.mutex_);
      offered_.reset();
      return was_taken_;
    }

   private:
    friend class Operations;
    Operations& all_;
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
      Progress& progress = operation->progress;
      changed_.wait_until(lock, deadline,
                          [&] { return operation->outcome || (is_ours && progress.offered_); });
      const bool has_ended = operation->outcome.has_value();
      if (has_ended && !is_ours) continue;
      if (has_ended) {
        forget(key, *operation);
        return *operation->outcome;
      }
      if (is_ours && progress.offered_) {
        progress.was_taken_ = true;
        return *progress.offered_;
      }
      return refuse(Code::aborted, "an operation on " + key + " is still running; repeat the call");
    }
  }

 private:
  struct Operation {
    explicit Operation(Operations& all) : progress(all) {}

    std::string request;
    Progress progress;
    std::optional<Outcome<T>> outcome;
    Deadline expiry = Deadline::max();
  };

  std::shared_ptr<Operation> start(const std::string& key, const std::string& request, Work work) {
    auto operation = std::make_shared<Operation>(*this);
    operation->request = request;
    std::thread([this, key, operation, work = std::move(work)] {
      Outcome<T> outcome = work(operation->progress);
      const std::lock_guard lock(mutex_);
      // An error stays until a caller has received it. Otherwise an operation that takes longer to
      // fail than its caller waits would never report why.
      if (outcome) forget(key, *operation);
      operation->expiry = Clock::now() + std::chrono::minutes(10);
      operation->outcome = std::move(outcome);
      changed_.notify_all();
    }).detach();
    return operation;
  }

  void forget(const std::string& key, const Operation& operation) {
    const auto found = operations_.find(key);
    if (found != operations_.end() && found->second.get() == &operation) operations_.erase(found);
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, std::shared_ptr<Operation>> operations_;
};

}  // namespace ashlar::csi
