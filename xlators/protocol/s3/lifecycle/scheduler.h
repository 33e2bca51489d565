// Decides when this gateway applies the lifecycle rules of which bucket. All gateways look for
// buckets that have had no complete pass today, and an entry lock lets one of them run it.
#pragma once

#include <map>

#include "protocol/s3/status.h"
#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

class LifecycleScheduler {
 public:
  explicit LifecycleScheduler(SharedState& shared) : shared_(shared) {}

  /// stop() must follow.
  void start();
  /// Ends the running passes. Suspends.
  void stop();
  /// Does not suspend.
  void set_day(RuleDay day);
  /// Starts a pass for rules that have just been stored. Does not suspend.
  void request_pass(const std::string& bucket) { schedule(bucket, true); }
  void add_to(GatewayStatus& status) const;

 private:
  /// The state of a bucket that has a fiber.
  struct Job {
    bool is_requested = false;  ///< A pass must begin soon, even if another one is running.
  };

  void keep_scanning();
  Result<Void> scan();
  /// Returns whether the bucket has had no complete pass for three days.
  Result<bool> examine(const std::string& name);
  void schedule(const std::string& name, bool is_requested);
  void run_job(const std::string& name);
  Result<Void> run_pass(const std::string& name, bool is_requested);

  SharedState& shared_;
  RuleDay day_;
  std::map<std::string, Job> jobs_;
  bool has_daily_pass_ = false;  ///< The daily passes run one after the other.
  Condition changed_;
  std::uint64_t deletions_ = 0;
  std::string late_buckets_;
  bool is_stopping_ = false;
  Nursery fibers_;
};

}  // namespace ashlar::s3
