// Helpers for the fops on file data: overwrite protection, space checks and checksums.
#pragma once

#include <span>

#include "core/dict.h"
#include "xlators/storage/posix/backend/backend.h"

/// Any thread.
namespace ashlar::posix {

/// Protects a client's write to the destination of a migration from the migrator. A request with
/// glusterfs.avoid.overwrite fails with busy if the file has trusted.glusterfs.protect.writes; a
/// request that carries that xattr sets it.
/// cost  none without these keys
Errno check_overwrite(const Node& node, const Dict& xdata);
/// True if writing the range needs no new space.
bool is_within_allocated(const struct stat& st, std::uint64_t offset, std::uint64_t size);
/// Adler-32 with an initial value of 0, which is the weak checksum of GlusterFS's rchecksum.
std::uint32_t weak_checksum(const unsigned char* data, std::size_t size);
/// 32 bytes: SHA-256, or MD5 and 16 zeros. Empty when OpenSSL refuses the digest.
std::string strong_checksum(const unsigned char* data, std::size_t size, bool is_sha256);
/// One checksum for each block; see protocol/heal.h. Empty if OpenSSL refuses the MAC.
std::string piece_checksums(std::span<const unsigned char> data, std::string_view key);

}  // namespace ashlar::posix
