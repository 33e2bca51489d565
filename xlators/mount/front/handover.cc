// Reopens files on the new graph during a graph switch, and transfers POSIX locks and ledgers.
#include "xlators/mount/front/handover.h"

#include <fcntl.h>

#include <algorithm>
#include <limits>

#include "core/check.h"
#include "core/graph/graph_walk.h"
#include "protocol/caller_flags.h"
#include "protocol/lock_keys.h"
#include "protocol/mount/failed_changes.h"
#include "protocol/mount/unwritten.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/mount/front/lost_writes.h"

namespace ashlar::front {
namespace {

using ledger::Account;
using ledger::Ledger;

/// The xdata key that identifies the last FSYNC of a file on the old graph.
constexpr std::string_view last_fsync = "last-fsync";

Flock flock_of(const LockRecord& lock, std::uint32_t type) {
  const bool to_the_end = lock.end == std::numeric_limits<std::int64_t>::max();
  return {.type = type,
          .start = lock.start,
          .len = to_the_end ? 0 : lock.end - lock.start + 1,
          .pid = lock.pid,
          .lk_owner = lock.owner};
}

Result<Void> lock(Graph& graph, const FdPtr& fd, const LockRecord& record, std::uint32_t type,
                  bool follows_crash = false) {
  Call call{.pid = static_cast<std::int32_t>(record.pid), .lk_owner = record.owner};
  Lk lk{.fd = fd, .cmd = LockCmd::setlk, .flock = flock_of(record, type)};
  if (type != Flock::unlock) {
    lk.xdata.set_int(keys::lock_reclaim, 1);
    if (follows_crash) lk.xdata.set_int(lock_resume::key, 1);
    if (record.is_kept) lk.xdata.set_int(lock_keys::keep, 1);
    if (record.is_mandatory) lk.xdata.set_uint(keys::lock_mode, 1);
  }
  TRY_VOID(graph.top().fop(call, lk));
  return Void{};
}

bool is_set(const Xlator& xlator) {
  return xlator.type() == "cluster/replicate" || xlator.type() == "cluster/disperse";
}

/// Returns null unless the parent of `brick` is a replica set or a disperse set.
Xlator* set_of(const Xlator& brick) {
  for (Xlator* parent : parents_of(brick))
    if (is_set(*parent)) return parent;
  return nullptr;
}

/// A set is named by its position, which changes when an earlier set is removed. It is therefore
/// recognized by its bricks, and any other translator by its name.
Xlator* counterpart_in(const Graph& other, const Xlator& xlator) {
  if (!is_set(xlator)) return other.find(xlator.name());
  for (const Xlator* child : xlator.children())
    if (const Xlator* brick = other.find(without_span(*child).name())) return set_of(*brick);
  return nullptr;
}

/// For each translator of `graph`, by Xlator::index(): its counterpart in `other`, or null.
std::vector<Xlator*> counterparts(const Graph& graph, const Graph& other) {
  std::vector<Xlator*> found;
  for (const auto& xlator : graph.xlators()) found.push_back(counterpart_in(other, *xlator));
  return found;
}

bool has_missed(const Xlator& brick, Inode& inode) {
  const Xlator* const set = set_of(brick);
  const Account* const account = set ? ledger::find_account(inode, *set) : nullptr;
  if (!account) return false;
  const auto position =
      std::ranges::find(set->children(), brick.index(), &Xlator::index) - set->children().begin();
  return account->missed.children().contains(static_cast<std::size_t>(position));
}

/// The translator that reports a known loss of `keeper` in the next graph, or null. If `keeper` has
/// left the volume, its parent does so, unless another brick may have the changes.
const Xlator* reporter_for(const Xlator& keeper, const std::vector<Xlator*>& heirs, Inode& inode) {
  if (heirs[keeper.index()] || parents_of(keeper).empty()) return heirs[keeper.index()];
  const Xlator& parent = *parents_of(keeper).front();
  for (const Xlator* other : parent.children())
    if (keeper.children().empty() && other->index() != keeper.index() &&
        !has_missed(without_span(*other), inode))
      return nullptr;
  return reporter_for(parent, heirs, inode);
}

void take_over_accounts(const Graph& from, const std::vector<Xlator*>& heirs,
                        const std::vector<Xlator*>& predecessors, Inode& old, Inode& inode) {
  const Nanos now = from.lane().now();
  for (const auto& [index, account] : Ledger::of(old).accounts) {
    const Xlator& keeper = *from.xlators()[index];
    if (const Xlator* reporter = account.due_loss() ? reporter_for(keeper, heirs, old) : nullptr)
      ledger::account_of(inode, *reporter).owe_to_next_sync(*account.due_loss());
    if (!heirs[index]) continue;
    const auto* brick = dynamic_cast<const ledger::Brick*>(&keeper);
    const Nanos outage = brick ? now - std::min(now, brick->lost_at()) : Nanos(0);
    ledger::account_of(inode, *heirs[index]).take_over_changes(account, outage);
    // A new brick has missed all changes, and its heal may copy from a brick that has lost them.
    const Xlator* const set = brick ? set_of(*heirs[index]) : heirs[index];
    for (std::size_t child = 0; set && child < set->children().size(); ++child) {
      const Xlator& member = without_span(*set->children()[child]);
      const Xlator* const before = predecessors[member.index()];
      if (set_of(member) && (!before || has_missed(*before, old)))
        ledger::account_of(inode, *set).missed.add(ledger::ChildSet::of(child));
    }
  }
}

/// Whether an unreachable brick has unsynced changes whose loss `next` could not notice.
/// A brick that has left the volume does not count, because migration has synced its files.
bool has_untraceable_changes(Inode& file, const Graph& from, const Graph& next) {
  const Ledger& known = Ledger::of(file);
  for (const auto& [index, account] : known.accounts) {
    const Xlator& keeper = *from.xlators()[index];
    const auto* brick = dynamic_cast<const ledger::Brick*>(&keeper);
    if (brick && !brick->reveals_crashes() && account.has_cached_changes(brick->lost_at()) &&
        next.find(keeper.name()))
      return true;
  }
  return known.shards && std::ranges::any_of(*known.shards, [&](const auto& shard) {
           return has_untraceable_changes(*shard.second.inode, from, next);
         });
}

}  // namespace

Result<FdPtr> open_by_gfid(Graph& graph, Call& call, const InodePtr& inode, std::int32_t flags,
                           bool is_dir) {
  Xlator& top = graph.top();
  Lookup lookup{.loc = Loc::of(inode)};
  const bool has_name = top.fop(call, lookup).has_value();
  if (!has_name && !is_dir) {
    // Distribute and stripe must learn where a file is that was unlinked while open. If they
    // cannot, the open reports that.
    Lookup unlinked{.loc = Loc::of(inode)};
    unlinked.xdata.set_int(keys::unlinked_lookup, 1);
    (void)top.fop(call, unlinked);
  }
  if (is_dir) {
    Opendir op{.loc = Loc::of(inode)};
    TRY(Opendir::Reply reply, top.fop(call, op));
    return std::move(reply.fd);
  }
  Open op{.loc = Loc::of(inode), .flags = flags & ~(O_CREAT | O_EXCL | O_TRUNC)};
  TRY(Open::Reply reply, top.fop(call, op));
  if (!has_name) {
    // Only the old graph's fd keeps this file alive, so the new fd must be open at the bricks
    // before that one closes. A translator may have deferred the open until the first use.
    Fsync use{.fd = reply.fd, .datasync = true};
    TRY_VOID(top.fop(call, use));
  }
  return std::move(reply.fd);
}

/// Replicate and disperse report a lack of quorum as EROFS or EIO.
bool is_outage(const Error& error) {
  return error == Errno::notconn || error == Errno::timedout || error == Errno::rofs ||
         error == Errno::io;
}

FdPtr unopened_fd(Graph& graph, Fd& old) {
  const InodePtr inode = graph.inodes().intern(old.gfid(), old.inode()->type());
  FdPtr fd(new Fd(inode, old.flags(), old.pid()));
  take_over_lost_writes(old, *fd);
  return fd;
}

Result<FdPtr> open_again(Graph& graph, const FdPtr& unopened) {
  Call call = caller_flags::for_housekeeping({.pid = unopened->pid()});
  const InodePtr inode = unopened->inode();
  TRY(FdPtr fd, open_by_gfid(graph, call, inode, unopened->flags(), inode->is_dir()));
  take_over_lost_writes(*unopened, *fd);
  return fd;
}

bool has_unwritten_changes(Graph& graph, const Gfid& file) {
  const NoSuspend here;
  Call call;
  Ipc op = unwritten::request(file);
  return std::ranges::any_of(translators_of(graph), [&](Xlator* xlator) {
    if (std::ranges::count(unwritten::xlator_types, xlator->type()) == 0) return false;
    const Result<Ipc::Reply> reply = xlator->fop(call, op);
    return !reply || reply->xdata.contains(unwritten::file_key);
  });
}

void keep_failed_changes(Graph& graph, SyncErrors& sync_errors) {
  const Shield shield;
  const std::string cause = "a change that was acknowledged earlier has failed";
  for (const std::unique_ptr<Xlator>& xlator : graph.xlators()) {
    auto* const keeper = dynamic_cast<failed_changes::Keeper*>(xlator.get());
    if (!keeper) continue;
    const auto failures = keeper->take_failures();
    check(failures.has_value(), "only a cancellation fails the call, and the fiber is shielded");
    for (const auto& [object, code] : *failures) sync_errors.record(object, code, cause);
  }
}

void take_over_ledgers(Graph& from, Graph& next) {
  const NoSuspend here;
  const std::vector<Xlator*> heirs = counterparts(from, next);
  const std::vector<Xlator*> predecessors = counterparts(next, from);
  const bool has_shards = std::ranges::count(next.spec(), "features/shard", &XlatorSpec::type) > 0;
  std::vector<InodePtr> kept;  // the table could drop a shard before its file refers to it
  from.inodes().for_each([&](Inode& old) {
    const Ledger* const known = Ledger::find(old);
    if (!known || known->is_settled()) return;
    Inode& inode = *kept.emplace_back(next.inodes().intern(old.gfid(), old.type()));
    take_over_accounts(from, heirs, predecessors, old, inode);
    if (!has_shards || !known->shards) return;
    for (auto [gfid, shard] : *known->shards) {
      shard.inode = next.inodes().intern(gfid, S_IFREG);
      Ledger::of(inode).written_shards()->try_emplace(gfid, shard);
    }
  });
  for (Xlator* old : translators_of(from))
    if (auto* heir = dynamic_cast<ledger::Heir*>(heirs[old->index()]))
      if (heirs[old->index()]->type() == old->type()) heir->take_over(*old);
}

Result<Void> sync_for_handover(Graph& graph, const FdPtr& fd) {
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  Fsync sync{.fd = fd};
  sync.xdata.set_int(DictKey(last_fsync), 1);
  TRY_VOID(send(graph, call, sync));
  return Void{};
}

Result<std::string> read_lockinfo(Graph& graph, const FdPtr& fd) {
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  Fgetxattr get{.fd = fd, .name_ = std::string(lock_keys::lockinfo.text)};
  const Result<Fgetxattr::Reply> info = graph.top().fop(call, get);
  if (!info && info.error() == Errno::badfd) return std::unexpected(info.error());
  return std::string(info ? info->dict.get_bytes(lock_keys::lockinfo).value_or("") : "");
}

void move_locks_to(Graph& graph, const FdPtr& fd, const std::string& lockinfo, const Log& log) {
  if (lockinfo.empty()) return;
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  Fsetxattr set{.fd = fd};
  set.dict.set_bytes(lock_keys::lockinfo, lockinfo);
  if (const auto moved = graph.top().fop(call, set); !moved)
    log.info("the bricks cannot move the POSIX locks on {}, so they are acquired again: {}",
             fd->gfid().text(), describe(moved.error()));
}

Result<Void> reclaim_lock(Graph& graph, const FdPtr& fd, const LockRecord& record,
                          bool follows_crash) {
  Result<Void> taken = lock(graph, fd, record, record.type, follows_crash);
  if (!taken && taken.error() == Errno::again) taken.error().detail = lock_keys::reclaim_refusal;
  return taken;
}

Result<FdPtr> Handover::file(const FdPtr& old, bool is_dir, const std::vector<LockRecord>& locks) {
  const InodePtr inode = next_.inodes().intern(old->gfid(), old->inode()->type());
  Call call = caller_flags::for_housekeeping({.pid = old->pid()});
  if (!is_dir && (old->flags() & O_ACCMODE) != O_RDONLY) sync(old);
  Result<FdPtr> fd = open_by_gfid(next_, call, inode, old->flags(), is_dir);
  awaits_brick_ = !fd && is_outage(fd.error()) && locks.empty();
  if (awaits_brick_) {
    log_.warning("open file {} cannot be used until its bricks are back: {}", old->gfid().text(),
                 describe(fd.error()));
    return fd;
  }
  if (!fd) {
    log_.error("open file {} is lost in the graph switch: {}", old->gfid().text(),
               describe(fd.error()));
    return fd;
  }
  take_over_lost_writes(*old, **fd);
  if (const Result<Void> moved = move_locks(old, *fd, locks); !moved) {
    log_.error(
        "a POSIX lock on {} is lost in the graph switch: {}; the file descriptor now fails with "
        "EBADFD, so reopen the file",
        old->gfid().text(), describe(moved.error()));
    if (moved.error() == Errno::again)
      static_cast<void>(LockGuard::of(next_.inodes()).record_loss({}));
    return std::unexpected(moved.error());
  }
  return fd;
}

/// An unreachable brick matters only if it lacks acknowledged writes, or has not synced them and
/// the next graph would not notice their loss.
void Handover::sync(const FdPtr& old) {
  const Gfid file = old->gfid();
  const bool had_changes = has_unwritten_changes(from_, file);
  const Result<Void> synced = sync_for_handover(from_, old);
  if (synced) return;
  const Error& error = synced.error();
  log_.warning("fsync of {} before the graph switch: {}", file.text(), describe(error));
  has_lost_writes_ = had_changes;
  if (had_changes)
    fail_writes(*old, Error(Errno::io, {}, "earlier writes have failed in a graph switch"));
  if (SyncErrors::is_disk_error(error.code))
    sync_errors_.record(file, error.code, error.detail);
  else if (had_changes)
    sync_errors_.record(file, Errno::io);
  else if (has_untraceable_changes(*old->inode(), from_, next_))
    sync_errors_.record(file, Errno::io,
                        "a brick with unsynced writes was unreachable during a graph switch");
}

/// After the bricks have moved the locks, each is released on the old graph and requested on the
/// new one. That brings it to the bricks that did not have it or could not move it.
Result<Void> Handover::move_locks(const FdPtr& old, const FdPtr& fd,
                                  const std::vector<LockRecord>& locks) {
  if (locks.empty()) return Void{};
  TRY(const std::string lockinfo, read_lockinfo(from_, old));
  move_locks_to(next_, fd, lockinfo, log_);
  for (const LockRecord& record : locks) {
    (void)lock(from_, old, record, Flock::unlock);  // a dead graph holds no locks
    TRY_VOID(reclaim_lock(next_, fd, record));
  }
  return Void{};
}

}  // namespace ashlar::front
