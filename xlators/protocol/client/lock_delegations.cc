// Acquires lock delegations, answers requests under them, and returns them.
#include "xlators/protocol/client/lock_delegations.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/lock_delegation.h"
#include "protocol/cluster/mapping_lock.h"
#include "protocol/lock_keys.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// Each lock takes one request when the delegation is returned.
constexpr std::size_t delegated_locks_max = 64;
/// How long the client's own lock requests wait for the write-back of a mapping. Without a limit
/// they could deadlock, because a write waits while a set restores its locks after a reconnect.
constexpr Nanos write_back_wait = std::chrono::minutes(2);

std::size_t count_locks(const std::vector<RemoteFdPtr>& fds) {
  std::size_t count = 0;
  for (const RemoteFdPtr& fd : fds) count += fd->locks.all().size();
  return count;
}

/// Whether the request is valid, and asks for nothing that only the brick can do. A set repeats the
/// outcomes of changes of names until a request that always reaches the brick has carried them.
bool is_ordinary_lock(const Lk& op) {
  const Flock& range = op.flock;
  const auto is_known = [](const Dict::Entry& entry) {
    return entry.first == lock_keys::shortcuts || entry.first == lock_keys::keep ||
           entry.first == lock_keys::rollback || entry.first == name_votes::decided_key;
  };
  return (op.cmd == LockCmd::getlk || op.cmd == LockCmd::setlk || op.cmd == LockCmd::setlkw) &&
         range.type <= Flock::unlock && range.start >= 0 && range.len >= 0 &&
         range.len <= std::numeric_limits<std::int64_t>::max() - range.start &&
         std::ranges::all_of(op.xdata, is_known);
}

/// The unlock that returns a delegation.
HeldLocks::Held final_unlock() {
  return {.owner = LkOwner::from_number(1), .range = {.type = Flock::unlock}, .receipt = {}};
}

Nanos since_epoch(FileTime time) { return std::chrono::seconds(time.sec) + Nanos(time.nsec); }

}  // namespace

struct LockDelegations::LockDelegation {
  enum class State : std::uint8_t { requested, held, returning, ended };

  /// The monotonic clock stands still while the host is suspended, so the time of day counts too.
  bool may_grant(const Lane& lane) const {
    return state == State::held && !is_recalled && connection->is_open() &&
           lane.now() < requested_at + lock_delegation::client_term &&
           since_epoch(lane.wall_time()) < requested_on_wall + lock_delegation::client_term;
  }
  void recall() {
    is_recalled = true;
    changed.notify_all();
  }

  State state = State::requested;
  ConnectionPtr connection;
  RemoteFdPtr fd;  ///< It has requested the delegation, which ends when the brick closes it.
  bool outlives_connection = false;  ///< The request had lock_keys::keep.
  bool is_recalled = false;
  bool awaits_mapped_writes = false;
  bool is_write_back_overdue = false;
  Nanos requested_at{0}, requested_on_wall{0}, granted_at{0};
  std::optional<std::int64_t> receipt;
  Condition changed;
};

// --- Requests -----------------------------------------------------------------------------------

Result<Lk::Reply> LockDelegations::exchange_or_answer(const ConnectionPtr& connection, Call& call,
                                                      Lk& op) {
  for (;;) {
    if (auto reply = answer_or_return(call, op)) return *std::move(reply);
    const std::optional<std::int64_t> digest = digest_for_delegation(call, op);
    if (!digest) return exchange_counted(connection, call, op);
    // Other requests for the file wait behind this one, so it must not block.
    Lk asking = op;
    asking.cmd = LockCmd::setlk;
    asking.xdata.set_int(lock_delegation::delegate, *digest);
    Result<Lk::Reply> reply = lock_and_delegate(connection, call, std::move(asking));
    if (reply || reply.error() != Errno::again || op.cmd != LockCmd::setlkw) return reply;
  }
}

Result<Flush::Reply> LockDelegations::exchange_or_answer(const ConnectionPtr& connection,
                                                         Call& call, Flush& op) {
  if (auto reply = answer_or_return(call, op)) return *std::move(reply);
  return exchange_counted(connection, call, op);
}

