// Protects a file with several names on the children that know only the name being removed.
#pragma once

#include <functional>
#include <map>

#include "protocol/keys.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"

namespace ashlar::cluster {

/// The children on which the name in `found` is the file's last link, while other children have
/// more links. Such a child must not lose the file: its copy may be one of few that have all
/// changes, or hold the record of which child lacks some. Used only while a child may have missed
/// an entry change.
/// trusted  children whose other names count even if most children lack them
inline ChildSet with_last_link(const Answers<Lookup>& found, ChildSet trusted = {}) {
  ChildSet several, one;
  for (const std::size_t child : succeeded(found)) {
    const Iatt& stat = (*found[child])->stat;
    if (!stat.is_dir()) (stat.nlink > 1 ? several : one).add(child);
  }
  // If most children have a single link, the other links are gone, and a child that has more is
  // stale.
  return several.size() >= one.size() || !(several & trusted).empty() ? one : ChildSet();
}

/// Sends an unlink that `last_holders` refuse if it would remove their last link. Heal later moves
/// the file there to the name that the other children have.
/// cost  1 round trip. Suspends.
inline Answers<Unlink> unlink_one_of_several(ChildGroup& group, ChildSet targets,
                                             ChildSet last_holders, Call& call, const Unlink& op) {
  return group.wind_each<Unlink>(targets, call, [&](std::size_t child) {
    Unlink own = op;
    if (last_holders.contains(child)) own.xdata.set_int(unlink_keys::keeps_last, 1);
    return own;
  });
}

/// A lookup of the name that the fop removes or replaces.
inline Lookup lookup_of_removed(const Unlink& op) {
  return {.loc = Loc::of(op.loc.parent, op.loc.name)};
}
inline Lookup lookup_of_removed(const Rename& op) {
  return {.loc = Loc::of(op.to.parent, op.to.name)};
}

/// The files under the name in `found`, each with those of `targets` that would lose it although it
/// has another name elsewhere. That is a hard link, or the other name of a rename.
/// trusted  as for with_last_link()
/// cost  0, or 1 round trip for each file that only a minority has under the name. Suspends.
inline std::map<Gfid, ChildSet> files_to_keep(ChildGroup& group, ChildSet targets,
                                              const Answers<Lookup>& found, ChildSet trusted) {
  const auto stat = [&](std::size_t child) -> const Iatt& { return (*found[child])->stat; };
  std::map<Gfid, ChildSet> holders, keepers;
  for (const std::size_t child : succeeded(found)) {
    const Iatt& file = stat(child);
    holders[file.gfid].add(child);
    if (targets.contains(child) && file.nlink <= 1 && file.is_regular() &&
        (file.mode & 07777) != S_ISVTX)
      keepers[file.gfid].add(child);
  }
  Gfid linked;
  if (const ChildSet last_holders = with_last_link(found, trusted); !last_holders.empty()) {
    const ChildSet others = succeeded(found) - last_holders;
    linked = stat(((others & trusted).empty() ? others : others & trusted).front()).gfid;
  }
  const auto is_renamed = [&](const Gfid& file) {
    // Heal does not undo the rename of a majority.
    if (holders[file].size() * 2 > group.size()) return false;
    const ChildSet others = (succeeded(found) | without_object(found)) - holders[file];
    Call call{.pid = pids::self_heal};
    const Lookup look{.loc = Loc::of(group.inodes().intern(file, S_IFREG))};
    return !others.empty() && without_object(group.wind_all(others, call, look)) != others;
  };
  std::erase_if(keepers,
                [&](const auto& one) { return one.first != linked && !is_renamed(one.first); });
  return keepers;
}

/// Calls `send`, which removes a name on all `targets`. Children on which it is the last link first
/// keep the file as an anonymous inode, until heal gives it the name that they lack. If that fails,
/// `send` is not called and all targets get the same error, unless the file has no hard link and
/// the other targets are a majority.
/// trusted  as for with_last_link()
/// cost  that of `send`, of files_to_keep(), and of AnonymousInodes::keep_during. Suspends.
template <class F>
Answers<F> send_keeping_file(ChildGroup& group, ChildSet targets, const Answers<Lookup>& found,
                             std::function<Answers<F>()> send, ChildSet trusted = {}) {
  AnonymousInodes anonymous(group);
  if (!anonymous.are_used()) return send();
  for (const auto& file : files_to_keep(group, targets, found, trusted))
    send = [&, gfid = file.first, keepers = file.second, inner = send] {
      Answers<F> answers(group.size());
      const Result<Void> kept = anonymous.keep_during(keepers, group.inodes().intern(gfid, S_IFREG),
                                                      [&] { answers = inner(); });
      if (kept) return answers;
      // Nothing is left to keep.
      if (kept.error() == Errno::noent || kept.error() == Errno::stale) return inner();
      group.log().warning("<gfid:{}> cannot be kept on the bricks that lack its other name: {}",
                          gfid.text(), describe(kept.error()));
      // Bricks that have merely missed a rename must not stop the others.
      if ((with_last_link(found, trusted) & keepers).empty() &&
          (targets - keepers).size() * 2 > group.size())
        return inner();
      for (const std::size_t child : targets) answers[child] = std::unexpected(kept.error());
      return answers;
    };
  return send();
}

}  // namespace ashlar::cluster
