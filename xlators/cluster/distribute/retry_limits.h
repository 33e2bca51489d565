// Every limit on how often, or for how long, distribute repeats an operation.
//
// Distribute repeats an operation when another client or a migrator has changed what the operation
// was based on. Counts include the first attempt.
#pragma once

#include <chrono>

namespace ashlar::distribute::retry_limits {

// --- Names and directories ----------------------------------------------------------------------

/// Any operation that has lost its locks with a connection.
inline constexpr int lost_locks = 8;
/// Locking a name, or confirming a miss, while the layout of the parent changes.
inline constexpr int layout_changes = 8;
/// Repairing a name that changes, or that another migrator holds open.
inline constexpr int repair = 8;
/// A lookup by gfid that finds only linkto files.
inline constexpr int discover = 5;
/// Create, mknod, symlink and mkdir.
inline constexpr int create = 8;
inline constexpr int link = 4;
/// Unlink and rmdir.
inline constexpr int remove = 8;
/// A rename whose names keep leading to the same objects.
inline constexpr int rename = 8;
/// Requesting a file lock while holding namespace locks, and the pause between two requests.
inline constexpr int busy_file = 3;
inline constexpr std::chrono::milliseconds busy_file_pause{2};
/// A lookup that finds the record of one rename after another.
inline constexpr int rename_records = 8;
/// Copying a directory's xattrs from its MDS while clients change them.
inline constexpr int directory_xattrs = 8;
/// The longest of the doubling pauses in which a client waits for another client's mkdir.
inline constexpr std::chrono::milliseconds mkdir_pause_max{256};

// --- Migration ----------------------------------------------------------------------------------

/// Following a file to its new subvolume: for open, and for every other fop.
inline constexpr int open = 4;
inline constexpr int file_fop = 8;
/// Migrating a file off a full subvolume, and repeating the fop that needed the space.
inline constexpr int overflow = 4;
/// Copying one block while GlusterFS clients write to the file.
inline constexpr int copy_block = 100;
/// Changing the mode of a file while clients change it too.
inline constexpr int exchange_mode = 16;
/// Copying the attributes of a symbolic link or device while clients change them.
inline constexpr int special_file_attributes = 8;

// --- Rebalance ----------------------------------------------------------------------------------

/// Migrating a file while clients keep cancelling the migration.
inline constexpr int migration = 10;
/// Migrating a file after a lost connection, or after the target has lost the file.
inline constexpr int migration_after_loss = 3;
/// Crawls in a row that find files on decommissioned subvolumes but migrate none.
inline constexpr int idle_crawls = 10;
/// Resuming a crawl that fails with ENOTCONN although all subvolumes stay up, and the pause before.
inline constexpr int crawl_without_outage = 30;
inline constexpr std::chrono::seconds crawl_pause{2};
/// MigrationState the MDS role off a decommissioned subvolume.
inline constexpr int reassign_mds = 8;
/// How long a per-node job waits for the first job to write the commit hash.
inline constexpr std::chrono::seconds first_job_timeout{30};
/// How long a class run waits at its start for subvolumes that are not connected.
inline constexpr std::chrono::seconds class_run_connect_timeout{15};

}  // namespace ashlar::distribute::retry_limits
