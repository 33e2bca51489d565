// Short-circuit reads: reading a brick's file directly.
#include "xlators/protocol/client/local_reader.h"

#include <sys/stat.h>
#include <unistd.h>

#include "core/storage/file_read.h"
#include "protocol/block_checksums.h"
#include "protocol/local/file_revocation.h"

namespace ashlar::client {
namespace {

constexpr std::size_t read_bytes_max = 64 * 1024 * 1024;

off_t length_of(int descriptor) {
  struct stat st{};
  return ::fstat(descriptor, &st) == 0 ? st.st_size : -1;
}

}  // namespace

LocalReader::LocalReader(int descriptor, int sums_descriptor, bool is_direct, Pace& pace,
                         Nanos good_until)
    : descriptor_(descriptor),
      sums_descriptor_(sums_descriptor),
      checked_length_(sums_descriptor < 0 ? -1 : length_of(descriptor)),
      is_direct_(is_direct),
      pace_(pace),
      good_until_(good_until) {}

LocalReader::~LocalReader() {
  ::close(descriptor_);
  if (sums_descriptor_ >= 0) ::close(sums_descriptor_);
}

/// Only the brick can tell damage from a write that is in progress. Blocks.
bool LocalReader::is_intact(std::span<const std::byte> data, const Read& op) const {
  if (sums_descriptor_ < 0) return true;
  const auto blocks = bitrot::Blocks::of_bytes(op.offset, data.size());
  block_checksums::Sums sums(blocks.count());
  const bool is_at_end = data.size() < std::min<std::size_t>(op.size, read_bytes_max);
  return block_checksums::read_sums(sums_descriptor_, blocks.first, sums) &&
         block_checksums::mismatches(descriptor_, data, op.offset, is_at_end, sums).empty();
}

std::optional<Read::Reply> LocalReader::read(const Read& op, Priority priority, bool may_wait) {
  if (sums_descriptor_ >= 0 && op.offset / bitrot::block_bytes < block_checksums::blocks_in_xattr)
    return {};
  const std::size_t size = std::min<std::size_t>(op.size, read_bytes_max);
  const bool is_brief = size <= brief_bytes_max, tries_cache = is_brief && !is_direct_;
  if (!may_wait && (!tries_cache || sums_descriptor_ >= 0)) return {};
  IoBuf buffer = IoBuf::allocate(size);
  std::size_t done = 0;
  // The mode is checked after the read: distribute sets the sticky bit on a migrating file before
  // it removes the data.
  struct stat st{};
  const auto look = [&] { return ::fstat(descriptor_, &st) == 0; };
  bool is_verified = false;
  const auto read_cached_part = [&] {
    const ssize_t got = read_cached(descriptor_, buffer.data(), size, op.offset);
    if (got < 0 || !look()) return false;
    done = static_cast<std::size_t>(got);
    if (done < size && op.offset + done < static_cast<std::uint64_t>(st.st_size)) return false;
    is_verified = is_intact(buffer.bytes().first(done), op);
    return true;
  };
  const auto read_rest = [&] {
    const ssize_t got =
        read_fully(descriptor_, buffer.data() + done, size - done, op.offset + done);
    if (got < 0 || !look()) return false;
    done += static_cast<std::size_t>(got);
    is_verified = is_intact(buffer.bytes().first(done), op);
    return true;
  };
  const bool is_cached = tries_cache && offload_brief(read_cached_part);
  if (!is_cached && !may_wait) return {};
  const bool has_all = is_cached || (is_brief ? offload_paced(pace_, read_rest, priority)
                                              : offload(read_rest, priority));
  // Only the brick knows whether a new length is right.
  const bool is_resized = sums_descriptor_ >= 0 && st.st_size != checked_length_;
  if (!has_all || is_resized || (st.st_mode & S_ISVTX) != 0 ||
      local_file_revocation::is_revoked(descriptor_)) {
    expire();
    return {};
  }
  if (!is_verified) return {};
  return Read::Reply{
      .data = Payload(buffer.slice(0, done)),
      .at_end = done < size || op.offset + done >= static_cast<std::uint64_t>(st.st_size)};
}

}  // namespace ashlar::client
