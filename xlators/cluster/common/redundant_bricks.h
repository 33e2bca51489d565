// Decides from the ledger, without a request, whether a set can do without one of its bricks. See
// docs/internals/sync-ledger.md.
#pragma once

#include <cstddef>
#include <ranges>

#include "core/graph_walk.h"
#include "core/reached.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/sync_ledger.h"

namespace ashlar::ledger {

/// Whether the set of `brick` can do without those of its bricks for which `lacks` is true, and
/// without those that have missed changes of `file`, which may be null.
template <class Lacks>
bool is_dispensable(const Xlator& brick, Inode* file, const Lacks& lacks) {
  const Xlator* parent = &brick;
  while (parent->children().size() <= 1 && !parents_of(*parent).empty())
    parent = parents_of(*parent).front();
  const auto* const set = dynamic_cast<const Set*>(parent);
  if (set == nullptr) return false;
  ChildSet intact = set->bricks().all().where(
      [&](std::size_t child) { return !lacks(brick_below(*parent->children()[child])); });
  if (const Account* const account = file != nullptr ? find_account(*file, *parent) : nullptr)
    intact -= account->missed.since(account_of(*file, brick).lost_since());
  return set->bricks().can_restore_from(intact);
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
    if (account.due_loss() == nullptr || !account.is_redundant ||
        !is_dispensable(*graph.xlators()[index], &file, lacks))
      continue;
    reached("client: the checkpoints of other bricks hide a loss");
    account.cancel_due_loss();
  }
}

}  // namespace ashlar::ledger
