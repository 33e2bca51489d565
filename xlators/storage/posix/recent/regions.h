// The regions of the index of recent changes. A region is one directory of handles, which files
// that were created together share. See docs/internals/recovery.md.
#pragma once

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/brick/handle_walk.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix::regions {

/// The entry of a region stands for its files up to this size. This is part of the on-disk format.
inline constexpr std::uint64_t file_bytes_max = 1 << 20;

inline std::uint32_t of(const Gfid& gfid) { return HandleWalk::position_of(gfid); }

inline std::string entry_name(std::uint32_t region) { return fmt::format("{:04x}", region); }

inline std::optional<std::uint32_t> parse_entry_name(std::string_view name) {
  std::uint16_t region = 0;
  std::from_chars(name.data(), name.data() + name.size(), region, 16);
  if (name != entry_name(region)) return std::nullopt;
  return region;
}

/// Blocks.
inline Result<std::vector<Gfid>> objects_in(const Brick& brick, std::uint32_t region) {
  return HandleWalk(brick.path() + "/.glusterfs", region, region + 1).next();
}

/// Appends the files for which the region's entry stands. Blocks.
inline Result<Void> append_files(const Brick& brick, std::uint32_t region,
                                 std::vector<Gfid>& files) {
  TRY(const std::vector<Gfid> objects, objects_in(brick, region));
  for (const Gfid& gfid : objects) {
    struct stat st{};
    const Errno found = brick.handle(gfid).stat(st);
    if (found == Errno::noent) continue;
    if (found != Errno::ok) return brick.fail(found, "cannot examine " + gfid.text());
    if (S_ISREG(st.st_mode) && static_cast<std::uint64_t>(st.st_size) <= file_bytes_max)
      files.push_back(gfid);
  }
  return Void{};
}

}  // namespace ashlar::posix::regions
