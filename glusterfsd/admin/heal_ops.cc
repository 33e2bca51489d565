// Launches heals, and reports pending heals and crawl statistics for each brick.
#include "glusterfsd/admin/heal_ops.h"

#include <fmt/format.h>

#include <ctime>
#include <nlohmann/json.hpp>
#include <vector>

#include "glusterfsd/admin/heal_index.h"
#include "glusterfsd/admin/heal_split_brain.h"
#include "protocol/heal.h"
#include "protocol/recovery_keys.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

constexpr std::string_view index_count = keys::xattrop_index_count.text;

std::string path_on(Graph& graph, Xlator& leaf, const Gfid& gfid) {
  constexpr std::string_view name = "glusterfs.gfidtopath";
  if (gfid.is_root()) return "/";
  const Result<Dict> dict = get_xattr(leaf, graph.inodes().intern(gfid), name);
  const auto path = dict ? dict->get_text(name) : std::nullopt;
  return path && path->starts_with('/') ? std::string(*path)
                                        : fmt::format("<gfid:{}>", gfid.text());
}

/// Returns "heal", "split-brain" or "possibly-healing", or an empty string if no heal is needed.
Result<std::string> state_of(Graph& graph, Xlator& group, const Gfid& gfid) {
  TRY(const Dict dict, get_xattr(group, graph.inodes().intern(gfid), heal_names::info));
  const std::string_view text = dict.get_text(heal_names::state).value_or("");
  for (const std::string_view state : {"heal", "split-brain", "possibly-healing"})
    if (text == state || text == std::string(state) + "-pending") return std::string(state);
  return std::string();
}

Result<Json> entries_of(Graph& graph, Xlator& group, Xlator& leaf) {
  TRY(const std::vector<Gfid> gfids, indexed_objects(graph, leaf));
  Json entries = Json::array();
  for (const Gfid& gfid : gfids) {
    Result<std::string> state = state_of(graph, group, gfid);
    // Skip a deleted file; the daemon drops it from the index. After any other error the state is
    // unknown, so the file is listed.
    if (!state && (state.error() == Errno::noent || state.error() == Errno::stale)) continue;
    if (state && state->empty()) continue;
    entries.push_back({{"gfid", gfid.text()},
                       {"path", path_on(graph, leaf, gfid)},
                       {"state", state ? *state : std::string("heal")}});
  }
  return entries;
}

/// The root directory represents everything that an unverified brick may have lost.
void add_unverified_root(Json& entries) {
  const std::string root = Gfid::root().text();
  auto entry =
      std::ranges::find_if(entries, [&](const Json& one) { return one.at("gfid") == root; });
  if (entry == entries.end())
    entry = entries.insert(entries.begin(), Json{{"gfid", root}, {"path", "/"}, {"state", "heal"}});
  (*entry)["unverified"] = true;
}

Result<Json> brick_info(Graph& graph, Xlator& group, Xlator& leaf) {
  Call call = heal_tool_call();
  Lookup lookup{.loc = Loc::of(graph.inodes().root())};
  if (const Result<Lookup::Reply> root = leaf.fop(call, lookup); !root)
    return std::unexpected(root.error());
  // Read this first: a brick is declared verified only after its index lists the remaining work.
  const Result<Dict> unverified =
      get_xattr(leaf, graph.inodes().root(), recovery_keys::unverified_since.text);
  if (!unverified && unverified.error() != Errno::nodata && unverified.error() != Errno::opnotsupp)
    return std::unexpected(unverified.error());
  TRY(Json entries, entries_of(graph, group, leaf));
  if (unverified) add_unverified_root(entries);
  return Json{{"entries", std::move(entries)}};
}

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

/// Formats the time as ctime(3) does.
std::string local_time_text(std::int64_t seconds) {
  char text[64] = {};
  const std::time_t time = seconds;
  std::tm parts{};
  ::localtime_r(&time, &parts);
  std::strftime(text, sizeof text, "%a %b %e %H:%M:%S %Y", &parts);
  return text;
}

Result<Json> brick_crawls(Graph& graph, Xlator& group, Xlator& leaf) {
  TRY(const Dict dict, get_xattr(group, graph.inodes().root(), heal_names::crawls));
  Json crawls = Json::array();
  for (const HealCrawl& crawl : decode_crawls(dict.get_text(leaf.name()).value_or("")))
    crawls.push_back({{"start", local_time_text(crawl.start_s)},
                      {"end", crawl.is_running ? std::string() : local_time_text(crawl.end_s)},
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
      if (brick)
        bricks.push_back(*std::move(brick));
      else if (brick.error() == Errno::notconn)
        bricks.push_back({{"status", "Brick is not connected"}});
      else
        bricks.push_back({{"status", describe(brick.error())}});
    }
    all.push_back(std::move(bricks));
  }
  return Json{{"groups", std::move(all)}};
}

}  // namespace

Result<Json> answer_heal_question(Graph& graph, const Json& question) {
  const auto op = static_cast<HealOp>(question.at("op").get<int>());
  switch (op) {
    case HealOp::index:
      return launch_heal(graph, heal_names::launch_index);
    case HealOp::full:
      return launch_heal(graph, heal_names::launch_full);
    case HealOp::info:
      return for_each_brick(graph, brick_info);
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
