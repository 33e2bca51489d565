// BlockReader: computes the checksums of blocks from a file that may not be open for reading.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>
#include <cstdint>
#include <optional>
#include <span>

#include "protocol/block_checksums.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// One thread at a time. Everything blocks.
class BlockReader {
 public:
  /// `node` must outlive this object.
  explicit BlockReader(const Node& node) : node_(node) {}

  /// As read_fully(). The buffer and the offset must suit O_DIRECT.
  ssize_t read(std::span<std::byte> buffer, std::uint64_t offset) {
    const ssize_t got = read_fully(fd(), buffer.data(), buffer.size(), offset);
    if (got != -EBADF) return got;
    return reopen() ? read_fully(fd(), buffer.data(), buffer.size(), offset) : -errno;
  }

  /// Returns nothing if the block cannot be read; errno has the cause.
  std::optional<std::uint32_t> sum_of(std::uint64_t block) {
    const std::optional<std::uint32_t> sum = block_checksums::of_block(fd(), block);
    if (sum || errno != EBADF) return sum;
    return reopen() ? block_checksums::of_block(fd(), block) : std::nullopt;
  }

 private:
  int fd() const { return reader_ ? reader_.get() : node_.fd(); }
  /// The file is open only for writing, or not at all.
  bool reopen() {
    constexpr int flags = O_RDONLY | O_CLOEXEC | O_NOATIME;
    reader_ = Descriptor(node_.is_open()
                             ? ::open(fmt::format("/proc/self/fd/{}", node_.fd()).c_str(), flags)
                             : ::openat(node_.dirfd(), node_.name(), flags | O_NOFOLLOW));
    return static_cast<bool>(reader_);
  }

  const Node& node_;
  Descriptor reader_;
};

}  // namespace ashlar::posix
