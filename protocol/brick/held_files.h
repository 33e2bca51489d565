// How features/name-records has storage/posix keep a file whose removal may be rolled back.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::held_files {

inline constexpr std::string_view holder_type = "features/name-records";

/// A held file that loses its last name stays in .glusterfs/unlink, as an open file does, and a
/// LINK of self-heal restores it. The requests name it under keys::gfid_req. The sender keeps its
/// inode in the table.
inline constexpr std::uint32_t hold_ipc = 0x41484601, release_ipc = 0x41484602;
/// After a start: frees the unlinked files that have not been held again.
inline constexpr std::uint32_t purge_ipc = 0x41484603;

/// The names of the log files begin with this. They are in .glusterfs/unlink too, so a program that
/// serves the brick without keeping the log removes them.
inline constexpr std::string_view log_prefix = "name-records.";

}  // namespace ashlar::held_files
