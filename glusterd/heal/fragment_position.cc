// Stores the position of a dispersed brick in an xattr of its .glusterfs, which heal does not copy.
#include "glusterd/heal/fragment_position.h"

#include <fmt/format.h>
#include <sys/xattr.h>

#include <algorithm>
#include <string>

#include "core/log.h"
#include "glusterd/services/brick_directory.h"

namespace ashlar::glusterd {
namespace {

constexpr const char* position_xattr = "trusted.ashlar.fragment";

/// Counts from 1.
std::string position_of(const Volume& volume, const Brick& brick) {
  for (const auto& set : brick_sets(volume))
    if (const auto found = std::ranges::find(set, brick.id, &Brick::id); found != set.end())
      return std::to_string(found - set.begin() + 1);
  return "";
}

}  // namespace

Outcome<Void> claim_fragment_position(const Volume& volume, const Brick& brick) {
  if (geometry_of(volume, brick).type != VolumeType::disperse) return Void{};
  const std::string path = brick.path + "/.glusterfs", position = position_of(volume, brick);
  std::string recorded(8, '\0');
  const ssize_t size = ::lgetxattr(path.c_str(), position_xattr, recorded.data(), recorded.size());
  recorded.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
  if (recorded == position) return Void{};
  if (!recorded.empty()) {
    const Result<DirectoryContents> contents = read_directory_contents(brick.path);
    if (!contents || !contents->names.empty())
      return refuse(
          fmt::format("{} is brick {} of its disperse set, but has the fragments of brick {}; "
                      "check which disk is mounted there, and the order of the bricks",
                      brick_name(brick), position, recorded));
  }
  // A brick must also start on a full disk.
  if (::lsetxattr(path.c_str(), position_xattr, position.data(), position.size(), 0) != 0)
    Log("management")
        .warning("cannot set {} on {}: {}", position_xattr, path,
                 describe(static_cast<Errno>(errno)));
  return Void{};
}

}  // namespace ashlar::glusterd
