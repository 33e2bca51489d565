// Reads the progress of the rebalance that distribute runs in this process, or stops it.
#include "glusterfsd/admin/rebalance_ops.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>

#include "protocol/keys.h"

namespace ashlar {

Result<nlohmann::json> answer_rebalance_question(Graph& graph, const nlohmann::json& question) {
  const auto& xlators = graph.xlators();
  const auto dht = std::ranges::find_if(xlators, [](const auto& one) {
    return one->type() == "cluster/distribute" || one->type() == "cluster/nufa";
  });
  if (dht == xlators.end())
    return fail(Errno::opnotsupp, "rebalance", "the volfile has no cluster/distribute");
  const nlohmann::json& op = question.at("op");
  const std::string name = op == "stop"     ? rebalance_keys::rebalance_stop
                           : op == "pause"  ? class_keys::rebalance_pause
                           : op == "resume" ? class_keys::rebalance_resume
                                            : rebalance_keys::rebalance_status;
  Call call{.pid = pids::rebalance};
  Getxattr ask{.loc = Loc::of(graph.inodes().root()), .name_ = name};
  TRY(const Getxattr::Reply reply, (*dht)->fop(call, ask));
  const auto text = reply.dict.get_text(name);
  // The rebalance does not begin until every subvolume has reported up or down.
  if (!text)
    return nlohmann::json{{"status", 0},   {"files", 0},   {"size", 0},      {"lookups", 0},
                          {"failures", 0}, {"skipped", 0}, {"runtime", 0.0}, {"time_left", 0}};
  std::istringstream in{std::string(*text)};
  int status = 0;
  std::uint64_t files = 0, bytes = 0, lookups = 0, failures = 0, skipped = 0, time_left = 0;
  double run_time = 0;
  if (!(in >> status >> files >> bytes >> lookups >> failures >> skipped >> run_time >> time_left))
    return fail(Errno::io, "rebalance", "distribute and glusterfs are of different releases");
  nlohmann::json progress{{"status", status},    {"files", files},        {"size", bytes},
                          {"lookups", lookups},  {"failures", failures},  {"skipped", skipped},
                          {"runtime", run_time}, {"time_left", time_left}};
  progress["percent"] = reply.dict.get_int(rebalance_keys::percent).value_or(0);
  progress["awaited"] = std::string(reply.dict.get_text(rebalance_keys::awaited).value_or(""));
  if (const auto remaining = reply.dict.get_text(remaining_files::key))
    progress["remaining"] = std::string(*remaining);
  return progress;
}

}  // namespace ashlar
