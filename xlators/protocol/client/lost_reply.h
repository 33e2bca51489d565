// Finds out whether an entry operation whose reply was lost has been carried out, with one lookup
// for each name (docs/internals/reconnect.md).
#pragma once

#include "protocol/entry_keys.h"
#include "xlators/protocol/client/client.h"
#include "xlators/protocol/client/replay.h"

namespace ashlar::client {

/// Whether the lookup failed without showing that the name is absent.
inline bool is_unknown(const Result<Lookup::Reply>& seen) {
  return !seen && seen.error() != Errno::noent && seen.error() != Errno::stale;
}

/// The S_IFMT bits of the object that the request creates.
template <NewEntryOrPut F>
std::uint32_t type_made_by(const F& op) {
  if constexpr (std::same_as<F, Mkdir>) return S_IFDIR;
  if constexpr (std::same_as<F, Symlink>) return S_IFLNK;
  if constexpr (std::same_as<F, Mknod>)
    if (const std::uint32_t type = op.mode & S_IFMT) return type;
  return S_IFREG;
}

inline Gfid gfid_of(const Result<Lookup::Reply>& seen) {
  return seen ? seen->stat.gfid : Gfid::null();
}

/// Returns the outcome of the first attempt, or nothing if the request must be resent.
template <class F>
std::optional<Result<typename F::Reply>> ProtocolClient::find_lost_outcome(
    const ConnectionPtr& connection, Call& call, F& op) {
  using Reply = typename F::Reply;
  const Loc* place = nullptr;
  if constexpr (AnyOf<F, Rename, Link>)
    place = &op.to;
  else
    place = &op.loc;
  const Result<Lookup::Reply> seen = lookup_name(connection, call, *place);
  if (is_unknown(seen)) return std::nullopt;  // a resend will get the same error
  const Gfid found = gfid_of(seen);
  if constexpr (NewEntryOrPut<F>) {
    const auto wanted = op.xdata.get_gfid(keys::gfid_req);
    if (!wanted || found != *wanted) return std::nullopt;
    // Another client has made a linkto file of that gfid since.
    if (seen->stat.type() != type_made_by(op)) return std::nullopt;
    Reply reply{.stat = seen->stat, .preparent = seen->postparent, .postparent = seen->postparent};
    if constexpr (std::same_as<F, Create>) {
      Open open{.loc = Loc::of(inodes().intern(seen->stat)), .flags = op.flags};
      Call maker = call;  // the creator may open the file regardless of its mode
      if (!call.is_internal() && call.uid != 0) maker.pid = pids::translator;
      auto opened = exchange(connection, maker, open);
      if (!opened) return std::unexpected(opened.error());
      reply.fd = opened->fd;
    }
    return reply;
  } else if constexpr (std::same_as<F, Link>) {
    if (found != op.from.gfid()) return std::nullopt;
    return Reply{.stat = seen->stat, .preparent = seen->postparent, .postparent = seen->postparent};
  } else if constexpr (AnyOf<F, Unlink, Rmdir>) {
    // The removal has happened if the name is gone or now refers to another object.
    const bool is_there = seen && (!op.loc.inode || found == op.loc.gfid());
    if (is_there) return std::nullopt;
    Reply reply;
    if (seen) reply.preparent = reply.postparent = seen->postparent;
    if constexpr (std::same_as<F, Unlink>) reply.xdata.set_int(unlink_keys::found_gone, 1);
    return reply;
  } else {
    static_assert(std::same_as<F, Rename>);
    // Only this request can have made its name in the recycle bin.
    if (op.xdata.contains(recycle::keep_key))
      return seen ? std::optional(Reply{.stat = seen->stat}) : std::nullopt;
    const Result<Lookup::Reply> source = lookup_name(connection, call, op.from);
    if (is_unknown(source) || gfid_of(source) == op.from.gfid()) return std::nullopt;
    // Either the rename succeeded and the new name has been replaced since, or another client
    // removed the old name first.
    if (found != op.from.gfid())
      return raise(Errno::notconn, fmt::format("rename {} to {}: connection lost, outcome unknown",
                                               describe(op.from), describe(op.to)));
    Reply reply{.stat = seen->stat};
    reply.prenewparent = reply.postnewparent = seen->postparent;
    return reply;
  }
}

}  // namespace ashlar::client
