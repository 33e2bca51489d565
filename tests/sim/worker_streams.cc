// Streams: several writes that extend a file are in flight while the application reads it.
#include <algorithm>

#include "tests/sim/stream.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {

void Worker::stream(const Opened& file) {
  if (draw(2) == 0 &&
      !note_truncation(session_->send(Ftruncate{.fd = file.fd()}), file.gfid, 0, file.what))
    return;
  const std::size_t old_blocks = blocks_at_most(file.gfid);
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  bool is_writing = true;
  Nursery reader;
  // A disk that fails can lose any block.
  if (!cluster_.shape().has_disk_faults())
    reader.spawn([&] {
      while (is_writing && has_no_new_hole(file, old_blocks)) {
      }
    });
  const Result<Void> outcome =
      Stream(*session_, cluster_.lane(), block_bytes()).write(file.fd(), number);
  is_writing = false;
  reader.join();
  // Old blocks are overwritten in any order, but the file grows only without a hole.
  for (std::size_t block = 0; !outcome && block < Object::blocks_max; ++block)
    domain_->unknown(steps::write(file.gfid, std::min(block, old_blocks), block + 1, number));
  note(outcome, file.gfid, steps::write(file.gfid, 0, Object::blocks_max, number),
       fmt::format("stream {} with {}", file.what, number));
}

/// The greatest length that the file may have.
std::size_t Worker::blocks_at_most(const Gfid& gfid) const {
  std::size_t blocks = 0;
  const auto is_longer = [&](const State& state) {
    const auto found = state.objects.find(gfid);
    return found != state.objects.end() && found->second.blocks > blocks;
  };
  while (domain_->may(is_longer)) ++blocks;
  return blocks;
}

/// Reads the file once. Returns false if that fails, or if a block after the first `old_blocks` is
/// a hole.
bool Worker::has_no_new_hole(const Opened& file, std::size_t old_blocks) {
  this_fiber::sleep_for(std::chrono::microseconds(50));
  const Result<std::string> bytes = session_->read_bytes(file.fd());
  if (!bytes) return false;
  for (std::size_t at = old_blocks * block_bytes(); at < bytes->size(); at += block_bytes()) {
    if (bytes->substr(at, block_bytes()).find_first_not_of('\0') != std::string::npos) continue;
    cluster_.trace().wrong("{} sees a hole in block {} of {}", user_, at / block_bytes(),
                           file.what);
    return false;
  }
  return true;
}

}  // namespace ashlar::sim
