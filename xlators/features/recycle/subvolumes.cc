// Finds the subvolumes in the graph, and asks their bricks for their free space.
#include "subvolumes.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>

#include "core/graph.h"
#include "protocol/keys.h"

namespace ashlar::recycle {
namespace {

const OptionMap& options_of(const Xlator& xlator) {
  return std::ranges::find(xlator.graph().spec(), xlator.name(), &XlatorSpec::name)->options;
}

std::uint64_t count_option(const Xlator& xlator, const std::string& key) {
  const OptionMap& options = options_of(xlator);
  return options.contains(key) ? option_text::parse_int(options.at(key)).value_or(0) : 0;
}

/// pieces  among which the translators above `xlator` have divided a file
void add_bricks(Subvolume& subvolume, Xlator& xlator, std::uint64_t pieces, bool is_arbiter) {
  const std::vector<Xlator*>& children = xlator.children();
  if (xlator.type() == "protocol/client") {
    subvolume.bricks.push_back({.client = &xlator, .is_arbiter = is_arbiter});
    subvolume.pieces = std::max<std::uint64_t>(pieces, 1);
  }
  if (xlator.type() == "cluster/stripe") pieces *= children.size();
  if (xlator.type() == "cluster/disperse")
    pieces *= children.size() - count_option(xlator, "redundancy");
  const bool has_arbiter = count_option(xlator, "arbiter-count") != 0;
  for (Xlator* child : children)
    add_bricks(subvolume, *child, pieces, is_arbiter || (has_arbiter && child == children.back()));
}

}  // namespace

std::vector<Room> Subvolume::measure(const Call& call, Resource resource) const {
  constexpr Nanos timeout = std::chrono::seconds(5);
  const auto answers = parallel(bricks, [&](const Brick& brick) {
    Call own = call;
    own.deadline = top->lane().now() + timeout;
    Statfs op{.loc = Loc::of(top->inodes().root())};
    op.xdata.set_int(quota_keys::ignore_deem_statfs, 1);
    return brick.client->fop(own, op);
  });
  std::vector<Room> rooms;
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    if (!answers[i] || (resource == Resource::bytes && bricks[i].is_arbiter)) continue;
    const Statvfs& disk = answers[i]->statfs;
    const Room room = resource == Resource::bytes
                          ? Room{disk.bavail * disk.frsize, disk.blocks * disk.frsize}
                          : Room{disk.ffree, disk.files};
    if (room.total != 0) rooms.push_back(room);
  }
  return rooms;
}

std::vector<Subvolume> subvolumes_below(const Xlator& owner) {
  Xlator* below = owner.children().front();
  while (!below->type().starts_with("cluster/") && below->children().size() == 1)
    below = below->children().front();
  const bool distributes = below->type() == "cluster/distribute" || below->type() == "cluster/nufa";
  std::vector<Subvolume> subvolumes;
  for (Xlator* top : distributes ? below->children() : std::vector{below})
    add_bricks(subvolumes.emplace_back(Subvolume{.top = top}), *top, 1, false);
  return subvolumes;
}

}  // namespace ashlar::recycle