template <class F>
Result<typename F::Reply> LockDelegations::exchange_counted(const ConnectionPtr& connection,
                                                            Call& call, F& op) {
  const auto request = under_way_.insert(op.fd->gfid());
  Result<typename F::Reply> reply = client_.exchange(connection, call, op);
  under_way_.erase(request);
  return reply;
}

/// Gives up a delegation that cannot answer the request, and returns nothing once the file has
/// none. An unlock has been recorded already, so the wait is not interruptible. May suspend.
template <class F>
std::optional<Result<typename F::Reply>> LockDelegations::answer_or_return(const Call& call,
                                                                           const F& op) {
  const Shield shield;
  for (;;) {
    const auto found = by_file_.find(op.fd->gfid());
    if (found == by_file_.end()) return std::nullopt;
    const LockDelegationPtr held = found->second;
    const RemoteFd* fd = client_.remote(*op.fd);
    if (held->may_grant(client_.lane()) && fd && fd->number != glfs4::no_fd &&
        !call.lk_owner.is_null())
      if (auto reply = answer(*held, call, op)) return reply;
    // The mount takes this lock when the write-back has shown a mapping, and the return waits.
    if constexpr (std::same_as<F, Lk>)
      if (held->awaits_mapped_writes && fd && call.lk_owner == mapping_lock::owner()) {
        client_.record_lock(call, op, held->receipt);
        Lk::Reply reply{.flock = op.flock};
        reply.xdata.set_int(lock_keys::not_sticky, 1);
        return reply;
      }
    if (held->is_write_back_overdue) {
      // The brick will get only the locks that are left, so a release needs no request.
      if constexpr (std::same_as<F, Flush>) {
        return Flush::Reply{};
      } else {
        if (fd && op.cmd != LockCmd::getlk && op.flock.type == Flock::unlock)
          if (auto reply = answer(*held, call, op)) return reply;
        return client_.raise(Errno::notconn, "the kernel is still writing the file's mapped pages");
      }
    }
    if (held->state == LockDelegation::State::held) held->recall();
    held->changed.wait();
  }
}

/// The brick keeps the queue of waiting requests, and merges the locks that F_GETLK describes. So
/// only a non-blocking request is answered in spite of a conflict.
std::optional<Result<Lk::Reply>> LockDelegations::answer(const LockDelegation& held,
                                                         const Call& call, const Lk& op) {
  if (!is_ordinary_lock(op)) return std::nullopt;
  RemoteFd& fd = *client_.remote(*op.fd);
  Lk::Reply reply{.flock = op.flock};
  if (op.cmd != LockCmd::getlk && op.flock.type == Flock::unlock) {
    client_.drop_locks(fd.gfid, call.lk_owner, op.flock);
    if (!fd.locks.empty()) reply.flock.type = Flock::read;
    return reply;
  }
  const std::vector<RemoteFdPtr> fds = client_.lockers_of(fd.gfid);
  const auto is_rival = [&](const HeldLocks::Held& lock) {
    return !(lock.owner == call.lk_owner) &&
           (lock.range.type == Flock::write || op.flock.type == Flock::write);
  };
  const auto has_rival = [&](const RemoteFdPtr& one) {
    return one->locks.has_overlapping(op.flock, is_rival);
  };
  if (std::ranges::any_of(fds, has_rival)) {
    if (op.cmd != LockCmd::setlk) return std::nullopt;
    reached("a client refuses a lock under its delegation");
    return client_.raise(Errno::again);
  }
  if (op.cmd == LockCmd::getlk) {
    reply.flock.type = Flock::unlock;
    return reply;
  }
  if (!op.xdata.contains(lock_keys::shortcuts) || count_locks(fds) >= delegated_locks_max ||
      op.xdata.contains(lock_keys::keep) != held.outlives_connection)
    return std::nullopt;
  reached("a client grants a lock under its delegation");
  ++granted_count_;
  client_.record_lock(call, op, held.receipt);
  reply.xdata.set_int(lock_keys::not_sticky, 1);
  reply.xdata.set_int(lock_delegation::held_since, held.granted_at.count());
  return reply;
}

