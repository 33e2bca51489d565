// SoftLimitAlerts: decides when a directory is reported as being over its soft limit. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/lane.h"
#include "glusterd/quota/survey.h"

namespace ashlar::glusterd {

/// The alerts of one volume.
class SoftLimitAlerts {
 public:
  /// Returns the limits of directories that have crossed their soft limit since the last call. A
  /// limit that stays crossed is returned again if its usage has grown since its last alert, but at
  /// most once in features.alert-time.
  std::vector<QuotaLimit> take_due(const Survey& survey, Nanos now);

 private:
  struct Alert {
    Nanos time;
    std::int64_t used;
  };
  /// By QuotaLimit::account and QuotaLimit::is_objects.
  std::map<std::pair<std::string, bool>, Alert> alerts_;
};

/// The usage as GlusterFS's events have it, such as "6.0MB", or a number of objects.
std::string usage_text(const QuotaLimit& limit, const quota::Usage& usage);

}  // namespace ashlar::glusterd
