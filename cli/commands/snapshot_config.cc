// snapshot config and snapshot schedule: their arguments and their output.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cli/commands/arguments.h"
#include "cli/commands/patterns.h"
#include "cli/commands/retention.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/render/snapshot.h"
#include "cli/shell/session.h"
#include "core/options.h"
#include "core/text/units.h"

namespace ashlar::cli {
namespace {

// --- config --------------------------------------------------------------------------------------

constexpr std::string_view hard_limit_word = "snap-max-hard-limit";
constexpr std::string_view soft_limit_word = "snap-max-soft-limit";

bool is_limit_word(std::string_view word) {
  return word == hard_limit_word || word == soft_limit_word;
}
bool is_switch_word(std::string_view word) {
  return word == "auto-delete" || word == "activate-on-create";
}

/// The value of the first setting in `args`, as glusterd takes it.
std::string setting_value(Args args) {
  const Result<std::int64_t> percent = units::parse_whole_percent(args[1]);
  return args[0] == soft_limit_word && percent ? std::to_string(*percent) : args[1];
}

/// Returns why the first setting in `args` is wrong, if it is.
std::optional<std::string> setting_problem(Args args, bool is_for_volume) {
  const std::string& key = args[0];
  if (!is_limit_word(key) && !is_switch_word(key)) return "";
  if (is_for_volume && key == soft_limit_word)
    return "Soft limit cannot be set to individual volumes.";
  if (is_for_volume && is_switch_word(key))
    return fmt::format("As of now, {} option cannot be set to volumes", key);
  if (args.size() < 2) return fmt::format("Please provide a value for {}.", key);
  if (is_limit_word(key) && parse_count(setting_value(args)).value_or(0) == 0)
    return fmt::format("Please enter an integer value greater than zero for {}{}", key,
                       key == soft_limit_word ? ", such as 90 or 90%" : "");
  return std::nullopt;
}

std::string limit_question(Args settings) {
  constexpr std::string_view hard =
      "Changing snapshot-max-hard-limit will limit the creation of new snapshots if they exceed "
      "the new";
  constexpr std::string_view soft =
      "If Auto-delete is enabled, snap-max-soft-limit will trigger deletion of oldest snapshot, on "
      "the creation of new snapshot, when the snap-max-soft-limit is reached.";
  if (settings.size() > 2)
    return fmt::format("{} snapshot-max-hard-limit.\n{}\nDo you want to continue?", hard, soft);
  if (settings[0] == hard_limit_word)
    return fmt::format("{} limit.\nDo you want to continue?", hard);
  return fmt::format("{}\nDo you want to change the snap-max-soft-limit?", soft);
}

Parsed parse_snapshot_config(Session& session, Args args) {
  const bool has_volume = !args.empty() && !is_limit_word(args[0]) && !is_switch_word(args[0]);
  const std::string volume = has_volume ? args[0] : "";
  if (has_volume) args = args.subspan(1);
  if (args.empty()) return request(cli_protocol::op::snapshot_config, {{"volname", volume}});
  const bool is_both_limits = args.size() <= 4 && args.size() > 2 && is_limit_word(args[0]) &&
                              is_limit_word(args[2]) && args[0] != args[2];
  if (args.size() > 2 && !is_both_limits) return std::unexpected(Refusal::usage());
  Json settings = Json::array();
  for (Args rest = args; !rest.empty(); rest = rest.subspan(2)) {
    if (const std::optional<std::string> problem = setting_problem(rest, has_volume))
      return std::unexpected(Refusal::usage(*problem));
    settings.push_back({{"key", rest[0]}, {"value", setting_value(rest)}});
  }
  if (is_limit_word(args[0]) && !session.confirm(limit_question(args)))
    return std::unexpected(Refusal::declined());
  if (args[0] == "auto-delete" && option_text::parse_bool(args[1]).value_or(false) &&
      session.is_interactive() &&
      !session.confirm("With auto-delete, a new snapshot deletes the oldest one of its volume once "
                       "snap-max-soft-limit is reached. Do you want to continue?"))
    return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::snapshot_set_config,
                 {{"volname", volume}, {"settings", std::move(settings)}});
}

Output show_changed_config(const Exchange& exchange) {
  const std::string& volume = text(exchange.request.args, "volname");
  const Json& settings = list(exchange.request.args, "settings");
  if (exchange.xml) {
    Element body("snapConfig");
    Element& config = body.group(volume.empty() ? "systemConfig" : "volumeConfig");
    if (!volume.empty()) config.add("name", volume);
    for (const Json& one : settings)
      if (is_limit_word(text(one, "key")))
        config.add(text(one, "key") == hard_limit_word ? "newHardLimit" : "newSoftLimit",
                   text(one, "value"), JsonType::number);
    // After the change of a switch, released versions print "" in JSON rather than an object.
    if (config.children.empty()) config.type = JsonType::text;
    return document(exchange.reply, std::move(body));
  }
  const std::string& key = text(settings[0], "key");
  if (is_switch_word(key))
    return success(fmt::format("snapshot config: {} successfully set\n", key));
  if (settings.size() > 1)
    return success(fmt::format("snapshot config: {} & {} for system set successfully\n",
                               hard_limit_word, soft_limit_word));
  return success(fmt::format("snapshot config: {} for {} set successfully\n", key,
                             volume.empty() ? "System" : volume));
}

Output show_snapshot_config(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "Snapshot Config ");
  if (exchange.request.op == cli_protocol::op::snapshot_set_config)
    return show_changed_config(exchange);
  const Json& data = exchange.reply.data;
  const std::string percent = fmt::format("{}%", number(data, "soft_percent"));
  const auto word = [&](const char* name) { return flag(data, name) ? "enable" : "disable"; };
  std::string lines = fmt::format(
      "\nSnapshot System Configuration:\n{} : {}\n{} : {}\nauto-delete : {}\n"
      "activate-on-create : {}\n\nSnapshot Volume Configuration:\n",
      hard_limit_word, number(data, "hard_limit"), soft_limit_word, percent, word("auto_delete"),
      word("activate_on_create"));
  Element body("snapConfig");
  Element& pool = body.group("systemConfig");
  pool.add("hardLimit", number(data, "hard_limit"));
  pool.add("softLimit", percent);
  pool.add("autoDelete", word("auto_delete"));
  pool.add("activateOnCreate", word("activate_on_create"));
  Element& volumes = body.group("volumeConfig", {"volume"});
  for (const Json& one : list(data, "volumes")) {
    lines += fmt::format(
        "\nVolume : {0}\n{1} : {2}\nEffective {1} : {3}\nEffective {4} : {5} ({6})\n",
        text(one, "name"), hard_limit_word, number(one, "hard_limit"),
        number(one, "effective_hard_limit"), soft_limit_word, number(one, "soft_limit"), percent);
    Element& item = volumes.group("volume");
    item.add("name", text(one, "name"));
    item.add("hardLimit", number(one, "hard_limit"));
    item.add("effectiveHardLimit", number(one, "effective_hard_limit"));
    item.add("softLimit", number(one, "soft_limit"));
  }
  return exchange.xml ? document(exchange.reply, std::move(body)) : success(lines);
}

