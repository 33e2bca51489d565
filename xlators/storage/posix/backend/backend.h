// The backend: the brick directory as the kernel sees it, with descriptors, gfid handles and
// attributes. docs/internals/on-disk-format.md describes the layout.
#pragma once

#include <sys/stat.h>

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/iatt.h"
#include "core/log.h"
#include "core/result.h"
#include "core/storage/brick_xattrs.h"
#include "core/storage/files.h"
#include "protocol/fops/gone.h"
#include "protocol/names/reserved_names.h"
#include "xlators/storage/posix/backend/btrfs_commits.h"
#include "xlators/storage/posix/backend/change_counter.h"
#include "xlators/storage/posix/backend/deep_directories.h"
#include "xlators/storage/posix/backend/file_system.h"
#include "xlators/storage/posix/fragments/change_records.h"
#include "xlators/storage/posix/fragments/fragment_epochs.h"
#include "xlators/storage/posix/fragments/undo_logs.h"

/// Nothing here uses lanes or inodes. Everything may run on any thread, and may block in its system
/// calls.
namespace ashlar::posix {

class Checksums;
class NameChanges;
class Salvage;

/// Shared, so that work in flight keeps a descriptor open that the cache has evicted.
using SharedFd = std::shared_ptr<const Descriptor>;

namespace names {
inline constexpr const char* private_dir = root_names::private_dir;
inline constexpr const char* gfid = "trusted.gfid";
inline constexpr const char* mdata = "trusted.glusterfs.mdata";
inline constexpr const char* gfid2path = "trusted.gfid2path.";
inline constexpr const char* pgfid = "trusted.pgfid.";
inline constexpr const char* counter = "trusted.afr.";
inline constexpr const char* disperse_counter = "trusted.ec.dirty";
inline constexpr const char* volume_id = "trusted.glusterfs.volume-id";
inline constexpr const char* linkto = "trusted.glusterfs.dht.linkto";
inline constexpr const char* protect_writes = "trusted.glusterfs.protect.writes";
inline constexpr const char* acl_access = "system.posix_acl_access";
inline constexpr const char* acl_default = "system.posix_acl_default";
}  // namespace names

/// Turns the outcome of a system call into a Result, whose error has no origin.
inline Result<Void> as_result(Errno code) {
  return code == Errno::ok ? Result<Void>() : fail(code);
}

/// The disk, the file system or the process has failed or is out of resources. Such an error says
/// nothing about the object, so it must never be taken for "absent".
bool is_storage_error(Errno code);

/// "cd/<gfid>": the path of a handle, relative to its first-level directory.
struct HandleName {
  std::array<char, 40> text;
  explicit HandleName(const Gfid& gfid);
  const char* c_str() const { return text.data(); }
  /// Its second-level directory, "cd".
  std::string second_level() const { return std::string(text.data(), 2); }
};

/// One object on the backend for the length of an operation: an open descriptor, or a name below
/// one. The calls by name do not follow symbolic links. The names of xattrs are those of the
/// protocol, whatever the form of the brick.
class Node {
 public:
  Node() = default;
  /// Borrows the descriptor.
  static Node of_fd(int fd);
  /// `base`, when given, is the path of `dirfd` with a slash at its end; it must outlive the node.
  static Node of_name(int dirfd, std::string_view name, const std::string* base = nullptr);

  /// Returns a view of the same object, which must not outlive this one.
  Node borrow() const { return fd_ >= 0 ? of_fd(fd_) : of_name(dirfd_, name_, base_); }

  /// cost  1 syscall
  Errno stat(struct stat& st) const;
  /// Opens it for reading and acts on the descriptor from then on; for regular files and
  /// directories only. cost  1 syscall, and another for the close
  Errno open_for_xattrs();
  /// As open_for_xattrs() and stat(). The node stays closed if a rename has given its name to an
  /// object of a type that cannot be opened.
  Errno open_and_stat(struct stat& st);
  bool is_open() const { return fd_ >= 0; }
  int fd() const { return fd_; }
  int dirfd() const { return dirfd_; }
  const char* name() const { return name_.c_str(); }

