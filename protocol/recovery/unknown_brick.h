// Keeps a directory that merely has the volume's ID from passing for a complete copy. glusterd
// calls these functions with the path of a stopped brick. See docs/internals/recovery.md.
#pragma once

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <system_error>

#include "core/process/single_user.h"
#include "core/runtime/reached.h"
#include "core/storage/files.h"
#include "protocol/recovery/record.h"
#include "protocol/recovery/requests.h"

namespace ashlar {

/// The empty file that record_new_brick() creates, relative to the brick.
inline constexpr const char* new_brick_file = "/.glusterfs/claimed";

/// Records that the brick is as new as its set, or that the command that adds it arranges its heal.
/// If a power loss takes the file, the brick is merely compared. Blocks.
inline Errno record_new_brick(const std::string& brick) {
  if (::mkdir((brick + "/.glusterfs").c_str(), record_directory_mode()) != 0 && errno != EEXIST)
    return last_errno();
  return overwrite_sector(brick + new_brick_file, "", SyncPolicy::none);
}

/// Makes the brick count as reverted, because it can lack synced changes too. Clients then read
/// from the other bricks of its set, and self-heal compares all of their files with it. Blocks.
inline Errno record_as_reverted(const std::string& brick) {
  const std::string index = brick + "/.glusterfs/indices/";
  for (const std::string& directory : {brick + "/.glusterfs", index})
    if (::mkdir(directory.c_str(), record_directory_mode()) != 0 && errno != EEXIST)
      return last_errno();
  RecoveryRecord record{.is_unverified = true};
  record.checkpoint_s = peer_counts::reverted_checkpoint_s;
  const Errno written =
      overwrite_sector(index + RecoveryRecord::file_name, record.encode(), SyncPolicy::none);
  return written == Errno::ok ? sync_file_system(index) : written;  // also the new directories
}

/// Whether the brick looks as it does after a removal of `*` in its root, which spares the names
/// that begin with a dot: it has no other name, but the handle of a file without a name. Blocks.
inline Result<bool> has_lost_its_names(const std::string& brick) {
  namespace fs = std::filesystem;
  constexpr int entries_max = 5000, handle_depth = 2;
  std::error_code error;
  for (fs::directory_iterator at(brick, error); at != fs::end(at); at.increment(error))
    if (const std::string name = at->path().filename(); name[0] != '.' && name != "lost+found")
      return false;
  if (error) return fail(static_cast<Errno>(error.value()));
  fs::recursive_directory_iterator at(brick + "/.glusterfs", error);
  for (int seen = 0; at != fs::end(at) && seen < entries_max; at.increment(error), ++seen) {
    if (at->path().filename().native().size() != 2) at.disable_recursion_pending();
    struct stat st{};
    if (at.depth() == handle_depth && ::lstat(at->path().c_str(), &st) == 0 &&
        S_ISREG(st.st_mode) && st.st_nlink == 1)
      return true;
  }
  if (error) return fail(static_cast<Errno>(error.value()));
  return false;
}

/// To be called before each start of a brick of a redundant set. Calls record_as_reverted() if the
/// brick has been emptied, or if no command has added it and no brick process has served it.
/// Returns whether it did. Blocks.
/// errors  those of the disk, and the brick must not start
inline Result<bool> distrust_if_unknown(const std::string& brick) {
  // Only a brick process creates the last of these. GlusterFS's does so too, but keeps no record.
  for (const char* sign :
       {new_brick_file, "/.glusterfs/indices/recovery", "/.glusterfs/indices/entry-changes"}) {
    if (::access((brick + sign).c_str(), F_OK) == 0) {
      TRY(const bool is_emptied, has_lost_its_names(brick));
      if (!is_emptied) return false;
      break;
    }
    if (errno != ENOENT) return fail(last_errno());
  }
  reached("recovery: a brick that nothing has prepared or served starts as reverted");
  if (const Errno stored = record_as_reverted(brick); stored != Errno::ok) return fail(stored);
  return true;
}

}  // namespace ashlar
