// What release 0.5.0 needs for its rolling upgrade. It sends no level, and reads a flag for each
// feature instead. The release after this one deletes this file, and refuses an Ashlar peer that
// sends no level.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "core/fops.h"
#include "protocol/disperse/write_state.h"
#include "protocol/keys.h"
#include "protocol/names/name_votes.h"
#include "protocol/peer_kind.h"

namespace ashlar::previous_release {

/// Follows the name of a peer that is refused.
inline constexpr std::string_view refusal =
    "runs Ashlar 0.4.0 or earlier; upgrade it to 0.5.0 first, or to this release, and restart it";

// --- Flags that this release sends, and does not need itself -------------------------------------

inline constexpr KeyName translator_pid{"ashlar.translator-pid"};
inline constexpr KeyName peer_counts{"ashlar.peer-counts"};
/// In name_votes::hello_ipc and in its reply.
inline constexpr KeyName names_with_trash{"ashlar.names.with-trash"};
/// In the reply to the RENEW of a lease.
inline constexpr KeyName accepts_attached{"ashlar.delegation.accepts-attached"};
/// In the status of an S3 gateway.
inline constexpr KeyName obeys_bucket_settings{"obeys_bucket_settings"};
/// Members of JSON objects: in a brick's status of its name records, in Raft's `appended`, and with
/// the value false in the question whether a brick is lost.
inline constexpr const char* undoes_trash = "undoes_trash";
inline constexpr const char* takes_pieces = "takes_pieces";
inline constexpr const char* inspects_files = "inspects_files";

inline void add_client_flags(Dict& request) {
  for (const KeyName flag :
       {translator_pid, KeyName{"ashlar.accepts-generation"}, KeyName{"ashlar.counts-writes"}})
    request.set_int(flag, 1);
}

inline void add_brick_flags(const Dict& request, Dict& reply) {
  for (const KeyName flag :
       {translator_pid, peer_counts, KeyName{"ashlar.accepts-groups"},
        KeyName{"ashlar.accepts-trace"}, KeyName{"ashlar.accepts-write-follows"},
        KeyName{"ashlar.clone.known"}, KeyName{"ashlar.accepts-relay"}, replace_condition::key,
        atomic_put::key, locked_objects::key})
    reply.set_int(flag, 1);
  for (const KeyName echo : {lag::notices, handshake_keys::reopens})
    if (request.get_int(echo) == 1) reply.set_int(echo, 1);
}

// --- Signs of a peer that sends no level ---------------------------------------------------------

/// Members of JSON objects that early releases lack: in glusterd's invitation to a pool, and in a
/// brick's status of admission. The previous release reads both.
inline constexpr const char* sign_of_prober = "port";
inline constexpr const char* sign_of_brick_process = "can_squash_grants";

/// Takes the reply to SETVOLUME. Returns nothing for a brick that must be refused.
inline std::optional<PeerKind> kind_of_brick(const Dict& reply) {
  if (reply.contains(peer_counts)) return PeerKind::previous;
  if (reply.contains(handshake_keys::boot_id) || reply.contains(handshake_keys::fenced))
    return std::nullopt;
  return PeerKind::glusterfs;
}

/// Takes a SETVOLUME request. Returns nothing for a client that must be refused. That of 0.4.0
/// passes for 0.5.0 here, and that of 0.1.0 for GlusterFS.
inline std::optional<PeerKind> kind_of_client(const Dict& request) {
  if (!request.contains(translator_pid)) return PeerKind::glusterfs;
  if (request.contains(lag::ping_timeout)) return PeerKind::previous;
  return std::nullopt;
}

/// Whether the request shows that its client must be refused, although its handshake did not.
template <class F>
bool reveals_earlier_client(const F& op) {
  if constexpr (std::same_as<F, Ipc>) {
    return op.op == name_votes::hello_ipc && !op.xdata.contains(names_with_trash);
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop, Inodelk, Finodelk>) {
    // In a lock request, the key has the prefix of a compound step.
    return std::ranges::any_of(op.xdata, [&](const Dict::Entry& entry) {
      return entry.first.text().ends_with(disperse_keys::atomic_writes.text) &&
             op.xdata.get_int(entry.first.text()) < disperse_keys::reads_write_state;
    });
  } else {
    return false;
  }
}

}  // namespace ashlar::previous_release
