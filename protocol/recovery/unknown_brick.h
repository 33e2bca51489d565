// Keeps a directory that merely has the volume's ID from passing for a complete copy. glusterd
// calls these functions with the path of a stopped brick. See docs/internals/recovery.md.
#pragma once

#include <sys/stat.h>
#include <unistd.h>

#include <string>

#include "core/files.h"
#include "core/reached.h"
#include "core/single_user.h"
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

/// To be called before each start of a brick of a redundant set. Calls record_as_reverted() unless
/// a command has added the brick, or a brick process has served it. Returns whether it did. Blocks.
/// errors  those of the disk, and the brick must not start
inline Result<bool> distrust_if_unknown(const std::string& brick) {
  // Only a brick process creates the last of these. GlusterFS's does so too, but keeps no record.
  for (const char* sign :
       {new_brick_file, "/.glusterfs/indices/recovery", "/.glusterfs/indices/entry-changes"}) {
    if (::access((brick + sign).c_str(), F_OK) == 0) return false;
    if (errno != ENOENT) return fail(last_errno());
  }
  reached("recovery: a brick that nothing has prepared or served starts as reverted");
  if (const Errno stored = record_as_reverted(brick); stored != Errno::ok) return fail(stored);
  return true;
}

}  // namespace ashlar
