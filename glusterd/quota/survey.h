// Survey: the reports of a volume's bricks about their usage, and what follows from them. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "glusterd/state/quota_limit.h"
#include "protocol/quota.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// See protocol/quota_keys.h.
struct BrickUsage {
  quota::UsageTable usage;
  std::string state;
  std::uint64_t unreadable = 0, refusals = 0;
  std::string digest = {};
  std::string report_id = {};
};

struct Survey {
  Volume volume;
  std::vector<QuotaLimit> limits;
  /// One for each brick of the volume; empty if it did not answer.
  std::vector<std::optional<BrickUsage>> bricks;
  /// The usage of the volume, without the missing sets.
  quota::UsageTable totals = {};
  /// The first brick of each set in which no brick with data answered.
  std::vector<std::string> missing_sets = {};

  /// Computes `totals` and `missing_sets`. A set counts with the highest figures of its bricks.
  void add_up();
  /// What the volume holds in addition to this brick. Every brick has all directories.
  quota::UsageTable elsewhere(std::size_t brick) const;
  quota::Usage usage_of(const QuotaLimit& limit) const;
  /// A directory counts itself, so no usage at all means that it has been removed.
  bool is_on_removed_directory(const QuotaLimit& limit) const;
  /// One sentence for each reason why the totals may be wrong.
  std::vector<std::string> caveats() const;
};

/// The soft limits of one volume.
class SoftLimits {
 public:
  explicit SoftLimits(const Volume& volume);
  /// Of the hard limit.
  double percent(const QuotaLimit& limit) const;
  /// In the unit of the hard limit.
  std::int64_t value(const QuotaLimit& limit) const;

 private:
  double default_percent_;
};

/// The part of `usage` that the limit restricts.
inline std::int64_t amount_for(const QuotaLimit& limit, const quota::Usage& usage) {
  return limit.is_objects ? usage.objects() : usage.bytes;
}
quota::Account account_of(const QuotaLimit& limit);
/// "directory", "user" or "group".
const char* kind_name(const quota::Account& account);
quota::LimitTable limit_table(const Volume& volume, const std::vector<QuotaLimit>& limits);

}  // namespace ashlar::glusterd