  /// Reads an xattr of at most `size` bytes. Returns the number of bytes, or minus errno.
  /// cost  1 syscall; by name on kernels before 6.13 it walks a path through /proc
  ssize_t get_xattr(const char* name, void* value, std::size_t size) const;
  /// Reads the whole value, whatever its size. errors  nodata: no such xattr
  Result<std::string> get_xattr(const char* name) const;
  /// Whether the xattr exists. cost  1 syscall
  Result<bool> has_xattr(const char* name) const;
  /// Removes optional xattrs if this one needs their room (see xattr_room.h).
  /// flags  XATTR_CREATE, XATTR_REPLACE or 0
  Errno set_xattr(const char* name, std::string_view value, int flags) const;
  Errno remove_xattr(const char* name) const;
  /// The names of all xattrs. cost  1 syscall in the common case
  /// errors  toobig: they exceed 64 KiB, and the file system is not XFS
  Result<std::vector<std::string>> list_xattrs() const;
  /// As list_xattrs, but fails beyond 64 KiB on XFS too, so that its cost is bounded.
  Result<std::vector<std::string>> list_xattrs_within_limit() const;

  Errno chown(std::uint32_t uid, std::uint32_t gid) const;
  /// Symbolic links have no mode of their own: opnotsupp.
  Errno chmod(std::uint32_t mode) const;
  Errno set_times(const timespec (&times)[2]) const;
  /// fsync or fdatasync of an open node. For a regular file, use DataFile::sync().
  Errno sync(bool is_data_only) const;

 private:
  Errno set_xattr_once(const char* name, std::string_view value, int flags) const;
  ssize_t list_into(char* names, std::size_t size) const;
  std::string path() const;

  int fd_ = -1;
  int dirfd_ = -1;
  std::string name_;
  const std::string* base_ = nullptr;
  Descriptor owned_;
};

/// Reads `trusted.gfid`. errors  nodata: the object has none · io: it is not 16 bytes long
/// cost  1 syscall
Result<Gfid> read_gfid(const Node& node);

/// Converts to the attributes that clients see. The times are the backend's, not those of mdata.
Iatt attributes_of(const struct stat& st, const Gfid& gfid);

/// A symbolic link whose link count is 1: the handle of a directory.
inline bool is_directory_handle(const struct stat& st) {
  return S_ISLNK(st.st_mode) && st.st_nlink == 1;
}
/// True if an interrupted creation or removal has left an object, found by name, without a handle.
inline bool lacks_handle(const struct stat& st) { return !S_ISDIR(st.st_mode) && st.st_nlink == 1; }
inline bool is_linkto(const struct stat& st) {
  return S_ISREG(st.st_mode) && (st.st_mode & 07777) == S_ISVTX;
}

/// The parent and the name of a directory entry.
struct EntryLocation {
  Gfid parent;
  std::string name;
};
/// Builds the target of the symbolic link that is a directory's handle.
std::string directory_handle_text(const Gfid& parent, std::string_view name);
/// errors  inval: `text` is not the target of a directory handle
Result<EntryLocation> parse_directory_handle(std::string_view text);

struct BrickConfig {
  std::string name;  ///< Of the xlator, for errors.
  std::string directory;
  std::string volume_id;  ///< Empty: not checked.
  std::string boot_id;
  bool mandate_attribute = true;
  std::int64_t uid = -1, gid = -1;
  /// Set if the brick keeps checksums: a random number, for Epochs::enable.
  std::optional<std::uint32_t> checksum_generation;
  std::function<std::int64_t()> now_s = {};      ///< Returns the seconds since 1970, on any thread.
  bool has_gfid2path = true, has_pgfid = false;  ///< The kinds of back references that it keeps.
  bool may_hold_files = false;                   ///< See protocol/brick/held_files.h.
  /// If set, the root's volume ID must have this form. It is also the form of a root without one.
  std::optional<XattrForm> xattr_form = {};
};

/// The only name of a file, which a request is about to remove or replace.
struct LastName {
  Node node;
  Gfid gfid;
  const struct stat& st;
  bool is_open = false;
  bool is_repair = false;  ///< See salvage::is_repair.
  /// A rollback may need the file, so the name stays if the disk has no room to keep it.
  bool must_be_kept = false;
};

/// The open brick directory and its handles. Immutable after open(), except for the change records,
/// the undo logs, the checksums, salvage, the record of name changes and the change counter.
class Brick {
 public:
  /// Checks the brick directory and prepares .glusterfs. Blocks.
  /// `log` must outlive the brick.
  /// errors  each names the directory, the fault and the remedy
  static Result<std::unique_ptr<Brick>> open(BrickConfig config, const Log& log);
  ~Brick();

