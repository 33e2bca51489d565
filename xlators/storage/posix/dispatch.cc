// What all fops have in common: admission, snapshots, synchronous writes, and the logging of disk
// errors.
#include <fcntl.h>

#include <memory>
#include <optional>

#include "xlators/storage/posix/entry/reserved_name.h"
#include "xlators/storage/posix/posix.h"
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
  if constexpr (WritesToDisk<F>) {
    const Shield shield;
    change_permits_.acquire();
  }
  Result<typename F::Reply> reply = serve_and_sync(call, op);
  if constexpr (WritesToDisk<F>) change_permits_.release();
  if (!reply && is_storage_error(reply.error().code) &&
      !reply.error().xdata.contains(keys::preop_check_failed))
    log_storage_error(F::name, describe_object(op), reply.error());
  return reply;
}

template <class F>
Result<typename F::Reply> Posix::serve_and_sync(Call& call, F& op) {
  std::optional<WritebackErrors::Watch> watch;
  if constexpr (ChangesData<F>) {
    const FdPtr& fd = changed_fd(op);
    record_writer(call, fd);
    if (fd && is_synchronous(op)) watch.emplace(writeback_errors_, fd->gfid());
  }
  Result<typename F::Reply> reply = serve_change(call, op);
  // A sync that ran meanwhile has removed the writer, but may not have covered this change.
  if constexpr (ChangesData<F>) record_writer(call, changed_fd(op));
  if constexpr (ChangesData<F> || std::same_as<F, Fsetxattr>) {
    if (reply && is_synchronous(op)) {
      Fsync sync{.fd = changed_fd(op)};
      TRY_VOID(serve(call, sync));
      if (watch && watch->error() != Errno::ok)
        return raise(watch->error(), "a write-back of the file failed during this change");
    }
  }
  return reply;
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
  } else {
    return serve(call, op);
  }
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

void Posix::record_writer(const Call& call, const FdPtr& fd) {
  if (!fd) return;
  Object& object = object_of(*fd->inode());
  object.writers.add(writer_of(call));
  if (fd->is_anonymous()) object.is_written_anonymously = true;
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
