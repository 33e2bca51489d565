// What all fops have in common: admission, snapshots, synchronous writes, and the logging of disk
// errors.
#include <fcntl.h>

#include <memory>
#include <optional>

#include "protocol/bitrot.h"
#include "protocol/fops/effects.h"
#include "protocol/recovery/clock_jump.h"
#include "xlators/storage/posix/entry/reserved_name.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"
#include "xlators/storage/posix/fragments/last_change.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/salvage/salvage.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

template <class F>
concept ChangesData = AnyOf<F, Write, Ftruncate, Fallocate, Discard, Zerofill, CopyFileRange>;
template <class F>
concept WritesToDisk = InodeWrite<F> || EntryWrite<F> || AnyOf<F, Put, Fsync, Fsyncdir>;

template <class F>
const FdPtr& changed_fd(const F& op) {
  if constexpr (std::same_as<F, CopyFileRange>)
    return op.to;
  else
    return op.fd;
}

/// Whether the change must be durable before the reply.
template <class F>
bool is_synchronous(const F& op) {
  if constexpr (std::same_as<F, Fsetxattr>) {
    return op.xdata.contains("trusted.glusterfs.durable-op");
  } else {
    std::int32_t flags = changed_fd(op)->flags();
    if constexpr (std::same_as<F, Write>) flags |= static_cast<std::int32_t>(op.flag);
    return (flags & sync_open_flags) != 0;
  }
}

/// Whether an xattrop changes a fragment even if all its operands are zero.
bool changes_fragment_state(const Dict& xdata) {
  return has_sync_request(xdata) || xdata.contains(disperse_keys::rebuilt) ||
         xdata.contains(disperse_keys::writes_committed) || left_behind_in(xdata);
}

/// Whether the write leaves its fragment with a durable undo log, by which recovery finds the file.
bool is_logged(const Write& op) {
  const auto base = SyncPoint::decode(op.xdata.get_bytes(disperse_keys::write_base));
  if (!base || op.data.empty() || !VersionedWrite::of(op.xdata)) return false;
  const std::vector<write_ranges::Range> ranges = write_ranges::of(op);
  return !ranges.empty() && ranges.front().offset < base->length;
}

/// Whether the fop may change something that the sync of a directory makes durable. That does not
/// include the times and the size that a plain write gives to its file.
template <class F>
bool changes_metadata(const F& op) {
  if constexpr (std::same_as<F, Write>)
    return VersionedWrite::of(op.xdata) || op.xdata.contains(names::protect_writes);
  else if constexpr (AnyOf<F, Xattrop, Fxattrop>)
    return is_change(op) || changes_fragment_state(op.xdata);
  else
    return is_change(op) || AnyOf<F, Icreate, Ipc>;
}

/// Returns the first byte that the fop may replace in the file's present blocks. A truncation and a
/// new hole do that too, because they fill the rest of a block with zeros.
template <class F>
std::optional<std::uint64_t> offset_of_overwrite(const F& op) {
  const std::optional<Effects::Range> range = changed_range(op);
  if (!range) return std::nullopt;
  if constexpr (std::same_as<F, Write>) {
    if (append_keys::is_append(op) || is_logged(op)) return std::nullopt;
    if (write_ranges::has_list(op) && VersionedWrite::of(op.xdata)) return 0;
  }
  const bool frees_all_blocks = AnyOf<F, Open, Truncate, Ftruncate> && range->begin == 0;
  return frees_all_blocks ? std::nullopt : std::optional(range->begin);
}

/// The most space that the fop's data can take. An undo log can double that of a write.
template <class F>
std::uint64_t bytes_to_allocate(const F& op) {
  constexpr std::uint64_t bytes_max = std::uint64_t{1} << 56;  // so that sums do not overflow
  if constexpr (AnyOf<F, Write, Put>)
    return 2 * op.data.size();
  else if constexpr (AnyOf<F, Fallocate, Zerofill, CopyFileRange>)
    return std::min<std::uint64_t>(op.size, bytes_max);
  else
    return 0;
}

/// Whether the fop may change the data of an existing file, or the version of a fragment.
template <class F>
bool changes_content(const F& op) {
  if constexpr (AnyOf<F, Xattrop, Fxattrop>)
    return op.dict.get_bytes(disperse_keys::version).value_or("").find_first_not_of('\0') !=
           std::string_view::npos;
  else if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    return op.dict.contains(disperse_keys::undo_last_write);
  else
    return changed_range(op).has_value();
}

/// Whether the fop may stamp a fragment with the current write epoch.
template <class F>
bool stamps_fragment(const F& op) {
  if constexpr (std::same_as<F, Write>)
    return op.xdata.contains(disperse_keys::write_step);
  else if constexpr (std::same_as<F, Put>)
    return op.xdata.contains(disperse_keys::write_base);
  else
    return AnyOf<F, Setxattr, Fsetxattr> && changes_content(op);
}

