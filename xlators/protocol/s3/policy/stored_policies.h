// Finds the stored policies that PutBucketPolicy would refuse, for `gluster health`. Release 0.5.0
// accepted statements that can never apply.
#pragma once

#include <map>

#include "protocol/s3/status.h"
#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

class StoredPolicies {
 public:
  explicit StoredPolicies(SharedState& shared) : shared_(shared) {}

  /// Reads all policies each hour, and the faulty ones more often, because any gateway may replace
  /// them. Returns when the fiber is canceled.
  void watch();
  void add_to(GatewayStatus& status) const;

 private:
  Result<Void> examine_all();
  Result<Void> examine(const std::string& name);

  SharedState& shared_;
  std::map<std::string, std::string> faults_;  ///< By bucket.
};

}  // namespace ashlar::s3
