// Reads the bricks' heal indices, asks each subvolume for the state of the entries, and reports
// counts and paths.
#include "glusterfsd/admin/heal_info.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <string>
#include <vector>

#include "glusterfsd/admin/heal_index.h"
#include "protocol/brick/deleted_survey.h"
#include "protocol/cluster/lead.h"
#include "protocol/heal.h"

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
  bool is_waiting = false;        // for its partner in a replica 2 set
  std::int64_t uninspected = 0;   // if it is not 0, the index has not been read
  std::string stamp = {};         // the heal stamp, from before any index of the set was read
  std::string root_version = {};  // of a dispersed set
};

/// "heal", "split-brain" or "possibly-healing" for each entry; empty if it needs no heal.
using HealStates = std::map<Gfid, std::string_view>;

/// Returns an empty text for a brick of GlusterFS.
Result<std::string> read_heal_stamp(Graph& graph, Xlator& leaf) {
  const Result<Dict> dict = get_xattr(leaf, graph.inodes().root(), heal_stamp::key.text);
  if (dict) return std::string(dict->get_text(heal_stamp::key).value_or(""));
  if (dict.error() == Errno::nodata || dict.error() == Errno::opnotsupp) return std::string();
  return std::unexpected(dict.error());
}

/// A brick of GlusterFS does not know the request, and never waits. An
/// unverified brick may have lost changes that its partner has, so it waits even if it leads.
Result<bool> waits_for_partner(Xlator& leaf, bool is_unverified) {
  Call call = heal_tool_call();
  Ipc ask{.op = lead::state_ipc};
  const Result<Ipc::Reply> state = leaf.fop(call, ask);
  if (!state && state.error() == Errno::notconn) return std::unexpected(state.error());
  if (!state || !state->xdata.contains(lead::is_paired)) return false;
  return state->xdata.contains(lead::is_waiting) ||
         (is_unverified && !state->xdata.contains(lead::is_forced));
}

Result<BrickIndex> read_brick_state(Graph& graph, Xlator& leaf) {
  constexpr std::uint64_t version_bytes = 16;
  Call call = heal_tool_call();
  Lookup lookup{.loc = Loc::of(graph.inodes().root())};
  lookup.xdata.set_uint(disperse_keys::version, version_bytes);
  lookup.xdata.set_int(name_votes::undecided_key, 1);  // one brick alone cannot decide a change
  TRY(const Lookup::Reply root, leaf.fop(call, lookup));
  TRY(std::string stamp, read_heal_stamp(graph, leaf));
  // Read this first: a brick is declared verified only after the indices list the remaining work.
  const Result<Dict> unverified =
      get_xattr(leaf, graph.inodes().root(), recovery_keys::unverified_since.text);
  if (!unverified && unverified.error() != Errno::nodata && unverified.error() != Errno::opnotsupp)
    return std::unexpected(unverified.error());
  TRY(const bool is_waiting, waits_for_partner(leaf, unverified.has_value()));
  return BrickIndex{
      .gfids = {},
      .is_unverified = unverified.has_value(),
      .is_waiting = is_waiting,
      .stamp = std::move(stamp),
      .root_version = std::string(root.xdata.get_bytes(disperse_keys::version).value_or(""))};
}

Result<BrickIndex> read_brick_index(Graph& graph, Xlator& leaf, BrickIndex index, bool is_summary) {
  if (is_summary) {
    const std::string_view name = keys::xattrop_index_count.text;
    TRY(const Dict size, get_xattr(leaf, graph.inodes().root(), name));
    if (const std::int64_t count = size.get_int(name).value_or(0); count > summarized_entries_max) {
      index.uninspected = count;
      return index;
    }
  }
  TRY(index.gfids, indexed_objects(graph, leaf));
  return index;
}

void add_entry(BrickIndex& index, const Gfid& gfid) {
  const auto place = std::ranges::lower_bound(index.gfids, gfid);
  if (place == index.gfids.end() || *place != gfid) index.gfids.insert(place, gfid);
}

void add_root(BrickIndex& index) { add_entry(index, Gfid::root()); }

/// No index lists the root of a new brick of a dispersed set. Only its version shows the need.
void add_unlisted_root(std::vector<Result<BrickIndex>>& indices) {
  std::string latest;
  for (const Result<BrickIndex>& index : indices) {
    if (!index) continue;
    if (std::ranges::binary_search(index->gfids, Gfid::root())) return;
    latest = std::max(latest, index->root_version);
  }
  for (Result<BrickIndex>& index : indices)
    if (index && index->root_version != latest) add_root(*index);
}

std::vector<Result<BrickIndex>> read_indices(Graph& graph, Xlator& group, bool is_summary) {
  const std::vector<Result<BrickIndex>> states =
      parallel(group.children(), [&](Xlator* leaf) { return read_brick_state(graph, *leaf); });
  std::vector<Result<BrickIndex>> indices =
      parallel(std::views::iota(std::size_t{0}, states.size()), [&](std::size_t i) {
        return states[i] ? read_brick_index(graph, *group.children()[i], *states[i], is_summary)
                         : states[i];
      });
  add_unlisted_root(indices);
  return indices;
}

/// If heal has finished every entry since the indices were read, the root stands for the objects
/// that it has added meanwhile.
void add_running_heal(Graph& graph, Xlator& group, std::vector<Result<BrickIndex>>& indices,
                      HealStates& states) {
  if (std::ranges::any_of(states, [](const auto& entry) { return !entry.second.empty(); })) return;
  for (std::size_t i = 0; i < indices.size(); ++i) {
    if (!indices[i]) continue;
    const Result<std::string> stamp = read_heal_stamp(graph, *group.children()[i]);
    if (!stamp) {
      indices[i] = std::unexpected(stamp.error());
    } else if (*stamp != indices[i]->stamp) {
      add_root(*indices[i]);
      states[Gfid::root()] = "possibly-healing";
    }
  }
}

