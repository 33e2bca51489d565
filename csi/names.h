// The identifiers of claims and snapshots, and the names of their directories.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "csi/status.h"

namespace ashlar::csi {

inline constexpr char driver_name[] = "ashlar.csi";
/// CSI's limit for names and identifiers.
inline constexpr std::size_t name_bytes_max = 128;

/// What the controller creates. Each kind has its own directory.
enum class Kind : std::uint8_t { claim, snapshot };
std::string_view directory_of(Kind kind);

/// "POOL/VOLUME[/PATH]". It names no server, because a PersistentVolume cannot be edited.
struct Identifier {
  std::string pool;
  std::string volume;
  std::string path = "/";  ///< Absolute within the volume.

  /// errors  not_found: the text is malformed, so it names nothing
  static Outcome<Identifier> parse(std::string_view text);
  std::string text() const;
  /// Returns NAME if the path ends in "volumes/NAME/data", or "snapshots/NAME/data" for a snapshot.
  std::optional<std::string> entry_name(Kind kind) const;
};

/// Whether the text can be the name of a pool or a volume.
bool is_plain_name(std::string_view text);
/// The name of the directory for a requested name, which may contain any character.
std::string entry_name_for(std::string_view requested);
/// The first 32 hexadecimal digits of the text's SHA-256.
std::string short_digest(std::string_view text);
/// Parses a whole text as a number from 0 to `max`.
std::optional<std::uint32_t> parse_number(std::string_view text, std::uint32_t max, int base = 10);
/// The largest value means "no user" or "no group" in chown(2).
inline constexpr std::uint32_t owner_id_max = UINT32_MAX - 1;

}  // namespace ashlar::csi
