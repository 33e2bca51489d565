// The INIT exchange with the kernel, for the features that older versions of libfuse do not know.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/result.h"
#include "xlators/mount/fuse/fuse_api.h"

namespace ashlar::fuse {

/// Feature flags of INIT that older versions of linux/fuse.h lack. Flags from bit 32 on count only
/// together with `extended`.
namespace init_flags {
inline constexpr std::uint64_t extended = std::uint64_t{1} << 30;
inline constexpr std::uint64_t has_expire_only = std::uint64_t{1} << 35;
inline constexpr std::uint64_t direct_io_allow_mmap = std::uint64_t{1} << 36;
inline constexpr std::uint64_t has_resend = std::uint64_t{1} << 39;
inline constexpr std::uint64_t allow_idmap = std::uint64_t{1} << 40;
inline constexpr std::uint64_t has_syncfs = std::uint64_t{1} << 44;
}  // namespace init_flags

/// A request includes its header, and a reply does not.
std::uint64_t flags_of_init_request(std::string_view request);
std::uint64_t flags_of_init_reply(std::string_view reply);
void set_flags_of_init_request(std::string& request, std::uint64_t flags);
void set_flags_of_init_reply(std::string& reply, std::uint64_t flags);

/// Makes the session use a descriptor that is open already.
Result<Void> use_descriptor(fuse_session* session, int fd);

/// Lets libfuse process an INIT, and returns its reply with the header instead of sending it. Does
/// not suspend.
Result<std::string> capture_init_reply(fuse_session* session, std::string request);

}  // namespace ashlar::fuse
