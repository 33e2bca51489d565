// Asks a subvolume whether it has lost unsynced writes of this client to a file that has migrated
// away (docs/internals/migration-recovery.md). An FSYNC cannot ask that, because the file is gone.
#pragma once

#include <cstdint>

#include "core/xlator.h"

namespace ashlar::lost_writes {

/// The request has the gfid in `file_key`. It fails with EIO, once, if writes may be lost. Any
/// other error means that the subvolume cannot tell.
inline constexpr std::uint32_t query_ipc = 0x414c5701;
inline constexpr KeyName file_key{"ashlar.lost-writes.file"};

inline Ipc query(const Gfid& file) {
  Ipc op{.op = query_ipc};
  op.xdata.set_gfid(file_key, file);
  return op;
}
inline bool is_query(const Ipc& op) { return op.op == query_ipc; }
inline Gfid file_in(const Ipc& op) { return op.xdata.get_gfid(file_key).value_or(Gfid::null()); }
inline bool is_loss(const Result<Ipc::Reply>& reply) {
  return !reply && reply.error() == Errno::io;
}

}  // namespace ashlar::lost_writes
