#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/fiber.h"
#include "core/runtime/random_stream.h"
#include "tests/sim/tree_image.h"

namespace ashlar::sim {

/// Models what the file system under a brick has made durable, and injects I/O errors. The brick's
/// real directory plays the part of the page cache. system_calls.cc reports the brick's system
/// calls to this class, so the faults lie below all code of the product.
///
/// The model allows what XFS and ext4 allow:
/// - Metadata (names, attributes, xattrs, truncation) survives a power loss as a prefix of the
///   journal. fsync and syncfs commit the journal, and it may also commit at any other moment.
/// - fdatasync and O_DSYNC commit the journal only if the file's size or allocation has changed.
/// - Data that was not synced survives or not, sector by sector, independently of the metadata.
/// - A failed write-back discards the data. Each descriptor that is open on the file at that time
///   reports the error once. If it fails in the background, so do the next syncfs, and a later
///   descriptor while no other has reported the error.
class FileSystem {
 public:
  static constexpr std::size_t sector_bytes = 512;

  /// Errors affect the files of the volume, not the brick's own files below .glusterfs.
  struct Errors {
    int write = 0;                 ///< The errno with which half of the writes fail.
    int write_back = 0;            ///< The errno with which syncing fails.
    bool has_bad_sectors = false;  ///< One sector of each file is unreadable until it is written.
    bool fails_in_background = false;  ///< `write_back` also strikes just before some reads.
  };

  FileSystem(const std::string& brick, RandomStream random);
  ~FileSystem();
  FileSystem(const FileSystem&) = delete;
  FileSystem& operator=(const FileSystem&) = delete;

  void set_errors(const Errors& errors);
  /// When a failed write-back last discarded data, on the lane's clock.
  std::optional<Nanos> discarded_at() const { return discarded_at_; }

  /// Commits the journal now, and again after `changes` more changes of metadata unless that is 0.
  /// A commit copies the whole directory, so commits are recorded only from this call to the next
  /// power loss.
  void expect_power_loss(std::uint64_t changes);
  /// Is called after each commit of the journal while a power loss is expected.
  std::function<void()> on_commit;
  /// While this is set, syncfs fails: the simulator stops the graph of a killed brick in the normal
  /// way, but a killed process syncs nothing and records no clean stop.
  bool is_brick_killed = false;
  /// So many calls of syncfs fail next, because of a file that does not belong to the brick.
  unsigned foreign_errors = 0;
  /// Changes bytes of a file in the cache, and on the disk if that has the same ones.
  void replace_silently(const std::string& path, std::size_t offset, const std::string& bytes);
  /// Makes everything durable without the brick's knowledge, as the kernel does in the background.
  void write_back();
  /// Decides what survives. Later system calls have no effect on it.
  void cut_power();
  /// Replaces the directory with what has survived. The brick must have stopped.
  void restore_power();

  /// When syncfs last succeeded, on the lane's clock.
  Nanos synced_at() const { return synced_at_; }
  /// Returns what a power loss right after a commit of the journal might leave.
  TreeImage snapshot();
  /// Replaces the directory with the image, all of which is durable. The brick must have stopped.
  void restore(const TreeImage& image);
  /// If this is false, the kernel tells nothing that identifies the mount.
  bool has_mount_identity = true;

  // --- For system_calls.cc ---

  /// Returns the file system that holds the descriptor or the path. Returns null if there is none,
  /// and for the system calls that this class makes itself.
  static FileSystem* of(int fd);
  static FileSystem* of(std::string_view path);
  static void before_close(int fd);

  /// These return how many of the `size` bytes the call may transfer, or minus an errno.
  ssize_t before_read(int fd, std::size_t offset, std::size_t size);
  ssize_t before_write(int fd, std::size_t size);
  /// `before` holds the file's attributes before the call. Returns 0 or an errno.
  int after_write(int fd, const struct stat& before, std::size_t offset, std::size_t size);
  void after_truncate(const std::string& path, std::size_t size);
  void after_fallocate(int fd, int mode, std::size_t offset, std::size_t size);
  void before_metadata_change();
  /// These return 0 or an errno.
  int sync_file(int fd, bool is_datasync);
  int sync_all();
  int take_error(int fd);

 private:
  /// A regular file.
  struct File {
    int fd = -1;               ///< Keeps the content readable and the inode number in use.
    std::string durable;       ///< The content on the disk.
    bool needs_commit = true;  ///< Size or allocation has changed since the last sync.
    /// Chosen at the first read while there are bad sectors; npos after it has been written.
    std::optional<std::size_t> bad_offset;
    int unseen_error = 0;
  };

  File* file_at(const std::string& path);
  File* file_of(int fd);
  void forget_files();
  void commit_journal();
  std::string partly_written(const std::string& durable, const std::string& cached);
  void perhaps_fail_in_background(int fd);
  void fail_write_back(File& file, std::size_t cached_bytes);

  const std::string brick_;
  RandomStream random_;
  Errors errors_;
  std::optional<Nanos> discarded_at_;
  Nanos synced_at_{0};
  std::map<ino_t, File> files_;
  std::map<int, int> unreported_;  ///< For each descriptor, the errno of its next sync.
  /// The state after a power loss at this moment; present while one is expected.
  std::optional<TreeImage> committed_;
  std::optional<TreeImage> survived_;  ///< Present while the power is off.
  std::uint64_t changes_until_commit_ = 0;
  FileSystem* next_ = nullptr;  ///< In the list of all.
};

/// Returns a path that leads to the file behind the descriptor, even if the file has no name.
inline std::string path_of_descriptor(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

}  // namespace ashlar::sim
