// The command volume bitrot, and the text and XML of its scrub status.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <string>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"
#include "core/text/text_parts.h"
#include "core/text/units.h"

namespace ashlar::cli {
namespace {

struct BitrotVerb {
  std::string_view word;
  std::string_view values;  ///< The words that may follow, between blanks; # a number; / a path.
  std::string_view complaint = {};
};

constexpr std::array<BitrotVerb, 8> bitrot_verbs = {
    {{"enable", ""},
     {"disable", ""},
     {"accept", "/"},
     {"scrub-throttle", " lazy normal aggressive ", "Invalid scrub-throttle option for bitrot"},
     {"scrub-frequency", " hourly daily weekly biweekly monthly minute ",
      "Invalid frequency option for bitrot"},
     {"scrub", " pause resume status ondemand ", "Invalid scrub option for bitrot"},
     {"signing-time", "#", "Expiry time  value should not be less than 1"},
     {"signer-threads", "#", "signer-threads value should not be less than 1"}}};

bool is_value_of(const BitrotVerb& verb, const std::string& value) {
  if (verb.values != "#")
    return verb.values == "/" || verb.values.contains(fmt::format(" {} ", value));
  int count = 0;
  return parse_whole(value, count) && count > 0;
}

Parsed parse_bitrot(Session& session, Args args) {
  if (args.size() < 2 || args.size() > 3) return std::unexpected(Refusal::usage());
  const auto verb = std::ranges::find(bitrot_verbs, std::string_view(args[1]), &BitrotVerb::word);
  if (verb == bitrot_verbs.end())
    return std::unexpected(
        Refusal::usage_after(fmt::format("Invalid bit rot option : {}", args[1])));
  if (verb->values.empty() != (args.size() == 2)) {
    if (args.size() == 3) return std::unexpected(Refusal::usage());
    return std::unexpected(
        Refusal::usage(fmt::format("Missing {} value for bitrot option", verb->word)));
  }
  Words words(args.begin() + 1, args.end());
  if (verb->word == "signing-time") {
    const Result<std::int64_t> seconds = units::parse_whole_seconds(args[2]);
    if (!seconds)
      return std::unexpected(
          Refusal::usage(fmt::format("{}\nGive {}.", verb->complaint, seconds.error().detail)));
    words[1] = std::to_string(*seconds);
  }
  if (args.size() == 3 && !is_value_of(*verb, words[1]))
    return std::unexpected(Refusal::usage(verb->complaint));
  if (verb->word == "accept" &&
      !session.confirm("The file's corrupted data will be served from now on, and will never be "
                       "repaired. Do you want to continue?"))
    return std::unexpected(Refusal::declined());
  if (verb->word == "scrub" && args[2] == "status")
    return request(cli_protocol::op::volume_scrub_status, {{"volname", args[0]}});
  return request(cli_protocol::op::volume_bitrot, {{"volname", args[0]}, {"words", words}});
}

// --- scrub status -------------------------------------------------------------------------------

/// A brick that is offline has no numbers.
std::int64_t of_scrubber(const nlohmann::json& brick, const char* name) {
  return flag(brick, "online") ? number(brick, name) : 0;
}

struct NodeScrub {
  std::int64_t scrubbed = 0, skipped = 0, errors = 0, repaired = 0, unprotected = 0;
  std::int64_t end_s = 0, duration_s = 0;
  bool is_pending = false, is_renewing = false;

