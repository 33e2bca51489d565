// Reads the policies of all buckets, and keeps the first fault of each.
#include "xlators/protocol/s3/policy/stored_policies.h"

#include <ranges>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/settings_file.h"

namespace ashlar::s3 {

void StoredPolicies::watch() {
  constexpr Nanos scan_period = std::chrono::hours(1), short_period = std::chrono::seconds(3);
  Lane& lane = shared_.gateway.lane();
  Nanos retry = std::chrono::seconds(1);  // at first, the bricks may not be connected
  Nanos next_scan = lane.now() + retry;
  while (this_fiber::sleep_for(std::clamp(next_scan - lane.now(), Nanos{},
                                          faults_.empty() ? scan_period : short_period)) !=
         Wake::canceled) {
    if (lane.now() < next_scan) {
      for (const std::string& name : std::ranges::to<std::vector>(std::views::keys(faults_)))
        (void)examine(name);  // a bucket that cannot be read keeps its fault
      continue;
    }
    const Result<Void> scanned = examine_all();
    retry = std::min(2 * retry, scan_period);
    next_scan = lane.now() + (scanned ? scan_period : retry);
    if (!scanned && retry == scan_period && !this_fiber::stopping())
      shared_.log.warning("cannot check the policies of all buckets: {}",
                          describe(scanned.error()));
  }
}

Result<Void> StoredPolicies::examine_all() {
  TRY(const std::vector<std::string> names, bucket_names(shared_.files_of(nullptr)));
  Result<Void> outcome = Void{};
  for (const std::string& name : names)
    if (Result<Void> examined = examine(name); !examined) outcome = std::move(examined);
  return outcome;
}

Result<Void> StoredPolicies::examine(const std::string& name) {
  const Result<Bucket> bucket =
      Bucket::find(shared_.files_of(nullptr).housekeeping(), name).and_then(load_settings);
  // A bucket with damaged settings refuses every request, and says why.
  if (!bucket && !is_refused(bucket.error())) return std::unexpected(bucket.error());
  const Result<Void> checked = bucket && bucket->settings().policy
                                   ? bucket->settings().policy->check_statements(name)
                                   : Void{};
  if (checked)
    faults_.erase(name);
  else
    faults_[name] = message_of(checked.error());
  return Void{};
}

void StoredPolicies::add_to(GatewayStatus& status) const {
  for (const auto& [name, fault] : faults_ | std::views::take(GatewayStatus::faulty_policies_max))
    status.faulty_policies.emplace(name, fault);
}

}  // namespace ashlar::s3
