// The operations through which glusterd changes files. Each is a single step, so tests can simulate
// a crash after any of them.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "core/storage/files.h"
#include "glusterd/state/key_values.h"

namespace ashlar::glusterd {

class FileOps {
 public:
  virtual ~FileOps() = default;
  /// Creates the directory. An existing directory is not an error.
  virtual Result<Void> make_directory(const std::string& path, mode_t mode) = 0;
  /// Creates or truncates the file, writes all bytes and syncs them.
  virtual Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) = 0;
  /// Like write_file(), without the sync. A power loss may leave a partial file or none.
  virtual Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                                      mode_t mode) = 0;
  /// Appends the bytes to an existing file and syncs them.
  virtual Result<Void> append_file(const std::string& path, std::string_view bytes) = 0;
  /// Like append_file(), without the sync. A power loss may discard some or all of the bytes.
  virtual Result<Void> append_unsynced(const std::string& path, std::string_view bytes) = 0;
  /// Shortens the file and syncs it. This needs no free space.
  virtual Result<Void> truncate_file(const std::string& path, std::size_t bytes) = 0;
  virtual Result<Void> rename(const std::string& from, const std::string& to) = 0;
  /// Makes renames and new names in the directory survive a power loss.
  virtual Result<Void> sync_directory(const std::string& path) = 0;
  /// Removes a file. A missing file is not an error.
  virtual Result<Void> remove_file(const std::string& path) = 0;
  /// Removes an empty directory. A missing directory is not an error.
  virtual Result<Void> remove_directory(const std::string& path) = 0;
  /// Syncs the whole file system that contains `path`, including changes by other processes.
  virtual Result<Void> sync_all(const std::string& path) = 0;
};

/// FileOps on the real file system. Every function blocks. Errors contain the errno, the failed
/// call and the path.
class DiskOps final : public FileOps {
 public:
  Result<Void> make_directory(const std::string& path, mode_t mode) override;
  Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) override;
  Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                              mode_t mode) override;
  Result<Void> append_file(const std::string& path, std::string_view bytes) override;
  Result<Void> append_unsynced(const std::string& path, std::string_view bytes) override;
  Result<Void> truncate_file(const std::string& path, std::size_t bytes) override;
  Result<Void> rename(const std::string& from, const std::string& to) override;
  Result<Void> sync_directory(const std::string& path) override;
  Result<Void> remove_file(const std::string& path) override;
  Result<Void> remove_directory(const std::string& path) override;
  Result<Void> sync_all(const std::string& path) override;
};

/// Skips the syncs of write_file() and sync_directory() while the pool's journal holds the same
/// data. The files can then be regenerated from the journal after a power loss.
class RelaxedSyncOps final : public FileOps {
 public:
  /// `ops` must outlive this object.
  explicit RelaxedSyncOps(FileOps& ops) : ops_(ops) {}
  void set_is_journaled(bool is_journaled) { is_journaled_ = is_journaled; }
  bool is_journaled() const { return is_journaled_; }

  Result<Void> make_directory(const std::string& path, mode_t mode) override {
    return ops_.make_directory(path, mode);
  }
  Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) override {
    return is_journaled_ ? ops_.write_unsynced(path, bytes, mode)
                         : ops_.write_file(path, bytes, mode);
  }
  Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                              mode_t mode) override {
    return ops_.write_unsynced(path, bytes, mode);
  }
  Result<Void> append_file(const std::string& path, std::string_view bytes) override {
    return ops_.append_file(path, bytes);
  }
  Result<Void> append_unsynced(const std::string& path, std::string_view bytes) override {
    return ops_.append_unsynced(path, bytes);
  }
  Result<Void> truncate_file(const std::string& path, std::size_t bytes) override {
    return ops_.truncate_file(path, bytes);
  }
  Result<Void> rename(const std::string& from, const std::string& to) override {
    return ops_.rename(from, to);
  }
  Result<Void> sync_directory(const std::string& path) override {
    return is_journaled_ ? Result<Void>() : ops_.sync_directory(path);
  }
  Result<Void> remove_file(const std::string& path) override { return ops_.remove_file(path); }
  Result<Void> remove_directory(const std::string& path) override {
    return ops_.remove_directory(path);
  }
  Result<Void> sync_all(const std::string& path) override { return ops_.sync_all(path); }

 private:
  FileOps& ops_;
  bool is_journaled_ = false;
};

/// Writes `path`.tmp, renames it over `path` and syncs the directory: readers and crashes see the
/// old or the new text.
Result<Void> replace_file(FileOps& ops, const std::string& path, std::string_view bytes,
                          mode_t mode = 0600);

/// Removes the directory and all below it, which must be plain files and directories.
Result<Void> remove_tree(FileOps& ops, const std::string& path);

/// As read_file(), but a missing file reads as empty.
Result<std::string> read_if_there(const std::string& path);
/// Parses a `key=value` file. A missing file has no pairs.
Result<KeyValues> read_key_values(const std::string& path);

bool is_directory(const std::string& path);
/// Whether `path` is `directory` or below it. Compares only the texts.
bool is_inside(const std::string& path, const std::string& directory);

/// Returns the current errno as an Error with the text "CALL PATH".
std::unexpected<Error> fail_errno(std::string_view call, const std::string& path);

}  // namespace ashlar::glusterd
