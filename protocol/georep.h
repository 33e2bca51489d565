// The requests to the two translators of geo-replication: the worker on the primary and the
// receiver on the secondary (docs/internals/geo-replication.md).
#pragma once

#include <cstdint>

#include "core/keys.h"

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

namespace keys {
/// In a probe or begin: the id of the primary volume, and 1 if that volume is sharded.
inline constexpr KeyName primary{"ashlar.georep.primary"};
inline constexpr KeyName sharded{"ashlar.georep.sharded"};
/// In the reply: the id of the secondary volume, or a sentence that says why it refuses.
inline constexpr KeyName secondary{"ashlar.georep.secondary"};
inline constexpr KeyName refusal{"ashlar.georep.refusal"};
/// In the reply: the hosts that run receivers of the secondary, separated by commas.
inline constexpr KeyName hosts{"ashlar.georep.hosts"};
/// In a save and in the reply to a begin: bytes that only the worker interprets.
inline constexpr KeyName progress{"ashlar.georep.progress"};
/// In a MKNOD: the directory and the name to which the worker is going to move the file. Distribute
/// stores the file on the subvolume of that name, so that the rename leaves no linkto file.
inline constexpr KeyName future_parent{"ashlar.georep.future-parent"};
inline constexpr KeyName future_name{"ashlar.georep.future-name"};
/// In the reply to an RCHECKSUM: one digest for each chunk.
inline constexpr KeyName digests{"ashlar.georep.digests"};
/// In an RCHECKSUM, with the value 1: a write may have been interrupted, and have reached only the
/// replica that serves the read. The receiver writes the data back, so that all replicas have it.
inline constexpr KeyName rewrite{"ashlar.georep.rewrite"};
/// In the reply to a salvage: the path of a directory, and how many objects were moved there that
/// had lost their names, or that were still incomplete.
inline constexpr KeyName lost_and_found{"ashlar.georep.lost-and-found"};
inline constexpr KeyName salvaged{"ashlar.georep.salvaged"};
inline constexpr KeyName incomplete{"ashlar.georep.incomplete"};
/// In the same reply: the name of a list in that directory, and how many files it names that were
/// being changed in place, or that the worker had skipped.
inline constexpr KeyName list{"ashlar.georep.list"};
inline constexpr KeyName changing{"ashlar.georep.changing"};
inline constexpr KeyName skipped{"ashlar.georep.skipped"};
}  // namespace keys

}  // namespace ashlar::georep
