// Adds up the usage that bricks report.
#include "glusterd/quota/survey.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/options.h"
#include "glusterd/state/state.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

void Survey::add_up() {
  for (const std::span<const Brick> set : brick_sets(volume)) {
    const auto first = static_cast<std::size_t>(set.data() - volume.bricks.data());
    quota::UsageTable highest;
    bool has_data = false;
    for (std::size_t i = first; i < first + set.size(); ++i) {
      const std::optional<BrickUsage>& brick = bricks[i];
      if (!brick) continue;
      has_data = has_data || !is_arbiter(volume, volume.bricks[i]);
      for (const auto& [account, usage] : brick->usage)
        highest[account] = quota::max(highest[account], usage);
    }
    if (!has_data) {
      missing_sets.push_back(brick_name(volume.bricks[first]));
      continue;
    }
    quota::add_set(totals, highest);
  }
}

quota::UsageTable Survey::elsewhere(std::size_t brick) const {
  quota::UsageTable table;
  const std::optional<BrickUsage>& own = bricks[brick];
  if (!own) return table;
  for (const auto& [account, total] : totals) {
    quota::Usage rest = quota::max(total - quota::usage_in(own->usage, account), {});
    rest.directories = 0;
    if (rest != quota::Usage{}) table.emplace_hint(table.end(), account, rest);
  }
  return table;
}

quota::Usage Survey::usage_of(const QuotaLimit& limit) const {
  return quota::usage_in(totals, account_of(limit));
}

bool Survey::is_on_removed_directory(const QuotaLimit& limit) const {
  return account_of(limit).kind == quota::Account::Kind::directory &&
         usage_of(limit) == quota::Usage{};
}

std::vector<std::string> Survey::caveats() const {
  std::vector<std::string> lines;
  lines.reserve(missing_sets.size());
  for (const std::string& first : missing_sets)
    lines.push_back(fmt::format(
        "the usage leaves out the subvolume of brick {}, which does not answer", first));
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    const std::optional<BrickUsage>& brick = bricks[i];
    const std::string name = brick_name(volume.bricks[i]);
    if (brick && brick->state == "counting")
      lines.push_back(fmt::format("the usage is an estimate until brick {} is counted", name));
    if (brick && brick->unreadable > 0)
      lines.push_back(fmt::format("the usage may be wrong for {} objects that brick {} cannot read",
                                  brick->unreadable, name));
  }
  return lines;
}

SoftLimits::SoftLimits(const Volume& volume)
    : default_percent_(
          option_text::parse_percent(effective_value(volume, "features.default-soft-limit"))
              .value_or(Percent{100})
              .value) {}

double SoftLimits::percent(const QuotaLimit& limit) const {
  return limit.soft_percent >= 0 ? static_cast<double>(limit.soft_percent) : default_percent_;
}

std::int64_t SoftLimits::value(const QuotaLimit& limit) const {
  return static_cast<std::int64_t>(static_cast<long double>(limit.hard) * percent(limit) / 100);
}

quota::Account account_of(const QuotaLimit& limit) {
  // The null gfid, which no directory has, stands for an account that cannot be parsed.
  return quota::Account::parse(limit.account).value_or(quota::Account{});
}

const char* kind_name(const quota::Account& account) {
  if (account.kind == quota::Account::Kind::directory) return "directory";
  return account.kind == quota::Account::Kind::user ? "user" : "group";
}

quota::LimitTable limit_table(const Volume& volume, const std::vector<QuotaLimit>& limits) {
  const SoftLimits soft(volume);
  quota::LimitTable table;
  for (const QuotaLimit& limit : limits) {
    quota::Limits& row = table[account_of(limit)];
    (limit.is_objects ? row.objects : row.bytes) = limit.hard;
    (limit.is_objects ? row.soft_objects : row.soft_bytes) = soft.value(limit);
  }
  return table;
}

}  // namespace ashlar::glusterd
