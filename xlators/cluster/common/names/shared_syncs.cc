// Decides which syncs of a directory are sent, and which rely on another.
#include "xlators/cluster/common/names/shared_syncs.h"

#include <algorithm>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"

namespace ashlar::cluster {
namespace {

/// Each translator keeps its own count of the losses that an open fd has reported, so such an fd is
/// in doubt after any loss.
bool may_have_loss_to_report(Fd& fd) {
  const ledger::Ledger* const known = ledger::Ledger::find(*fd.inode());
  if (known == nullptr) return false;
  const auto has_had_loss = [](const auto& one) { return one.second.losses() > 0; };
  return known->due_losses() > 0 ||
         (!fd.is_anonymous() && std::ranges::any_of(known->accounts, has_had_loss));
}

}  // namespace

/// The bricks and the ledger treat the syncs of internal callers specially. A caller with locks
/// must learn of their loss, and one with xdata needs the bricks' reply.
bool SharedSyncs::may_share(const Call& call, const Fsyncdir& op) const {
  const OpenFd* const open = group_.open_fd(*op.fd);
  const bool has_locks = call.locks_since != never || (open != nullptr && open->locks);
  return group_.up() == group_.all() && !call.is_internal() && !has_locks && !op.datasync &&
         op.xdata.empty() && !may_have_loss_to_report(*op.fd);
}

Result<Fsyncdir::Reply> SharedSyncs::sync(const Call& call, const Fsyncdir& op, const Send& send) {
  if (bool is_complete = false; !may_share(call, op)) return send(is_complete);
  const auto place = directories_.try_emplace(op.fd->gfid()).first;
  ++place->second.callers;
  Result<Fsyncdir::Reply> reply = lead_or_follow(place->second, call, op, send);
  if (--place->second.callers == 0) directories_.erase(place);
  return reply;
}

Result<Fsyncdir::Reply> SharedSyncs::lead_or_follow(Directory& directory, const Call& call,
                                                    const Fsyncdir& op, const Send& send) {
  const std::uint64_t awaited = directory.begun + 1;
  {
    const Shield shield;
    directory.changed.wait_until(
        [&] { return directory.ended >= awaited || directory.ended == directory.begun; });
  }
  bool is_complete = false;
  if (!may_share(call, op)) return send(is_complete);
  if (directory.last_complete >= awaited) {
    reached("a sync of a directory relies on that of another caller");
    return Fsyncdir::Reply{};
  }
  // After a failure, each caller gets an outcome of its own, and need not wait for the others.
  if (directory.ended >= awaited) return send(is_complete);
  invariant(directory.begun == directory.ended, "a directory has one shared sync at a time");
  const std::uint64_t number = ++directory.begun;
  Result<Fsyncdir::Reply> reply = send(is_complete);
  directory.ended = number;
  if (reply && is_complete) directory.last_complete = number;
  directory.changed.notify_all();
  return reply;
}

}  // namespace ashlar::cluster
