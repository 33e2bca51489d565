// How a brick reports that a failed write-back has damaged its copy of a file, and how heal ends
// that state. See docs/internals/write-back-errors.md.
#pragma once

#include <cstdint>
#include <string>

#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::lost_writes {

/// Identifies one failed write-back on one brick. 0 means none.
using LossId = std::uint64_t;

/// Asks a subvolume whether it has lost unsynced writes of this client to a file that has migrated
/// away. An FSYNC cannot ask that, because the file is gone. The request fails with EIO, once, if
/// writes may be lost. Any other error means that the subvolume cannot tell.
inline constexpr std::uint32_t query_ipc = 0x414c5701;
/// Tells a brick that its loss is final. The copy stays damaged.
inline constexpr std::uint32_t make_final_ipc = 0x414c5702;

inline Ipc request(std::uint32_t code, const Gfid& file) {
  Ipc op{.op = code};
  op.xdata.set_gfid(file_key, file);
  return op;
}
inline Ipc query(const Gfid& file) { return request(query_ipc, file); }
inline Ipc make_final(const Gfid& file) { return request(make_final_ipc, file); }
inline bool is_query(const Ipc& op) { return op.op == query_ipc; }
inline Gfid file_in(const Ipc& op) { return op.xdata.get_gfid(file_key).value_or(Gfid::null()); }
inline bool is_loss(const Result<Ipc::Reply>& reply) {
  return !reply && reply.error() == Errno::io;
}

inline LossId loss_in(const Dict& xdata) {
  return static_cast<LossId>(xdata.get_int(loss_key).value_or(0));
}
/// One item of the value of `repaired_key`.
inline std::string list_item(LossId loss) { return "<" + std::to_string(loss) + ">"; }

}  // namespace ashlar::lost_writes
