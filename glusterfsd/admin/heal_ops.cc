// Launches heals, and reports index sizes and crawl statistics for each brick.
#include "glusterfsd/admin/heal_ops.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <vector>

#include "core/text/units.h"
#include "glusterfsd/admin/heal_index.h"
#include "glusterfsd/admin/heal_info.h"
#include "glusterfsd/admin/heal_split_brain.h"
#include "protocol/heal.h"
#include "protocol/monitoring/heal_progress.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

constexpr std::string_view index_count = keys::xattrop_index_count.text;

Result<Json> brick_count(Graph& graph, Xlator&, Xlator& leaf) {
  TRY(const Dict dict, get_xattr(leaf, graph.inodes().root(), index_count));
  const auto count = dict.get_int(index_count);
  if (!count) return fail(Errno::nodata, leaf.name(), "the brick has no index");
  return Json{{"count", *count}};
}

/// Reads the size of the index. A brick that has just started may not be connected yet, so this
/// retries up to the lane time `until`. Suspends.
Result<Dict> await_index_count(Graph& graph, Xlator& leaf, Nanos until) {
  for (;;) {
    Result<Dict> answer = get_xattr(leaf, graph.inodes().root(), index_count);
    const bool may_come = !answer && answer.error() == Errno::notconn && graph.lane().now() < until;
    if (!may_come || this_fiber::sleep_for(std::chrono::milliseconds(100)) == Wake::canceled)
      return answer;
  }
}

/// Starts an index or full heal on each subvolume, and does not wait for it.
/// errors  notconn: a brick is down; the other bricks are still healed
Result<Json> launch_heal(Graph& graph, std::string_view what) {
  TRY(const std::vector<Xlator*> groups, replica_sets(graph));
  const Nanos until = graph.lane().now() + std::chrono::seconds(5);
  Result<Json> outcome = Json::object();
  for (Xlator* group : groups) {
    TRY_VOID(get_xattr(*group, graph.inodes().root(), what));
    for (Xlator* leaf : group->children()) {
      const Result<Dict> answer = await_index_count(graph, *leaf, until);
      if (!answer) outcome = std::unexpected(answer.error());
    }
  }
  return outcome;
}

constexpr const char* ctime_format = "%a %b %e %H:%M:%S %Y";

Result<Json> brick_crawls(Graph& graph, Xlator& group, Xlator& leaf) {
  TRY(const Dict dict, get_xattr(group, graph.inodes().root(), heal_names::crawls));
  Json crawls = Json::array();
  for (const HealCrawl& crawl : decode_crawls(dict.get_text(leaf.name()).value_or("")))
    crawls.push_back({{"start", units::local_time_text(crawl.start_s, ctime_format)},
                      {"end", crawl.is_running ? std::string()
                                               : units::local_time_text(crawl.end_s, ctime_format)},
                      {"in_progress", crawl.is_running},
                      {"type", crawl.is_full ? "FULL" : "INDEX"},
                      {"healed", crawl.healed},
                      {"split_brain", crawl.split_brain},
                      {"failed", crawl.failed}});
  return Json{{"crawls", std::move(crawls)}};
}

template <class Ask>
Result<Json> for_each_brick(Graph& graph, Ask ask) {
  TRY(const std::vector<Xlator*> groups, replica_sets(graph));
  Json all = Json::array();
  for (Xlator* group : groups) {
    Json bricks = Json::array();
    for (Xlator* leaf : group->children()) {
      Result<Json> brick = ask(graph, *group, *leaf);
      bricks.push_back(brick ? *std::move(brick) : brick_status_json(brick.error()));
    }
    all.push_back(std::move(bricks));
  }
  return Json{{"groups", std::move(all)}};
}

}  // namespace

Result<Json> report_heal_progress(Graph& graph, const Json&) {
  TRY(const std::vector<Xlator*> groups, replica_sets(graph));
  return Json{{"sets", parallel(groups, [&](Xlator* group) {
                 Json set;
                 if (const auto dict =
                         get_xattr(*group, graph.inodes().root(), HealProgress::xattr))
                   for (const auto& [name, field] : heal_progress_fields)
                     set[std::string(name)] = dict->get_int(name).value_or(0);
                 return set;
               })}};
}

Result<Json> answer_heal_question(Graph& graph, const Json& question) {
  const auto op = static_cast<HealOp>(question.at("op").get<int>());
  if (op == accept_fragments_op) return resolve_split_brain(graph, op, question);
  switch (op) {
    case HealOp::index:
      return launch_heal(graph, heal_names::launch_index);
    case HealOp::full:
      return launch_heal(graph, heal_names::launch_full);
    case HealOp::info:
      return heal_info(graph, question.value("list", "all"));
    case HealOp::count:
      return for_each_brick(graph, brick_count);
    case HealOp::statistics:
      return for_each_brick(graph, brick_crawls);
    case HealOp::bigger_file:
    case HealOp::latest_mtime:
    case HealOp::source_brick:
      return resolve_split_brain(graph, op, question);
    case HealOp::none:
      break;
  }
  return fail(Errno::opnotsupp, "glustershd",
              fmt::format("the self-heal daemon knows no operation {}", static_cast<int>(op)));
}

}  // namespace ashlar
