// Tracks the files that are open on the brick, and reopens them after a reconnect
// (docs/internals/reconnect.md).
#include <algorithm>
#include <mutex>

#include "core/check.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/missing_file.h"
#include "protocol/lock_keys.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

constexpr std::uint32_t proc_release = 41, proc_releasedir = 42;
/// The maximum number of concurrent reopens.
constexpr std::size_t reopens_max = 32;

/// For requests about one remote file.
class OneNumber final : public glfs4::FdNumbers {
 public:
  explicit OneNumber(std::int64_t number) : number_(number) {}
  std::int64_t number(Fd&) override { return number_; }

 private:
  std::int64_t number_;
};

template <class F>
Result<typename F::Reply> ask_brick(Connection& connection, const Call& caller, const F& op,
                                    glfs4::FdNumbers& numbers, std::int64_t& number) {
  XdrWriter out = connection.begin_call(msg::programs::glfs4, F::procedure, caller);
  glfs4::encode_request(out, op, numbers);
  TRY(Connection::Reply reply, connection.call(std::move(out), {}, {}));
  XdrReader in(reply.results);
  return glfs4::decode_reply<F>(in, {}, number);
}

}  // namespace

RemoteFd* ProtocolClient::remote(Fd& fd) const {
  if (fd.is_anonymous()) return nullptr;
  const auto* slot = fd.slots().get<RemoteFdSlot>(index());
  return slot ? slot->fd.get() : nullptr;
}

RemoteFdPtr ProtocolClient::remote_shared(Fd& fd) const {
  if (fd.is_anonymous()) return {};
  const auto* slot = fd.slots().get<RemoteFdSlot>(index());
  return slot ? slot->fd : RemoteFdPtr();
}

/// An fd that was not opened here is anonymous to the brick.
std::int64_t ProtocolClient::number(Fd& fd) {
  const RemoteFd* known = remote(fd);
  return known ? known->number : glfs4::anonymous_fd;
}

/// Sends RELEASE without waiting for the reply, because it runs in a destructor.
void ProtocolClient::release(RemoteFd& fd, bool ends_delegation) {
  if (fd.number < 0 || !session_ || fd.stays_open) return;
  Connection& connection = *session_;
  XdrWriter out = connection.begin_call(msg::programs::glfs4,
                                        fd.is_dir ? proc_releasedir : proc_release, Call{});
  out.gfid(fd.gfid);
  out.i64(fd.number);
  xdr::write_dict(out, Dict{});
  fd.number = glfs4::no_fd;
  ++request_count_;
  // Other clients may be waiting for the locks, which could also outlive this process.
  const bool ends_locks = ends_delegation || !fd.locks.empty();
  connection.post(std::move(out), ends_locks ? FlushPolicy::now : FlushPolicy::deferred);
}

void ProtocolClient::forget_numbers() {
  for (const RemoteFdPtr& fd : remote_fds_.all()) {
    fd->number = glfs4::no_fd;
    fd->is_reopened = true;
    fd->local_reader.reset();
    fd->ask_after = Nanos(0);
  }
}

/// Reopens the fd if it is not open on the current connection. May suspend.
Result<Void> ProtocolClient::ensure_open(const FdPtr& fd) {
  const RemoteFdPtr known = fd ? remote_shared(*fd) : RemoteFdPtr();
  if (!known) return Void{};
  if (known->is_bad) return raise(Errno::badfd);
  const bool is_open = known->number != glfs4::no_fd && !known->reopening.is_locked();
  if (is_open || !session_) return Void{};
  const ConnectionPtr connection = session_;
  Result<Void> opened = reopen(connection, known);
  if (!opened && connection->is_open()) return opened;
  return Void{};  // or the request will find the connection lost
}

