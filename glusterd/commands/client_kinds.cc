// Deduplicates the clients that the bricks of a volume report.
#include "glusterd/commands/client_kinds.h"

#include <fmt/format.h>

#include <set>
#include <string>
#include <string_view>

#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

namespace {

/// Extracts the pid and host from a client id of the form
/// CTX_ID:…-GRAPH_ID:…-PID:…-HOST:…-PC_NAME:…. One process can have several graphs and connections.
std::string process_of(const std::string& uid) {
  const std::size_t begin = uid.find("-PID:"), end = uid.find("-PC_NAME:");
  return begin < end ? uid.substr(begin, end - begin) : uid;
}

}  // namespace

std::string describe_client(const nlohmann::json& process) {
  constexpr std::string_view pid = "-PID:", host = "-HOST:";
  std::string place = process_of(text_in(process, "uid"));
  if (const std::size_t at = place.find(host); at != std::string::npos && place.starts_with(pid))
    place.replace(at, host.size(), " on ").replace(0, pid.size(), "pid ");
  const std::string kind = text_in(process, "process");
  return fmt::format("{} ({})", kind.empty() ? "client" : kind, place);
}

void count_clients(nlohmann::json& nodes) {
  std::set<std::string> seen;
  for (nlohmann::json& node : nodes) {
    const auto processes = node.find("processes");
    if (processes == node.end()) continue;
    nlohmann::json kinds = nlohmann::json::array();
    for (const nlohmann::json& process : *processes) {
      if (!seen.insert(process_of(process.value("uid", ""))).second) continue;
      kinds.push_back({{"name", process.value("process", "")}, {"count", 1}});
    }
    node["client_kinds"] = std::move(kinds);
  }
}

}  // namespace ashlar::glusterd
