// Records the blame for a change of names that another client has left undecided.
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

/// Indexes the name and adds `counters` to its directory. Returns the directory's changelogs.
Result<Witnesses> add_for_name(Group& group, ChildSet children, const name_votes::Name& name,
                               const Dict& counters) {
  Call call{.pid = pids::translator};  // a read-only volume accepts the blame too
  Xattrop op{.loc = Loc::of(group.inodes().intern(name.directory, S_IFDIR)), .dict = counters};
  if (group.options().granular_entry_heal) op.xdata.set_text(index_keys::entry_create, name.name);
  const Answers<Xattrop> answers = group.wind_all(children, call, op);
  if (succeeded(answers) != children) return std::unexpected(most_relevant_error(answers));
  Witnesses witnesses(group.size());
  for (const std::size_t child : children)
    if (const auto& answer = answers[child])
      witnesses[child] = Witness::read(group.names(), (*answer)->dict);
  return witnesses;
}

}  // namespace

/// Heal cannot interfere, because the bricks let it inspect the directory only after the decision.
/// cost  2 round trips for each name, 3 with an arbiter, and 1 for a new object. Suspends.
Result<Void> Replicate::blame_for_name_change(const name_votes::Effect& effect, ChildSet done) {
  const ChildSet lacking = group_.all() - done;
  std::vector<name_votes::Name> names = {effect.name};
  if (effect.source) names.push_back(*effect.source);
  Dict counters = group_.names().zeros();
  for (const name_votes::Name& one : names) {
    TRY(const Witnesses witnesses, add_for_name(group_, done, one, counters));
    if ((done - group_.arbiters() - accused(witnesses, ChangeType::entry)).empty())
      return raise(Errno::notconn, "no brick with a good replica of the directory is up");
  }
  for (const std::size_t child : lacking)
    group_.names().set_pending(counters, child, Counter::of(ChangeType::entry, 1));
  for (const name_votes::Name& one : names) {
    // The arbiter comes first, for the reason given at HeldLock::blame_outsiders().
    TRY_VOID(add_for_name(group_, done & group_.arbiters(), one, counters));
    TRY_VOID(add_for_name(group_, done - group_.arbiters(), one, counters));
    replicas_.forget(*inodes().intern(one.directory, S_IFDIR));
  }
  pending_heal_ |= done;
  const Iatt made{.gfid = effect.after, .mode = effect.created_type};
  if (made.mode != 0 &&
      blame_for_new(group_, {.pid = pids::translator}, made, done, lacking) != done)
    return raise(Errno::notconn);
  return Void{};
}

}  // namespace ashlar::replicate
