// copy_file_range. The range is split at the block boundaries of both files, and each new shard is
// created on the subvolume of its source (docs/internals/clones.md).
#include <algorithm>

#include "protocol/cluster/clones.h"
#include "xlators/features/shard/allocation.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

/// The number of parts that one request copies in parallel.
constexpr std::size_t copied_parts_max = 16;
/// The size of the reads and writes for a part that the bricks cannot copy.
constexpr std::uint64_t rewritten_bytes_max = 1 << 20;

Part first_bytes(Part part, std::uint64_t size) {
  part.size = std::min(part.size, size);
  return part;
}

void drop_first_bytes(Part& part, std::uint64_t size) {
  part.offset += size;
  part.start += size;
  part.size -= size;
}

}  // namespace

/// One request to copy into a sharded file. Its caller holds the destination's size lock.
class Shard::RangeCopy {
 public:
  RangeCopy(Shard& owner, const Call& call, const File& from, const File& to,
            const SizeKeeper::Hold& held, ChangedShards& changed, std::uint64_t source_size)
      : owner_(owner),
        call_(call),
        from_(from),
        to_(to),
        held_(held),
        changed_(changed),
        source_size_(source_size),
        counts_spare_(has_reserved_space(to.state->stat)) {}

  /// Returns the growth of the destination's allocation, in units of 512 bytes. Suspends.
  Result<std::int64_t> run(const CopyFileRange& op) {
    const std::vector<Pair> pairs = pairs_of(op);
    for (std::span rest(pairs); !rest.empty();) {
      // Block 0 goes alone, because it may migrate, and the other parts need its attributes.
      const std::size_t count = rest.front().to.block == 0 ? 1 : copied_parts_max;
      const std::span batch = rest.first(std::min(count, rest.size()));
      for (const Result<Void>& done : parallel(batch, [&](Pair pair) { return copy(pair); }))
        TRY_VOID(done);
      rest = rest.subspan(batch.size());
    }
    return blocks_;
  }

 private:
  /// Bytes that lie within one block of each file.
  struct Pair {
    Part from, to;
    void advance(std::uint64_t size) {
      drop_first_bytes(from, size);
      drop_first_bytes(to, size);
    }
  };

  std::vector<Pair> pairs_of(const CopyFileRange& op) const {
    // A file that is not sharded is all in its block 0.
    const std::uint64_t source_block_size = from_.state ? from_.block_size() : INT64_MAX;
    std::vector<Pair> pairs;
    for (Part from : split(op.off_in, op.size, source_block_size))
      for (const Part& to :
           split(op.off_out + (from.start - op.off_in), from.size, to_.block_size())) {
        pairs.push_back({first_bytes(from, to.size), to});
        drop_first_bytes(from, to.size);
      }
    return pairs;
  }

  /// Other parts may have changed the file already, so this cannot leave a part to the caller.
  Result<Void> copy(Pair& pair) {
    const Result<Void> cloned = copy_on_bricks(pair);
    if (!cloned && cloned.error() != Errno::xdev && !is_gone(cloned.error())) return cloned;
    if (!cloned) TRY_VOID(copy_through_client(pair));
    return pair.to.size == 0 ? Void{} : clear(pair.to);
  }

  /// Advances `pair` up to the end of the source's shard.
  Result<Void> copy_on_bricks(Pair& pair) {
    TRY(const FdPtr from, source_fd(pair.from.block));
    if (!from) return Void{};
    TRY(const FdPtr to, destination_fd(pair.to.block, from->gfid()));
    while (pair.to.size > 0) {
      Call call = pair.to.block == 0 ? call_ : as_root(call_);
      CopyFileRange op{.from = from,
                       .to = to,
                       .off_in = pair.from.offset,
                       .off_out = pair.to.offset,
                       .size = static_cast<std::uint32_t>(pair.to.size)};
      op.xdata.set_uint(keys::write_update_atomic, 1);
      op.xdata.set_uint(clones::file_size_key, source_size_);
      TRY(const CopyFileRange::Reply reply, owner_.next(call, op));
      if (reply.copied == 0) break;
      if (pair.to.block > 0) changed_.add(to->inode(), pair.to.block);
      blocks_ += blocks_gained(reply, counts_spare_);
      pair.advance(std::min<std::uint64_t>(reply.copied, pair.to.size));
    }
    return Void{};
  }

  /// Returns null if the block is a hole.
  Result<FdPtr> source_fd(std::uint64_t block) {
    if (block == 0) return from_.fd;
    TRY(const InodePtr shard, owner_.store_.find(call_, from_.gfid(), block));
    return shard ? Fd::anonymous(shard, O_RDWR) : FdPtr();
  }

