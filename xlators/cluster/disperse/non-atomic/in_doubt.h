// The rules for a change of names that has no records (features/name-records), and that can
// therefore stay half done.
#pragma once

#include <algorithm>
#include <list>
#include <set>

#include "xlators/cluster/common/change_outcome.h"
#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/last_link.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

/// After an interrupted change, the members may differ on the name to be renamed. A rename that
/// cannot move the same object on a quorum would fail, but would still destroy fragments of the
/// file that it replaces.
/// cost  0, or 1 round trip while the source's directory awaits heal. Suspends.
/// errors  io: the name waits for heal · the bricks'
inline Result<Void> check_source(Group& group, Call& call, const std::list<LockRef>& locks,
                                 ChildSet members, const Loc& source) {
  const auto is_in_doubt = [&](const LockRef& held) {
    return held->inode() == source.parent && held->has_doubt();
  };
  if (std::ranges::none_of(locks, is_in_doubt)) return Void{};
  const Answers<Lookup> found =
      group.wind_all(members, call, Lookup{.loc = Loc::of(source.parent, source.name)});
  const ChildSet having = succeeded(found);
  const auto object_on = [&](std::size_t child) { return identity_of((*found[child])->stat); };
  if (having.empty() || group.is_quorum(most_alike(having, object_on))) return Void{};
  if (!group.is_quorum(having | without_object(found))) return group.raise(Errno::notconn);
  return group.raise(Errno::io,
                     fmt::format("{}: the bricks differ on this name; start the bricks that are "
                                 "down, and let self-heal run",
                                 describe(source)));
}

/// After an interrupted rename, some members have the file under its old name and the others under
/// the new one, where too few fragments of the replaced file are left. Heal can then keep the new
/// name only with the fragments under the old one, so a client must not remove or replace that.
/// cost  0; 1 round trip while the directory awaits heal, and 2 if the members differ. Suspends.
/// errors  io: the name waits for heal · a brick's
template <AnyOf<Unlink, Rename> F>
Result<Void> check_removal(Group& group, Call& call, const std::list<LockRef>& locks,
                           ChildSet members, const F& op) {
  const Lookup look = cluster::lookup_of_removed(op);
  const auto is_in_doubt = [&](const LockRef& held) {
    return held->inode() == look.loc.parent && held->has_doubt();
  };
  if (std::ranges::none_of(locks, is_in_doubt)) return Void{};
  const Answers<Lookup> found = group.wind_all(members, call, look);
  const ChildSet having = succeeded(found);
  // A member that has just gone down counts as little as a brick that was down before.
  if (const ChildSet up = members - failed_with(found, Errno::notconn); group.is_quorum(up))
    members = up;
  // A quorum with the old name is no proof: the replaced file may have had no fragment to spare.
  if (having == members || group.is_quorum(without_object(found))) return Void{};
  std::set<Gfid> checked;
  for (const std::size_t holder : having) {
    const Iatt& file = (*found[holder])->stat;
    if (file.is_dir() || file.nlink > 1 || file.gfid.is_null()) continue;
    if (!checked.insert(file.gfid).second) continue;
    const Answers<Lookup> elsewhere =
        group.wind_all(members - having, call, Lookup{.loc = Loc::of(group.inodes().intern(file))});
    for (const std::size_t child : succeeded(elsewhere))
      if ((*elsewhere[child])->stat.nlink > 0)
        return group.raise(Errno::io,
                           fmt::format("{}: the bricks have this file under different names; start "
                                       "the bricks that are down, and let self-heal run",
                                       describe(look.loc)));
    if (const ChildSet unknown = failed(elsewhere) - without_object(elsewhere); !unknown.empty())
      return std::unexpected(elsewhere[unknown.front()]->error());
  }
  return Void{};
}

/// Removes a new name that too few children created. Returns true if no child has the change now.
template <EntryWriteOrPut F>
bool roll_back_names(Group& group, Call& call, const F& op, const Answers<F>& answers) {
  const ChildSet made = succeeded(answers);
  // An unreachable child may have the name too.
  if (!failed_with(answers, Errno::notconn).empty()) return false;
  if constexpr (NewEntryOrPut<F>) {
    for (const std::size_t child : made)
      if (!is_new_object(op, (*answers[child])->stat)) return false;
    if constexpr (std::same_as<F, Mkdir>)
      return succeeded(group.wind_all(made, call, Rmdir{.loc = op.loc})) == made;
    else
      return succeeded(group.wind_all(made, call, Unlink{.loc = op.loc})) == made;
  } else if constexpr (std::same_as<F, Link>) {
    return succeeded(group.wind_all(made, call, Unlink{.loc = op.to})) == made;
  } else {
    return made.empty();
  }
}

/// Heal may complete a change of names that few bricks have carried out, so a quorum's refusal
/// counts only if no brick has reported a success. Callers take a full disk for a refusal too.
template <class A>
FailedChange judge_name_change(const Group& group, const A& answers) {
  FailedChange failure = judge_failure(group, answers, [&](ChildSet refusers) {
    return group.is_quorum(refusers) && succeeded(answers).empty();
  });
  if (failure.outcome != FailedChange::Outcome::in_doubt) return failure;
  failure.error = group.relevant_error(answers);
  if (failure.error != Errno::notconn)
    failure.error =
        group.raise(Errno::io, "the bricks disagree: " + describe_answers(group, answers)).error();
  return failure;
}

}  // namespace ashlar::disperse
