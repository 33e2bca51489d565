// Recognizes the internal requests of GlusterFS's clients, which do not know pids::translator.
//
// They send these requests with pids::no_root_squash, which is also the
// pid of every application on a mount with that option. So the brick decides by the request: it
// accepts only those that no application can cause to change a file's data, names or attributes.
#pragma once

#include "core/fops.h"
#include "protocol/caller_flags.h"
#include "protocol/recycle.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

/// Whether the request restores a copy of a directory or a piece of a striped file, or creates or
/// removes a linkto file.
template <class F>
bool is_repair(const Call& call, const F& op) {
  if constexpr (AnyOf<F, Mkdir, Mknod>) {
    const bool is_housekeeping = caller_flags::has(call, caller_flags::housekeeping);
    const bool is_marked = op.xdata.contains(keys::internal_fop);
    if constexpr (std::same_as<F, Mkdir>) return is_housekeeping || is_marked;
    // A new shard has both marks, and is part of an application's write.
    return op.xdata.contains(keys::dht_linkto) || (is_housekeeping && !is_marked);
  } else if constexpr (std::same_as<F, Unlink>) {
    return op.xdata.get_int(unlink_keys::only_linkto).value_or(0) != 0;
  } else {
    return false;
  }
}

/// Gives an internal request of GlusterFS the pid that a client of Ashlar would send.
template <class F>
void translate_pid(const Session& session, Call& call, const F& op) {
  if (is_ashlar(session.kind) || call.pid != pids::no_root_squash) return;
  if (session.process_name == recycle::daemon_name || is_repair(call, op))
    call.pid = pids::translator;
}

}  // namespace ashlar::server
