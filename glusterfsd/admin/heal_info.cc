// Reads the bricks' heal indices, asks each subvolume for the state of the entries, and reports
// counts and paths.
#include "glusterfsd/admin/heal_info.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "glusterfsd/admin/heal_index.h"
#include "protocol/heal.h"
#include "protocol/recovery_keys.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

/// The lists of all bricks together must fit into one message of the CLI protocol (16 MiB).
constexpr std::size_t listed_bytes_max = std::size_t{14} << 20;
/// The size of an encoded entry without its path.
constexpr std::size_t entry_overhead_bytes = 84;
constexpr std::size_t inspections_at_once = 16;
/// A summary of a longer index gives only its size.
constexpr std::int64_t summarized_entries_max = 100'000;

struct BrickIndex {
  std::vector<Gfid> gfids;  // sorted
  bool is_unverified = false;
  std::int64_t uninspected = 0;  // if it is not 0, the index has not been read
};

/// "heal", "split-brain" or "possibly-healing" for each entry; empty if it needs no heal.
using HealStates = std::map<Gfid, std::string_view>;

Result<BrickIndex> read_brick_index(Graph& graph, Xlator& leaf, bool is_summary) {
  Call call = heal_tool_call();
  Lookup lookup{.loc = Loc::of(graph.inodes().root())};
  TRY_VOID(leaf.fop(call, lookup));
  // Read this first: a brick is declared verified only after its index lists the remaining work.
  const Result<Dict> unverified =
      get_xattr(leaf, graph.inodes().root(), recovery_keys::unverified_since.text);
  if (!unverified && unverified.error() != Errno::nodata && unverified.error() != Errno::opnotsupp)
    return std::unexpected(unverified.error());
  if (is_summary) {
    const std::string_view name = keys::xattrop_index_count.text;
    TRY(const Dict size, get_xattr(leaf, graph.inodes().root(), name));
    if (const std::int64_t count = size.get_int(name).value_or(0); count > summarized_entries_max)
      return BrickIndex{.gfids = {}, .uninspected = count};
  }
  TRY(std::vector<Gfid> gfids, indexed_objects(graph, leaf));
  return BrickIndex{.gfids = std::move(gfids), .is_unverified = unverified.has_value()};
}

std::string_view heal_state_of(Graph& graph, Xlator& group, const Gfid& gfid) {
  const Result<Dict> dict = get_xattr(group, graph.inodes().intern(gfid), heal_names::info);
  // Skip a deleted file; the daemon drops it from the index. After any other error the state is
  // unknown, so the file is listed.
  if (!dict) return dict.error() == Errno::noent || dict.error() == Errno::stale ? "" : "heal";
  const std::string_view text = dict->get_text(heal_names::state).value_or("");
  for (const std::string_view state : {"heal", "split-brain", "possibly-healing"})
    if (text == state || text == std::string(state) + "-pending") return state;
  return "";
}

/// The bricks of a subvolume mostly list the same entries, so each is inspected only once.
HealStates inspect_entries(Graph& graph, Xlator& group,
                           const std::vector<Result<BrickIndex>>& indices) {
  HealStates states;
  for (const Result<BrickIndex>& index : indices) {
    if (!index) continue;
    for (const Gfid& gfid : index->gfids) states.try_emplace(gfid);
  }
  auto next = states.begin();
  parallel(std::vector<int>(std::min(inspections_at_once, states.size())), [&](int) {
    while (next != states.end()) {
      auto& [gfid, state] = *next++;
      state = heal_state_of(graph, group, gfid);
    }
    return Void{};
  });
  return states;
}

std::string path_on_brick(Graph& graph, Xlator& leaf, const Gfid& gfid) {
  constexpr std::string_view name = "glusterfs.gfidtopath";
  if (gfid.is_root()) return "/";
  const Result<Dict> dict = get_xattr(leaf, graph.inodes().intern(gfid), name);
  const auto path = dict ? dict->get_text(name) : std::nullopt;
  return path && path->starts_with('/') ? std::string(*path)
                                        : fmt::format("<gfid:{}>", gfid.text());
}

/// room  the bytes that the brick's list may take
Json brick_report(Graph& graph, Xlator& leaf, const BrickIndex& index, const HealStates& states,
                  std::string_view listed, std::size_t room) {
  if (index.uninspected > 0)
    return {{"counts", {{"heal", index.uninspected}, {"uninspected", index.uninspected}}},
            {"entries", Json::array()}};
  std::map<std::string_view, std::size_t> counts;
  Json entries = Json::array();
  std::size_t used = 0;
  const auto add = [&](const Gfid& gfid, std::string_view state, bool is_unverified) {
    if (state.empty()) return;
    ++counts[state];
    if ((listed != "all" && listed != state) || used > room) return;
    const std::string path = path_on_brick(graph, leaf, gfid);
    used += entry_overhead_bytes + path.size();
    entries.push_back({{"gfid", gfid.text()}, {"path", path}, {"state", state}});
    if (is_unverified) entries.back()["unverified"] = true;
  };
  // The root directory represents everything that an unverified brick may have lost.
  if (index.is_unverified) {
    const bool is_indexed = std::ranges::binary_search(index.gfids, Gfid::root());
    const std::string_view state = is_indexed ? states.at(Gfid::root()) : "";
    add(Gfid::root(), state.empty() ? "heal" : state, true);
  }
  for (const Gfid& gfid : index.gfids)
    if (!index.is_unverified || !gfid.is_root()) add(gfid, states.at(gfid), false);
  Json report = {{"counts", Json::object()}};
  for (const auto& [state, count] : counts) report["counts"][std::string(state)] = count;
  report["entries"] = std::move(entries);
  return report;
}

}  // namespace

Json brick_status_json(const Error& error) {
  return {{"status", error == Errno::notconn ? "Brick is not connected" : describe(error)}};
}

Result<Json> heal_info(Graph& graph, std::string_view listed) {
  TRY(const std::vector<Xlator*> groups, replica_sets(graph));
  std::vector<std::vector<Result<BrickIndex>>> indices;
  std::size_t lists = 0;
  for (Xlator* group : groups) {
    indices.push_back(parallel(group->children(), [&](Xlator* leaf) {
      return read_brick_index(graph, *leaf, listed == "none");
    }));
    for (const Result<BrickIndex>& index : indices.back())
      if (index && !index->gfids.empty()) ++lists;
  }
  const std::size_t room = listed_bytes_max / std::max<std::size_t>(lists, 1);
  Json answer = {{"groups", Json::array()}};
  for (std::size_t g = 0; g < groups.size(); ++g) {
    const HealStates states = inspect_entries(graph, *groups[g], indices[g]);
    Json bricks = Json::array();
    for (std::size_t i = 0; i < indices[g].size(); ++i) {
      const Result<BrickIndex>& index = indices[g][i];
      Xlator& leaf = *groups[g]->children()[i];
      bricks.push_back(index ? brick_report(graph, leaf, *index, states, listed, room)
                             : brick_status_json(index.error()));
    }
    answer["groups"].push_back(std::move(bricks));
  }
  return answer;
}

}  // namespace ashlar
