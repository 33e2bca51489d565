// Makes a descriptor fail once the client knows that acknowledged writes to its file are lost. Most
// programs never call fsync, and would otherwise write on behind a hole. See
// docs/internals/sync-ledger.md.
#pragma once

#include <fcntl.h>

#include <cstddef>

#include "core/graph.h"
#include "protocol/cluster/lock_guard.h"

namespace ashlar::front {

/// Whether writes and closes of the descriptor fail because of a loss that is known already.
bool has_lost_writes(Fd& fd);
/// Makes all further writes and closes of the descriptor fail with `loss`.
void fail_writes(Fd& fd, const Error& loss);
/// Gives `next` the losses of the descriptor that it replaces.
void take_over_lost_writes(Fd& old, Fd& next);

namespace lost_writes {

/// The steps of send(). Those that take a graph suspend if a translator has found a possible loss.
void open(Graph& graph, const Call& call, const FdPtr& fd);
Result<Void> check(Graph& graph, const Call& call, const FdPtr& fd);
void record_error(Fd& fd, const Error& error);
Result<Fsync::Reply> sync(Graph& graph, Call& call, Fsync& op);

inline bool is_writer(const FdPtr& fd) {
  return fd && !fd->is_anonymous() && (fd->flags() & O_ACCMODE) != O_RDONLY;
}

}  // namespace lost_writes

/// Sends an application's fop to the top of the graph. Once the client knows that acknowledged
/// writes to a file are lost, no write or flush succeeds through a descriptor that was open for
/// writing at that time. The same holds after the client has lost a lock; see LockGuard.
/// cost  that of the fop, and one sync of the file after a brick with its writes has crashed.
///       Suspends.
template <class F>
Result<typename F::Reply> send(Graph& graph, Call& call, F& op) {
  if constexpr (AnyOf<F, Open, Create>) {
    Result<typename F::Reply> reply = graph.top().fop(call, op);
    if (reply && lost_writes::is_writer(reply->fd)) lost_writes::open(graph, call, reply->fd);
    return reply;
  } else if constexpr (std::same_as<F, Fsync>) {
    return op.fd ? lost_writes::sync(graph, call, op) : graph.top().fop(call, op);
  } else if constexpr (AnyOf<F, Write, CopyFileRange, Flush>) {
    FdPtr fd;
    if constexpr (std::same_as<F, CopyFileRange>)
      fd = op.to;
    else
      fd = op.fd;
    if (!lost_writes::is_writer(fd)) return graph.top().fop(call, op);
    // A flush is sent in any case, because it releases locks. It can also reveal a loss.
    if constexpr (!std::same_as<F, Flush>) TRY_VOID(lost_writes::check(graph, call, fd));
    const auto pass_on = [&] { return graph.top().fop(call, op); };
    Result<typename F::Reply> reply =
        std::same_as<F, Flush> ? pass_on() : LockGuard::send(*fd, pass_on);
    if (!reply) lost_writes::record_error(*fd, reply.error());
    if constexpr (std::same_as<F, Flush>)
      if (reply) TRY_VOID(lost_writes::check(graph, call, fd));
    return reply;
  } else if constexpr (AnyOf<F, Ftruncate, Fallocate, Discard, Zerofill>) {
    const FdPtr fd = op.fd;
    const auto pass_on = [&] { return graph.top().fop(call, op); };
    return lost_writes::is_writer(fd) ? LockGuard::send(*fd, pass_on) : pass_on();
  } else {
    return graph.top().fop(call, op);
  }
}

}  // namespace ashlar::front
