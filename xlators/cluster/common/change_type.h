// The three kinds of change that locks, changelogs and heal distinguish.
#pragma once

#include <array>
#include <cstdint>

namespace ashlar::cluster {

/// The part of an inode that a change affects: a file's data, attributes, or a directory's entries.
enum class ChangeType : std::uint8_t { data, metadata, entry };
inline constexpr std::array all_types = {ChangeType::data, ChangeType::metadata, ChangeType::entry};

}  // namespace ashlar::cluster
