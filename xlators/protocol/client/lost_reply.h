// Finds out whether an append or an entry operation whose reply was lost has been carried out, from
// the brick's request log and from the names (docs/internals/reconnect.md).
#pragma once

#include "core/runtime/reached.h"
#include "protocol/keys.h"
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

/// Returns the outcome of the first attempt as the names show it, or nothing if they show none.
/// That is right only if no other request has changed the names since.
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
  // An object without a gfid may be half of this request, and would make a resend fail with EEXIST.
  if (NewEntryOrPut<F> && !seen && seen.error() == Errno::nodata)
    return raise(Errno::notconn,
                 fmt::format("{} {}: connection lost, outcome unknown", F::name, describe(*place)));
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

inline request_log::Outcome outcome_in(const Result<Dict>& entry) {
  const std::optional<std::int64_t> value =
      entry ? entry->get_int(request_log::outcome) : std::nullopt;
  return value ? static_cast<request_log::Outcome>(*value) : request_log::Outcome::contested;
}

/// Returns the outcome of the last attempt, or nothing if the request must be resent.
/// errors  notconn: the outcome is unknown
template <class F>
std::optional<Result<typename F::Reply>> ProtocolClient::resolve_lost_reply(
    const ConnectionPtr& connection, Call& call, F& op, const RequestSlots::Claim& claim) {
  using enum request_log::Outcome;
  const auto unknown = [&] {
    return raise(Errno::notconn, fmt::format("{}: connection lost, outcome unknown", F::name));
  };
  const std::optional<std::int64_t> number = claim.logged_as();
  const Result<Dict> entry = number ? ask_request_log(connection, call, *number) : unknown();
  const request_log::Outcome outcome = outcome_in(entry);
  if (outcome == not_applied) {
    reached("request log: a request that was not applied is resent");
    return std::nullopt;
  }
  if (outcome == applied) reached("request log: a request that was applied is not resent");
  if constexpr (std::same_as<F, Write>) {
    if (outcome != applied) return unknown();
    Result<Write::Reply> reply = rebuild_append_reply(connection, call, op, *entry);
    // Any other error could make the caller repeat the append.
    return reply ? std::move(reply) : unknown();
  } else {
    if constexpr (AnyOf<F, Unlink, Rmdir>)
      if (outcome == applied) return typename F::Reply{};
    // Whether the names may be consulted depends on the brick that answered the new handshake.
    if (!may_replay(op)) return unknown();
    auto found = find_lost_outcome(connection, call, op);
    if (!number) return found;
    // Only this request can have given its gfid to a new object.
    if (found && *found && (outcome == applied || NewEntryOrPut<F>)) return found;
    // Another request may have changed the names during the lookups.
    if (outcome == interrupted &&
        outcome_in(ask_request_log(connection, call, *number)) == interrupted) {
      reached("request log: the names decide an interrupted request");
      return found;
    }
    return unknown();
  }
}

}  // namespace ashlar::client
