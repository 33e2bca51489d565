// Chooses the brick whose attributes a reply shows. The versions do not reveal an owner or a mode
// that has changed on a brick itself, so the majority decides.
#pragma once

#include <array>
#include <tuple>

#include "core/reply_attributes.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/group.h"

namespace ashlar::disperse {

inline auto owner_and_mode(const Iatt& stat) { return std::tuple(stat.mode, stat.uid, stat.gid); }

/// The owners and modes of all objects that a reply describes.
template <class Reply>
auto owners_and_modes(const Reply& reply) {
  std::array<decltype(owner_and_mode({})), 3> all{};
  if (const Iatt* object = attributes_in(reply)) all[0] = owner_and_mode(*object);
  if constexpr (requires { reply.prestat; }) {
    all[1] = owner_and_mode(reply.prestat);
    if constexpr (requires { reply.stat; }) all[2] = owner_and_mode(reply.stat);
  } else if constexpr (requires { reply.postparent; }) {
    all[1] = owner_and_mode(reply.postparent);
  } else if constexpr (requires { reply.postoldparent; }) {
    all[1] = owner_and_mode(reply.postoldparent);
    all[2] = owner_and_mode(reply.postnewparent);
  } else if (const Iatt* after = reply.xdata.get_iatt(ashlar::keys::poststat)) {
    all[1] = owner_and_mode(*after);
  }
  return all;
}

/// Those of `children`, which have succeeded, whose reply shows each object as most of them do.
template <class Answers>
cluster::ChildSet agreeing(const Answers& answers, cluster::ChildSet children) {
  std::array<decltype(owners_and_modes(**answers[0])), cluster::children_max> shown;
  for (const std::size_t child : children) shown[child] = owners_and_modes(**answers[child]);
  cluster::ChildSet best = children;
  for (std::size_t object = 0; object < shown[0].size(); ++object) {
    const cluster::ChildSet most =
        cluster::most_alike(children, [&](std::size_t child) { return shown[child][object]; });
    if (!(best & most).empty()) best &= most;
  }
  return best;
}

/// The largest subset of `voters` with the same owner, mode and xattrs. Readers and heal both
/// choose with this function, so that heal keeps what a client has seen of an interrupted change.
/// Unverified bricks can have lost power at different times, so a tie between them goes to the one
/// that has seen the latest change.
inline cluster::ChildSet with_prevailing_attributes(const cluster::Answers<Lookup>& answers,
                                                    cluster::ChildSet voters, const Group& group) {
  voters = group.most_trusted(voters);
  const ChildSet latest =
      group.unverified().contains(voters) ? with_latest_times(answers, voters) : voters;
  const auto rank = [&](ChildSet some) { return std::pair(some.size(), !(some & latest).empty()); };
  cluster::ChildSet best;
  while (!voters.empty()) {
    const cluster::ChildSet same = voters.where([&](std::size_t other) {
      return cluster::have_same_attributes(**answers[voters.front()], **answers[other]);
    });
    if (rank(same) > rank(best)) best = same;
    voters -= same;
  }
  return best;
}

/// Returns those of `children` whose attributes heal will keep. All qualify for a deleted file,
/// because such a file is not healed.
/// cost  1 round trip. Suspends.
inline ChildSet choose_by_attributes(Group& group, const Call& caller, const InodePtr& inode,
                                     ChildSet children) {
  Call own{.pid = caller.pid};
  const Answers<Lookup> answers =
      group.wind_all(children, own, Lookup{.loc = Loc::of(inode), .xdata = request_attributes()});
  if (succeeded(answers).empty()) return children;
  return with_prevailing_attributes(answers, succeeded(answers), group);
}

}  // namespace ashlar::disperse
