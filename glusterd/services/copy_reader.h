// CopyReader: reads the heal state of a brick, or of its copy in a snapshot, from the disk. The
// brick process need not run. See docs/internals/pool-commands.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "core/sync.h"

namespace ashlar::glusterd {

/// The values are sent to peers and must not change.
enum class CopyState : std::uint8_t {
  unreachable = 0,  ///< Its node is not connected, has not answered, or may not read its xattrs.
  present = 1,
  blank = 2,  ///< The directory exists but has no volume id, as on a new disk.
  lost = 3,   ///< The directory is missing or has never been served, or its disk fails or hangs.
};

/// Every answer has a `state`. The other members exist only if that is `present`, except for the
/// `failure` of a disk, and for the `obstacle` that keeps a running node from reading a copy which
/// may be intact and may blame the others.
namespace copy_question {
/// Answers `is_unverified` and `heal_stamp`. With `has_checksums`, it also answers `corrupted`: the
/// gfids of the files on the damage list.
inline constexpr const char* state = "state";
/// Syncs a brick's file system, which makes the brick unverified if a write-back has failed.
/// Answers `is_unsynced` if the sync has failed or is late.
inline constexpr const char* checkpoint = "checkpoint";
/// Answers `gfids`: the sorted entries of the heal index that follow `after`, up to a page.
inline constexpr const char* index = "index";
inline constexpr std::size_t index_page = 200'000;
/// Answers `objects`, with null for each of `gfids` that the copy lacks. Each other element has,
/// for each of the xattrs in `names`, the list of its counters. With `are_deleted`, the objects
/// are files that are deleted but still open. `damaged` has those that are fragments with a failed
/// write or read.
inline constexpr const char* counters = "counters";
/// Answers `paths`, with an empty text for each of `gfids` whose path is not known.
inline constexpr const char* paths = "paths";
/// Answers `gfids`: the first page of the sorted files that are deleted but still open.
inline constexpr const char* deleted = "deleted";
/// For any directory, even one that is missing. Answers `volume_id`, `names` and `has_gfids`; see
/// DirectoryContents. It gives a page of the names, and with `among` only those in that list.
inline constexpr const char* contents = "contents";
inline constexpr std::size_t contents_page = 10'000;
/// For a directory whose contents have gfids. Answers the members of FormerBrick.
inline constexpr const char* former = "former";
}  // namespace copy_question

nlohmann::json answer_with(CopyState state);
CopyState state_in(const nlohmann::json& answer);

class CopyReader {
 public:
  /// Answers the `question` of `args` about a directory of this node. Suspends until the disk has
  /// answered, or has made no progress for `longest_pause`.
  /// is_down  the directory is a brick whose process does not run
  nlohmann::json read(const std::string& directory, const nlohmann::json& args, bool is_down);
  /// Suspends.
  void close() { nursery_.close(); }

 private:
  /// Directories with an overdue read. A hung disk thus does not occupy more and more threads.
  std::set<std::string> hung_;
  Condition answered_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
