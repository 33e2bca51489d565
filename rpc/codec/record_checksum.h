// Checksums of RPC records between two Ashlar processes. See docs/internals/wire-protocol.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "core/iobuf.h"
#include "core/keys.h"

/// A record with checksums has `flag` in its mark. Two words follow the mark and do not count in
/// its length: the checksum of the mark, and that of the record. The mark has its own checksum
/// because a receiver would wait for the end of a record whose length is damaged.
namespace ashlar::record_checksum {

/// In the dictionary of SETVOLUME, with the value 1: the client accepts checksums. A brick that
/// agrees sends them from its reply on, and the client does so once it has received one.
inline constexpr KeyName handshake_key{"ashlar.crc"};

/// onc::lent_payload is the same bit, but exists only on local links, which have no checksums.
inline constexpr std::uint32_t flag = 0x40000000u;
inline constexpr std::size_t extra_bytes = 8;

std::uint32_t of(std::span<const std::byte> body, const Payload& payload = {});
/// Returns a copy of `head`, which begins with a record mark, with the flag and the checksums.
IoBuf add_to(const IoBuf& head, const Payload& payload);

}  // namespace ashlar::record_checksum
