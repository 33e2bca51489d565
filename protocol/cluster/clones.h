// COPY_FILE_RANGE across the translators of a client (docs/internals/clones.md).
//
// A translator that cannot copy a range on the bricks fails with EXDEV, and its caller then reads
// and writes the range.
#pragma once

#include <fcntl.h>

#include <algorithm>
#include <cstdint>

#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::clones {

/// Asks what the bricks can do at this moment. The request may have the gfid of the source in
/// `source_key`, and the reply has a Support in `support_key`.
inline constexpr std::uint32_t support_ipc = 0x41534301;

/// File systems share whole blocks, which usually have this size.
inline constexpr std::uint64_t block_bytes = 4096;
/// The limit of a request whose data the bricks must copy while the files are locked.
inline constexpr std::uint32_t copied_bytes_max = 16 << 20;

/// In ascending order. A set of bricks has the support of its weakest member.
enum class Support : std::uint8_t {
  none,    ///< The client must read and write the data.
  copies,  ///< The bricks can copy a range, which may take time and space.
  shares,  ///< The bricks can share extents.
};

inline bool is_query(const Ipc& op) { return op.op == support_ipc; }

inline std::uint64_t block_bytes_in(const Dict& xdata) {
  return static_cast<std::uint64_t>(std::clamp<std::int64_t>(xdata.get_int(block_key).value_or(0),
                                                             block_bytes, copied_bytes_max));
}

inline Ipc::Reply answer(Support support, std::uint64_t block = block_bytes) {
  Ipc::Reply reply;
  if (block > block_bytes) reply.xdata.set_int(block_key, static_cast<std::int64_t>(block));
  reply.xdata.set_int(support_key, static_cast<std::int64_t>(support));
  return reply;
}

/// An error counts as `none`: the reads and writes that follow report it if it matters.
inline Support support_in(const Result<Ipc::Reply>& reply) {
  const std::int64_t value = reply ? reply->xdata.get_int(support_key).value_or(0) : 0;
  return static_cast<Support>(std::clamp<std::int64_t>(value, 0, 2));
}

/// Asks a translator what its bricks can do. Suspends.
/// cost  1 round trip
inline Result<Ipc::Reply> query(Xlator& bricks, Call call, const Gfid& source = Gfid::null()) {
  Ipc op{.op = support_ipc};
  if (!source.is_null()) op.xdata.set_gfid(source_key, source);
  return bricks.fop(call, op);
}

inline Support ask(Xlator& bricks, const Call& call, const Gfid& source = Gfid::null()) {
  return support_in(query(bricks, call, source));
}

/// Whether the file may be a linkto file or an end of a migration, which all have the sticky bit.
inline bool may_migrate(std::uint32_t mode) { return (mode & S_ISVTX) != 0; }

/// The checks that need no brick.
/// errors  badf, inval: as copy_file_range(2) · xdev: both ends are one file, or the destination is
///         open for synchronous writes
inline Result<Void> check_request(const CopyFileRange& op, const std::string& origin) {
  if (!op.from || !op.to) return fail(Errno::badf, origin);
  const std::int32_t flags = op.to->flags();
  if ((op.from->flags() & O_ACCMODE) == O_WRONLY || (flags & O_ACCMODE) == O_RDONLY ||
      (flags & O_APPEND) != 0)
    return fail(Errno::badf, origin);
  if (std::max(op.off_in, op.off_out) > static_cast<std::uint64_t>(INT64_MAX) - op.size)
    return fail(Errno::inval, origin);
  if (op.from->gfid() == op.to->gfid() || (flags & O_DSYNC) != 0) return fail(Errno::xdev, origin);
  return Void{};
}

inline bool expects_sharing(const CopyFileRange& op) { return op.xdata.get_int(shares_key) == 1; }

/// Shortens a request whose extents the bricks cannot share.
inline void expect_copying(CopyFileRange& op) {
  op.size = std::min(op.size, copied_bytes_max);
  op.xdata.set_int(shares_key, 0);
}

/// Prepares the request for the bricks below a translator, unless a translator above has done so.
/// Suspends.
/// errors  xdev: they cannot copy now · as check_request
/// cost    0 or 1 round trip
inline Result<Void> admit(Xlator& bricks, const Call& call, CopyFileRange& op) {
  TRY_VOID(check_request(op, bricks.name()));
  if (op.xdata.contains(shares_key)) return Void{};
  const Result<Ipc::Reply> reply = query(bricks, call, op.from->gfid());
  const Support support = support_in(reply);
  if (support == Support::none) return fail(Errno::xdev, bricks.name());
  op.xdata.set_int(shares_key, 1);
  const std::uint64_t block = block_bytes_in(reply->xdata);
  if (block > block_bytes) op.xdata.set_int(block_key, static_cast<std::int64_t>(block));
  if (support == Support::copies || op.off_in % block != 0 || op.off_out % block != 0)
    expect_copying(op);
  return Void{};
}

}  // namespace ashlar::clones
