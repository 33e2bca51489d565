#include "xlators/storage/posix/fragments/tail_checksum.h"

#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "protocol/encoding/big_endian.h"

namespace ashlar::posix::tail_checksum {
namespace {

constexpr std::size_t term_bytes = 512;

/// The odd factor makes the term depend on the position. A seed would slow the hash down.
std::uint32_t term_of(std::uint64_t offset, std::span<const std::byte> chunk) {
  static constexpr std::array<std::byte, term_bytes> zeros{};
  if (std::memcmp(chunk.data(), zeros.data(), chunk.size()) == 0) return 0;
  const std::uint64_t hash = XXH3_64bits(chunk.data(), chunk.size());
  return static_cast<std::uint32_t>(hash * (offset / term_bytes * 2 + 1) >> 32U);
}

}  // namespace

std::uint32_t of_state(std::uint64_t version, std::uint64_t size) {
  const std::string bytes = to_big_endian(version) + to_big_endian(size);
  return static_cast<std::uint32_t>(XXH3_64bits(bytes.data(), bytes.size()));
}

std::uint32_t of_bytes(std::uint64_t offset, std::span<const std::byte> bytes) {
  std::uint32_t sum = 0;
  for (std::size_t at = 0; at < bytes.size(); at += term_bytes)
    sum += term_of(offset + at, bytes.subspan(at, std::min(term_bytes, bytes.size() - at)));
  return sum;
}

/// A chunk that spans two buffers is copied.
std::uint32_t of_write(std::span<const write_ranges::Range> ranges, const Payload& data) {
  std::uint32_t sum = 0;
  std::uint64_t position = 0;
  for (const auto& [begin, size] : ranges) {
    const Payload own = data.slice(position, size);
    position += size;
    std::uint64_t offset = begin;
    std::vector<std::byte> partial;
    for (const IoBuf& buffer : own.buffers()) {
      std::span<const std::byte> rest = buffer.bytes();
      if (!partial.empty()) {
        const std::size_t taken = std::min(term_bytes - partial.size(), rest.size());
        partial.append_range(rest.first(taken));
        rest = rest.subspan(taken);
        if (partial.size() < term_bytes) continue;
        sum += term_of(offset, partial);
        offset += term_bytes;
      }
      const std::size_t whole = rest.size() / term_bytes * term_bytes;
      sum += of_bytes(offset, rest.first(whole));
      offset += whole;
      partial.assign_range(rest.subspan(whole));
    }
    sum += of_bytes(offset, partial);
  }
  return sum;
}

Result<std::uint32_t> of_file(int fd, std::uint64_t begin, std::uint64_t end,
                              std::uint64_t bytes_max) {
  constexpr std::uint64_t step_bytes = 1 << 20;
  std::vector<std::byte> buffer(std::min(step_bytes, end - std::min(begin, end)));
  std::uint32_t sum = 0;
  for (std::uint64_t at = begin; at < end;) {
    const off_t data = ::lseek(fd, static_cast<off_t>(at), SEEK_DATA);
    if (data < 0 && errno == ENXIO) break;
    if (data < 0) return fail(last_errno());
    at = std::max(at, static_cast<std::uint64_t>(data) / term_bytes * term_bytes);
    if (at >= end) break;
    const std::size_t wanted = std::min(step_bytes, end - at);
    if (wanted > bytes_max) return fail(Errno::fbig);
    bytes_max -= wanted;
    const ssize_t got = ::pread(fd, buffer.data(), wanted, static_cast<off_t>(at));
    if (got < 0) return fail(last_errno());
    sum += of_bytes(at, std::span(buffer).first(static_cast<std::size_t>(got)));
    if (std::cmp_less(got, wanted)) break;
    at += wanted;
  }
  return sum;
}

}  // namespace ashlar::posix::tail_checksum
