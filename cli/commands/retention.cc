// Compares a new retention setting with the current one, which glusterd reports.
#include "cli/commands/retention.h"

#include <fmt/format.h>

#include "cli/render/fields.h"
#include "cli/shell/session.h"
#include "core/options.h"
#include "core/text/units.h"
#include "core/text/units_text.h"
#include "volfiles/volume_options.h"

namespace ashlar::cli {
namespace {

constexpr std::string_view recycle_days = "features.recycle-days";

/// Returns a number that grows with the amount of data that the value retains.
Result<double> retained(const VolumeOption& option, std::string_view value) {
  if (option.type == OptionType::percent) {
    TRY(const double free_percent, units::parse_percent(value));
    return 100 - free_percent;
  }
  if (option.type == OptionType::size) {
    TRY(const std::uint64_t bytes, units::parse_size(value));
    return static_cast<double>(bytes);
  }
  return units::parse_duration(value, option.key == recycle_days ? units::day_s : 1);
}

/// glusterd also accepts a key with the colon that `volume info` prints.
const VolumeOption* find_typed_option(std::string_view typed) {
  typed = units::trimmed(typed);
  if (typed.ends_with(':')) typed.remove_suffix(1);
  return find_option(typed);
}

/// Returns the list `name` of glusterd's reply. It is empty if glusterd refuses the question, as
/// for an unknown volume; the command itself then reports the reason.
std::expected<nlohmann::json, Refusal> current_settings(Session& session, const Request& question,
                                                        const char* name) {
  const Result<Reply> reply = session.call(question);
  if (!reply) return std::unexpected(session.no_answer(reply.error()));
  return reply->op_ret == 0 ? field(reply->data, name) : nlohmann::json::array();
}

std::expected<nlohmann::json, Refusal> current_option(Session& session, const std::string& volume,
                                                      std::string_view key) {
  return current_settings(
      session, request(cli_protocol::op::volume_get, {{"volname", volume}, {"key", key}}),
      "options");
}

Confirmed ask_about_loss(Session& session, const std::string& consequence) {
  if (session.confirm(consequence + ". Do you want to continue?")) return {};
  return std::unexpected(Refusal::failure("Aborted by user."));
}

}  // namespace

Confirmed confirm_option_retention(Session& session, const std::string& volume,
                                   std::string_view key, std::string_view value) {
  const VolumeOption* option = find_typed_option(key);
  if (!session.is_interactive() || option == nullptr || option->deletes.empty()) return {};
  // glusterd ignores the blanks in a value, and refuses one that is still invalid.
  std::string compact(value);
  std::erase_if(compact, [](char c) { return units::blanks.contains(c); });
  const Result<double> wanted = retained(*option, compact);
  if (!wanted) return {};
  TRY(const nlohmann::json current, current_option(session, volume, option->key));
  for (const nlohmann::json& setting : current) {
    // A volume can have a bin while the option is not set.
    if (option->key == recycle_days && *wanted == 0)
      return ask_about_loss(
          session,
          fmt::format("Setting {} to 0 permanently deletes all files from the recycle bins of all "
                      "users",
                      option->key));
    const std::string old_value = setting.value("value", "");
    if (*wanted < retained(*option, old_value).value_or(*wanted))
      return ask_about_loss(
          session, fmt::format("Changing {} from {} to {} can permanently delete {}", option->key,
                               old_value, value, option->deletes));
  }
  return {};
}

Confirmed confirm_reset_retention(Session& session, const std::string& volume,
                                  std::string_view key) {
  if (!session.is_interactive()) return {};
  for (const VolumeOption& option : volume_options()) {
    // The bin keeps its files after a reset of the days.
    if (option.deletes.empty() || option.key == recycle_days) continue;
    if (!key.empty() && find_typed_option(key) != &option) continue;
    TRY(const nlohmann::json current, current_option(session, volume, option.key));
    if (current.empty() || current.front().value("is_default", false)) continue;
    TRY_VOID(ask_about_loss(session, fmt::format("Resetting {} can permanently delete {}",
                                                 option.key, option.deletes)));
  }
  return {};
}

Confirmed confirm_snapshot_retention(Session& session, const std::string& volume,
                                     const nlohmann::json& keep) {
  if (!session.is_interactive()) return {};
  TRY(const nlohmann::json schedules,
      current_settings(session,
                       request(cli_protocol::op::snapshot_schedules, {{"volname", volume}}),
                       "schedules"));
  for (const nlohmann::json& schedule : schedules) {
    for (const nlohmann::json& old : field(schedule, "keep")) {
      const std::string rule = old.value("rule", "");
      const std::int64_t count = old.value("count", std::int64_t{0});
      if (keep.value(rule, std::int64_t{0}) < count)
        return ask_about_loss(
            session, fmt::format("The current schedule keeps {} {}, and the new one keeps fewer. "
                                 "The next scheduled snapshot will delete the others",
                                 rule, count));
    }
  }
  return {};
}

}  // namespace ashlar::cli
