#include "xlators/mount/front/volume_sync.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <vector>

#include "core/graph/graph_walk.h"
#include "core/runtime/reached.h"
#include "core/sync.h"
#include "protocol/mount/unwritten.h"
#include "xlators/cluster/common/redundant_bricks.h"
#include "xlators/mount/front/closed_files.h"
#include "xlators/mount/front/handover.h"

namespace ashlar::front {
namespace {

/// The errors of the bricks whose checkpoints have failed, by Xlator::index().
using FailedBricks = std::map<std::size_t, Error>;

/// Suspends.
FailedBricks take_checkpoints(Graph& graph) {
  const Nanos deadline = graph.lane().now() + checkpoint_timeout;
  FailedBricks failed;
  Nursery requests;
  for (Xlator* xlator : translators_of(graph))
    if (auto* const brick = dynamic_cast<ledger::Brick*>(xlator))
      requests.spawn([&failed, brick, deadline, index = xlator->index()] {
        if (Result<Void> taken = brick->take_checkpoint(deadline); !taken)
          failed.emplace(index, std::move(taken).error());
      });
  requests.join();
  return failed;
}

/// Returns the error for the changes of one object. A loss counts only if it is new.
const Error* failure_of(Graph& graph, Inode& file, const FailedBricks& failed) {
  ledger::Ledger* const known = ledger::Ledger::find(file);
  if (known == nullptr) return nullptr;
  const std::uint64_t doubts = known->doubts(file);
  const bool has_new_loss = std::exchange(known->doubts_at_volume_sync, doubts) != doubts;
  const auto error_of = [&](const Xlator& keeper) -> const Error* {
    const ledger::Account* const account = ledger::find_account(file, keeper);
    if (account == nullptr) return nullptr;
    if (has_new_loss && account->due_loss()) return account->due_loss();
    const auto failure = failed.find(keeper.index());
    return failure != failed.end() && account->has_unsynced_changes() ? &failure->second : nullptr;
  };
  for (const std::size_t index : known->accounts | std::views::keys) {
    const Xlator& keeper = *graph.xlators()[index];
    const Error* const error = error_of(keeper);
    if (error != nullptr &&
        !(keeper.children().empty() && ledger::is_dispensable(keeper, &file, error_of)))
      return error;
  }
  return nullptr;
}

/// Suspends.
Result<Void> write_out(Graph& graph, SyncErrors& sync_errors) {
  Result<Void> written;
  for (Xlator* xlator : translators_of(graph) | std::views::reverse)
    if (auto* const buffer = dynamic_cast<unwritten::Buffer*>(xlator))
      if (Result<Void> done = buffer->write_out(); written) written = std::move(done);
  const std::size_t errors = sync_errors.size();
  keep_failed_changes(graph, sync_errors);
  if (written && sync_errors.size() > errors)
    return fail(Errno::io, {}, "the bricks have refused a change that was acknowledged earlier");
  return written;
}

}  // namespace

Result<Void> sync_volume(Graph& graph, SyncErrors& sync_errors, const Log& log) {
  const Shield shield;
  Result<Void> synced = write_out(graph, sync_errors);
  const FailedBricks failed = take_checkpoints(graph);
  // A brick whose sync has failed may have lost changes that a later checkpoint seems to cover.
  const auto has_bad_disk = [&](const Xlator& brick) {
    const auto failure = failed.find(brick.index());
    return failure != failed.end() && SyncErrors::is_disk_error(failure->second.code);
  };
  for (const auto& [index, error] : failed)
    if (const Xlator& brick = *graph.xlators()[index];
        synced && has_bad_disk(brick) && !ledger::is_dispensable(brick, nullptr, has_bad_disk))
      synced = std::unexpected(error);
  std::vector<InodePtr> in_doubt;
  graph.inodes().for_each([&](Inode& file) {
    const Error* const error = failure_of(graph, file, failed);
    if (error != nullptr) in_doubt.emplace_back(&file);
    if (error != nullptr && synced) synced = std::unexpected(*error);
  });
  if (synced) reached("front: all changes of a client are on the disks");
  if (!synced)
    log.error("recent changes may not be on the disks of the bricks: {}", describe(synced.error()));
  log_paths(graph, in_doubt, log);
  return synced;
}

}  // namespace ashlar::front
