// Decides from the ledger, without a request, whether a set can do without one of its bricks. See
// docs/internals/sync-ledger.md.
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/graph/graph_walk.h"
#include "core/runtime/reached.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/sync_ledger.h"

namespace ashlar::ledger {

/// The translator of the set of `brick`, or null.
inline const Xlator* set_of(const Xlator& brick) {
  const Xlator* parent = &brick;
  while (parent->children().size() <= 1 && !parents_of(*parent).empty())
    parent = parents_of(*parent).front();
  return dynamic_cast<const Set*>(parent) != nullptr ? parent : nullptr;
}

/// Whether changes of `file` are at risk on a brick of the set of `brick`.
inline bool is_at_risk_in_set(const Xlator& brick, Inode& file) {
  const Xlator* const set = set_of(brick);
  return set != nullptr && std::ranges::any_of(set->children(), [&](const Xlator* child) {
           const Account* const account = find_account(file, brick_below(*child));
           return account != nullptr && account->is_at_risk();
         });
}

/// Returns the bricks of the set of `brick` for which `lacks` is false, and that have missed no
/// changes of `file`, which may be null. Returns none unless they can restore these changes.
template <class Lacks>
ChildSet stand_ins(const Xlator& brick, Inode* file, const Lacks& lacks) {
  const Xlator* const parent = set_of(brick);
  if (parent == nullptr) return {};
  const cluster::ChildGroup& bricks = dynamic_cast<const Set&>(*parent).bricks();
  ChildSet intact = bricks.all().where(
      [&](std::size_t child) { return !lacks(brick_below(*parent->children()[child])); });
  if (const Account* const account = file != nullptr ? find_account(*file, *parent) : nullptr)
    intact -= account->missed.since(account_of(*file, brick).lost_since());
  return bricks.can_restore_from(intact) ? intact : ChildSet();
}

template <class Lacks>
bool is_dispensable(const Xlator& brick, Inode* file, const Lacks& lacks) {
  return !stand_ins(brick, file, lacks).empty();
}

/// Sets Account::kept_by for each brick that has lost changes of `file`, if its peers are connected
/// and have them on their disks. A sync can then hide the loss while one of those peers is down.
inline void note_kept_changes(const Graph& graph, Inode& file) {
  Ledger* const known = Ledger::find(file);
  if (known == nullptr || known->due_losses() == 0) return;
  for (auto& [index, account] : known->accounts) {
    const Xlator& keeper = *graph.xlators()[index];
    if (account.due_loss() == nullptr || !account.kept_by.empty() || !keeper.children().empty())
      continue;
    account.kept_by = stand_ins(keeper, &file, [&](const Xlator& peer) {
      const auto* const brick = dynamic_cast<const Brick*>(&peer);
      const Account* const its = find_account(file, peer);
      return brick == nullptr || brick->lost_at() != never || its == nullptr || its->is_at_risk();
    });
    if (!account.kept_by.empty()) reached("client: the checkpoints of other bricks hide a loss");
  }
}

}  // namespace ashlar::ledger
