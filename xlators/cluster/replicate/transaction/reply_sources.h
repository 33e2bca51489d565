// Chooses the replicas whose replies to a change of a file are passed on.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <utility>

#include "core/reply_attributes.h"
#include "xlators/cluster/replicate/good_replicas.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// The children whose reply has the right attributes, and the right size.
struct ReplySources {
  ChildSet attributes, size;
};

/// By child: the mode before and after the change, or 0 where the reply does not have it.
using ReplyModes = std::array<std::pair<std::uint32_t, std::uint32_t>, children_max>;

template <class A>
ReplyModes modes_in(const A& answers) {
  ReplyModes modes{};
  for (const std::size_t child : succeeded(answers)) {
    const auto& reply = **answers[child];
    if constexpr (requires { reply.prestat; }) modes[child].first = reply.prestat.mode;
    if (const Iatt* stat = attributes_in(reply)) modes[child].second = stat->mode;
  }
  return modes;
}

/// Whether it does not matter which of these children's replies to an unlink is passed on. Of a
/// deleted file, distribute uses only the mode, and shard only the size.
inline bool have_same_removed_file(const Answers<Unlink>& answers, ChildSet children) {
  const auto shown = [&](std::size_t child) {
    const Iatt* const found = attributes_in(**answers[child]);
    const Iatt file = found != nullptr ? *found : Iatt{};
    const Iatt kept = file.nlink > 0 ? file : Iatt{};
    return std::tuple(file.gfid, file.mode, file.size, kept.nlink, kept.uid, kept.gid, kept.mtime,
                      kept.ctime);
  };
  return !children.empty() && most_alike(children, shown) == children;
}

/// Distribute recognizes a migration by the mode in a reply. The migrator may have missed a replica
/// that this client still takes for a good one, so differing modes cause a new assessment.
/// done      the children that have made the change
/// unblamed  those of them that the change's pre-op has found no blame for
/// cost  0, or 1 round trip if the good replicas are not cached or the modes differ. May suspend.
inline ReplySources sources_for_file(Group& group, GoodReplicas& replicas, const Call& call,
                                     const Iatt& stat, const ReplyModes& modes, ChildSet done,
                                     ChildSet unblamed) {
  const InodePtr file = group.inodes().intern(stat);
  const auto with_commonest_mode = [&](ChildSet children) {
    return most_alike(children - group.arbiters(), [&](std::size_t child) { return modes[child]; });
  };
  const bool modes_differ = with_commonest_mode(done) != done - group.arbiters();
  if (modes_differ) replicas.forget(*file);
  const Result<Readable> readable = replicas.readable(call, file);
  // After the migration, a lookup finds only the stale replica.
  if (modes_differ &&
      (!readable || (!readable->data.empty() && (readable->data & unblamed).empty())))
    done = with_commonest_mode(unblamed.empty() ? done : unblamed);
  if (!readable) return {.attributes = done, .size = done};
  const ChildSet data = done & readable->data, metadata = done & readable->metadata;
  if (const ChildSet best = data & metadata; !best.empty())
    return {.attributes = best, .size = best};
  return {.attributes = metadata.empty() ? done : metadata, .size = data.empty() ? done : data};
}

}  // namespace ashlar::replicate