template <class F>
std::string describe_object(const F& op) {
  if constexpr (LocFop<F>) {
    return describe(op.loc);
  } else if constexpr (AnyOf<F, Rename, Link>) {
    return describe(op.from) + " to " + describe(op.to);
  } else {
    Inode* inode = target_inode(op);
    return inode ? describe(Loc::of(InodePtr(inode))) : "the brick";
  }
}

}  // namespace

template <class F>
Result<typename F::Reply> Posix::every(Call& call, F& op) {
  if constexpr (std::same_as<F, CopyFileRange>) {
    TRY_VOID(follow_new_inode(op.from));
    TRY_VOID(follow_new_inode(op.to));
  } else if constexpr (FdFop<F>) {
    TRY_VOID(follow_new_inode(op.fd));
    if constexpr (InodeWrite<F>)
      if (op.fd) record_change_of(*op.fd->inode(), op.fd->slots().template get<OpenFile>(index()));
  } else if constexpr (InodeWrite<F>) {
    if (op.loc.inode) record_change_of(*op.loc.inode, nullptr);
  }
  [[maybe_unused]] const std::uint64_t new_bytes = bytes_to_allocate(op);
  if constexpr (std::same_as<F, Statfs>)
    pending_frees_.await(lane().now() + std::chrono::seconds(1));
  if constexpr (NewEntry<F> || AnyOf<F, Write, Put, Fallocate, Zerofill, CopyFileRange>) {
    const auto lacks_room = [this, wanted = bytes_in_flight_ + new_bytes, &settings = *settings_] {
      return brick_->salvage().lacks_room(wanted, settings);
    };
    if (!pending_frees_.empty() && offload_brief(lacks_room)) pending_frees_.await();
  }
  if constexpr (WritesToDisk<F>) {
    const Shield shield;
    change_permits_.acquire();
    watch_clock();
    bytes_in_flight_ += new_bytes;
    // Salvage yields beforehand, because not every fop can be repeated after ENOSPC.
    if (brick_->salvage().files() > 0)
      offload_brief([this, wanted = bytes_in_flight_, settings = settings_] {
        brick_->salvage().make_room(wanted, *settings);
      });
  }
  // The key must not become an xattr of a new file, or pass for the name of one.
  [[maybe_unused]] const bool asks_for_room = op.xdata.erase(quota_keys::room);
  const bool needs_commit = changes_metadata(op);
  if (needs_commit) commits_.begin_change();
  Result<typename F::Reply> reply = serve_and_sync(call, op);
  if (needs_commit) commits_.end_change();
  if constexpr (WritesToDisk<F>) {
    bytes_in_flight_ -= new_bytes;
    change_permits_.release();
    watch_clock();
  }
  if constexpr (ChangesData<F> || std::same_as<F, Truncate>)
    if (reply && brick_->file_system().counts_blocks_late)
      reply->xdata.set_int(late_blocks::key, 1);
  if constexpr (AnyOf<F, Open, Create, Write>)
    if (reply && asks_for_room)
      reply->xdata.set_int(quota_keys::disk_room,
                           room_.room_after(new_bytes, brick_->root(), *settings_, log_));
  if constexpr (AnyOf<F, Read, Seek, Rchecksum>) {
    if (op.fd) check_write_back(op.fd->gfid());
  } else if constexpr (std::same_as<F, Lookup>) {
    if (reply && reply->xdata.contains(keys::content)) check_write_back(reply->stat.gfid);
  }
  if (scrubber_) scrubber_->settle_damage();
  // ENXIO is the answer of a SEEK that finds no more data.
  if (reply || (std::same_as<F, Seek> && reply.error() == Errno::nxio)) report_damage(op, reply);
  if (!reply && is_storage_error(reply.error().code) &&
      !reply.error().xdata.contains(keys::preop_check_failed))
    log_storage_error(F::name, describe_object(op), reply.error());
  return reply;
}

void Posix::watch_clock() {
  const std::int64_t offset_s = clock_jump::offset_s(lane());
  if (std::abs(offset_s - clock_offset_s_) <= clock_jump::error_max_s) return;
  clock_offset_s_ = offset_s;
  notify_parents(clock_jump::event());
}

