// SEEK_DATA and SEEK_HOLE: each child searches its own chunks, and the lowest offset wins.
#include <algorithm>

#include "xlators/cluster/stripe/stripe.h"

namespace ashlar::stripe {

/// Returns the first file offset on this child that has the data or hole that `op` seeks, or
/// `size`. A piece that is not coalesced has a hole for every chunk of the other children. After 32
/// attempts the rest counts as data, as lseek(2) permits.
/// Suspends; cost 1 round trip, or up to 32 if the file is not coalesced
Result<std::uint64_t> Stripe::seek_on(std::size_t child, Call call, const Seek& op,
                                      const Layout& layout, std::uint64_t size) {
  constexpr int looks_max = 32;
  const bool wants_data = op.what == SeekWhat::data;
  std::uint64_t offset = layout.next_on(child, op.offset);
  for (int looks = 0; offset < size && looks < looks_max; ++looks) {
    Seek piece = op;
    piece.offset = layout.offset_in_piece(offset);
    const Result<Seek::Reply> found = group_.wind(child, call, std::move(piece));
    if (!found && found.error() != Errno::nxio) return std::unexpected(found.error());
    if (!found) return wants_data ? size : offset;  // past a piece's end is a hole
    const std::uint64_t there = layout.offset_of(child, found->offset);
    offset = layout.next_on(child, there);
    if (offset == there) return std::min(offset, size);
  }
  return wants_data ? std::min(offset, size) : size;
}

/// errors  nxio: the offset is past the end of the file, or no data follows
/// cost    2 round trips; see settled_size and seek_on
Result<Seek::Reply> Stripe::fop(Call& call, Seek& op) {
  if (!op.fd) return raise(Errno::badf);
  TRY(FileState* const state, state_of(call, op.fd->inode()));
  if (!state) return group_.wind(0, call, op);
  const Layout layout = state->layout;
  Fstat ask{.fd = op.fd};
  TRY(const Fstat::Reply now, fop(call, ask));
  TRY(const std::uint64_t size, settled_size(call, op.fd, *state, now.stat));
  if (op.offset >= size) return raise(Errno::nxio);
  std::uint64_t first = size;
  for (const auto& found : parallel(group_.all(), [&](std::size_t child) {
         return seek_on(child, call, op, layout, size);
       })) {
    if (!found) return std::unexpected(found.error());
    first = std::min(first, *found);
  }
  if (op.what == SeekWhat::data && first == size) return raise(Errno::nxio);
  return Seek::Reply{.offset = first};
}

}  // namespace ashlar::stripe