std::string_view heal_state_of(Graph& graph, Xlator& group, const Gfid& gfid, bool is_deleted) {
  Call call = deleted_files::reaching(heal_tool_call(), is_deleted);
  Getxattr op{.loc = Loc::of(graph.inodes().intern(gfid)), .name_ = std::string(heal_names::info)};
  const Result<Getxattr::Reply> reply = group.fop(call, op);
  // Skip a file that is gone; the daemon drops it from the index. After any other error the state
  // is unknown, so the file is listed.
  if (!reply) return reply.error() == Errno::noent || reply.error() == Errno::stale ? "" : "heal";
  const std::string_view text = reply->dict.get_text(heal_names::state).value_or("");
  for (const std::string_view state : {"heal", "split-brain", "possibly-healing"})
    if (text == state || text == std::string(state) + "-pending") return state;
  return "";
}

/// Adds the deleted files that are in use to the indices of the bricks that have them.
deleted_files::Survey add_deleted_files(Xlator& group, std::vector<Result<BrickIndex>>& indices) {
  Result<deleted_files::Survey> survey =
      deleted_files::survey(group.children(), {.pid = pids::self_heal});
  if (!survey) {
    std::ranges::fill(indices, std::unexpected(survey.error()));
    return {};
  }
  std::erase_if(*survey, [](const auto& file) { return !file.second.is_in_use; });
  for (const auto& [gfid, file] : *survey)
    for (const std::size_t brick : file.holders)
      if (indices[brick]) add_entry(*indices[brick], gfid);
  return *std::move(survey);
}

/// The bricks of a subvolume mostly list the same entries, so each is inspected only once.
HealStates inspect_entries(Graph& graph, Xlator& group,
                           const std::vector<Result<BrickIndex>>& indices,
                           const deleted_files::Survey& deleted) {
  HealStates states;
  for (const Result<BrickIndex>& index : indices) {
    if (!index) continue;
    for (const Gfid& gfid : index->gfids) states.try_emplace(gfid);
  }
  auto next = states.begin();
  parallel(std::vector<int>(std::min(inspections_at_once, states.size())), [&](int) {
    while (next != states.end()) {
      auto& [gfid, state] = *next++;
      const auto file = deleted.find(gfid);
      const bool is_deleted = file != deleted.end();
      state = is_deleted && file->second.lacks_copy()
                  ? "heal"
                  : heal_state_of(graph, group, gfid, is_deleted);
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

/// The root directory stands for whatever a waiting brick may lack, unless its partner's entries
/// show that already. Scripts that wait for an empty list then wait until both bricks are current.
void add_waiting_bricks(const std::vector<Result<BrickIndex>>& indices, std::string_view listed,
                        Json& bricks) {
  const bool are_all_up =
      std::ranges::all_of(indices, [](const auto& index) { return index.has_value(); });
  const bool has_heals = std::ranges::any_of(bricks, [](const Json& brick) {
    const Json counts = brick.value("counts", Json::object());
    return counts.contains("heal") || counts.contains("possibly-healing");
  });
  for (std::size_t i = 0; i < indices.size(); ++i) {
    if (!indices[i] || !indices[i]->is_waiting || (are_all_up && has_heals)) continue;
    Json& brick = bricks[i];
    if (!are_all_up) brick["waits_for_partner"] = true;
    Json& entries = brick["entries"];
    const auto is_root = [](const Json& entry) { return entry["path"] == "/"; };
    if (indices[i]->is_unverified || std::ranges::any_of(entries, is_root)) continue;
    brick["counts"]["heal"] = brick["counts"].value("heal", 0) + 1;
    if (listed != "all") continue;
    entries.push_back(
        {{"gfid", Gfid::root().text()}, {"path", "/"}, {"state", "heal"}, {"waiting", true}});
  }
}

}  // namespace

Json brick_status_json(const Error& error) {
  return {{"status", error == Errno::notconn ? "Brick is not connected" : describe(error)}};
}

Result<Json> heal_info(Graph& graph, std::string_view listed) {
  TRY(const std::vector<Xlator*> groups, replica_sets(graph));
  std::vector<std::vector<Result<BrickIndex>>> indices;
  std::vector<deleted_files::Survey> deleted;
  std::size_t lists = 0;
  for (Xlator* group : groups) {
    indices.push_back(read_indices(graph, *group, listed == "none"));
    deleted.push_back(add_deleted_files(*group, indices.back()));
    for (const Result<BrickIndex>& index : indices.back())
      if (index && !index->gfids.empty()) ++lists;
  }
  const std::size_t room = listed_bytes_max / std::max<std::size_t>(lists, 1);
  Json answer = {{"groups", Json::array()}};
  for (std::size_t g = 0; g < groups.size(); ++g) {
    HealStates states = inspect_entries(graph, *groups[g], indices[g], deleted[g]);
    add_running_heal(graph, *groups[g], indices[g], states);
    Json bricks = Json::array();
    for (std::size_t i = 0; i < indices[g].size(); ++i) {
      const Result<BrickIndex>& index = indices[g][i];
      Xlator& leaf = *groups[g]->children()[i];
      bricks.push_back(index ? brick_report(graph, leaf, *index, states, listed, room)
                             : brick_status_json(index.error()));
    }
    add_waiting_bricks(indices[g], listed, bricks);
    answer["groups"].push_back(std::move(bricks));
  }
  return answer;
}

}  // namespace ashlar
