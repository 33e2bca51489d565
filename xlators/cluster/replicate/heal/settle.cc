// Makes the state of a name final by blaming the bricks that do not confirm it (settled_name.h).
#include <cstddef>

#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/settled_name.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {

Result<Void> Healer::settle_name(const Call& caller, const Loc& name, const Gfid& gfid) {
  Call call = own_call(caller);
  const Loc place = Loc::of(name.parent, name.name), parent = Loc::of(name.parent);
  if (cluster::confirming(look_at_name(call, place, group_.up()).answers, gfid) == group_.all())
    return Void{};
  const auto unconfirmed = [&] {
    return group_.raise(Errno::notconn,
                        fmt::format("{}: too few up-to-date bricks agree on this name; start the "
                                    "bricks that are down, and let self-heal run",
                                    describe(place)));
  };
  const Inspection copies = look_once(call, parent, {}, group_.up());
  if (gfid.is_null() && group_.quorum().is_met(without_object(copies.answers))) return Void{};
  const ChildSet present = succeeded(copies.answers);
  locks_.close(*name.parent, ChangeType::entry);
  BrickLock lock = BrickLock::make(group_, name.parent, Extent::of_names({name.name}), call);
  if (!group_.quorum().is_met(present) || !lock_all(lock, present, false)) return unconfirmed();
  const Result<Void> settled = [&]() -> Result<Void> {
    const Inspection directory = look(call, parent, {}, present);
    const ChildSet right = cluster::confirming(look_at_name(call, place, present).answers, gfid);
    if (right == group_.all()) return Void{};
    // The blame must leave the directory a source.
    if (!directory.is_complete() || !group_.quorum().is_met(right) ||
        accused(directory.witnesses, ChangeType::entry).contains(right))
      return unconfirmed();
    Xattrop blame{.loc = parent, .dict = group_.names().zeros()};
    for (const std::size_t child : group_.all() - right)
      group_.names().set_pending(blame.dict, child, Counter::of(ChangeType::entry, 1));
    if (group_.options().granular_entry_heal)
      blame.xdata.set_text(index_keys::entry_create, name.name);
    const Answers<Xattrop> answers = group_.wind_all(right, call, blame);
    replicas_.forget(*name.parent);
    if (!group_.quorum().is_met(succeeded(answers)))
      return std::unexpected(most_relevant_error(answers));
    reached("replicate: a brick that does not confirm a name is blamed for it");
    return Void{};
  }();
  unlock_all(lock, present);
  return settled;
}

}  // namespace ashlar::replicate