/// Opens the file on this connection and reclaims its locks. Suspends.
/// errors  badfd: the brick lacks the file, or a lock is lost · those of open
///         Only a lost lock makes the fd permanently unusable.
Result<Void> ProtocolClient::reopen(const ConnectionPtr& connection, const RemoteFdPtr& fd) {
  const std::scoped_lock one_at_a_time(fd->reopening);
  if (fd->is_bad || fd->is_closed) return raise(Errno::badfd);
  if (!connection->is_open()) return raise(Errno::notconn);
  if (fd->number != glfs4::no_fd) return Void{};  // another fiber has reopened it
  if (options_.strict_locks && !fd->locks.empty()) {
    log_.warning(
        "gfid {} held locks before the reconnect and strict-locks is on: its fd now fails with "
        "EBADFD; reopen the file",
        fd->gfid.text());
    lose_locks(*fd);
    return raise(Errno::badfd);
  }
  const Loc loc = Loc::of(inodes().intern(fd->gfid));
  const Call own = caller_flags::for_housekeeping({.pid = fd->pid});  // the open was checked
  OneNumber numbers(glfs4::no_fd);  // the request names the object by its gfid
  std::int64_t number = glfs4::no_fd;
  const auto open = [&](const auto& op) -> Result<Void> {
    TRY_VOID(ask_brick(*connection, own, op, numbers, number));
    return Void{};
  };
  Result<Void> opened =
      fd->is_dir ? open(Opendir{.loc = loc}) : open(Open{.loc = loc, .flags = fd->flags});
  if (!connection->is_open()) return raise(Errno::notconn);
  if (!opened) {
    const Errno code = opened.error().code;
    if (std::exchange(fd->reopen_error, code) != code)
      log_.warning("cannot reopen gfid {} after a reconnect: {}", fd->gfid.text(),
                   describe(opened.error()));
    // The error can name a change of names that the parent must decide first.
    if (code != Errno::noent && code != Errno::stale) return opened;
    std::unexpected<Error> missing = raise(Errno::badfd);
    missing.error().xdata.set_int(missing_file::key, 1);
    return missing;
  }
  fd->reopen_error = Errno::ok;
  fd->number = number;
  if (!fd->is_closed) return reclaim_locks(connection, *fd);
  release(*fd, false);  // it was closed meanwhile
  return raise(Errno::badfd);
}

Result<Lk::Reply> ProtocolClient::resend_lock(Connection& connection, const RemoteFd& fd,
                                              const HeldLocks::Held& lock, KeyName reason) {
  const Call caller{.pid = lock.pid, .lk_owner = lock.owner};
  OneNumber number(fd.number);
  FdPtr nameless(new Fd(inodes().intern(fd.gfid), fd.flags));
  Lk request{.fd = nameless, .cmd = LockCmd::setlk, .flock = lock.range};
  request.xdata.set_int(reason, 1);
  if (fd.has_kept_locks) request.xdata.set_int(lock_keys::keep, 1);
  if (lock.is_mandatory) request.xdata.set_uint(keys::lock_mode, 1);
  if (lock.receipt) request.xdata.set_int(lock_keys::receipt, *lock.receipt);
  std::int64_t ignored = 0;
  return ask_brick(connection, caller, request, number, ignored);
}

Result<Void> ProtocolClient::reclaim_locks(const ConnectionPtr& connection, RemoteFd& fd) {
  const std::vector<HeldLocks::Held> held = fd.locks.all();
  for (const HeldLocks::Held& lock : held) {
    const Result<Lk::Reply> taken = resend_lock(*connection, fd, lock, keys::lock_reclaim);
    if (taken) fd.locks.renew(lock, taken->xdata.get_int(lock_keys::receipt));
    if (taken || !connection->is_open()) continue;
    log_.warning(
        "cannot reclaim a lock on gfid {} after a reconnect, its fd now fails with EBADFD{}: {}",
        fd.gfid.text(), is_redundant_ ? " unless a quorum of the set has kept the lock" : "",
        taken.error() == Errno::again ? std::string(lock_keys::reclaim_refusal)
                                      : describe(taken.error()));
    lose_locks(fd);
    return raise(Errno::badfd);
  }
  return Void{};
}

void ProtocolClient::record_lock_request(const Fd& fd) {
  remote(*fd.inode()).was_locked = true;
  LockGuard::of(inodes()).watch(this, [this] {
    const bool is_connected = rpc_ && rpc_->connection() && rpc_->connection()->is_open();
    return lock_probes_ > 0 || (!is_redundant_ && !is_connected && remote_fds_.has_locks());
  });
}

/// In a replica or disperse set, SetLocks decides whether the other bricks have kept them.
void ProtocolClient::lose_locks(RemoteFd& fd) {
  fd.is_bad = true;
  if (!is_redundant_) fd.lost_by = LockGuard::of(inodes()).record_loss(fd.locks);
}