std::optional<Result<Flush::Reply>> LockDelegations::answer(const LockDelegation& /*held*/,
                                                            const Call& call, const Flush& op) {
  // The brick must learn that the fd's other locks may end soon. An earlier call of drop_locks()
  // has removed those of the caller.
  if (!client_.remote(*op.fd)->locks.empty()) return std::nullopt;
  client_.drop_locks(op.fd->gfid(), call.lk_owner, {.type = Flock::unlock});
  return Flush::Reply{};
}

// --- Acquiring ----------------------------------------------------------------------------------

/// Returns nothing if the request is not to ask for a delegation. The client must know all its
/// locks on the file, so no other request may be under way. An fd that has lost its locks must not
/// get them back because the brick's history shows a delegation of this client.
std::optional<std::int64_t> LockDelegations::digest_for_delegation(const Call& call, const Lk& op) {
  const RemoteFd* own = client_.remote(*op.fd);
  if (!own || !own->has_offer || !op.xdata.contains(lock_keys::shortcuts) ||
      !is_ordinary_lock(op) || call.deadline != never || under_way_.contains(own->gfid))
    return std::nullopt;
  const std::vector<RemoteFdPtr> fds = client_.lockers_of(own->gfid);
  if (count_locks(fds) >= delegated_locks_max) return std::nullopt;
  lock_delegation::Digest digest;
  for (const RemoteFdPtr& fd : fds) {
    if (!fd->locks.empty() && (fd->is_bad || fd->number == glfs4::no_fd)) return std::nullopt;
    fd->locks.add_to(digest);
  }
  return digest.value();
}

/// Sends a request with lock_delegation::delegate. Suspends, and is not interruptible.
Result<Lk::Reply> LockDelegations::lock_and_delegate(const ConnectionPtr& connection, Call& call,
                                                     Lk op) {
  const Shield shield;
  const auto held = std::make_shared<LockDelegation>();
  held->connection = connection;
  held->fd = client_.remote_shared(*op.fd);
  held->fd->has_offer = false;
  held->outlives_connection = op.xdata.contains(lock_keys::keep);
  held->requested_at = client_.lane().now();
  held->requested_on_wall = since_epoch(client_.lane().wall_time());
  const bool is_new = by_file_.insert_or_assign(held->fd->gfid, held).second;
  invariant(is_new, "a file has one lock delegation");
  Result<Lk::Reply> reply = client_.exchange(connection, call, op);
  if (reply && reply->xdata.erase(lock_delegation::delegate)) {
    held->state = LockDelegation::State::held;
    held->granted_at = client_.lane().now();
    held->receipt = reply->xdata.get_int(lock_keys::receipt);
    held->changed.notify_all();
    client_.nursery_.spawn([this, held] { hold_until_due(held); });
    return reply;
  }
  // Without a reply the brick may have delegated the locks.
  if (!reply && (reply.error() == Errno::notconn || reply.error() == Errno::badmsg)) {
    lost_.insert(held->fd->gfid);
    if (connection->is_open())
      connection->close(
          Error(Errno::notconn, client_.name(), "a request for a lock has got no reply"));
  }
  end_delegation(*held);
  return reply;
}

// --- Returning ----------------------------------------------------------------------------------

/// The body of a delegation's fiber. If the brick cannot get the locks, closing the connection
/// makes the client reclaim them.
void LockDelegations::hold_until_due(const LockDelegationPtr& held) {
  const auto has_ended = [&] { return held->state == LockDelegation::State::ended; };
  held->changed.wait_until([&] { return held->is_recalled || has_ended(); },
                           held->requested_at + lock_delegation::client_term);
  if (has_ended()) return;
  held->state = LockDelegation::State::returning;
  await_mapped_writes(*held);
  if (const Result<Void> returned = hand_back(*held); !returned) {
    lost_.insert(held->fd->gfid);
    if (held->connection->is_open())
      held->connection->close(Error(Errno::notconn, client_.name(),
                                    "cannot send delegated locks: " + describe(returned.error())));
  }
  end_delegation(*held);
  if (held->fd->is_closed) close(*held->fd);
}

