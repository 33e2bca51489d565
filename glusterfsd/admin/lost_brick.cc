// Compares the changelogs or fragment versions of the bricks that remain in a set.
#include "glusterfsd/admin/lost_brick.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "glusterfsd/admin/heal_index.h"
#include "protocol/keys.h"

namespace ashlar {
namespace {

/// The bricks that remain in a set.
class Survivors {
 public:
  enum class FaultMarks : std::uint8_t { count, ignore };

  Survivors(Graph& graph, const Xlator& set, const std::vector<Xlator*>& lost, FaultMarks marks)
      : graph_(graph),
        is_dispersed_(set.type() == "cluster/disperse"),
        marks_(marks),
        leaves_(set.children()) {
    for (Xlator* leaf : lost) std::erase(leaves_, leaf);
    witnesses_ = leaves_;
    constexpr std::uint64_t counters_bytes = 12, versions_bytes = 16;
    if (is_dispersed_) {
      wanted_.set_uint(disperse_keys::version, versions_bytes);
      return;
    }
    wanted_.set_uint(keys::afr_dirty, counters_bytes);
    for (const Xlator* leaf : leaves_) wanted_.set_uint(DictKey(blame_of(*leaf)), counters_bytes);
  }

  /// Also reads the changelogs of a replica that is not among the survivors.
  void add_witness(Xlator& leaf) {
    if (!is_dispersed_) witnesses_.push_back(&leaf);
  }

  /// Returns why one of them may lack an acknowledged change, or an empty string. Suspends.
  Result<std::string> find_obstacle() {
    // A new, empty fragment of the root may not be in any index yet.
    std::set<Gfid> gfids = {Gfid::root()};
    for (Xlator* leaf : leaves_) {
      const Result<Dict> unverified =
          get_xattr(*leaf, graph_.inodes().root(), recovery_keys::unverified_since.text);
      if (unverified) return std::string("another brick of the set has lost power recently");
      if (unverified.error() != Errno::nodata) return std::unexpected(unverified.error());
    }
    for (Xlator* leaf : witnesses_) {
      TRY(const std::vector<Gfid> indexed, indexed_objects(graph_, *leaf));
      gfids.insert(indexed.begin(), indexed.end());
    }
    Result<bool> are_current = true;
    auto next = gfids.begin();
    parallel(std::vector<int>(lookups_at_once), [&](int) {
      while (are_current.value_or(false) && next != gfids.end())
        if (Result<bool> one = is_current(*next++); !one.value_or(false))
          are_current = std::move(one);
      return Void{};
    });
    if (!are_current) return std::unexpected(are_current.error());
    return std::string(*are_current ? ""
                                    : "another brick of the set needs heal; see 'gluster volume "
                                      "heal VOLUME info'");
  }

 private:
  static constexpr std::size_t lookups_at_once = 16;

  static std::string blame_of(const Xlator& leaf) { return "trusted.afr." + leaf.name(); }

  /// The lookups take no lock, so the versions of fragments can differ while a client writes.
  Result<bool> is_current(const Gfid& gfid) {
    constexpr int attempts_max = 40;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      TRY(const std::vector<Dict> copies, look_up(gfid));
      if (!is_dispersed_)
        return std::ranges::none_of(copies, [&](const Dict& copy) { return shows_damage(copy); });
      const auto differ = [](const Dict& a, const Dict& b) {
        return a.get_bytes(disperse_keys::version) != b.get_bytes(disperse_keys::version);
      };
      const bool is_everywhere_or_nowhere = copies.empty() || copies.size() == leaves_.size();
      if (is_everywhere_or_nowhere && std::ranges::adjacent_find(copies, differ) == copies.end())
        return true;
      if (this_fiber::sleep_for(std::chrono::milliseconds(25)) == Wake::canceled)
        return fail(Errno::canceled);
    }
    return false;
  }

  /// Returns the xattrs of each brick that has the object.
  Result<std::vector<Dict>> look_up(const Gfid& gfid) {
    std::vector<Result<Lookup::Reply>> replies = parallel(witnesses_, [&](Xlator* leaf) {
      Call call = heal_tool_call();
      Lookup lookup{.loc = Loc::of(graph_.inodes().intern(gfid)), .xdata = wanted_};
      return leaf->fop(call, lookup);
    });
    std::vector<Dict> copies;
    for (Result<Lookup::Reply>& reply : replies) {
      if (reply)
        copies.push_back(std::move(reply->xdata));
      else if (reply.error() != Errno::noent && reply.error() != Errno::stale)
        return std::unexpected(reply.error());
    }
    return copies;
  }

  /// Whether the replica blames a survivor, or has a fault mark in the top byte of a dirty counter.
  bool shows_damage(const Dict& xattrs) const {
    const std::string_view dirty = xattrs.get_bytes(keys::afr_dirty).value_or("");
    for (std::size_t i = 0; i < dirty.size(); i += 4)
      if (dirty[i] != '\0' && marks_ == FaultMarks::count) return true;
    return std::ranges::any_of(leaves_, [&](const Xlator* leaf) {
      const std::string_view counters = xattrs.get_bytes(blame_of(*leaf)).value_or("");
      return counters.find_first_not_of('\0') != std::string_view::npos;
    });
  }

  Graph& graph_;
  const bool is_dispersed_;
  const FaultMarks marks_;
  std::vector<Xlator*> leaves_, witnesses_;
  Dict wanted_;
};

bool is_brick_reachable(Graph& graph, Xlator& leaf) {
  Call call = heal_tool_call();
  Lookup lookup{.loc = Loc::of(graph.inodes().root())};
  const Result<Lookup::Reply> found = leaf.fop(call, lookup);
  return found || found.error() != Errno::notconn;
}

}  // namespace

Result<nlohmann::json> check_lost_brick(Graph& graph, const nlohmann::json& question) {
  const std::string name = question.at("leaf").get<std::string>();
  const bool inspects_files = question.at("inspects_files").get<bool>();
  Xlator* lost = graph.find(name);
  if (lost == nullptr || lost->parents().size() != 1)
    return fail(Errno::noent, "glustershd", fmt::format("the graph has no brick {}", name));
  std::string obstacle;
  bool is_reachable = is_brick_reachable(graph, *lost);
  if (!is_reachable && inspects_files) {
    Survivors survivors(graph, *lost->parents().front(), {lost}, Survivors::FaultMarks::count);
    TRY(obstacle, survivors.find_obstacle());
    is_reachable = is_brick_reachable(graph, *lost);
  }
  if (is_reachable) obstacle = "the brick still serves clients; start the glusterd of its node";
  return nlohmann::json{{"is_replaceable", obstacle.empty()}, {"obstacle", obstacle}};
}

Result<nlohmann::json> check_remaining_bricks(Graph& graph, const nlohmann::json& question) {
  std::vector<Xlator*> absent;
  for (const std::string& name : question.at("leaves").get<std::vector<std::string>>()) {
    Xlator* leaf = graph.find(name);
    if (leaf == nullptr || leaf->parents().size() != 1)
      return fail(Errno::noent, "glustershd", fmt::format("the graph has no brick {}", name));
    absent.push_back(leaf);
  }
  if (absent.empty()) return fail(Errno::inval, "glustershd", "the request names no brick");
  Survivors survivors(graph, *absent.front()->parents().front(), absent,
                      Survivors::FaultMarks::ignore);
  for (Xlator* leaf : absent)
    if (is_brick_reachable(graph, *leaf)) survivors.add_witness(*leaf);
  TRY(const std::string obstacle, survivors.find_obstacle());
  return nlohmann::json{{"obstacle", obstacle}};
}

}  // namespace ashlar