/// Whatever has ended this brick's last connection may have ended others, and the client learns of
/// that only when it uses them. So it sends a request to each brick that has locks.
void ProtocolClient::hold_writes_for_locks() {
  LockGuard* const guard = LockGuard::find(inodes());
  if (guard == nullptr) return;
  guard->brick_connected(lane());
  for (ProtocolClient* other : all_bricks()) {
    if (other == this || !other->session_ || other->nursery_.is_closing() ||
        !other->remote_fds_.has_locks())
      continue;
    ++other->lock_probes_;
    other->nursery_.spawn([other, connection = other->session_] {
      // A connection that has ended makes the locks doubtful by itself.
      static_cast<void>(other->ask_cache_epoch(connection, never));
      // The set learns of that when this fiber gives way.
      if (!connection->is_open()) this_fiber::sleep_for(std::chrono::milliseconds(20));
      --other->lock_probes_;
    });
  }
}

/// Reopens all files after a handshake, before any other request is sent. Suspends.
void ProtocolClient::reopen_all(const ConnectionPtr& connection) {
  std::vector<RemoteFdPtr> open = remote_fds_.all();
  std::erase_if(open, [](const RemoteFdPtr& fd) { return fd->is_bad || fd->is_closed; });
  Semaphore slots(reopens_max);
  Nursery nursery;
  for (const RemoteFdPtr& fd : open) {
    if (slots.acquire() == Wake::canceled || !connection->is_open()) break;
    nursery.spawn([this, &connection, &slots, fd] {
      // reopen() logs a failure, and the next request on the fd retries it.
      [[maybe_unused]] const auto outcome = reopen(connection, fd);
      slots.release();
    });
  }
  nursery.join();
  std::vector<RemoteFdPtr> locked, others;
  for (const RemoteFdPtr& fd : open)
    if (!fd->is_dir || !fd->locks.empty()) (fd->locks.empty() ? others : locked).push_back(fd);
  nursery_.spawn([this, connection, locked] {
    await_missing_files(connection, locked, missing_file::retry_pause_min);
  });
  nursery_.spawn([this, connection, others] {
    await_missing_files(connection, others, missing_file::retry_pause_max);
  });
}

/// Retries the files that could not be reopened. Once heal has created an idle file, the brick thus
/// gets its locks, and keeps it if it is deleted. Suspends.
void ProtocolClient::await_missing_files(const ConnectionPtr& connection,
                                         std::vector<RemoteFdPtr> files, Nanos pause_max) {
  for (Nanos pause = missing_file::retry_pause_min; connection->is_open();
       pause = std::min(2 * pause, pause_max)) {
    std::erase_if(files, [](const RemoteFdPtr& fd) {
      return fd->number != glfs4::no_fd || fd->is_bad || fd->is_closed;
    });
    if (files.empty() || this_fiber::sleep_for(pause) == Wake::canceled) return;
    // reopen() logs a failure.
    for (const RemoteFdPtr& fd : files) static_cast<void>(reopen(connection, fd));
  }
}

std::vector<RemoteFdPtr> ProtocolClient::lockers_of(const Gfid& gfid) const {
  std::vector<RemoteFdPtr> fds = remote_fds_.lockers_of(gfid);
  std::erase_if(fds, [](const RemoteFdPtr& fd) { return fd->is_closed; });
  return fds;
}

/// Records a granted lock or an unlock. It replaces the owner's locks through other fds too.
void ProtocolClient::record_lock(const Call& call, const Lk& op,
                                 std::optional<std::int64_t> receipt) {
  drop_locks(op.fd->gfid(), call.lk_owner, op.flock);
  RemoteFd* known = remote(*op.fd);
  if (!known) return;
  if (op.xdata.contains(lock_keys::keep)) known->has_kept_locks = true;
  remote_fds_.add_locker(*known).record(call.lk_owner, call.pid, op.flock,
                                        op.xdata.get_int(keys::lock_mode) == 1, receipt);
}

/// Removes a range from the owner's locks on all fds of the file.
void ProtocolClient::drop_locks(const Gfid& gfid, const LkOwner& owner, const Flock& range) {
  for (const RemoteFdPtr& fd : remote_fds_.lockers_of(gfid))
    fd->locks.record(owner, 0, {.type = Flock::unlock, .start = range.start, .len = range.len});
}

}  // namespace ashlar::client
