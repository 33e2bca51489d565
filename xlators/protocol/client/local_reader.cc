#include "xlators/protocol/client/local_reader.h"

#include <sys/stat.h>
#include <unistd.h>

#include "core/file_read.h"

namespace ashlar::client {
namespace {

constexpr std::size_t read_bytes_max = 64 * 1024 * 1024;

}  // namespace

LocalReader::LocalReader(int descriptor, bool is_direct, Pace& pace, Nanos good_until)
    : descriptor_(descriptor), is_direct_(is_direct), pace_(pace), good_until_(good_until) {}

LocalReader::~LocalReader() { ::close(descriptor_); }

std::optional<Read::Reply> LocalReader::read(const Read& op, Priority priority) {
  const std::size_t size = std::min<std::size_t>(op.size, read_bytes_max);
  IoBuf buffer = IoBuf::allocate(size);
  std::size_t done = 0;
  // After the data: distribute marks a file that moves before it takes its data away.
  struct stat st{};
  const auto look = [&] { return ::fstat(descriptor_, &st) == 0; };
  const auto read_cached_part = [&] {
    const ssize_t got = read_cached(descriptor_, buffer.data(), size, op.offset);
    if (got < 0 || !look()) return false;
    done = static_cast<std::size_t>(got);
    return done == size || op.offset + done >= static_cast<std::uint64_t>(st.st_size);
  };
  const auto read_rest = [&] {
    const ssize_t got =
        read_fully(descriptor_, buffer.data() + done, size - done, op.offset + done);
    if (got < 0 || !look()) return false;
    done += static_cast<std::size_t>(got);
    return true;
  };
  const bool is_brief = size <= brief_bytes_max;
  const bool has_all =
      (is_brief && !is_direct_ && offload_brief(read_cached_part)) ||
      (is_brief ? offload_paced(pace_, read_rest, priority) : offload(read_rest, priority));
  if (!has_all || (st.st_mode & S_ISVTX) != 0) return {};
  return Read::Reply{
      .data = Payload(buffer.slice(0, done)),
      .at_end = done < size || op.offset + done >= static_cast<std::uint64_t>(st.st_size)};
}

}  // namespace ashlar::client
