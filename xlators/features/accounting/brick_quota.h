// BrickQuota: the state and the background work of a brick while quota is enabled.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "core/xlator.h"
#include "xlators/features/accounting/enforcer.h"
#include "xlators/features/accounting/state_file.h"
#include "xlators/features/accounting/tracker.h"

namespace ashlar::quota {

struct Options {
  std::string directory;
  bool is_enabled = false;
  std::uint32_t quota_version = 0;
  bool deem_statfs = false;
  Seconds alert_time{86400};
  static constexpr auto keys = std::tuple{
      key("directory", &Options::directory, "The brick's directory"),
      key("server-quota", &Options::is_enabled, "Count usage and enforce limits"),
      key("quota-version", &Options::quota_version, "Grows each time that quota is enabled"),
      key("deem-statfs", &Options::deem_statfs, "Answer statfs with the nearest limit"),
      key("alert-time", &Options::alert_time, "Time between warnings about one soft limit")};
};

class BrickQuota {
 public:
  /// Loads the saved state, and starts a count unless that state is exact. No fop may be changing
  /// the brick. `owner` and `options` must outlive the result. Suspends.
  static std::unique_ptr<BrickQuota> start(Xlator& owner, const Options& options);
  BrickQuota(Xlator& owner, const Options& options, SavedState saved);

  /// One of these precedes the destructor, while no fop is changing the brick. They suspend.
  void stop_and_save();
  void stop_and_discard();

  /// Serves a request of glusterd; see protocol/quota_keys.h. Suspends.
  /// errors  inval: the request is malformed
  Result<Dict> control(const Dict& request);

  Tracker& tracker() { return tracker_; }
  Enforcer& enforcer() { return enforcer_; }
  std::uint32_t version() const { return version_; }

 private:
  Result<Dict> report(const Dict& request);
  Result<Void> update(const Dict& request);
  Result<Void> amend(const Dict& request);
  void request_count();
  void count_when_requested();
  void maintain();
  bool has_new_repairs();
  SavedState estimate() const;
  void save_estimate();
  void warn_of_soft_limits();

  Xlator& owner_;
  const Options& options_;
  const std::uint32_t version_;
  const Log log_{"quota"};
  const StateFile file_;
  Tracker tracker_;
  Enforcer enforcer_;
  std::int64_t revision_ = 0;
  std::string digest_;
  UsageTable reported_;  ///< The last report that glusterd has asked the brick to remember.
  std::string report_id_;
  std::int64_t repairs_ = 0;
  bool wants_count_, is_counting_ = false;
  bool has_new_limits_ = false;
  std::string saved_tables_;  ///< As last written, to skip a write that would change nothing.
  std::map<Account, Nanos> warned_at_;
  Condition changed_;
  Nursery nursery_;
};

}  // namespace ashlar::quota
