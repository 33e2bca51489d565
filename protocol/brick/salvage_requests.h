// The requests of `gluster volume salvage`, from the command to storage/posix.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/encoding/fields.h"

namespace ashlar::cli_protocol::op {

inline constexpr std::string_view volume_list_salvage = "volume-list-salvage";
inline constexpr std::string_view volume_restore_salvage = "volume-restore-salvage";
inline constexpr std::string_view volume_purge_salvage = "volume-purge-salvage";

}  // namespace ashlar::cli_protocol::op

namespace ashlar::salvage {

/// Carries a Request and its Reply, encoded like the messages of the volume check.
inline constexpr std::uint32_t control_ipc = 0x41535601;
inline constexpr std::size_t listed_max = 1000;
/// The value of fsck::found_as_xattr on a restored file that the volume check has not named yet.
inline constexpr std::string_view restored_label = "restored from salvage";

/// glusterd sends these numbers to bricks, so they must not change.
enum class Verb : std::uint8_t { list, check_restore, restore, purge };

struct Request {
  Verb verb = Verb::list;
  Gfid gfid = {};         ///< The file to restore or purge. A purge takes null for all files.
  std::string text = {};  ///< A listing has only the paths that contain it.
};
void fields(auto& io, encoding::Is<Request> auto& it) { io(it.verb, it.gfid, it.text); }

struct Copy {
  Gfid gfid;
  std::int64_t removed_s = 0;
  std::uint64_t bytes = 0;
  std::string path;  ///< The last one; empty if none is recorded.
};
void fields(auto& io, encoding::Is<Copy> auto& it) { io(it.gfid, it.removed_s, it.bytes, it.path); }

struct Reply {
  std::uint64_t count = 0;        ///< Of the copies that were restored or purged.
  std::vector<Copy> copies = {};  ///< Newest first. There may be more if it exceeds listed_max.
};
void fields(auto& io, encoding::Is<Reply> auto& it) { io(it.count, it.copies); }

}  // namespace ashlar::salvage
