// The requests to the two translators of geo-replication: the worker on the primary and the
// receiver on the secondary (docs/internals/geo-replication.md).
#pragma once

#include <cstdint>

#include "protocol/keys.h"

namespace ashlar::georep {

/// IPC operations.
namespace ipc {
/// To the receiver: whether it would admit this primary. Changes nothing.
inline constexpr std::uint32_t probe = 0x41534701;
/// To the receiver: admits this connection in place of any other, and returns the progress.
inline constexpr std::uint32_t begin = 0x41534702;
/// To the receiver: stores the progress, if the request has it. Fails if the worker is dismissed.
inline constexpr std::uint32_t save = 0x41534703;
/// To the receiver, within its process: makes all receivers of the volume refuse their workers.
inline constexpr std::uint32_t promote = 0x41534704;
/// To the worker, within its process: returns its status, and renews its lease.
inline constexpr std::uint32_t status = 0x41534705;
/// To the receiver, within its process, after a promote: salvages what the worker has left.
inline constexpr std::uint32_t salvage = 0x41534706;
}  // namespace ipc

}  // namespace ashlar::georep
