// Answers glusterfs.locations for a sharded file, by joining the answers for its blocks.
#include "protocol/cluster/locations.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

/// Returns the lines of one block from `offset` in the file on. Their offsets refer to the block.
/// Suspends.
Result<std::string> locations_of_block(Xlator& shard, Store& store, const Call& caller,
                                       const File& file, std::uint64_t block,
                                       std::uint64_t offset) {
  const std::uint64_t start = block * file.block_size();
  const std::string name = locations::question_from(std::max(offset, start) - start);
  Fgetxattr ask{.fd = file.fd, .name_ = name};
  std::optional<DictReply> reply;
  if (block == 0) {
    Call call = caller;
    TRY(reply, shard.next(call, ask));
  } else {
    TRY(reply, store.send(caller, file.gfid(), block, ask));
  }
  return std::string(reply ? reply->dict.get_text(name).value_or("") : "");
}

/// Adds the lines of a block. An interrupted write or truncation can leave data beyond the file's
/// size, which is left out.
Result<Void> add_block_lines(locations::Lines& lines, std::string_view text, std::uint64_t start,
                             std::uint64_t size) {
  while (!text.empty() && !lines.is_full()) {
    std::optional<locations::Line> line = locations::take_line(text);
    if (!line) return fail(Errno::io, "shard", "the locations of a block are malformed");
    line->offset += start;
    if (line->offset >= size) break;
    line->bytes = std::min(line->bytes, size - line->offset);
    lines.add(*line);
  }
  return Void{};
}

}  // namespace

/// cost  1 round trip, and about 5 for every 16 blocks
Result<DictReply> Shard::list_locations(const Call& call, const File& file,
                                        std::string_view wanted) {
  TRY(const std::uint64_t offset, locations::offset_in(wanted, name()));
  TRY_VOID(sizes_.refresh(call, file));
  const std::uint64_t size = file.state->stat.size, block_size = file.block_size();
  locations::Lines lines;
  if (offset >= size) return std::move(lines).reply(wanted);
  TRY(const std::vector<std::uint64_t> blocks,
      store_.candidates(call, file.gfid(), offset / block_size, last_block(size, block_size)));
  constexpr std::size_t at_once = 16;
  for (std::size_t done = 0; done < blocks.size() && !lines.is_full(); done += at_once) {
    const auto batch = std::span(blocks).subspan(done, std::min(at_once, blocks.size() - done));
    const auto texts = parallel(batch, [&](std::uint64_t block) {
      return locations_of_block(*this, store_, call, file, block, offset);
    });
    for (std::size_t i = 0; i < batch.size() && !lines.is_full(); ++i) {
      if (!texts[i]) return std::unexpected(texts[i].error());
      TRY_VOID(add_block_lines(lines, *texts[i], batch[i] * block_size, size));
    }
  }
  return std::move(lines).reply(wanted);
}

}  // namespace ashlar::shard
