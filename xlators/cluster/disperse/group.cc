// Validates the geometry of a disperse set, and chooses the bricks to read from.
#include "xlators/cluster/disperse/group.h"

#include "xlators/cluster/disperse/ec_xattrs.h"

namespace ashlar::disperse {

Result<Void> Group::configure(const Options& options) {
  const std::size_t redundancy = options.redundancy;
  if (redundancy == 0)
    return raise(Errno::inval,
                 "option redundancy is missing: set it to the number of bricks that "
                 "may be lost");
  if (size() < 3 || size() > children_max || 2 * redundancy >= size())
    return raise(
        Errno::inval,
        fmt::format("option redundancy is {} with {} subvolumes: a disperse group has 3 to "
                    "{}, of which less than half are redundant",
                    redundancy, size(), children_max));
  const std::size_t width = size() - redundancy;
  if (width > width_max)
    return raise(Errno::inval,
                 fmt::format("{} subvolumes with redundancy {} leave {} for data: {} is the most",
                             size(), redundancy, width, width_max));
  if (options_.redundancy != 0 && options_.redundancy != options.redundancy)
    return raise(Errno::inval, "option redundancy cannot change: files are written with it");
  if (options.quorum_count != 0 && (options.quorum_count < width || options.quorum_count > size()))
    return raise(Errno::inval, fmt::format("option quorum-count is {}: it must be 0, or from {} "
                                           "(bricks that data needs) to {}",
                                           options.quorum_count, width, size()));
  codec_ = Codec(width, options.cpu_extensions);
  options_ = options;
  return Void{};
}

std::string Group::config() const {
  constexpr std::uint64_t symbol_bits = 8;
  return encode(symbol_bits << 40 | std::uint64_t{size()} << 32 |
                std::uint64_t{options_.redundancy} << 24 | chunk_bytes);
}

ChildSet Group::choose(ChildSet children, std::size_t wanted, const Gfid& gfid) {
  const std::size_t first = options_.read_policy == "round-robin" ? turn_++ : GfidHash()(gfid);
  ChildSet chosen;
  for (const ChildSet some : {children - unverified(), children & unverified()})
    for (std::size_t i = 0; i < size() && chosen.size() < wanted; ++i)
      if (const std::size_t child = (first + i) % size(); some.contains(child)) chosen.add(child);
  return chosen;
}

void Group::record_atomic_writers(ChildSet seen, const Sessions& sessions) {
  for (const std::size_t child : seen) {
    if (!(*this)[child].supports_compound) continue;
    atomic_writers_.add(child);
    writer_sessions_[child] = sessions[child];
  }
}

void Group::show_size(Iatt& stat, std::uint64_t size) const {
  stat.size = size;
  // Each brick's file system adds a few blocks of its own for xattrs and extent maps. They are left
  // out, so that the number does not depend on the brick that answers. More comes from fallocate.
  constexpr std::uint64_t block_bytes = 512, page_bytes = 4096, own_blocks_max = 32;
  const std::uint64_t pages = (fragment_bytes(size) + page_bytes - 1) / page_bytes;
  const std::uint64_t data_blocks = pages * (page_bytes / block_bytes);
  if (stat.blocks <= data_blocks + own_blocks_max) stat.blocks = std::min(stat.blocks, data_blocks);
  stat.blocks *= codec_.width();
}

Error Group::relevant_error(Error error, ChildSet lacking) const {
  if (!is_gone(error) || !is_enough(all() - lacking)) return error;
  Error undecided =
      raise(Errno::notconn, "too few bricks that have the object can be reached").error();
  undecided.xdata.set_int(disperse_keys::undecided_key, 1);
  return undecided;
}

bool Group::is_being_removed(ChildSet lacking, ChildSet having,
                             const std::vector<EcXattrs>& xattrs) const {
  if ((lacking - unverified()).empty()) return false;
  for (const std::size_t child : having - unverified())
    if (xattrs[child].dirty.data == 0 && xattrs[child].size > 0) return true;
  return false;
}

}  // namespace ashlar::disperse
