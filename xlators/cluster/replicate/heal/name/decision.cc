// The rules that decide a name. docs/internals/self-heal.md lists them under the same numbers.
#include "xlators/cluster/replicate/heal/name/decision.h"

#include "core/runtime/reached.h"

namespace ashlar::replicate {

NameDecision decide_name(const NameState& name, std::optional<ChildSet> overruling) {
  using enum NameDecision::Action;
  const auto stat = [&](std::size_t child) -> const Iatt& { return name.objects[child]->stat; };

  // 1. A source has every acknowledged change of the directory, so the sources are trusted, and so
  // is a stale child whose object they cannot account for. If the replicas blame each other, there
  // is no source, and the names of all of them are kept.
  const ChildSet trusted = overruling.value_or(
      name.sources.empty() ? name.present : name.sources | name.with_unique_object);
  const ChildSet having = answered(name.objects), right = trusted & having;
  const ChildSet made = right.where([&](std::size_t child) { return !stat(child).gfid.is_null(); });

  // 2. While children are down, heal does nothing that their state could contradict.
  if (name.present.size() < name.objects.size()) {
    if (made != right) return {.action = wait};  // a child that is down may know the gfid
    const ChildSet losers =
        right.empty() ? having : having - with_same_gfid(name.objects, right.front());
    if (!(losers & right).empty()) {
      reached("replicate heal: a name with different files waits for all bricks");
      return {.action = wait};
    }
    // The replica that loses its name may be the only record of which child lacks data.
    if (!losers.empty() && !name.keeps_anonymous_inodes) {
      reached("replicate heal: a removal without anonymous inodes waits for all bricks");
      return {.action = wait};
    }
  }

  // 3. A name that no trusted child has was removed or renamed.
  if (right.empty()) return {.action = remove, .trusted = trusted, .keepers = trusted};

  // 4. An object without a gfid was never acknowledged, so it yields to any object that has one.
  if (made.empty()) return {.action = identify, .trusted = trusted};

  // 5. Objects of different types are a split brain, which no policy resolves.
  const NameDecision conflict{.action = split_brain, .trusted = trusted};
  for (const std::size_t child : made)
    if (stat(child).type() != stat(made.front()).type()) return conflict;

  // 6. If the trusted children have one object, it stays, even if some of them lack the name.
  const ChildSet candidates = made - name.arbiters;
  if (with_same_gfid(name.objects, made.front()).contains(made))
    return keep_object(name, trusted, (candidates.empty() ? made : candidates).front());

  // 7. The operator's request or the volume's policy chooses between different objects.
  if (const auto winner = pick_object(name.policy, name.request, name.objects, candidates))
    return keep_object(name, trusted, *winner);

  // 8. Empty files from unacknowledged creations can be discarded without loss. If two different
  // objects remain, they are a split brain.
  ChildSet with_data;
  for (const std::size_t child : candidates)
    if (!stat(child).is_regular() || stat(child).size > 0) with_data.add(child);
  if (candidates.empty()) return conflict;
  const std::size_t source = (with_data.empty() ? candidates : with_data).front();
  if (!with_same_gfid(name.objects, source).contains(with_data)) return conflict;
  return keep_object(name, trusted, source);
}

NameDecision keep_object(const NameState& name, ChildSet trusted, std::size_t source) {
  return {.action = NameDecision::Action::keep,
          .trusted = trusted,
          .source = source,
          .keepers = with_same_gfid(name.objects, source)};
}

ChildSet with_same_gfid(const ReplicaStates& objects, std::size_t child) {
  return answered(objects).where(
      [&](std::size_t other) { return objects[other]->stat.gfid == objects[child]->stat.gfid; });
}

}  // namespace ashlar::replicate
