// Encodes the reports of bricks about a move, and adds them up.
#include "protocol/quota/move.h"

#include <algorithm>
#include <vector>

#include "core/text/text_parts.h"
#include "protocol/keys.h"

namespace ashlar::quota {
namespace {

constexpr char between_tables = ';';

Result<MoveReport> decode_move_report(std::string_view text) {
  const std::vector<std::string_view> parts = split_at(text, between_tables);
  if (parts.size() != 5) return fail(Errno::inval, "quota", "malformed report about a move");
  MoveReport report{.is_exact = parts[0] == "exact"};
  TRY(report.limits, decode_limits(parts[1]));
  TRY(report.growth, decode_usage(parts[2]));
  TRY(report.own, decode_usage(parts[3]));
  TRY(report.total, decode_usage(parts[4]));
  return report;
}

void keep_highest(UsageTable& table, const UsageTable& other) {
  for (const auto& [account, usage] : other) table[account] = max(table[account], usage);
}

}  // namespace

std::string MoveReport::encode() const {
  return std::string(is_exact ? "exact" : "estimate") + between_tables + quota::encode(limits) +
         between_tables + quota::encode(growth) + between_tables + quota::encode(own) +
         between_tables + quota::encode(total);
}

Result<MoveVerdict> judge_move(std::string_view reports) {
  MoveReport volume;
  for (const std::string_view copies : split_at(reports, quota::between_parts)) {
    MoveReport set{.is_exact = false};
    for (const std::string_view text : split_at(copies, quota::between_copies)) {
      TRY(const MoveReport brick, decode_move_report(text));
      set.is_exact = set.is_exact || brick.is_exact;
      keep_highest(set.growth, brick.growth);
      keep_highest(set.own, brick.own);
      keep_highest(volume.total, brick.total);
      volume.limits.insert(brick.limits.begin(), brick.limits.end());
    }
    volume.is_exact = volume.is_exact && set.is_exact;
    add_set(volume.growth, set.growth);
    add_set(volume.own, set.own);
  }
  keep_highest(volume.total, volume.own);
  for (const auto& [account, limits] : volume.limits)
    if (!limits.allow(usage_in(volume.total, account), usage_in(volume.growth, account)))
      return MoveVerdict::exceeds;
  return volume.is_exact ? MoveVerdict::fits : MoveVerdict::unknown;
}

}  // namespace ashlar::quota
