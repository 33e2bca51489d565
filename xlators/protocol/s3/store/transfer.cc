// Readers and writers of blocks, and the pipeline between them.
#include "xlators/protocol/s3/store/transfer.h"

#include <list>

#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {

std::unexpected<Error> upload_too_large() {
  return refuse(codes::entity_too_large,
                "The upload is larger than allowed. A single request may carry 5 GiB at most.");
}

BlockReader stream_blocks(const MemoryBudget& budget, Source& source,
                          std::optional<std::uint64_t> expected_bytes, std::uint64_t bytes_max) {
  return [budget, &source, expected_bytes, bytes_max,
          done = std::uint64_t{0}]() mutable -> Result<Block> {
    // After the last byte, one more read lets the source verify its end.
    const std::uint64_t left =
        expected_bytes ? *expected_bytes - std::min(done, *expected_bytes) : block_bytes;
    MemoryBudget::Reservation reservation =
        budget.reserve_block(std::clamp<std::uint64_t>(left, 1, block_bytes));
    const std::size_t room = reservation.amount();
    const IoBuf buffer = IoBuf::allocate(room);
    TRY(const std::size_t bytes, source.read_fully({reinterpret_cast<char*>(buffer.data()), room}));
    done += bytes;
    if (done > bytes_max) return upload_too_large();
    if (bytes < room) expected_bytes = done;
    return Block{Payload(buffer.slice(0, bytes)), std::move(reservation)};
  };
}

Result<Block> read_block(const MemoryBudget& budget, const Files& files, const FdPtr& fd,
                         ByteRange range) {
  if (range.bytes == 0) return Block{};
  MemoryBudget::Reservation reservation =
      budget.reserve_block(std::min<std::uint64_t>(range.bytes, block_bytes));
  TRY(Payload data, files.read(fd, range.offset, reservation.amount()));
  if (data.size() < reservation.amount())
    return fail(Errno::stale, "s3", "the file was truncated during a read");
  return Block{std::move(data), std::move(reservation)};
}

BlockReader file_blocks(const MemoryBudget& budget, const Files& files, const FdPtr& fd,
                        ByteRange range) {
  return [budget, files, fd, range]() mutable -> Result<Block> {
    TRY(Block block, read_block(budget, files, fd, range));
    range = {range.offset + block.data.size(), range.bytes - block.data.size()};
    return block;
  };
}

BlockWriter file_writer(const Files& files, const FdPtr& fd, std::uint64_t start) {
  return [files, fd, start](std::uint64_t offset, const Payload& data) {
    return files.write(fd, start + offset, data);
  };
}

Result<Void> transfer(const BlockReader& read, ContentHasher* hasher, const BlockWriter& write) {
  constexpr std::size_t blocks_max = 4;
  std::list<Block> queue;  // its first block is being written
  Result<Void> outcome = Void{};
  bool has_read_all = false;
  Condition changed;
  Nursery writer;
  writer.spawn([&] {
    for (std::uint64_t offset = 0;; queue.pop_front(), changed.notify_all()) {
      changed.wait_until([&] { return has_read_all || !queue.empty(); });
      if (queue.empty()) return;
      if (!outcome) continue;
      const Payload& data = queue.front().data;
      if (hasher != nullptr) hasher->add(data);
      if (Result<Void> written = write(offset, data); !written) outcome = std::move(written);
      offset += data.size();
    }
  });
  for (;;) {
    changed.wait_until([&] { return queue.size() < blocks_max; });
    if (this_fiber::stopping()) outcome = fail(Errno::canceled, "s3");
    if (!outcome) break;
    Result<Block> block = read();
    if (!block) outcome = std::unexpected(block.error());
    if (!block || block->data.empty()) break;
    queue.push_back(*std::move(block));
    changed.notify_all();
  }
  has_read_all = true;
  changed.notify_all();
  writer.join();
  return outcome;
}

}  // namespace ashlar::s3
