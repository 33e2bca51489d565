// How a brick reports that a failed write-back has damaged its copy of a file, and how heal ends
// that state. See docs/internals/write-back-errors.md.
#pragma once

#include <cstdint>
#include <string>

#include "core/xlator.h"

namespace ashlar::lost_writes {

/// Identifies one failed write-back on one brick. 0 means none.
using LossId = std::uint64_t;

/// While a copy is damaged, its brick sets this key to the LossId in the replies to READ, SEEK,
/// RCHECKSUM, STAT, FSTAT and FSYNC, and in the entries of READDIRP. A LOOKUP must ask for it.
inline constexpr KeyName loss_key{"ashlar.lost-writes"};
/// In an FSYNC: heal has rewritten the copy from intact ones. The value lists the losses that heal
/// knew of when it began. The request fails if the copy has had another loss since.
inline constexpr KeyName repaired_key{"ashlar.lost-writes.repaired"};
/// In an FSYNC: no intact copy is left, so the loss is final and this copy is the file from now on.
inline constexpr KeyName accepted_key{"ashlar.lost-writes.accepted"};
/// In an error of FSYNC: the loss is final, so the success of other bricks must not hide it.
inline constexpr KeyName final_key{"ashlar.lost-writes.final"};
/// In an FSYNC: a number that the client keeps until it gets an error that has this key. While the
/// number stays the same, the brick repeats its last error, because the reply was lost.
inline constexpr KeyName receipt_key{"ashlar.lost-writes.receipt"};
/// In the error of a query: this brick has lost the writes, but no client has used its copy in
/// place of an intact one.
inline constexpr KeyName local_key{"ashlar.lost-writes.local"};

/// Asks a subvolume whether it has lost unsynced writes of this client to a file that has migrated
/// away. An FSYNC cannot ask that, because the file is gone. The request fails with EIO, once, if
/// writes may be lost. Any other error means that the subvolume cannot tell.
inline constexpr std::uint32_t query_ipc = 0x414c5701;
/// Tells a brick that its loss is final. The copy stays damaged.
inline constexpr std::uint32_t make_final_ipc = 0x414c5702;
/// The gfid, in all requests.
inline constexpr KeyName file_key{"ashlar.lost-writes.file"};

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
