// Turns the health report into gauges.
#include "glusterd/health/report_metrics.h"

#include <map>
#include <nlohmann/json.hpp>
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

}  // namespace

void add_report_metrics(MetricsText& out, const nlohmann::json& report) {
  add_problem_counts(out, report);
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