  const std::string& path() const { return config_.directory; }
  std::string_view name() const { return config_.name; }
  std::int64_t now_s() const { return config_.now_s(); }
  int root() const { return root_.get(); }
  const SharedFd& shared_root() const { return shared_root_; }
  int private_dir() const { return private_.get(); }
  int unlink_dir() const { return unlink_.get(); }
  int landfill() const { return landfill_.get(); }
  XattrForm xattr_form() const { return xattr_form_; }
  dev_t device() const { return device_; }
  const FileSystem& file_system() const { return file_system_; }
  bool has_ordered_journal() const { return file_system_.has_ordered_journal; }
  ChangeRecords& changes() const { return *changes_; }
  UndoLogs& undo_logs() const { return *undo_logs_; }
  FragmentEpochs& fragment_epochs() const { return fragment_epochs_; }
  Checksums& checksums() const { return *checksums_; }
  NameChanges& name_changes() const { return *name_changes_; }
  Salvage& salvage() const { return *salvage_; }
  int first_level(const Gfid& gfid) const { return first_level_[gfid.bytes[0]].get(); }

  /// Counts the handles that were added or removed without a request to do so. Quota accounting
  /// does not see those changes, and counts the brick again.
  std::atomic<std::int64_t>& repairs() const { return repairs_; }

  /// DataFile calls this, on any thread, when the disk has failed to read or to sync a file.
  std::function<void(const Gfid&, bool is_sync)> on_disk_failure = [](const Gfid&, bool) {};

  /// See xattr_limit_of().
  std::size_t xattr_limit() const { return xattr_limit_; }

  // durability.cc
  /// Makes all earlier changes of names, attributes and xattrs on the file system durable.
  Errno commit_metadata() const;
  const BtrfsCommits& btrfs_commits() const { return btrfs_commits_; }
  /// Makes new and renamed directories durable, where the fsync of a file below them does not.
  Errno commit_directories() const;
  /// See protocol/keys/recovery.inc.
  const std::string& cache_epoch() const { return cache_epoch_; }
  /// Syncs the file system and records that the cache epoch may continue after a reboot.
  Errno sync_for_stop() const;

  /// The handle itself, not what a directory's handle points at.
  Node handle(const Gfid& gfid) const;
  std::string handle_path(const Gfid& gfid) const;
  Node unlinked(const Gfid& gfid) const;
  /// The handle, or else the file in the unlink directory. cost  1 syscall
  Node file(const Gfid& gfid) const;
  /// Whether the brick has the data of this file only in the unlink directory. cost  2 syscalls
  bool has_deleted(const Gfid& gfid) const;
  /// Creates the directory of the gfid's handle if it is missing.
  Errno make_second_level(const Gfid& gfid) const;
  /// Opens the file by its handle, or else among the unlinked files. A failure sets errno.
  Descriptor open_file(const Gfid& gfid, int flags) const;
  /// Hard-links the object `name` in `dirfd`, whose attributes are `st`, to its handle.
  /// A handle whose object has no name, as a power loss can leave one, moves to salvage.
  /// errors  exist: the handle belongs to another object
  /// cost  1 syscall; 3 when the second-level directory is new
  Result<Void> link_handle(int dirfd, const char* name, const Gfid& gfid, dev_t dev,
                           ino_t ino) const;
  /// Creates the handle of a directory. An existing handle with another target is replaced.
  /// cost  1 syscall; 3 when the second-level directory is new
  Result<Void> link_directory_handle(const Gfid& gfid, const Gfid& parent,
                                     std::string_view name) const;
  /// Call this before a directory is renamed to (parent, name). It creates the new handle in the
  /// unlink directory, so that no later step needs space.
  /// errors  nospc: the file system is full, and nothing has changed · cost  1 syscall
  Errno begin_directory_move(const Gfid& gfid, const Gfid& parent, std::string_view name) const;
  /// Replaces the old handle by the new one, after the rename. cost  1 syscall
  Result<Void> end_directory_move(const Gfid& gfid, const Gfid& parent,
                                  std::string_view name) const;
  /// Removes the new handle, after the rename has failed. cost  1 syscall
  void cancel_directory_move(const Gfid& gfid) const;
  /// The directory for which begin_directory_move() has left this entry in the unlink directory.
  /// Returns nothing for another kind of entry.
  static std::optional<Gfid> moving_directory(const std::string& entry);
  /// Reads the new name from that entry. cost  1 syscall
  Result<EntryLocation> read_directory_move(const Gfid& gfid) const;
  /// Also succeeds if there was no handle. Removes the object's checksums too. cost  1 syscall
  Errno remove_handle(const Gfid& gfid) const;
  /// Removes the file's handle, and then calls `remove_name`, which returns as a system call does.
  /// An open file stays in the unlink directory. Salvage gets the file of a repair.
  /// cost  1 syscall besides `remove_name`; about 10 for a file that is kept
  Errno remove_last_name(const LastName& file, const Log& log,
                         const std::function<int()>& remove_name) const;
  /// Frees a file in the unlink directory, or moves it to salvage if a repair has removed it.
  void release_unlinked(const Gfid& gfid) const;
  /// Gives a name and a handle back to a file that was unlinked while open. Linkto files stay
  /// unlinked except in a rollback, because their data is elsewhere.
  /// cost  6 syscalls and 1 for each name that the file had; 1 if there is no such file
  /// errors  noent: there is no such file · exist: the name, or the handle, is taken
  Result<Void> relink(const Gfid& gfid, int dirfd, const std::string& name,
                      bool is_rollback = false) const;
  /// Removes a directory's handle if it points to (parent, name). cost  2 syscalls
  Errno remove_directory_handle(const Gfid& gfid, const Gfid& parent, std::string_view name) const;
  /// errors  noent: no handle · inval: not the handle of a directory
  Result<EntryLocation> directory_location(const Gfid& gfid) const;
  /// Calls `visit` with the directory and its location, then likewise with its parent, and so on
  /// until it returns false or the root is reached. The root is not visited.
  /// errors  as directory_location · loop: the handles lead back to a directory
  Result<Void> walk_up(const Gfid& gfid,
                       const std::function<bool(const Gfid&, EntryLocation)>& visit) const;
  /// Opens a directory by its handle, and verifies its gfid.
  /// errors  noent: no handle, or one that dangles · notdir · stale: another directory is there
  /// cost  2 syscalls; beyond a depth of 40 levels, 3 more for each level up to an open ancestor
  Result<SharedFd> open_directory(const Gfid& gfid) const;
  /// The path in the volume, "/a/b". errors  as walk_up
  Result<std::string> volume_path(const Gfid& gfid) const;

