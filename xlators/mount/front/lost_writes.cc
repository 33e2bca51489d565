// A translator's entry in the ledger is only a doubt, because a set hides the loss of one brick. A
// sync of the file decides it, so that writes and fsync follow the same rules.
#include "xlators/mount/front/lost_writes.h"

#include <cstdint>
#include <mutex>
#include <optional>

#include "core/runtime/reached.h"
#include "core/sync.h"
#include "protocol/caller_flags.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/sync_errors.h"

namespace ashlar::front {
namespace {

using ledger::Ledger;

/// No translator has this index.
constexpr std::size_t lost_writes_slot = Ledger::slot_index - 1;

/// The slot of a file that has had a doubt or a loss.
struct FileVerdict final : Slot {
  static FileVerdict* find(Inode& file) { return file.slots().get<FileVerdict>(lost_writes_slot); }
  static FileVerdict& of(Inode& file) {
    return file.slots().get_or_make<FileVerdict>(lost_writes_slot);
  }

  Mutex deciding;
  std::uint64_t doubts = 0;  ///< The Ledger::doubts() that a sync has decided.
  std::uint32_t losses = 0;
  std::optional<Error> loss;  ///< The latest one.
};

/// The slot of a descriptor of such a file.
struct WriterVerdict final : Slot {
  static WriterVerdict* find(Fd& fd) { return fd.slots().get<WriterVerdict>(lost_writes_slot); }
  static WriterVerdict& of(Fd& fd) {
    return fd.slots().get_or_make<WriterVerdict>(lost_writes_slot);
  }