// --- schedule ------------------------------------------------------------------------------------

Parsed parse_snapshot_schedule(Session& session, Args args) {
  const auto wrong = [](std::string_view line) { return std::unexpected(Refusal::usage(line)); };
  const std::string volume = args.empty() ? "" : args[0];
  if (args.size() <= 1) return request(cli_protocol::op::snapshot_schedules, {{"volname", volume}});
  std::int64_t interval_s = 0;
  Json keep = Json::object();
  if (args.size() != 2 || args[1] != "off") {
    if (args.size() < 6 || args.size() % 2 != 0 || args[1] != "every" || args[3] != "keep")
      return wrong("");
    interval_s = units::parse_whole_seconds(args[2], 0).value_or(0);
    if (interval_s == 0)
      return wrong(fmt::format("{} is not an interval such as 30m, 1h or 1d", args[2]));
    constexpr std::string_view rules[] = {"last", "hourly", "daily", "weekly", "monthly"};
    for (Args rest = args.subspan(4); !rest.empty(); rest = rest.subspan(2)) {
      if (std::ranges::find(rules, rest[0]) == std::end(rules) || keep.contains(rest[0]))
        return wrong(fmt::format("{} is not a retention rule, or is given twice", rest[0]));
      keep[rest[0]] = parse_count(rest[1]).value_or(0);
      if (keep[rest[0]] == 0) return wrong(fmt::format("{} is not a positive number", rest[1]));
    }
    TRY_VOID(confirm_snapshot_retention(session, volume, keep));
  }
  return request(cli_protocol::op::snapshot_set_schedule,
                 {{"volname", volume}, {"interval", interval_s}, {"keep", std::move(keep)}});
}

Output show_snapshot_schedule(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "snapshot schedule");
  if (exchange.request.op == cli_protocol::op::snapshot_set_schedule)
    return exchange.xml ? document(envelope(exchange.reply))
                        : success("snapshot schedule: success\n");
  Element body("snapSchedule", {"schedule"});
  std::string lines;
  for (const Json& one : list(exchange.reply.data, "schedules")) {
    const std::int64_t last_s = number(one, "last_run");
    const std::string last = last_s == 0 ? "N/A" : snapshot_time(last_s);
    lines += fmt::format("{}: every {} keep", text(one, "volume"),
                         units::duration_text(number(one, "interval")));
    Element& schedule = body.group("schedule", {"keep"});
    schedule.add("volume", text(one, "volume"));
    schedule.add("intervalSeconds", number(one, "interval"));
    schedule.add("lastSnapshotTime", last, JsonType::optional_text);
    for (const Json& keep : list(one, "keep")) {
      lines += fmt::format(" {} {}", text(keep, "rule"), number(keep, "count"));
      Element& item = schedule.group("keep");
      item.add("rule", text(keep, "rule"));
      item.add("count", number(keep, "count"));
    }
    lines += fmt::format(" (last snapshot: {})\n", last);
  }
  if (exchange.xml) return document(exchange.reply, std::move(body));
  return success(lines.empty() ? "No snapshot schedules present\n" : lines);
}

}  // namespace

std::span<const Command> snapshot_config_commands() {
  static constexpr Command commands[] = {{.words = "snapshot config",
                                          .usage = pattern::snapshot_config,
                                          .parse = parse_snapshot_config,
                                          .show = show_snapshot_config},
                                         {.words = "snapshot schedule",
                                          .usage = pattern::snapshot_schedule,
                                          .parse = parse_snapshot_schedule,
                                          .show = show_snapshot_schedule}};
  return commands;
}

}  // namespace ashlar::cli