/// The locks that the client has granted may have guarded changes that only the kernel has, so no
/// other client may get a lock before these are written. Suspends.
void LockDelegations::await_mapped_writes(LockDelegation& held) {
  client_.graph().notify_top(
      client_, InodelkContention{.gfid = held.fd->gfid,
                                 .domain = std::string(mapped_writes::return_domain)});
  const auto is_over = [&] { return !held.awaits_mapped_writes || !held.connection->is_open(); };
  if (held.changed.wait_until(is_over, client_.lane().now() + write_back_wait) != Wake::timed_out)
    return;
  client_.log_.warning(
      "the kernel is still writing the pages of <gfid:{}>; until it has finished, this client's "
      "requests for locks on the file fail, and those of other clients wait",
      held.fd->gfid.text());
  held.is_write_back_overdue = true;
  held.changed.notify_all();
  held.changed.wait_until(is_over);
  held.is_write_back_overdue = false;
}

Ipc::Reply LockDelegations::hold_for_mapped_writes(const Ipc& op) {
  const Gfid file = op.xdata.get_gfid(mapped_writes::file_key).value_or(Gfid::null());
  if (const auto found = by_file_.find(file); found != by_file_.end()) {
    found->second->awaits_mapped_writes = op.op == mapped_writes::hold_ipc;
    found->second->recall();
  }
  return {};
}

/// cost  1 round trip, and 1 more if locks are held. Suspends.
Result<Void> LockDelegations::hand_back(const LockDelegation& held) {
  if (!held.connection->is_open()) return client_.raise(Errno::notconn);
  const Shield shield;
  std::vector<std::pair<RemoteFdPtr, HeldLocks::Held>> locks;
  for (const RemoteFdPtr& fd : client_.lockers_of(held.fd->gfid))
    for (const HeldLocks::Held& lock : fd->locks.all()) locks.emplace_back(fd, lock);
  if (!locks.empty()) reached("a client returns a lock delegation while locks are held");
  const auto send = [&](const auto& one) -> Result<Void> {
    const auto& [fd, lock] = one;
    if (fd->is_closed) return Void{};
    const Result<Lk::Reply> sent =
        client_.resend_lock(*held.connection, *fd, lock, lock_delegation::hand_back);
    if (!sent && !fd->is_closed) return std::unexpected(sent.error());
    return Void{};
  };
  for (const Result<Void>& sent : parallel(locks, send)) TRY_VOID(sent);
  TRY_VOID(
      client_.resend_lock(*held.connection, *held.fd, final_unlock(), lock_delegation::hand_back));
  return Void{};
}

void LockDelegations::end_delegation(LockDelegation& held) {
  invariant(held.state != LockDelegation::State::ended, "a lock delegation ends once");
  held.state = LockDelegation::State::ended;
  held.changed.notify_all();
  by_file_.erase(held.fd->gfid);
}

void LockDelegations::close(RemoteFd& fd) {
  fd.is_closed = true;
  const auto found = by_file_.find(fd.gfid);
  const LockDelegationPtr held = found != by_file_.end() ? found->second : nullptr;
  if (held && held->fd.get() == &fd) {
    if (!held->may_grant(client_.lane()) || fd.stays_open ||
        count_locks(client_.lockers_of(fd.gfid)) > 0)
      return held->recall();  // hold_until_due() calls this function again
    end_delegation(*held);
  }
  client_.release(fd, held != nullptr);
}

void LockDelegations::recall(const Gfid& file) {
  if (const auto found = by_file_.find(file); found != by_file_.end()) found->second->recall();
}

void LockDelegations::recall_all() {
  for (const auto& [file, held] : by_file_) held->recall();
}

void LockDelegations::return_all() {
  const Shield shield;
  recall_all();
  for (const auto& [file, held] : std::map(by_file_))
    while (held->state != LockDelegation::State::ended) held->changed.wait();
}

/// After any other error than a lost connection, the brick ends the delegation when its time is up.
void LockDelegations::return_lost(Connection& connection) {
  const std::set<Gfid> files = std::exchange(lost_, {});
  parallel(files, [&](const Gfid& file) {
    RemoteFd anonymous;
    anonymous.gfid = file;
    anonymous.number = glfs4::anonymous_fd;
    if (!client_.resend_lock(connection, anonymous, final_unlock(), lock_delegation::hand_back) &&
        !connection.is_open())
      lost_.insert(file);
    return Void{};
  });
}

}  // namespace ashlar::client