/// This follows the fop, because a sync can fail while the fop runs.
template <class F>
void Posix::report_damage(const F& op, Result<typename F::Reply>& reply) {
  const auto add_loss = [this](const Gfid& gfid, Dict& dict) {
    if (const auto loss = writeback_errors_.loss_of(gfid); loss != 0)
      dict.set_uint(lost_writes::loss_key, loss);
  };
  if constexpr (AnyOf<F, Read, Seek, Rchecksum>) {
    add_loss(op.fd->gfid(), reply ? reply->xdata : reply.error().xdata);
    if (writeback_errors_.is_damaged_fragment(op.fd->gfid()))
      reply = raise(Errno::io, "a write-back of the fragment has failed, and it is not healed yet");
  } else if constexpr (AnyOf<F, Stat, Fstat>) {
    add_loss(reply->stat.gfid, reply->xdata);
  } else if constexpr (std::same_as<F, Lookup>) {
    // Clients that do not know the key would take it for an xattr in which the replicas differ.
    if (op.xdata.contains(lost_writes::loss_key)) {
      add_loss(reply->stat.gfid, reply->xdata);
      if (brick_->checksums().damage().has_bad_blocks(reply->stat.gfid))
        reply->xdata.set_text(bitrot::damage_key, "");
    }
    if (writeback_errors_.is_damaged_fragment(reply->stat.gfid)) reply->xdata.erase(keys::content);
  } else if constexpr (std::same_as<F, Readdirp>) {
    for (DirEntry& entry : reply->entries) add_loss(entry.stat.gfid, entry.dict);
  }
}

template <class F>
Result<typename F::Reply> Posix::serve_and_sync(Call& call, F& op) {
  if constexpr (AnyOf<F, Read, Seek>) sync_for_migrator(call, op.fd);
  if constexpr (ChangesData<F>) {
    const FdPtr& fd = changed_fd(op);
    if (!fd) return serve_change(call, op);
    const Gfid gfid = fd->gfid();
    const Writer writer = writer_of(call);
    const lost_writes::LossId failure_before = writeback_errors_.last_failure(gfid);
    const auto record_write = [&] {
      writeback_errors_.record_write(gfid, writer, failure_before);
      Object& object = object_of(*fd->inode());
      if (fd->is_anonymous()) object.is_written_anonymously = true;
    };
    record_write();  // the descriptor may leave the cache meanwhile
    Result<typename F::Reply> reply = serve_change(call, op);
    record_write();  // a sync that ran meanwhile may not have covered this change
    if constexpr (std::same_as<F, Write>)
      if (reply && !is_synchronous(op)) pace_stream(call, op, *reply);
    if (!reply || !is_synchronous(op)) return reply;
    const Result<Fsync::Reply> synced = sync_file(call, fd, false);
    Errno lost = writeback_errors_.report_current_to(gfid, writer, failures_seen_by(*fd));
    if (!synced) return std::unexpected(synced.error());
    // Another request of this client may have received the error.
    if (lost == Errno::ok && writeback_errors_.last_failure(gfid) != failure_before)
      lost = Errno::io;
    if (lost != Errno::ok) return raise(lost, "a write-back of the file has failed");
    return reply;
  } else {
    Result<typename F::Reply> reply = serve_change(call, op);
    if constexpr (std::same_as<F, Fsetxattr>)
      if (reply && is_synchronous(op)) TRY_VOID(sync_file(call, op.fd, false));
    return reply;
  }
}

template <class F>
Result<typename F::Reply> Posix::serve_change(Call& call, F& op) {
  if constexpr (InodeWrite<F> || EntryWrite<F> || AnyOf<F, Put, Open>) {
    if constexpr (std::same_as<F, Open>)
      if ((op.flags & O_TRUNC) == 0) return serve(call, op);
    const std::string id = capture_ ? capture_->id_of(call, op) : std::string();
    const Gate::Pass pass(changes_, [&] { return capture_ && capture_->is_owed(id); });
    if (!id.empty()) capture_->record_change(id);
    std::optional<BusyNames::Lock> names;
    if constexpr (std::same_as<F, Rename>)
      names.emplace(busy_names_, op.from, op.to);
    else if constexpr (std::same_as<F, Link>)
      names.emplace(busy_names_, op.to);
    else if constexpr (EntryWrite<F> || std::same_as<F, Put>)
      names.emplace(busy_names_, op.loc);
    if constexpr (AnyOf<F, Rename, Link>) {
      if (takes_reserved_name(call, op, op.to)) return raise(Errno::perm, "the name is reserved");
    } else if constexpr (NewEntry<F> || std::same_as<F, Put>) {
      // An object that has the name already stays in use: the request opens it, or gets EEXIST.
      if (takes_reserved_name(call, op, op.loc))
        if (Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)}; !serve(call, look))
          return raise(Errno::perm, "the name is reserved");
    }
    return serve_recorded(call, op);
  } else if constexpr (std::same_as<F, Lookup>) {
    // A lookup gives a gfid and a handle to an object that lacks them.
    const std::int64_t repairs = brick_->repairs();
    Result<Lookup::Reply> reply = serve(call, op);
    if (op.loc.parent && brick_->repairs() != repairs)
      TRY_VOID(recent_->add(op.loc.pargfid(), object_of(*op.loc.parent).recent));
    return reply;
  } else {
    return serve(call, op);
  }
}

