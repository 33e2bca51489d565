// Prints the verdict, the tables of nodes and volumes, the running tasks and the problems.
#include "cli/render/health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string_view>
#include <vector>

#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "core/text/units.h"
#include "protocol/cluster/lead.h"

namespace ashlar::cli {
namespace {

using HealthRow = std::vector<std::string>;

/// Names come from users, and must not send control sequences to the terminal.
std::string printable(std::string line) {
  std::ranges::replace_if(line, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  return line;
}

/// Colors a word that names a state, and pads any word to `width`.
std::string state_word(const std::string& word, std::size_t width, bool has_colors) {
  const int color = word == "healthy" || word == "online"         ? 32
                    : word == "warning" || word == "degraded"     ? 33
                    : word == "critical" || word == "unreachable" ? 31
                                                                  : 0;
  const std::string padded = fmt::format("{:<{}}", printable(word), width);
  return has_colors && color != 0 ? fmt::format("\033[1;{}m{}\033[0m", color, padded) : padded;
}

/// The second column holds states.
std::string health_table(const std::vector<HealthRow>& rows, bool has_colors) {
  if (rows.size() == 1) return "";
  std::vector<std::size_t> widths(rows.front().size());
  for (const HealthRow& row : rows)
    for (std::size_t i = 0; i + 1 < row.size(); ++i)
      widths[i] = std::max(widths[i], row[i].size() + 2);
  std::string lines = "\n";
  for (const HealthRow& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i)
      lines += state_word(row[i], widths[i], has_colors && i == 1);
    lines += '\n';
  }
  return lines;
}

std::string space_used(const Json& of) {
  const double size = real(of, "size_bytes"), used = size - real(of, "free_bytes");
  if (size == 0) return "-";
  return fmt::format("{:.0f}% of {}", 100 * used / size, human_size(size));
}

std::string bricks_online(const Json& of) {
  return fmt::format("{}/{}", number(of, "bricks_online"), number(of, "bricks"));
}

HealthRow volume_row(const Json& volume) {
  if (text(volume, "state") == "stopped")
    return {text(volume, "name"), "stopped", text(volume, "type"), "-", "-", "-", "-", "-"};
  const std::int64_t left = number(volume, "redundancy_left");
  return {text(volume, "name"),
          text(volume, "state"),
          text(volume, "type"),
          bricks_online(volume),
          left < 0 ? "no quorum" : std::to_string(left),
          space_used(volume),
          std::to_string(number(volume, "heal_files")),
          std::to_string(number(volume, "split_brain_files"))};
}

std::string time_left_suffix(std::int64_t left_s) {
  if (left_s == 0) return "";
  return fmt::format(", {}:{:02}:{:02} left", left_s / 3600, left_s / 60 % 60, left_s % 60);
}

std::string task_progress_suffix(const Json& task) {
  std::string suffix;
  if (const std::int64_t percent = number(task, "percent"); percent > 0)
    suffix = fmt::format(", {}%{}", percent,
                         field(task, "is_final_crawl") == true ? " of the final crawl" : " done");
  if (const std::string& awaited = text(task, "awaited"); !awaited.empty())
    suffix += fmt::format(", waiting for subvolume {}, which is down", awaited);
  return suffix;
}

/// Directories, attributes and files that heal has not examined yet count no bytes.
std::string heal_line(const Json& volume, const Json& heal) {
  const std::string work = real(heal, "bytes") > 0
                               ? fmt::format("{} to copy at {}/s", human_size(real(heal, "bytes")),
                                             human_size(real(heal, "bytes_per_s")))
                               : fmt::format("{} files to heal", number(volume, "heal_files"));
  const bool is_lower_bound = flag(heal, "is_lower_bound");
  return fmt::format("heal of {}: {}, {} files at risk{}{}\n", text(volume, "name"), work,
                     number(heal, "at_risk"), time_left_suffix(number(heal, "seconds_left")),
                     is_lower_bound ? " (at least: heal has not examined all files yet)" : "");
}

std::string task_lines(const Json& volume) {
  const std::string& name = text(volume, "name");
  std::string lines;
  if (const Json& heal = field(volume, "heal_progress"); !heal.is_null())
    lines += heal_line(volume, heal);
  if (const Json& task = field(volume, "task"); !task.is_null())
    lines +=
        fmt::format("{} of {}: {} files scanned, {} moved ({}){}{}\n", text(task, "kind"), name,
                    number(task, "scanned"), number(task, "files"), human_size(real(task, "bytes")),
                    task_progress_suffix(task), time_left_suffix(number(task, "time_left_s")));
  for (const Json& walk : list(volume, "walks"))
    lines += fmt::format("{} of {}: {}% done{}\n", printable(text(walk, "kind")), name,
                         number(walk, "percent"), time_left_suffix(number(walk, "seconds_left")));
  return lines;
}

/// One line for each reason for which changes of names are not atomic in a set.
std::string atomicity_lines(const Json& volume) {
  if (!volume.contains("sets")) return "";
  const Json& sets = list(volume, "sets");
  std::map<std::string, std::vector<std::size_t>> sets_by_reason;
  for (std::size_t i = 0; i < sets.size(); ++i)
    if (const Json reason = sets[i].value("names_not_atomic", Json()); !reason.is_null())
      sets_by_reason[as_text(reason)].push_back(i);
  std::string lines;
  for (const auto& [reason, numbers] : sets_by_reason) {
    const std::string part =
        fmt::format("set{} {} of ", numbers.size() == 1 ? "" : "s", fmt::join(numbers, ", "));
    lines += fmt::format("Interrupted renames are not atomic in {}volume {}, because {}.\n",
                         numbers.size() == sets.size() ? "" : part, text(volume, "name"),
                         printable(reason));
  }
  return lines;
}

/// All sets of a volume have the same one.
std::string witness_line(const Json& volume) {
  if (!volume.contains("sets")) return "";
  for (const Json& set : list(volume, "sets"))
    if (const Json server = set.value("only_witness", Json()); !server.is_null())
      return lead::limit_of_two_nodes(text(volume, "name"), printable(as_text(server))) + '\n';
  return "";
}

/// The release of the nodes that are online. During an upgrade, it counts the nodes of each one.
std::string releases_in_use(const Json& report) {
  std::map<std::string, std::size_t> nodes;
  for (const Json& node : list(report, "nodes")) {
    if (text(node, "state") != "online") continue;
    ++nodes[printable(text(node, "version"))];
  }
  if (nodes.size() <= 1) return nodes.empty() ? "unknown" : nodes.begin()->first;
  std::vector<std::string> parts;
  parts.reserve(nodes.size());
  for (const auto& [version, count] : nodes)
    parts.push_back(fmt::format("{} on {} node{}", version, count, count == 1 ? "" : "s"));
  return fmt::format("{}", fmt::join(parts, ", "));
}

// --- Problems -----------------------------------------------------------------------------------

using ProblemGroup = std::vector<const Json*>;

/// Groups the problems by code, in the order of their first appearance. A glusterd of an earlier
/// release sends no codes.
std::vector<ProblemGroup> grouped_problems(const Json& problems) {
  std::vector<ProblemGroup> groups;
  std::map<std::string, std::size_t> places;
  for (const Json& problem : problems) {
    const std::string code = optional_text(problem, "code");
    const std::size_t place =
        code.empty() ? groups.size() : places.try_emplace(code, groups.size()).first->second;
    if (place == groups.size()) groups.emplace_back();
    groups[place].push_back(&problem);
  }
  return groups;
}

// The text names the nodes unless it is a finding of doctor, which speaks of "this node".
std::string problem_text(const Json& problem) {
  const std::string& what = text(problem, "text");
  std::vector<std::string> nodes;
  for (const Json& node : list(problem, "nodes")) nodes.push_back(as_text(node));
  const bool is_named = nodes.empty() || (nodes.size() == 1 && what.contains(nodes.front()));
  return printable((is_named ? "" : fmt::format("on {}: ", fmt::join(nodes, ", "))) + what);
}

/// The first problem is the worst. A remedy that several problems share follows the last of them.
std::string group_lines(const ProblemGroup& group, bool has_colors, bool is_detailed) {
  constexpr std::size_t examples_max = 3;
  const Json& first = *group.front();
  const std::string code = optional_text(first, "code");
  std::string lines = fmt::format(
      "{}{}{}\n", state_word(text(first, "severity"), 10, has_colors),
      group.size() == 1 ? problem_text(first)
                        : fmt::format("{}: {}", printable(text(first, "title")), group.size()),
      code.empty() ? "" : fmt::format(" [{}]", printable(code)));
  const std::size_t shown = is_detailed ? group.size() : std::min(group.size(), examples_max);
  for (std::size_t i = 0; i < shown; ++i) {
    const std::string& remedy = text(*group[i], "remedy");
    if (group.size() > 1) lines += fmt::format("{:10}- {}\n", "", problem_text(*group[i]));
    if (i + 1 == shown && shown < group.size())
      lines += fmt::format("{:10}- and {} more, which 'gluster health detail' lists\n", "",
                           group.size() - shown);
    if (i + 1 == shown || text(*group[i + 1], "remedy") != remedy)
      lines += fmt::format("{:10}{}.\n", "", printable(remedy));
  }
  return lines;
}

/// Lists each mute, and each kind of problem that maintenance silences, with its count.
std::string silence_lines(const Json& report, bool is_detailed) {
  if (!report.contains("silenced")) return "";
  std::string lines;
  const auto add = [&](const std::string& heading, const auto& covers) {
    std::vector<std::string> texts;
    for (const Json& problem : list(report, "silenced"))
      if (covers(problem)) texts.push_back(problem_text(problem));
    lines += fmt::format("{}: {} problem{}\n", printable(heading), texts.size(),
                         texts.size() == 1 ? "" : "s");
    if (!is_detailed) return;
    for (const std::string& one : texts) lines += fmt::format("{:10}- {}\n", "", one);
  };
  for (const Json& mute : list(report, "mutes")) {
    const std::string &code = text(mute, "code"), &volume = text(mute, "volume");
    add(fmt::format("muted     [{}]{} until {}", code, volume.empty() ? "" : " on volume " + volume,
                    units::local_time_text(number(mute, "until"))),
        [&](const Json& problem) {
          return text(problem, "code") == code &&
                 (volume.empty() || text(problem, "volume") == volume);
        });
  }
  std::set<std::string> planned;
  for (const Json& problem : list(report, "silenced"))
    if (text(problem, "silenced_by") == "maintenance") planned.insert(text(problem, "code"));
  for (const std::string& code : planned)
    add(fmt::format("silenced  [{}] by maintenance", code), [&](const Json& problem) {
      return text(problem, "code") == code && text(problem, "silenced_by") == "maintenance";
    });
  return lines;
}

}  // namespace

std::string render_text_health(const Json& report, bool has_colors, bool is_detailed) {
  std::vector<HealthRow> nodes = {{"NODE", "STATE", "BRICKS", "USED"}};
  std::vector<HealthRow> volumes = {
      {"VOLUME", "STATE", "TYPE", "BRICKS", "MAY FAIL", "USED", "TO HEAL", "SPLIT BRAIN"}};
  std::string tasks, problems, notes;
  std::size_t online = 0;
  for (const Json& node : list(report, "nodes")) {
    nodes.push_back(
        {text(node, "name"), text(node, "state"), bricks_online(node), space_used(node)});
    if (text(node, "state") != "online") continue;
    ++online;
    if (flag(node, "is_checked")) continue;
    notes += fmt::format(
        "The checks of 'gluster doctor' on {} are not included: they have not finished yet.\n",
        printable(text(node, "name")));
  }
  for (const Json& volume : list(report, "volumes")) {
    volumes.push_back(volume_row(volume));
    tasks += task_lines(volume);
    notes += atomicity_lines(volume) + witness_line(volume);
  }
  for (const ProblemGroup& group : grouped_problems(list(report, "problems")))
    problems += group_lines(group, has_colors, is_detailed);
  std::string silences = silence_lines(report, is_detailed);
  std::string screen = fmt::format(
      "Health:    {}\nQuorum:    {}, {} of {} nodes online\nUsed:      {}\n",
      state_word(text(report, "verdict"), 0, has_colors),
      flag(report, "has_majority") ? "met" : "lost", online, nodes.size() - 1, space_used(report));
  screen += fmt::format("Version:   {}\n", releases_in_use(report));
  screen += health_table(nodes, has_colors) + health_table(volumes, has_colors);
  for (const std::string* part : {&tasks, &problems, &silences, &notes})
    if (!part->empty()) screen += "\n" + *part;
  return screen;
}

}  // namespace ashlar::cli
