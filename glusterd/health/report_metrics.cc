// Turns the health report into gauges.
#include "glusterd/health/report_metrics.h"

#include <array>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "glusterd/health/problems.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

namespace {

// Each problem counts in exactly one series, so a sum gives the total. A severity without problems
// has a series with the value 0, so a query for it never comes back empty.
void add_problem_counts(MetricsText& out, const nlohmann::json& report) {
  out.family("ashlar_pool_problems", "gauge", "Problems that gluster health lists.");
  for (const Severity severity : {Severity::warning, Severity::degraded, Severity::critical}) {
    const char* name = severity_name(severity);
    std::map<std::pair<std::string, std::string>, double> counts;
    for (const nlohmann::json& problem : list_in(report, "problems"))
      if (text_in(problem, "severity") == name)
        ++counts[{text_in(problem, "topic"), text_in(problem, "volume")}];
    if (counts.empty()) out.sample({{"severity", name}}, 0);
    for (const auto& [key, count] : counts)
      out.sample({{"severity", name}, {"topic", key.first}, {"volume", key.second}}, count);
  }
}

void add_counts_by_code(MetricsText& out, const nlohmann::json& problems,
                        const char* fourth_label) {
  std::map<std::array<std::string, 4>, double> counts;
  for (const nlohmann::json& one : problems)
    ++counts[{text_in(one, "code"), text_in(one, "topic"), text_in(one, "volume"),
              text_in(one, fourth_label)}];
  for (const auto& [key, count] : counts)
    out.sample({{"code", key[0]}, {"topic", key[1]}, {"volume", key[2]}, {fourth_label, key[3]}},
               count);
}

// A mute of the whole pool also has a series for each volume, so that an alert rule needs one join.
void add_silences(MetricsText& out, const nlohmann::json& report) {
  std::set<std::pair<std::string, std::string>> muted;
  for (const nlohmann::json& mute : report.at("mutes")) {
    muted.emplace(text_in(mute, "code"), text_in(mute, "volume"));
    if (!text_in(mute, "volume").empty()) continue;
    for (const nlohmann::json& volume : report.at("volumes"))
      muted.emplace(text_in(mute, "code"), text_in(volume, "name"));
  }
  out.family("ashlar_muted", "gauge", "The codes of problems that are muted.");
  for (const auto& [code, volume] : muted) out.sample({{"code", code}, {"volume", volume}}, 1);
  out.family("ashlar_pool_node_maintenance", "gauge", "Whether that node is in maintenance.");
  for (const nlohmann::json& node : report.at("nodes"))
    out.sample({{"node", text_in(node, "uuid")}, {"peer", text_in(node, "name")}},
               flag_in(node, "is_in_maintenance"));
}

}  // namespace

void add_report_metrics(MetricsText& out, const nlohmann::json& report) {
  add_problem_counts(out, report);
  out.family("ashlar_problems", "gauge", "Problems that gluster health lists, by code.");
  add_counts_by_code(out, report.at("problems"), "severity");
  out.family("ashlar_silenced_problems", "gauge", "Problems that a mute or maintenance silences.");
  add_counts_by_code(out, report.at("silenced"), "silenced_by");
  add_silences(out, report);
  for (const char* member : {"size_bytes", "free_bytes"}) {
    out.family(std::string("ashlar_pool_") + member, "gauge", "Space of all bricks' file systems.");
    out.sample(static_cast<double>(number_in(report, member)));
  }
  constexpr std::pair<const char*, const char*> of_volumes[] = {
      {"bricks_online", "Bricks that are known to be online."},
      {"redundancy_left", "Bricks of the weakest set that may still fail; -1 without quorum."},
      {"size_bytes", "Space that clients see."},
      {"free_bytes", "Free space that clients see."},
      {"heal_files", "Files that need heal."},
      {"split_brain_files", "Files in split brain."}};
  for (const auto& [member, help] : of_volumes) {
    out.family(std::string("ashlar_volume_") + member, "gauge", help);
    for (const nlohmann::json& volume : report.at("volumes"))
      if (text_in(volume, "state") != "stopped")
        out.sample({{"volume", text_in(volume, "name")}}, volume.at(member).get<double>());
  }
}

}  // namespace ashlar::glusterd
