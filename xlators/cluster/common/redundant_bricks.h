// Decides from the ledger, without a request, whether a set can do without one of its bricks. See
// docs/internals/sync-ledger.md.
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/graph_walk.h"
#include "core/reached.h"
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

/// Whether a brick of the set of `brick` has lost changes of `file`, or still can.
inline bool is_unsettled_in_set(const Xlator& brick, Inode& file) {
  const Xlator* const set = set_of(brick);
  return set != nullptr && std::ranges::any_of(set->children(), [&](const Xlator* child) {
           const Account* const account = find_account(file, brick_below(*child));
           return account != nullptr &&
                  (account->has_unsynced_changes() || account->due_loss() != nullptr);
         });
}

/// Whether the set of `brick` can do without those of its bricks for which `lacks` is true, and
/// without those that have missed changes of `file`, which may be null.
template <class Lacks>
bool is_dispensable(const Xlator& brick, Inode* file, const Lacks& lacks) {
  const Xlator* const parent = set_of(brick);
  if (parent == nullptr) return false;
  const cluster::ChildGroup& bricks = dynamic_cast<const Set&>(*parent).bricks();
  ChildSet intact = bricks.all().where(
      [&](std::size_t child) { return !lacks(brick_below(*parent->children()[child])); });
  if (const Account* const account = file != nullptr ? find_account(*file, *parent) : nullptr)
    intact -= account->missed.since(account_of(*file, brick).lost_since());
  return bricks.can_restore_from(intact);
}

/// Cancels each loss of a brick whose peers are connected and have all changes of `file` on their
/// disks, as a sync would. A later sync could not hide it while one of those peers is down.
inline void cancel_hidden_losses(const Graph& graph, Inode& file) {
  Ledger* const known = Ledger::find(file);
  if (known == nullptr || known->due_losses() == 0) return;
  const auto lacks = [&](const Xlator& peer) {
    const auto* const brick = dynamic_cast<const Brick*>(&peer);
    const Account* const account = find_account(file, peer);
    return brick == nullptr || brick->lost_at() != never || account == nullptr ||
           account->due_loss() != nullptr || account->has_unsynced_changes();
  };
  for (auto& [index, account] : known->accounts) {
    const Xlator& keeper = *graph.xlators()[index];
    if (account.due_loss() == nullptr || !keeper.children().empty() ||
        !is_dispensable(keeper, &file, lacks))
      continue;
    reached("client: the checkpoints of other bricks hide a loss");
    account.cancel_due_loss();
  }
}

}  // namespace ashlar::ledger
