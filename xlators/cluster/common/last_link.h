// Protects a file with several names on the children that know only the name being removed.
#pragma once

#include "protocol/entry_keys.h"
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

/// Calls `send`, which removes a name on all `targets`. Children on which it is the last link first
/// keep the file as an anonymous inode, until heal gives it the name that they lack. If that fails,
/// `send` is not called and all targets get the same error.
/// trusted  as for with_last_link()
/// cost  that of `send`, and of AnonymousInodes::keep_during if needed. Suspends.
template <class F, class Send>
Answers<F> send_keeping_file(ChildGroup& group, ChildSet targets, const Answers<Lookup>& found,
                             Send send, ChildSet trusted = {}) {
  const auto stat = [&](std::size_t child) -> const Iatt& { return (*found[child])->stat; };
  const ChildSet last_holders = with_last_link(found, trusted);
  AnonymousInodes anonymous(group);
  if (last_holders.empty() || !anonymous.are_used()) return send();
  const ChildSet others = succeeded(found) - last_holders;
  const Iatt& file = stat(((others & trusted).empty() ? others : others & trusted).front());
  ChildSet keepers;
  for (const std::size_t child : last_holders& targets)
    if (stat(child).gfid == file.gfid && file.is_regular() && (stat(child).mode & 07777) != S_ISVTX)
      keepers.add(child);
  if (keepers.empty()) return send();
  Answers<F> answers(group.size());
  const Result<Void> kept =
      anonymous.keep_during(keepers, group.inodes().intern(file), [&] { answers = send(); });
  if (kept) return answers;
  // Nothing is left to keep.
  if (kept.error() == Errno::noent || kept.error() == Errno::stale) return send();
  for (const std::size_t child : targets) answers[child] = std::unexpected(kept.error());
  return answers;
}

}  // namespace ashlar::cluster
