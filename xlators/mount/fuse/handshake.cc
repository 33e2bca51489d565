// Reads and changes the flags of INIT by their offsets, and diverts libfuse's reply into a pipe.
#include "xlators/mount/fuse/handshake.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fuse.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstring>

#include "core/storage/files.h"

namespace ashlar::fuse {
namespace {

/// Where a message has the two halves of its flags. Linux 5.17 has added the high one.
struct FlagOffsets {
  std::size_t low, high;
};
constexpr FlagOffsets offsets_in_request{sizeof(fuse_in_header) + 12, sizeof(fuse_in_header) + 16};
constexpr FlagOffsets offsets_in_reply{12, 32};

std::uint64_t read_init_flags(std::string_view message, FlagOffsets offsets) {
  const auto word_at = [&](std::size_t offset) -> std::uint64_t {
    std::uint32_t word = 0;
    if (offset + sizeof word <= message.size())
      std::memcpy(&word, message.data() + offset, sizeof word);
    return word;
  };
  const std::uint64_t low = word_at(offsets.low);
  return (low & init_flags::extended) != 0 ? low | word_at(offsets.high) << 32 : low;
}

void write_init_flags(std::string& message, FlagOffsets offsets, std::uint64_t flags) {
  const auto put = [&](std::size_t offset, std::uint32_t word) {
    if (offset + sizeof word <= message.size())
      std::memcpy(message.data() + offset, &word, sizeof word);
  };
  if (flags >> 32 != 0) flags |= init_flags::extended;
  put(offsets.low, static_cast<std::uint32_t>(flags));
  put(offsets.high, static_cast<std::uint32_t>(flags >> 32));
}

}  // namespace

std::uint64_t flags_of_init_request(std::string_view request) {
  return read_init_flags(request, offsets_in_request);
}

std::uint64_t flags_of_init_reply(std::string_view reply) {
  return read_init_flags(reply, offsets_in_reply);
}

void set_flags_of_init_request(std::string& request, std::uint64_t flags) {
  write_init_flags(request, offsets_in_request, flags);
}

void set_flags_of_init_reply(std::string& reply, std::uint64_t flags) {
  write_init_flags(reply, offsets_in_reply, flags);
}

// For a mount point of this form, libfuse mounts nothing and only records the descriptor.
Result<Void> use_descriptor(fuse_session* session, int fd) {
  if (fuse_session_mount(session, fmt::format("/dev/fd/{}", fd).c_str()) == 0) return Void{};
  return fail(Errno::badf, "fuse", fmt::format("libfuse refuses the descriptor {}", fd));
}

Result<std::string> capture_init_reply(fuse_session* session, std::string request) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) != 0)
    return fail(last_errno(), "fuse", "cannot create a pipe for the handshake with the kernel");
  const Descriptor from(ends[0]), to(ends[1]);
  const int device = fuse_session_fd(session);
  TRY_VOID(use_descriptor(session, to.get()));
  // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): the flags are a bit set
  fuse_buf buffer{};
  buffer.mem = request.data();
  buffer.size = request.size();
  fuse_session_process_buf(session, &buffer);
  TRY_VOID(use_descriptor(session, device));
  std::string reply(1024, '\0');
  const ssize_t bytes = ::read(from.get(), reply.data(), reply.size());
  if (bytes < static_cast<ssize_t>(sizeof(fuse_out_header)))
    return fail(Errno::proto, "fuse", "libfuse has not answered the kernel's first request");
  reply.resize(static_cast<std::size_t>(bytes));
  return reply;
}

}  // namespace ashlar::fuse
