// Moves data in blocks, within the gateway's memory budget.
#pragma once

#include <functional>

#include "xlators/protocol/s3/digest/content_digests.h"
#include "xlators/protocol/s3/http/memory_budget.h"
#include "xlators/protocol/s3/http/source.h"
#include "xlators/protocol/s3/model/metadata.h"
#include "xlators/protocol/s3/store/files.h"

namespace ashlar::s3 {

/// The limit for a single PUT and for a part.
inline constexpr std::uint64_t upload_bytes_max = std::uint64_t{5} << 30;
std::unexpected<Error> upload_too_large();

struct Block {
  Payload data;  ///< Empty at the end.
  MemoryBudget::Reservation reservation;
};

/// Returns the next block. Suspends.
using BlockReader = std::function<Result<Block>()>;
/// Writes data at an offset from the beginning of the transfer. Suspends.
using BlockWriter = std::function<Result<Void>(std::uint64_t offset, const Payload& data)>;

/// expected_bytes  saves memory for a short stream · bytes_max  more gives EntityTooLarge
BlockReader stream_blocks(const MemoryBudget& budget, Source& source,
                          std::optional<std::uint64_t> expected_bytes, std::uint64_t bytes_max);
/// Reads the first block of the range. Suspends. errors  stale: the file ends within the block
Result<Block> read_block(const MemoryBudget& budget, const Files& files, const FdPtr& fd,
                         ByteRange range);
/// The reader fails as read_block does.
BlockReader file_blocks(const MemoryBudget& budget, const Files& files, const FdPtr& fd,
                        ByteRange range);
BlockWriter file_writer(const Files& files, const FdPtr& fd, std::uint64_t start = 0);

/// Hashes and writes each block while the next ones are read. It holds at most four blocks.
/// Suspends. hasher  may be null
Result<Void> transfer(const BlockReader& read, ContentHasher* hasher, const BlockWriter& write);

}  // namespace ashlar::s3
