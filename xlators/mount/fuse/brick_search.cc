// The search bypasses the cluster translators, because the first brick that knows an answer ends
// it. An ordinary lookup then verifies that answer.
#include "xlators/mount/fuse/brick_search.h"

#include <fcntl.h>

#include <algorithm>
#include <functional>
#include <set>
#include <span>

#include "core/sync.h"
#include "protocol/fops/gone.h"
#include "protocol/names/short_gfid.h"

namespace ashlar::fuse {
namespace {

/// Asks one brick. It fails with ENOENT or ESTALE if the brick does not have the object.
using BrickQuestion = std::function<Result<Loc>(Xlator& brick)>;

/// Leaves out the snapshot daemon, a thin arbiter, and a translator's shortcuts to the bricks.
std::span<Xlator* const> children_with_files(const Xlator& xlator) {
  const std::span<Xlator* const> children = xlator.children();
  if (!xlator.type().starts_with("cluster/")) return children.first(1);
  const auto spec = std::ranges::find(xlator.graph().spec(), xlator.name(), &XlatorSpec::name);
  return spec->options.contains("thin-arbiter") ? children.first(2) : children;
}

/// Returns the first answer of a brick below `xlator`. Suspends.
/// errors  stale: at least half of the bricks of every set lack the object · those of the others
Result<Loc> search_bricks(Xlator& xlator, const BrickQuestion& ask) {
  if (xlator.children().empty()) return ask(xlator);
  const std::span<Xlator* const> children = children_with_files(xlator);
  if (children.size() == 1) return search_bricks(*children.front(), ask);
  Result<Loc> outcome = fail(Errno::canceled);
  std::size_t answered = 0, lacking = 0;
  Condition changed;
  Nursery searches;
  for (Xlator* child : children)
    searches.spawn([&, child] {
      Result<Loc> answer = search_bricks(*child, ask);
      ++answered;
      if (is_gone(answer))
        ++lacking;
      else if (!outcome)
        outcome = std::move(answer);
      changed.notify_all();
    });
  changed.wait_until([&] { return outcome.has_value() || answered == children.size(); });
  searches.close();
  const bool is_set = xlator.type() == "cluster/replicate" || xlator.type() == "cluster/disperse";
  if (!outcome && (is_set ? 2 * lacking : lacking) >= children.size()) return fail(Errno::stale);
  return outcome;
}

Result<Loc> search_short_form(Graph& graph, const Call& call, std::uint64_t short_form) {
  return search_bricks(graph.top(), [&](Xlator& brick) -> Result<Loc> {
    Call own = call;
    Ipc op{.op = short_gfid::complete_ipc};
    op.xdata.set_int(short_gfid::short_key, static_cast<std::int64_t>(short_form));
    TRY(const Ipc::Reply reply, brick.fop(own, op));
    const std::optional<Gfid> gfid = reply.xdata.get_gfid(short_gfid::gfid_key);
    if (!gfid) return fail(Errno::stale);
    if (short_gfid::of(*gfid) != short_form)
      return fail(Errno::proto, brick.name(), "the brick has answered with another gfid");
    return Loc::of(graph.inodes().intern(*gfid));
  });
}

/// Returns the parent and the name that the directory has on one brick. Suspends.
Result<Loc> place_on_brick(Xlator& brick, Call call, const InodePtr& directory) {
  Readdirp op{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = 4096};
  op.xdata.set_int(DictKey("glusterfs.ancestry.dentry"), 1);
  op.xdata.set_int(listing_keys::gfids_only, 1);
  TRY(const Readdirp::Reply path, brick.fop(call, op));
  if (path.entries.size() < 2) return fail(Errno::stale);
  const Gfid& parent = path.entries[path.entries.size() - 2].stat.gfid;
  return Loc::of(directory->table().intern(parent, S_IFDIR), path.entries.back().name);
}

/// Tries each place that a brick reports, since some bricks may have missed a rename. Suspends.
Result<Gfid> find_verified_parent(Graph& graph, Call call, const InodePtr& directory) {
  std::set<std::pair<Gfid, std::string>> refuted;
  const BrickQuestion ask = [&](Xlator& brick) -> Result<Loc> {
    Result<Loc> place = place_on_brick(brick, call, directory);
    if (place && refuted.contains({place->pargfid(), place->name})) return fail(Errno::stale);
    return place;
  };
  constexpr std::size_t places_max = 100;
  while (refuted.size() < places_max) {
    TRY(const Loc place, search_bricks(graph.top(), ask));
    Lookup op{.loc = place};
    TRY(const std::optional<Lookup::Reply> found, unless_gone(graph.top().fop(call, op)));
    if (found && found->stat.gfid == directory->gfid()) return place.pargfid();
    refuted.emplace(place.pargfid(), place.name);
  }
  return fail(Errno::busy, "fuse", "another client keeps renaming the directory");
}

}  // namespace

Result<Gfid> complete_gfid(Graph& graph, const Call& call, std::uint64_t short_form) {
  Result<Loc> found = search_short_form(graph, call, short_form);
  if (is_gone(found)) {
    // The cluster translators know whether the bricks that are up can prove an absence.
    Call own = call;
    Lookup unused{.loc = Loc::of(graph.inodes().intern(graph.lane().new_gfid()))};
    TRY_VOID(unless_gone(graph.top().fop(own, unused)));
    // A file that has migrated between the answers was seen on neither subvolume.
    found = search_short_form(graph, call, short_form);
  }
  if (!found) return std::unexpected(std::move(found).error());
  return found->gfid();
}

Result<Gfid> find_parent(Graph& graph, const Call& call, const InodePtr& directory) {
  // A rename can return the directory to a place that was refuted a moment ago.
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    Result<Gfid> parent = find_verified_parent(graph, call, directory);
    if (!is_gone(parent) || attempt == attempts_max) return parent;
  }
}

Result<Void> check_bricks_complete_gfids(Graph& graph) {
  const Call call{.deadline = graph.lane().now() + std::chrono::seconds(5)};
  const Result<Loc> found = search_short_form(graph, call, short_gfid::lowest);
  if (found || found.error() != Errno::opnotsupp) return Void{};  // bricks may be down
  return fail(
      Errno::opnotsupp, "fuse",
      "the option nfs-export needs bricks of Ashlar, not of GlusterFS: upgrade the servers, "
      "or remove the option");
}

}  // namespace ashlar::fuse