  explicit NodeScrub(const nlohmann::json& node) {
    for (const nlohmann::json& brick : list(node, "bricks")) {
      scrubbed += of_scrubber(brick, "scrubbed_files");
      skipped += of_scrubber(brick, "skipped_files");
      errors += of_scrubber(brick, "damaged_files");
      repaired += of_scrubber(brick, "repaired_blocks");
      unprotected += of_scrubber(brick, "unprotected_files");
      end_s = std::max(end_s, of_scrubber(brick, "last_end_s"));
      duration_s = std::max(duration_s, of_scrubber(brick, "last_duration_s"));
      is_pending = is_pending || of_scrubber(brick, "last_end_s") == 0;
      is_renewing = is_renewing || of_scrubber(brick, "renewing") != 0;
    }
  }
  std::string end() const {
    if (is_pending) return "Scrubber pending to complete.";
    return fmt::format("{:%Y-%m-%d %H:%M:%S} +0000", fmt::gmtime(static_cast<std::time_t>(end_s)));
  }
};

std::string scrub_duration(std::int64_t seconds) {
  return fmt::format("{}:{}:{}:{}", seconds / 86400, seconds / 3600 % 24, seconds / 60 % 60,
                     seconds % 60);
}

std::string_view scrub_activity(const nlohmann::json& brick) {
  if (!flag(brick, "online")) return "offline";
  if (number(brick, "enabled") == 0) return "failed";
  if (number(brick, "renewing") != 0) return "computing checksums";
  return number(brick, "scrubbing") != 0 ? "scrubbing" : "idle";
}

bool is_scrubber_busy(const nlohmann::json& brick) {
  return of_scrubber(brick, "renewing") != 0 || of_scrubber(brick, "scrubbing") != 0;
}

std::string scrub_state(const nlohmann::json& data) {
  if (flag(data, "paused")) return "pause (Idle)";
  for (const nlohmann::json& node : list(data, "nodes"))
    if (std::ranges::any_of(list(node, "bricks"), is_scrubber_busy)) return "Active (In Progress)";
  return "Active (Idle)";
}

std::string scrub_node_text(const nlohmann::json& node) {
  const NodeScrub total(node);
  std::string out = fmt::format(
      "Node: {}\n\nNumber of Scrubbed files: {}\n\nNumber of Skipped files: {}\n\n"
      "Last completed scrub time: {}\n\nDuration of last scrub (D:M:H:M:S): {}\n\n"
      "Error count: {}\n\n",
      text(node, "name"), total.scrubbed, total.skipped, total.end(),
      scrub_duration(total.duration_s), total.errors);
  if (total.errors > 0) out += "Corrupted object's [GFID]:\n\n";
  std::string progress;
  for (const nlohmann::json& brick : list(node, "bricks")) {
    progress += fmt::format("Brick {}: {}", text(brick, "path"), scrub_activity(brick));
    if (!flag(brick, "online")) progress += ", not included in the figures above";
    if (is_scrubber_busy(brick))
      progress += fmt::format(", {}% done", number(brick, "permille") / 10);
    if (of_scrubber(brick, "permille") > 0)
      progress += ", time left (D:H:M:S): " + scrub_duration(number(brick, "seconds_left"));
    progress += "\n\n";
    for (const nlohmann::json& file : field(brick, "files"))
      out += fmt::format("{} ==> BRICK: {}\n path: {}\n\n", text(file, "gfid"), text(brick, "path"),
                         shown_name(file, "path"));
  }
  return fmt::format(
      "{}Repaired blocks: {}\n\nFiles without checksums: {}\n\n{}", out, total.repaired,
      total.is_renewing ? "not known yet" : std::to_string(total.unprotected), progress);
}

std::string scrub_text(const std::string& volume, const nlohmann::json& data) {
  const std::string rule = std::string(57, '=') + "\n\n";
  std::string out = fmt::format(
      "\nVolume name : {0}\n\nState of scrub: {1}\n\nScrub impact: {2}\n\nScrub frequency: {3}\n\n"
      "Bitrot error log location: {4}\n\nScrubber error log location: {4}\n\n",
      volume, scrub_state(data), text(data, "throttle"), text(data, "frequency"),
      text(data, "log_directory"));
  for (const nlohmann::json& node : list(data, "nodes")) out += "\n" + rule + scrub_node_text(node);
  return out + rule;
}

void add_scrub_node(Element& parent, const nlohmann::json& node) {
  const NodeScrub total(node);
  Element& item = parent.group("node", {"brick"});
  item.add("nodeName", text(node, "name"));
  item.add("scrubbedFiles", total.scrubbed);
  item.add("skipped", total.skipped);
  item.add("lastScrubTime", total.is_pending ? "N/A" : total.end(), JsonType::optional_text);
  item.add("duration", total.duration_s);
  item.add("errorCount", total.errors);
  item.add("repairedBlocks", total.repaired);
  item.add("filesWithoutChecksums", total.is_renewing ? "N/A" : std::to_string(total.unprotected),
           JsonType::number);
  for (const nlohmann::json& brick : list(node, "bricks")) {
    Element& scrubber = item.group("brick", {"file"});
    scrubber.add("path", text(brick, "path"));
    scrubber.add("activity", scrub_activity(brick));
    scrubber.add("percentDone", of_scrubber(brick, "permille") / 10);
    scrubber.add("timeLeft", of_scrubber(brick, "seconds_left"));
    for (const nlohmann::json& file : field(brick, "files")) {
      Element& entry = scrubber.group("file");
      entry.add_attribute("gfid", text(file, "gfid"));
      entry.add_content("path", text(file, "path"));
    }
  }
}

std::string offline_brick_warnings(const nlohmann::json& data) {
  std::string out;
  for (const nlohmann::json& node : list(data, "nodes"))
    for (const nlohmann::json& brick : list(node, "bricks"))
      if (!flag(brick, "online"))
        out += fmt::format("Warning: the figures leave out brick {} on {}, which is offline\n",
                           text(brick, "path"), text(node, "name"));
  return out;
}

Output show_bitrot(const Exchange& exchange) {
  if (exchange.failed() || exchange.request.op != cli_protocol::op::volume_scrub_status)
    return show_message(exchange,
                        fmt::format("Bitrot command failed : {}\n", exchange.reply.op_errstr));
  const nlohmann::json& data = exchange.reply.data;
  const std::string& volume = text(exchange.request.args, "volname");
  if (!exchange.xml) return {.out = scrub_text(volume, data), .err = offline_brick_warnings(data)};
  Element body("volBitrot", {"node"});
  body.add("volName", volume);
  body.add("scrubState", scrub_state(data));
  body.add("scrubImpact", text(data, "throttle"));
  body.add("scrubFrequency", text(data, "frequency"));
  body.add("logLocation", text(data, "log_directory"));
  for (const nlohmann::json& node : list(data, "nodes")) add_scrub_node(body, node);
  Output output = document(exchange.reply, std::move(body));
  output.err = offline_brick_warnings(data);
  return output;
}

}  // namespace

std::span<const Command> volume_bitrot_commands() {
  static constexpr Command commands[] = {
      {.words = "volume bitrot",
       .usage = pattern::bitrot_usage,
       .parse = parse_bitrot,
       .show = show_bitrot},
  };
  return commands;
}

}  // namespace ashlar::cli
