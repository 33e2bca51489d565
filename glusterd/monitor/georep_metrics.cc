// Turns the status of each worker into metrics.
#include "glusterd/monitor/georep_metrics.h"

#include <string>

#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void add_georep_metrics(MetricsText& out, const std::vector<nlohmann::json>& workers) {
  if (workers.empty()) return;
  const auto add = [&](const std::string& name, const char* help, auto value) {
    out.family("ashlar_georep_" + name, name.ends_with("_total") ? "counter" : "gauge", help);
    for (const nlohmann::json& one : workers)
      out.sample({{"volume", text_in(one, "volume")}, {"secondary", text_in(one, "secondary")}},
                 static_cast<double>(value(one)));
  };
  const auto field = [](const char* key) {
    return [key](const nlohmann::json& one) { return number_in(one, key); };
  };
  add("active", "Whether the worker reaches the journals and the secondary.",
      [](const nlohmann::json& one) { return text_in(one, "state") == "Active"; });
  add("last_synced_timestamp_seconds", "All earlier changes are on the secondary; 0 if unknown.",
      field("last_synced"));
  add("pending_items", "Names and objects that were read from the journals and are not finished.",
      [](const nlohmann::json& one) {
        return number_in(one, "entry") + number_in(one, "data") + number_in(one, "meta");
      });
  add("failed_items", "Items that fail or cannot finish, and are retried.", field("failures"));
  add("items_total", "Items that were made equal.", field("finished"));
  add("sent_bytes_total", "File data that was sent to the secondary.", field("bytes_sent"));
}

}  // namespace ashlar::glusterd
