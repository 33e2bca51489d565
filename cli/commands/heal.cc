// The volume heal command: checks its forms and prints its replies.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

constexpr int heal_timeout_s = 600;

// --- Words --------------------------------------------------------------------------------------

/// A form that the words after the volume may have. "*" stands for any word.
using HealForm = std::array<std::string_view, 4>;

constexpr HealForm heal_forms[] = {
    {},
    {"enable"},
    {"disable"},
    {"full"},
    {"progress"},
    {"statistics"},
    {"statistics", "heal-count"},
    {"statistics", "heal-count", "replica", "*"},
    {"info"},
    {"info", "summary"},
    {"info", "split-brain"},
    {"split-brain", "accept-fragments", "*"},
    {"split-brain", "bigger-file", "*"},
    {"split-brain", "latest-mtime", "*"},
    {"split-brain", "source-brick", "*"},
    {"split-brain", "source-brick", "*", "*"},
    {"force-lead", "*"},
    {"granular-entry-heal", "enable"},
    {"granular-entry-heal", "disable"},
};

bool has_form(Args words, const HealForm& form) {
  const auto length =
      static_cast<std::size_t>(std::ranges::find(form, std::string_view()) - form.begin());
  return words.size() == length && std::equal(words.begin(), words.end(), form.begin(),
                                              [](const std::string& word, std::string_view wanted) {
                                                return wanted == "*" || word == wanted;
                                              });
}

Parsed parse_heal(Session& session, Args args) {
  if (args.empty()) return std::unexpected(Refusal::usage());
  const Args words = args.subspan(1);
  if (std::ranges::none_of(heal_forms, [&](const HealForm& form) { return has_form(words, form); }))
    return std::unexpected(Refusal::usage());
  if (has_form(words, {"progress"}))
    return request(cli_protocol::op::volume_heal_progress, {{"volname", args[0]}});
  if (has_form(words, {"force-lead", "*"}) &&
      !session.confirm(fmt::format(
          "Brick {} will serve its files alone, although it may lack changes that only the other "
          "brick of its set has. Do you want to continue?",
          words[1])))
    return std::unexpected(Refusal::declined());
  const bool is_info = !words.empty() && words[0] == "info";
  Request heal =
      request(is_info ? cli_protocol::op::volume_heal_info : cli_protocol::op::volume_heal,
              {{"volname", args[0]}, {"words", Words(words.begin(), words.end())}});
  if (is_info && words.size() > 1) heal.args["list"] = words[1] == "summary" ? "none" : words[1];
  return heal;
}

// --- Texts --------------------------------------------------------------------------------------

struct HealWords {
  explicit HealWords(const Exchange& exchange)
      : volume(text(exchange.request.args, "volname")),
        words(list(exchange.request.args, "words")) {}
  std::string word(std::size_t index) const {
    return index < words.size() ? as_text(words[index]) : "";
  }
  /// Whether GlusterFS runs this form in a helper program, which prints errors to standard output.
  bool is_tool() const {
    return word(0) == "info" || word(0) == "split-brain" || word(0) == "granular-entry-heal";
  }
  const std::string& volume;
  const Json& words;
};

/// The beginning of the sentence that reports the result of a heal command.
std::string sentence(const HealWords& words) {
  const std::string verb = words.word(0);
  if (verb == "enable") return "Enable heal";
  if (verb == "disable") return "Disable heal";
  if (verb == "force-lead") return "Giving the lead to brick " + words.word(1);
  if (verb == "granular-entry-heal")
    return fmt::format("{} granular entry heal", words.word(1) == "enable" ? "Enable" : "Disable");
  if (verb == "statistics" && words.word(2) == "replica")
    return "Gathering count of entries to be healed per replica";
  if (verb == "statistics" && words.word(1) == "heal-count")
    return "Gathering count of entries to be healed";
  if (verb == "statistics") return "Gathering crawl statistics";
  return fmt::format("Launching heal operation to perform {} self heal",
                     verb == "full" ? "full" : "index");
}

std::string counts_text(const Json& data) {
  std::string lines;
  for (const Json& brick : list(data, "bricks")) {
    lines += fmt::format("\nBrick {}\n", text(brick, "name"));
    const std::string status = optional_text(brick, "status");
    if (!status.empty()) lines += fmt::format("Status: {}\n", status);
    lines += field(brick, "count").is_null()
                 ? std::string("No gathered input for this brick\n")
                 : fmt::format("Number of entries: {}\n", number(brick, "count"));
  }
  return lines;
}

