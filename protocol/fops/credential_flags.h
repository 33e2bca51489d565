// The bits that Ashlar adds to Call::time_flags. Define any further bit here.
//
// The credential of every request has a word of flags, of which GlusterFS uses the low six bits for
// time stamps and ignores the others. The flags below share that word, so every request that a
// translator sends for the caller carries them.
#pragma once

#include <cstdint>

namespace ashlar::caller_flags {

/// The client's kernel has checked owners and modes, with knowledge that the brick lacks.
inline constexpr std::uint32_t modes_checked = 1U << 24;
/// The client has checked access control lists as well.
inline constexpr std::uint32_t acls_checked = 1U << 25;
/// The caller has CAP_FSETID for the object: a change of its owner or ACL leaves set-group-ID.
inline constexpr std::uint32_t keeps_setgid = 1U << 26;
/// The caller has CAP_SYS_ADMIN: listings of extended attributes include `trusted.*`.
inline constexpr std::uint32_t sees_trusted = 1U << 27;
/// The flags that depend on the caller's identity on the client. A brick that derives another
/// identity (root-squash, all-squash, manage-gids) discards them.
inline constexpr std::uint32_t privileges =
    modes_checked | acls_checked | keeps_setgid | sees_trusted;

/// The request is the client's own work, such as a linkto file, a shard, or the reopening of a file
/// after a reconnect. The user's permission is checked by another request. Unlike a negative pid,
/// this flag affects permission checks only.
inline constexpr std::uint32_t housekeeping = 1U << 28;

inline constexpr std::uint32_t all = privileges | housekeeping;

}  // namespace ashlar::caller_flags

namespace ashlar::delegation {

/// The client's cache accounts for this change. A client's other changes, such as heal, recall its
/// own delegations.
inline constexpr std::uint32_t tracked_flag = 1U << 29;
/// A logged write or change of attributes, which the brick refuses with ENOTCONN if it has revoked
/// a write delegation that the client has not returned yet.
inline constexpr std::uint32_t delegated_flag = 1U << 21;
/// The same, but the brick refuses it unless the client has claimed the object.
inline constexpr std::uint32_t claimed_flag = 1U << 22;

}  // namespace ashlar::delegation

namespace ashlar::generation {

/// The caller repeats a creation, or another change, that it has acknowledged. An outdated graph
/// answers its lookups, although they miss the files on a new brick.
inline constexpr std::uint32_t repeats_creation_flag = 1U << 30, repeats_change_flag = 1U << 23;

}  // namespace ashlar::generation
