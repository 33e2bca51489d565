// Turns the health report into gauges.
#include "glusterd/health/report_metrics.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "glusterd/health/problems.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void add_report_metrics(MetricsText& out, const nlohmann::json& report) {
  out.family("ashlar_pool_problems", "gauge", "Problems that gluster health lists.");
  for (const Severity severity : {Severity::warning, Severity::degraded, Severity::critical}) {
    const auto count = std::ranges::count_if(list_in(report, "problems"), [&](const auto& problem) {
      return text_in(problem, "severity") == severity_name(severity);
    });
    out.sample({{"severity", severity_name(severity)}}, static_cast<double>(count));
  }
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
