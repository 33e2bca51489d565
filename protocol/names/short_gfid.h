// The short form of a gfid, which fits into a file handle of FUSE (docs/internals/clients.md).
// NFS clients store these numbers, so their computation must never change.
#pragma once

#include <xxhash.h>

#include <cstdint>

#include "core/gfid.h"
#include "protocol/keys.h"

namespace ashlar::short_gfid {

/// Asks a brick for the gfid that has the short form in `short_key`. The reply has it in
/// `gfid_key`, and lacks that key if the brick has no such object.
inline constexpr std::uint32_t complete_ipc = 0x41464801;

inline constexpr unsigned hash_bits = 47;
/// A mount uses smaller numbers, and those with the highest bit, for its other nodeids.
inline constexpr std::uint64_t lowest = std::uint64_t{1} << 32;
inline bool is_valid(std::uint64_t number) { return number >= lowest && number >> 63 == 0; }

/// Returns the two bytes that name the gfid's directory in .glusterfs, followed by a hash of all
/// bytes. No choice of bytes could replace the hash: a directory that is restored from the recycle
/// bin keeps the first ten, and other gfids have fixed parts elsewhere.
inline std::uint64_t of(const Gfid& gfid) {
  const std::uint64_t position = std::uint64_t{gfid.bytes[0]} << 8 | gfid.bytes[1];
  const std::uint64_t hash = XXH64(gfid.bytes.data(), gfid.bytes.size(), 0);
  const std::uint64_t number = position << hash_bits | hash >> (64 - hash_bits);
  return number < lowest ? number + lowest : number;
}

/// The position of the gfid's handle, as HandleWalk counts it.
inline std::uint32_t position_of(std::uint64_t number) {
  return static_cast<std::uint32_t>(number >> hash_bits);
}

/// A second hash, which distinguishes gfids with the same short form.
inline std::uint32_t generation_of(const Gfid& gfid) {
  return static_cast<std::uint32_t>(XXH64(gfid.bytes.data(), gfid.bytes.size(), 1));
}

}  // namespace ashlar::short_gfid
