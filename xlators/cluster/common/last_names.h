#pragma once

#include "protocol/entry_keys.h"
#include "xlators/cluster/common/anonymous_inodes.h"

namespace ashlar::cluster {

/// Who would lose a file with a name that was looked up, because its others are missing there: the copy may be one of few that
/// have all changes, or the one that tells who has not. Asked only while somebody may be behind with names.
inline ChildSet with_no_other_name(const Answers<Lookup>& found) {
  ChildSet several, one;
  for (const std::size_t child : succeeded(found)) {
    const Iatt& stat = (*found[child])->stat;
    if (!stat.is_dir()) (stat.nlink > 1 ? several : one).add(child);
  }
  // Where most have no other name there is none any more, and who has one is behind.
  return several.size() >= one.size() ? one : ChildSet();
}

/// Takes a name away. `poor` refuse where it is their only one, and heal moves the file to the name that the others have.
/// Suspends; cost 1 round trip
inline Answers<Unlink> unlink_one_of_several(ChildGroup& group, ChildSet targets, ChildSet poor,
                                             Call& call, const Unlink& op) {
  return group.ask_all<Unlink>(targets, [&](std::size_t child) {
    Unlink own = op;
    if (poor.contains(child)) own.xdata.set_int(unlink_keys::keeps_last, 1);
    return group.wind(child, call, own);
  });
}

/// For the name under which a file goes.
inline Lookup lookup_of_victim(const Unlink& op) {
  return {.loc = Loc::of(op.loc.parent, op.loc.name)};
}
inline Lookup lookup_of_victim(const Rename& op) {
  return {.loc = Loc::of(op.to.parent, op.to.name)};
}

/// Where those with no other name must take part in what `send` does to all `targets`: they keep the file as an anonymous
/// inode, until heal gives it the name that they lack. Where they cannot, nobody is asked, and all fail alike.
/// Suspends; cost that of `send`, and of AnonymousInodes::keep_during where there are such
template <class F, class Send>
Answers<F> send_keeping_file(ChildGroup& group, ChildSet targets, const Answers<Lookup>& found,
                             Send send) {
  const auto stat = [&](std::size_t child) -> const Iatt& { return (*found[child])->stat; };
  const ChildSet poor = with_no_other_name(found);
  AnonymousInodes anonymous(group);
  if (poor.empty() || !anonymous.are_used()) return send();
  const Iatt& file = stat((succeeded(found) - poor).front());
  ChildSet keepers;
  for (const std::size_t child : poor& targets)
    if (stat(child).gfid == file.gfid && file.is_regular() && (stat(child).mode & 07777) != S_ISVTX)
      keepers.add(child);
  if (keepers.empty()) return send();
  Answers<F> answers(group.size());
  const Result<Void> kept =
      anonymous.keep_during(keepers, group.inodes().intern(file), [&] { answers = send(); });
  if (kept) return answers;
  if (kept.error() == Errno::noent || kept.error() == Errno::stale)
    return send();  // nothing is left to keep
  for (const std::size_t child : targets) answers[child] = std::unexpected(kept.error());
  return answers;
}

}  // namespace ashlar::cluster
