#pragma once

#include <array>
#include <cstdint>

namespace ashlar::cluster {

/// What of an inode a change is about: a file's content, its attributes, or a directory's names.
enum class ChangeType : std::uint8_t { data, metadata, entry };
inline constexpr std::array all_types = {ChangeType::data, ChangeType::metadata, ChangeType::entry};

}  // namespace ashlar::cluster