  std::uint32_t losses_at_open = 0;
  std::optional<Error> loss;
  bool owes_sync = false;  ///< The sync that has found the loss was not the application's.
};

const Error* loss_of(Fd& fd) {
  if (lost_writes::is_writer(FdPtr(&fd)) && LockGuard::predates_loss(fd) &&
      !WriterVerdict::of(fd).loss)
    WriterVerdict::of(fd).loss = LockGuard::refusal();
  const WriterVerdict* const writer = WriterVerdict::find(fd);
  if (writer != nullptr && writer->loss) return &*writer->loss;
  const FileVerdict* const file = FileVerdict::find(*fd.inode());
  const std::uint32_t exempt = writer != nullptr ? writer->losses_at_open : 0;
  return file != nullptr && file->loss && file->losses > exempt ? &*file->loss : nullptr;
}

bool has_doubt(Inode& file) {
  Ledger* const known = Ledger::find(file);
  const FileVerdict* const verdict = FileVerdict::find(file);
  return known != nullptr && known->doubts(file) != (verdict != nullptr ? verdict->doubts : 0);
}

struct Synced {
  Result<Fsync::Reply> reply;
  bool is_loss = false;
};

/// A sync can also fail because bricks are down. That is no loss, unless a brick has used up its
/// report of one. Suspends.
Synced sync_and_decide(Graph& graph, Call& call, Fsync& op) {
  const InodePtr file = op.fd->inode();
  Ledger& known = Ledger::of(*file);
  const std::uint64_t doubts = known.doubts(*file);
  const std::size_t due = known.due_losses();
  const bool had_doubt = has_doubt(*file);
  Synced synced{.reply = graph.top().fop(call, op)};
  if (synced.reply) {
    if (had_doubt) FileVerdict::of(*file).doubts = doubts;
    return synced;
  }
  const Error& error = synced.reply.error();
  synced.is_loss = error.xdata.contains(recovery_keys::earlier_loss) || known.due_losses() < due ||
                   (SyncErrors::is_disk_error(error.code) && has_doubt(*file));
  if (!synced.is_loss) return synced;
  FileVerdict& verdict = FileVerdict::of(*file);
  verdict.doubts = known.doubts(*file);
  ++verdict.losses;
  verdict.loss =
      Error(SyncErrors::is_disk_error(error.code) ? error.code : Errno::io, error.origin,
            "earlier writes are lost, so open the file again and repeat them: " + describe(error));
  return synced;
}

/// errors  those of a sync that has decided nothing. Suspends.
Result<Void> decide_doubts(Graph& graph, const Call& caller, const FdPtr& fd) {
  Inode& file = *fd->inode();
  if (!has_doubt(file)) return Void{};
  FileVerdict& verdict = FileVerdict::of(file);
  const std::lock_guard turn(verdict.deciding);
  if (!has_doubt(file)) return Void{};
  const Shield shield;
  Call call = caller_flags::for_housekeeping({.pid = caller.pid});
  Fsync op{.fd = fd, .datasync = true};
  const Synced synced = sync_and_decide(graph, call, op);
  if (synced.reply) {
    reached("front: a writer goes on after a loss that other bricks have hidden");
    return Void{};
  }
  if (!synced.is_loss) return std::unexpected(synced.reply.error());
  reached("front: a writer learns of a loss without an fsync");
  WriterVerdict::of(*fd).owes_sync = true;
  ledger::account_of(file, graph.top()).owe_to_next_sync(synced.reply.error());
  verdict.doubts = Ledger::of(file).doubts(file);
  return Void{};
}

}  // namespace

bool has_lost_writes(Fd& fd) { return loss_of(fd) != nullptr; }

void fail_writes(Fd& fd, const Error& loss) {
  if (loss_of(fd) != nullptr) return;
  // The error outlasts an outage, and must not suggest that the bricks are still down.
  const bool is_lasting = SyncErrors::is_disk_error(loss.code) || !is_outage(loss);
  WriterVerdict::of(fd).loss = is_lasting ? loss : Error(Errno::io, loss.origin, describe(loss));
}

void take_over_lost_writes(Fd& old, Fd& next) {
  const WriterVerdict* const before = WriterVerdict::find(old);
  if (before != nullptr) {
    WriterVerdict& writer = WriterVerdict::of(next);
    writer.owes_sync = before->owes_sync;
    if (old.inode() == next.inode()) writer.losses_at_open = before->losses_at_open;
  }
  if (old.inode() == next.inode()) LockGuard::record_open(next);
  if (const Error* const loss = loss_of(old)) fail_writes(next, *loss);
}

namespace lost_writes {

/// If the doubt stays undecided, its loss counts for the new descriptor too.
void open(Graph& graph, const Call& call, const FdPtr& fd) {
  LockGuard::record_open(*fd);
  (void)decide_doubts(graph, call, fd);  // the first write repeats it, and returns the error
  if (const FileVerdict* const file = FileVerdict::find(*fd->inode()))
    WriterVerdict::of(*fd).losses_at_open = file->losses;
}

Result<Void> check(Graph& graph, const Call& call, const FdPtr& fd) {
  if (loss_of(*fd) == nullptr) TRY_VOID(decide_doubts(graph, call, fd));
  if (const Error* const loss = loss_of(*fd)) return std::unexpected(*loss);
  return Void{};
}

void record_error(Fd& fd, const Error& error) {
  if (error.xdata.contains(recovery_keys::earlier_loss)) fail_writes(fd, error);
}

/// One error reports all earlier losses.
Result<Fsync::Reply> sync(Graph& graph, Call& call, Fsync& op) {
  const FdPtr fd = op.fd;
  Synced synced = sync_and_decide(graph, call, op);
  if (!synced.reply && !synced.is_loss) return std::move(synced.reply);
  ledger::Account* const own = ledger::find_account(*fd->inode(), graph.top());
  const Result<Void> earlier = own != nullptr ? own->report() : Void{};
  WriterVerdict* const writer = WriterVerdict::find(*fd);
  const bool owes_sync = writer != nullptr && std::exchange(writer->owes_sync, false);
  if (!synced.reply) return std::move(synced.reply);
  TRY_VOID(earlier);
  if (const Error* const loss = loss_of(*fd); loss != nullptr && owes_sync)
    return std::unexpected(*loss);
  return std::move(synced.reply);
}

}  // namespace lost_writes
}  // namespace ashlar::front
