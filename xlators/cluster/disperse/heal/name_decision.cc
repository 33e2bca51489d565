// The rules that decide a name. docs/internals/self-heal.md lists them under the same numbers.
#include "xlators/cluster/disperse/heal/name_decision.h"

#include <sys/stat.h>

#include "core/check.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::disperse {
namespace {

/// Those of `candidates` that have the object to which the name leads on the most bricks. Stale
/// bricks count too: while the others were down, clients may have changed a file that these have.
ChildSet with_commonest_object(const std::vector<Identity>& objects, ChildSet candidates) {
  ChildSet having;
  for (std::size_t child = 0; child < objects.size(); ++child)
    for (const std::size_t candidate : candidates)
      if (objects[child] == objects[candidate]) having.add(child);
  return most_alike(having, [&](std::size_t child) { return objects[child]; }) & candidates;
}

}  // namespace

NameDecision decide_name(const NameState& name) {
  using enum NameDecision::Action;
  const auto is_enough = [&](ChildSet bricks) { return bricks.size() >= name.needed; };
  check(is_enough(name.members), "a name is decided by as many bricks as restore a file");

  // 1. A member has every acknowledged change of the directory, so only an object that a member has
  // under the name can keep it. Stale members count only if there are no others.
  const ChildSet current = name.members - name.stale, filled = name.members - name.unfilled;
  ChildSet candidates;
  for (const std::size_t child : current.empty() ? name.members : current)
    if (!name.objects[child].gfid.is_null()) candidates.add(child);

  // The commonest object is tried first. After an interrupted rename, the file that was to be
  // replaced may already be lost, and the other file then gets the name.
  while (!candidates.empty()) {
    const ChildSet named = with_commonest_object(name.objects, candidates);
    candidates -= named;

    // 2. If the members agree, the object stays. A new disk need not have it yet.
    if (named.contains(filled.empty() ? name.members : filled))
      return {.action = keep, .named = named};

    const Identity& object = name.objects[named.front()];
    const auto examined = name.examined.find(object);
    if (examined == name.examined.end()) return {.action = examine, .named = named};
    const auto& [holders, is_new_in_trash, is_lost] = examined->second;

    // 3. With the bricks that are down, either outcome may have been acknowledged. After a power
    // loss heal also waits if it needs their fragments, because empty ones would make a file that
    // was never synced pass for one that has been damaged.
    const bool may_exist = is_enough(holders | name.down);
    const bool may_be_gone = is_enough((name.members - named) | name.down);
    const bool needs_absent = !is_enough(holders) && name.awaits_recovery;
    if (may_exist && (may_be_gone || needs_absent) && !name.down.empty()) return {.action = wait};

    // 4. An object stays if enough bricks have it. A directory can be restored from one brick, so
    // it also stays if too few bricks lack it for a removal to have been acknowledged. If no
    // up-to-date brick can have removed it, the disks that were replaced count too, because they
    // may return.
    const ChildSet witnesses = current & filled & (name.differs_by_damage ? named : filled);
    const bool may_be_on_old_disks = !witnesses.empty() && named.contains(witnesses) &&
                                     is_enough(holders | name.down | name.unfilled);
    const bool stays = may_exist || may_be_on_old_disks ||
                       (object.type == S_IFDIR && !may_be_gone) || is_new_in_trash;
    if (stays && !is_lost)
      return {.action = keep,
              .named = named,
              .removers = witnesses - holders,
              .has_rival = !candidates.empty()};
  }

  // 5. No member has the name, or none of their objects can be restored.
  return {.action = remove};
}

bool do_current_members_differ(const NameState& name) {
  const ChildSet current = name.members - name.stale;
  for (const std::size_t holder : current)
    for (const std::size_t witness : current - name.unfilled)
      if (!name.objects[holder].gfid.is_null() && name.objects[witness] != name.objects[holder])
        return true;
  return false;
}

}  // namespace ashlar::disperse
