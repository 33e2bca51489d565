// The requests of `gluster volume salvage`, from the command to storage/posix.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "protocol/caller_flags.h"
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
enum class Verb : std::uint8_t {
  list,
  check_restore,
  restore,
  purge,
  count_rolled_back,  ///< Counts the files that were rolled back, and lists the newest few.
  copy_rolled_back,   ///< Makes a fragment of a NewFile from the newest copy of such a file.
};

/// A dispersed file that takes the data which a rollback has removed from another one.
struct NewFile {
  Gfid gfid = {};
  std::uint64_t bytes = 0, fragment_bytes = 0;
};
void fields(auto& io, encoding::Is<NewFile> auto& it) { io(it.gfid, it.bytes, it.fragment_bytes); }

struct Request {
  Verb verb = Verb::list;
  Gfid gfid = {};         ///< A listing and a purge take null for all files.
  std::string text = {};  ///< A listing has only the paths that contain it.
  NewFile new_file = {};
};
void fields(auto& io, encoding::Is<Request> auto& it) {
  io(it.verb, it.gfid, it.text, it.new_file);
}

struct Copy {
  Gfid gfid;
  std::int64_t removed_s = 0;
  std::uint64_t bytes = 0;
  std::string path;             ///< The last one; empty if none is recorded.
  bool is_rolled_back = false;  ///< It is a fragment from before the rollback of its file.
  std::uint64_t version = 0, file_bytes = 0;  ///< What such a fragment says about its file.
};
void fields(auto& io, encoding::Is<Copy> auto& it) {
  io(it.gfid, it.removed_s, it.bytes, it.path, it.is_rolled_back, it.version, it.file_bytes);
}

struct Reply {
  std::uint64_t count = 0;        ///< Of the copies that were restored or purged.
  std::vector<Copy> copies = {};  ///< Newest first. There may be more if it exceeds listed_max.
};
void fields(auto& io, encoding::Is<Reply> auto& it) { io(it.count, it.copies); }

// Decides which removals are repairs, whose files a brick keeps (docs/guide/salvage.md).

/// Every internal request counts unless it says otherwise, so that older healers are covered.
/// Geo-replication repeats the deletions of the primary's applications.
inline bool is_repair(const Call& call, const Dict& xdata) {
  if (const auto stated = xdata.get_int(repair_key)) return *stated != 0;
  if (call.pid == pids::gsyncd) return false;
  return call.is_internal() || caller_flags::has(call, caller_flags::housekeeping) ||
         xdata.contains(keys::internal_fop);
}

/// Marks an internal request as a part of a deletion that an application has asked for.
inline void exempt(Dict& xdata) { xdata.set_int(repair_key, 0); }

}  // namespace ashlar::salvage
