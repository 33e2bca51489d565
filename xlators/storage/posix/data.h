#pragma once

#include <span>

#include "core/dict.h"
#include "xlators/storage/posix/backend.h"

/// What operations on file data have in common. Any thread.
namespace ashlar::posix {

/// The marks of a file that is being migrated: refuses with busy, or sets the mark, as the request
/// says (`spec/brick.md` §12, writev). cost  none without such keys
Errno check_overwrite(const Node& node, const Dict& xdata);
/// The range needs no new space.
bool is_within_allocated(const struct stat& st, std::uint64_t offset, std::uint64_t size);
/// Adler-32 that begins with 0 (`spec/brick.md` §12, rchecksum).
std::uint32_t weak_checksum(const unsigned char* data, std::size_t size);
/// 32 bytes: SHA-256, or MD5 and 16 zeros. Empty when OpenSSL refuses the digest.
std::string strong_checksum(const unsigned char* data, std::size_t size, bool is_sha256);
/// Of each piece, see protocol/heal.h. Empty when OpenSSL refuses them.
std::string piece_checksums(std::span<const unsigned char> data, std::string_view key);

}  // namespace ashlar::posix
