// How bricks keep files that are deleted but open, and how heal finds them. See
// docs/internals/deleted-files.md.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/call.h"
#include "protocol/keys.h"

namespace ashlar::deleted_files {

/// How long a brick keeps such a file for clients that it may have lost.
inline constexpr Nanos keep_time = std::chrono::minutes(10);

/// In Call::time_flags, beside those of protocol/fops/credential_flags.h: requests by gfid also
/// reach a file that has no name. The heal of names must not use it.
inline constexpr std::uint32_t reaching_flag = 1U << 20;

inline bool reaches(const Call& call) { return (call.time_flags & reaching_flag) != 0; }
/// Returns the call, with the flag if `is_wanted`.
inline Call reaching(Call call, bool is_wanted = true) {
  if (is_wanted) call.time_flags |= reaching_flag;
  return call;
}

/// Why a brick has its copy.
enum class State : std::uint8_t {
  open,
  awaited,  ///< A client has lost its connection, or has yet to open the copy that heal has made.
  kept,     ///< The brick knows of no client that needs the copy, but cannot rule one out.
  overdue,  ///< Its time is over, but it blames another replica.
};

/// Returns the next files after the one under keys::gfid_req, and an empty list at the end.
inline constexpr std::uint32_t list_ipc = 0x41444601;
/// Creates an empty copy of the file under keys::gfid_req. The caller becomes its owner, and the
/// other keys become its xattrs. errors  exist: the brick has the file, with or without a name
inline constexpr std::uint32_t create_ipc = 0x41444602;
/// Frees the file under keys::gfid_req if it is overdue.
inline constexpr std::uint32_t discard_ipc = 0x41444603;

}  // namespace ashlar::deleted_files