std::string crawl_text(const Json& crawl) {
  const std::string end = flag(crawl, "in_progress")
                              ? std::string("Crawl is in progress")
                              : "Ending time of crawl: " + text(crawl, "end");
  return fmt::format(
      "\nStarting time of crawl: {}\n\n{}\n\nType of crawl: {}\nNo. of entries healed: {}\n"
      "No. of entries in split-brain: {}\nNo. of heal failed entries: {}\n",
      text(crawl, "start"), end, text(crawl, "type"), number(crawl, "healed"),
      number(crawl, "split_brain"), number(crawl, "failed"));
}

std::string crawls_text(const Json& data) {
  constexpr std::size_t rule_width = 48;
  std::string lines;
  int number_of_brick = 0;
  for (const Json& brick : list(data, "bricks")) {
    lines += std::string(rule_width, '-') +
             fmt::format("\n\nCrawl statistics for brick no {}\nHostname of brick {}\n",
                         number_of_brick++, text(brick, "host"));
    for (const Json& crawl : list(brick, "crawls")) lines += crawl_text(crawl);
  }
  return lines;
}

/// Prints the result for each file and, for a whole brick, the number of healed files.
Output show_split_brain(const HealWords& words, const Json& data, bool xml) {
  const bool is_whole_brick = words.word(1) == "source-brick" && words.word(3).empty();
  Output output;
  std::size_t healed = 0;
  for (const Json& file : list(data, "files")) {
    const std::string failure = optional_text(file, "failure");
    if (failure.empty()) {
      output.out += fmt::format("Healed {}.\n", shown_name(file, "name"));
      ++healed;
    } else {
      output.out += fmt::format("Healing {} failed: {}.\n", shown_name(file, "name"), failure);
    }
  }
  if (is_whole_brick) {
    output.out += fmt::format("Status: Connected\nNumber of healed entries: {}\n\n", healed);
  } else if (healed == 0) {
    if (!xml) output.out += "Volume heal failed.\n";
    output.exit_code = 1;
  }
  return output;
}

std::string body(const HealWords& words, const Json& data) {
  const std::string verb = words.word(0);
  if (verb == "statistics")
    return words.word(1) == "heal-count" ? counts_text(data) : crawls_text(data);
  return verb.empty() || verb == "full" ? "Use heal info commands to check status.\n" : "";
}

Output show_refusal(const Exchange& exchange, const HealWords& words) {
  if (words.word(0) == "info" && exchange.xml)
    return document(render_xml_heal_info(exchange.reply, words.word(1)), exchange.exit_code());
  if (words.is_tool()) {
    return {.out = fmt::format("{}\nVolume heal failed.\n", exchange.reply.op_errstr),
            .err = "",
            .exit_code = exchange.exit_code()};
  }
  return failure(exchange, fmt::format("{} on volume {} has been unsuccessful:\n{}\n",
                                       sentence(words), words.volume, exchange.reply.op_errstr));
}

Output show_heal_progress(const Exchange& exchange) {
  if (exchange.failed()) return show_message(exchange, failed_line("volume heal", exchange.reply));
  return exchange.xml ? document(exchange.reply, render_xml_heal_progress(exchange.reply))
                      : success(render_text_heal_progress(exchange.reply.data));
}

/// Only `info` and `progress` have an XML form. For the others, GlusterFS prints text even with
/// --xml.
Output show_heal(const Exchange& exchange) {
  if (exchange.request.op == cli_protocol::op::volume_heal_progress)
    return show_heal_progress(exchange);
  const HealWords words(exchange);
  if (exchange.failed()) return show_refusal(exchange, words);
  if (words.word(0) == "info") {
    Output output = exchange.xml
                        ? document(render_xml_heal_info(exchange.reply, words.word(1)))
                        : success(render_text_heal_info(exchange.reply.data, words.word(1)));
    output.err = render_heal_omissions(exchange.reply.data, words.word(1));
    return output;
  }
  if (words.word(0) == "split-brain")
    return show_split_brain(words, exchange.reply.data, exchange.xml);
  return success(fmt::format("{} on volume {} has been successful \n{}", sentence(words),
                             words.volume, body(words, exchange.reply.data)));
}

}  // namespace

std::span<const Command> volume_heal_commands() {
  static constexpr Command commands[] = {
      {.words = "volume heal",
       .usage = pattern::volume_heal,
       .parse = parse_heal,
       .show = show_heal,
       .timeout_s = heal_timeout_s},
  };
  return commands;
}

}  // namespace ashlar::cli