  Result<FdPtr> destination_fd(std::uint64_t block, const Gfid& source) {
    if (block == 0) return to_.fd;
    TRY(InodePtr shard, owner_.store_.find(call_, to_.gfid(), block));
    if (!shard) {
      TRY(const std::uint32_t mode, owner_.admit_shard(call_, to_, block, &held_));
      Dict place;
      place.set_gfid(clones::beside_key, source);
      TRY(shard, owner_.store_.make(call_, to_.gfid(), block, mode, place));
    }
    return Fd::anonymous(shard, O_RDWR);
  }

  /// As copy_on_bricks, with reads and writes.
  Result<Void> copy_through_client(Pair& pair) {
    while (pair.to.size > 0) {
      Write write{.fd = to_.fd};
      TRY(write.data,
          owner_.read_segment(call_, from_, {}, first_bytes(pair.from, rewritten_bytes_max)));
      if (write.data.empty()) break;
      TRY(const Write::Reply reply,
          owner_.write_part(call_, to_, write, first_bytes(pair.to, write.data.size()),
                            pair.to.start, &held_, changed_));
      if (reply.written == 0) return fail(Errno::io, owner_.name(), "a brick has written nothing");
      blocks_ += blocks_gained(reply, counts_spare_);
      pair.advance(std::min<std::uint64_t>(reply.written, pair.to.size));
    }
    return Void{};
  }

  /// Copies a hole. This also applies beyond the end of the file, where a failed write may have
  /// left data. A missing shard is not created.
  Result<Void> clear(const Part& part) {
    TRY(const std::optional<PrePostReply> reply,
        owner_.change_part(call_, to_, Discard{}, part, held_, changed_));
    if (reply) blocks_ += blocks_gained(*reply, counts_spare_);
    return Void{};
  }

  Shard& owner_;
  const Call& call_;
  const File &from_, &to_;
  const SizeKeeper::Hold& held_;
  ChangedShards& changed_;
  const std::uint64_t source_size_;
  const bool counts_spare_;
  std::int64_t blocks_ = 0;
};

/// errors  xdev: only the source is sharded, or no subvolume can share extents · as a write
/// cost    4 round trips, and for 16 blocks those of their creation and their copy
Result<CopyFileRange::Reply> Shard::handle(Call& call, CopyFileRange& op) {
  TRY_VOID(clones::check_request(op, name()));
  TRY(const File from, file_of(call, op.from));
  TRY(const File to, file_of(call, op.to));
  if (!from.state && !to.state) return next(call, op);
  if (!to.state || clones::ask(*children().front(), call) != clones::Support::shares)
    return raise(Errno::xdev);
  TRY_VOID(admit_read(call, op.from, op.off_in + op.size));
  Result<CopyFileRange::Reply> reply = copy_range(call, op, from, to);
  if (!reply) after_failed_change(call, op.to);
  return reply;
}

/// The source is not locked. As with reads, a copy may see part of a concurrent change.
Result<CopyFileRange::Reply> Shard::copy_range(Call& call, CopyFileRange op, const File& from,
                                               const File& to) {
  Fstat look{.fd = from.fd};
  if (from.state) TRY_VOID(sizes_.refresh(call, from));
  TRY(const StatReply source, from.state ? StatReply{.stat = from.state->stat} : next(call, look));
  const std::uint64_t source_size = source.stat.size;
  op.size = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(op.size, source_size - std::min(source_size, op.off_in)));
  FileState& state = *to.state;
  // The copy skips the holes of its source.
  const std::uint64_t gap_end = op.size > 0 ? op.off_out + op.size : 0;
  TRY_VOID(clear_tail_before(call, to, gap_end));
  const auto copy = [&](const SizeKeeper::Hold& held) -> Result<CopyFileRange::Reply> {
    TRY_VOID(sizes_.ensure_size_known(call, to));
    const Iatt before = state.stat;
    if (op.size > 0) {
      const std::uint64_t end = op.off_out + op.size;
      TRY_VOID(check_quota(call, to, op.off_out, end));
      TRY_VOID(sizes_.reach(call, to, last_block(end, to.block_size())));
      TRY_VOID(cover_growth(call, to, end));
      ChangedShards changed(state);
      const Call guarded = held.guard_if_locked(call, to);
      TRY(const std::int64_t blocks,
          RangeCopy(*this, guarded, from, to, held, changed, source_size).run(op));
      if (end > before.size || blocks != 0) TRY_VOID(sizes_.count(call, to, end, blocks, &held));
      TRY_VOID(sizes_.confirm(call, to, end, &held));
      TRY_VOID(cover_growth(call, to, end));
      record_write_time(call, to);
      changed.acknowledge(end);
    }
    return CopyFileRange::Reply{
        .copied = op.size, .stat = source.stat, .prestat = before, .poststat = state.stat};
  };
  return with_clear_tail(call, to, gap_end, copy);
}

}  // namespace ashlar::shard