  std::unexpected<Error> fail(Errno code, std::string detail = {}) const {
    return ashlar::fail(code, config_.name, std::move(detail));
  }

 private:
  explicit Brick(BrickConfig config);
  Result<Void> check_directory();
  Result<Void> check_xattrs();
  Result<Void> adopt_xattr_form();
  Result<Void> check_volume_id();
  Result<Void> check_root_gfid();
  Result<Void> open_private(const Log& log);
  Errno remove_root_version();
  Result<Void> check_root_handle();
  Result<Void> prepare_landfill(const Log& log);
  Result<Void> prepare_unlink(const Log& log);
  Result<Void> open_checksums(const Log& log);
  Result<Void> own_root();
  void begin_cache_epoch(const Log& log);
  Result<SharedFd> verify_directory(Descriptor directory, const Gfid& gfid) const;
  Result<SharedFd> open_deep_directory(const Gfid& gfid) const;
  Result<SharedFd> open_from_ancestor(const Gfid& gfid, bool uses_open_ones) const;
  Errno retire_handle(const LastName& file, bool is_held) const;
  Result<Void> restore_handle(const LastName& file, bool is_held) const;

  BrickConfig config_;
  XattrForm xattr_form_ = XattrForm::trusted;
  std::optional<ServedXattrForm> served_form_;
  Descriptor root_;
  SharedFd shared_root_;
  Descriptor private_, unlink_, landfill_;
  std::array<Descriptor, 256> first_level_;
  std::array<std::string, 256> first_level_path_;
  std::string unlink_path_;
  dev_t device_ = 0;
  FileSystem file_system_;
  std::size_t xattr_limit_ = 0;
  std::string cache_epoch_;
  mutable ChangeCounter directory_changes_;
  mutable DeepDirectories deep_directories_;
  mutable BtrfsCommits btrfs_commits_;
  mutable std::atomic<std::int64_t> repairs_ = 0;
  std::unique_ptr<ChangeRecords> changes_ = std::make_unique<ChangeRecords>();
  std::unique_ptr<UndoLogs> undo_logs_ = std::make_unique<UndoLogs>();
  mutable FragmentEpochs fragment_epochs_;
  std::unique_ptr<Checksums> checksums_;
  std::unique_ptr<Salvage> salvage_;
  std::unique_ptr<NameChanges> name_changes_;
};

/// Removes everything below `name` in `dirfd` and, if `also_itself`, that directory too. Calls
/// `removing(dirfd, name, st)` before it removes each object. Bounded memory per level. Blocks.
/// Files whose names are in `spared` stay.
/// errors  the first one that occurred; the removal continues after an error
/// A file stays if `removing` returns false.
Errno remove_tree(int dirfd, const char* name, bool also_itself,
                  const std::function<bool(int, const char*, const struct stat&)>& removing,
                  const std::vector<std::string>& spared = {});

}  // namespace ashlar::posix
