// A quota limit, as the configuration stores it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/state/size/shared.h"

namespace ashlar::glusterd {

/// The member names are JSON field names in journals and in quota.json. Do not rename them.
struct QuotaLimit {
  std::string account;      ///< As quota::Account::text().
  bool is_objects = false;  ///< It limits files and directories, not bytes.
  std::int64_t hard = 0;
  std::int64_t soft_percent = -1;  ///< -1: the volume's features.default-soft-limit.
  std::string name = {};           ///< The path, user or group as it was when the limit was set.

  friend bool operator==(const QuotaLimit&, const QuotaLimit&) = default;
};

/// A volume shares its limits with its snapshots, and with the copies of the configuration.
using QuotaLimits = Shared<std::vector<QuotaLimit>>;

}  // namespace ashlar::glusterd
