// What a restart needs of /dev/fuse and libfuse does not offer.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "core/storage/files.h"
#include "xlators/mount/fuse/restart/inheritance.h"

namespace ashlar::fuse {

/// Returns the structure at `offset`. Members beyond the end of `bytes` are 0.
template <class T>
T structure_at(std::string_view bytes, std::size_t offset) {
  T value{};
  if (offset < bytes.size())
    std::memcpy(&value, bytes.data() + offset, std::min(sizeof value, bytes.size() - offset));
  return value;
}

/// Opens the connection of `device` again. When the last descriptor of an open file closes, the
/// kernel fails the requests that were read from it and not answered. Those of others are kept.
Result<Descriptor> clone_device(int device);

/// Whether the kernel can send its unanswered requests again (Linux 6.9).
bool can_resend(const FuseHandshake& handshake);
/// Makes the kernel queue all requests again that were read and not answered.
Result<Void> request_resend(int device);
/// Fails a request that the kernel has sent again, and returns true, if the client that crashed may
/// have carried it out and a repetition would not be harmless.
bool refuse_if_repeated(int device, std::span<const std::byte> request);

/// Returns the kernel's INIT request without the features that the first reply did not choose.
/// errors  proto: the handshake is malformed
Result<std::string> init_request_to_replay(const FuseHandshake& first);
/// errors  proto: `own` lacks a feature or has a lower limit than `first`
Result<Void> check_same_features(const FuseHandshake& first, const FuseHandshake& own);

bool is_read_or_write(std::string_view request);

}  // namespace ashlar::fuse
