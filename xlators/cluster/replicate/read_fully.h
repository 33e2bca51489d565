#pragma once

#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// Reads from one child. A brick of GlusterFS stops at a bad sector without an error, so a short read
/// before the end of the file is continued, which brings the error out.
/// cost  1 round trip, and 1 for each continuation. Suspends. errors  the child's; io for a medium error
inline Result<Read::Reply> read_fully(Group& group, std::size_t child, Call& call, const Read& op) {
  const auto read_from = [&](std::size_t done) {
    Read rest = op;
    rest.offset += done;
    rest.size -= static_cast<std::uint32_t>(done);
    Result<Read::Reply> reply = group.wind(child, call, std::move(rest));
    // This is how a medium error reaches a reader that uses O_DIRECT.
    if (!reply && reply.error() == Errno::nodata) reply.error().code = Errno::io;
    return reply;
  };
  TRY(Read::Reply reply, read_from(0));
  while (!reply.at_end && reply.data.size() < op.size &&
         op.offset + reply.data.size() < reply.stat.size) {
    const Result<Read::Reply> more = read_from(reply.data.size());
    // O_DIRECT cannot continue from an unaligned offset, where the file ended a moment ago.
    if (!more && more.error() == Errno::inval) break;
    if (!more) return std::unexpected(more.error());
    reply.data.append(more->data);
    reply.stat = more->stat;
    reply.at_end = more->at_end;
    if (more->data.empty()) break;
  }
  return reply;
}

}  // namespace ashlar::replicate