/// The second entry is needed only if another period has begun while the fop ran.
template <class F>
Result<typename F::Reply> Posix::serve_recorded(Call& call, F& op) {
  TRY_VOID(record_recent(call, op, true));
  std::optional<Gate::Pass> stamping;
  if (stamps_fragment(op)) stamping.emplace(*stamped_changes_);
  Result<typename F::Reply> reply = serve_beside_capture(call, op);
  if constexpr (std::same_as<F, Put>) {
    if (reply) changed_files_.add(reply->stat.gfid);
  } else if (changes_content(op)) {
    if (const Inode* inode = effects_of(op).object)
      changed_files_.add(inode->gfid());
    else
      changed_files_.add_all();
  }
  if constexpr (AnyOf<F, Rename, Link>)
    if (reply && moved_while_listing_) moved_while_listing_->insert(reply->stat.gfid);
  // The change has been made, so the caller must get its outcome.
  if (const Result<Void> recorded = record_recent(call, op, false); !recorded && reply)
    log_.error("cannot record a change of {}: {}", describe_object(op), describe(recorded.error()));
  return reply;
}

/// Enters what the fop changes in the index of recent changes. May suspend.
template <class F>
Result<Void> Posix::record_recent(Call& call, F& op, bool is_before) {
  if (!recent_->is_kept()) return Void{};
  const Effects effects = effects_of(op);
  for (const Loc* entry : {effects.added, effects.removed})
    if (entry != nullptr && entry->parent)
      TRY_VOID(recent_->add(entry->pargfid(), object_of(*entry->parent).recent));
  if constexpr (ChangesObject<F>) {
    if constexpr (AnyOf<F, Xattrop, Fxattrop>)
      if (!effects.xattrs && !changes_fragment_state(op.xdata)) return Void{};
    InodePtr inode(effects.object);
    if constexpr (LocFop<F>) {
      TRY(inode, inode_of(call, op.loc));
    }
    const std::optional<std::uint64_t> write_offset =
        is_before ? offset_of_overwrite(op) : std::nullopt;
    if (inode) TRY_VOID(recent_->add(inode->gfid(), object_of(*inode).recent, write_offset));
  }
  return Void{};
}

template <class F>
Result<typename F::Reply> Posix::serve_beside_capture(Call& call, F& op) {
  if (!capture_ || !capture_->holds_space()) return serve(call, op);
  const std::shared_ptr<Capture> capture = capture_;
  Result<typename F::Reply> reply = serve_during_capture(*capture, call, op);
  if (reply || reply.error() != Errno::nospc ||
      !offload_brief([&] { return capture->is_short_of_space(); }))
    return reply;
  capture->yield_space();
  // An xattrop may have changed some of its counters.
  if constexpr (AnyOf<F, Xattrop, Fxattrop>) return reply;
  is_full_ = false;  // until the next check of the reserve, which follows at once
  return serve(call, op);
}

template <class F>
Result<typename F::Reply> Posix::serve_during_capture(Capture& capture, Call& call, F& op) {
  if (!capture.is_preserving()) return serve(call, op);
  if constexpr (std::same_as<F, Link>) {
    TRY(op.from.inode, inode_of(call, op.from));
  } else if constexpr (LocFop<F> && !EntryWrite<F> && !std::same_as<F, Put>) {
    TRY(op.loc.inode, inode_of(call, op.loc));
  }
  // This would remove a whole tree before it is copied. Only heal asks for it, and tries again.
  if constexpr (std::same_as<F, Rmdir>)
    if (op.xflags != 0) return raise(Errno::busy, "a snapshot is being taken");
  capture.preserve(op);
  std::optional<Gate::Pass> pass;
  if constexpr (AnyOf<F, Rename, Rmdir>) pass.emplace(capture.moves());
  return serve(call, op);
}

void Posix::log_storage_error(std::string_view fop_name, const std::string& object,
                              const Error& error) const {
  if (error == Errno::nospc || error == Errno::dquot)
    log_.warning("{} of {} on {} failed: {}", fop_name, object, brick_->path(), describe(error));
  else
    log_.error("{} of {} on {} failed: {}", fop_name, object, brick_->path(), describe(error));
}

#define ASHLAR_INSTANTIATE(F) template Result<F::Reply> Posix::every(Call&, F&);
ASHLAR_EACH_FOP(ASHLAR_INSTANTIATE)
#undef ASHLAR_INSTANTIATE

}  // namespace ashlar::posix
