// Facts about a caller that Ashlar's clients send to a brick besides its uid, gid and groups.
//
// The credential of every request has a word of flags, of which GlusterFS uses the low six bits for
// time stamps and ignores the others. The flags below share that word (Call::time_flags), so every
// request that a translator sends for the caller carries them.
#pragma once

#include <cstdint>

#include "core/call.h"
#include "core/keys.h"

namespace ashlar::caller_flags {

/// The client's kernel has checked owners and modes, with knowledge that the brick lacks.
inline constexpr std::uint32_t modes_checked = 1u << 24;
/// The client has checked access control lists as well.
inline constexpr std::uint32_t acls_checked = 1u << 25;
/// The caller has CAP_FSETID for the object: a change of its owner or ACL leaves set-group-ID.
inline constexpr std::uint32_t keeps_setgid = 1u << 26;
/// The caller has CAP_SYS_ADMIN: listings of extended attributes include `trusted.*`.
inline constexpr std::uint32_t sees_trusted = 1u << 27;
/// The flags that depend on the caller's identity on the client. A brick that derives another
/// identity (root-squash, all-squash, manage-gids) discards them.
inline constexpr std::uint32_t privileges =
    modes_checked | acls_checked | keeps_setgid | sees_trusted;

/// The request is the client's own work, such as a linkto file, a shard, or the reopening of a file
/// after a reconnect. The user's permission is checked by another request. Unlike a negative pid,
/// this flag affects permission checks only.
inline constexpr std::uint32_t housekeeping = 1u << 28;

inline constexpr std::uint32_t all = privileges | housekeeping;

inline bool has(const Call& call, std::uint32_t flag) { return (call.time_flags & flag) != 0; }

/// Returns the call as root's, marked as housekeeping.
inline Call for_housekeeping(Call call = {}) {
  call.uid = call.gid = 0;
  call.groups.clear();
  call.time_flags |= housekeeping;
  return call;
}

}  // namespace ashlar::caller_flags

namespace ashlar::caller_keys {

/// In the reply to SETVOLUME, with the value 1: the brick accepts `groups`.
inline constexpr KeyName accepts_groups{"ashlar.accepts-groups"};
/// In a request: all supplementary groups of a caller that has more than a credential can hold, as
/// XDR unsigned integers.
inline constexpr KeyName groups{"ashlar.groups"};

}  // namespace ashlar::caller_keys
