// Makes a brick's metadata durable on each kind of file system, and keeps the cache epoch.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "core/storage/files.h"
#include "core/storage/mount_identity.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/backend/name_changes.h"
#include "xlators/storage/posix/checksums/checksums.h"

namespace ashlar::posix {
namespace {

/// On .glusterfs: the cache epoch, a newline, and the mount on which a brick process is using it
/// or `stopped_cleanly`.
using cache_epoch_keys::epoch_xattr;
constexpr std::string_view stopped_cleanly = "clean";

Errno store_epoch(const Node& directory, std::string_view epoch, std::string_view state) {
  const Errno set = directory.set_xattr(epoch_xattr, fmt::format("{}\n{}", epoch, state), 0);
  return set == Errno::ok ? directory.sync(false) : set;
}

}  // namespace

Errno Brick::commit_metadata() const {
  const int fd = private_dir();
  if (file_system_.commit == FileSystem::Commit::btrfs_transaction)
    return btrfs_commits_.commit(fd);
  bool is_done = false;
  if (file_system_.commit == FileSystem::Commit::fsync_of_a_change) {
    // The journal is written in order, so syncing a new change commits all earlier ones. Without a
    // journal, syncfs writes them, and the fsync flushes the disk's cache after the last one.
    is_done = (has_ordered_journal() || ::syncfs(fd) == 0) && ::futimens(fd, nullptr) == 0 &&
              ::fsync(fd) == 0;
  } else {
    is_done = ::syncfs(fd) == 0;
  }
  return is_done ? Errno::ok : last_errno();
}

/// btrfs logs a synced file with all its names, the handle included, but it logs new directories
/// above them without their xattrs. Those would come back without a gfid, a layout and a handle.
Errno Brick::commit_directories() const {
  if (!file_system_.syncs_bare_directories) return Errno::ok;
  const std::optional<std::uint64_t> changes = directory_changes_.unsynced();
  if (!changes) return Errno::ok;
  const Errno committed = commit_metadata();
  if (committed == Errno::ok) directory_changes_.record_synced(*changes);
  return committed;
}

void Brick::begin_cache_epoch(const Log& log) {
  const Node directory = Node::of_fd(private_dir());
  const std::string mount = config_.boot_id + ":" + mount_identity(path());
  // An unreadable record starts a new epoch, which is the safe choice.
  const std::string record = directory.get_xattr(epoch_xattr).value_or("");
  const std::size_t newline = record.find('\n');
  const std::string state = newline == std::string::npos ? "" : record.substr(newline + 1);
  cache_epoch_ = state == mount || state == stopped_cleanly ? record.substr(0, newline) : mount;
  if (state == mount) return;
  const Errno stored = store_epoch(directory, cache_epoch_, mount);
  if (stored == Errno::ok) return;
  // The record may still say "clean" after a crash, so its epoch must not be used.
  cache_epoch_ = mount;
  log.warning(
      "cannot set {} on {}/.glusterfs: {}; fsync of a file written before this start may fail",
      epoch_xattr, path(), describe(stored));
}

Errno Brick::sync_for_stop() const {
  name_changes_->erase_finished();
  if (::syncfs(private_dir()) != 0) return last_errno();
  if (const Errno stored = checksums_->epochs().record_clean_stop(); stored != Errno::ok)
    return stored;
  return store_epoch(Node::of_fd(private_dir()), cache_epoch_, stopped_cleanly);
}

}  // namespace ashlar::posix
