// The few ways in which glusterd changes files: one step each, so that tests can stop at any.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::glusterd {

class FileOps {
 public:
  virtual ~FileOps() = default;
  /// Makes the directory; one that is there already is fine.
  virtual Result<Void> make_directory(const std::string& path, mode_t mode) = 0;
  /// Makes or truncates the file, writes all bytes and syncs them to the disk.
  virtual Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) = 0;
  /// The same without the wait for the disk: a power loss may leave a part of the file, or none.
  virtual Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                                      mode_t mode) = 0;
  /// Adds the bytes to the end of the file, which is there, and syncs them to the disk.
  virtual Result<Void> append_file(const std::string& path, std::string_view bytes) = 0;
  /// The same without the wait for the disk: a power loss may take a part of the bytes away, or all.
  virtual Result<Void> append_unsynced(const std::string& path, std::string_view bytes) = 0;
  virtual Result<Void> rename(const std::string& from, const std::string& to) = 0;
  /// Makes renames and new names in the directory survive a power loss.
  virtual Result<Void> sync_directory(const std::string& path) = 0;
  /// Removes a file; one that is not there is fine.
  virtual Result<Void> remove_file(const std::string& path) = 0;
  /// Removes an empty directory; one that is not there is fine.
  virtual Result<Void> remove_directory(const std::string& path) = 0;
  /// Makes all changes in that file system survive a power loss, whoever has made them.
  virtual Result<Void> sync_all(const std::string& path) = 0;
};

/// On the machine. Every function blocks; errors carry errno, the path and the failed call.
class DiskOps final : public FileOps {
 public:
  Result<Void> make_directory(const std::string& path, mode_t mode) override;
  Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) override;
  Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                              mode_t mode) override;
  Result<Void> append_file(const std::string& path, std::string_view bytes) override;
  Result<Void> append_unsynced(const std::string& path, std::string_view bytes) override;
  Result<Void> rename(const std::string& from, const std::string& to) override;
  Result<Void> sync_directory(const std::string& path) override;
  Result<Void> remove_file(const std::string& path) override;
  Result<Void> remove_directory(const std::string& path) override;
  Result<Void> sync_all(const std::string& path) override;
};

/// Changes files that may be a copy of what the disk has elsewhere: then without a wait for the disk, as they can be
/// made anew after a power loss.
class RelaxedSyncOps final : public FileOps {
 public:
  /// `ops` outlives it.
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

/// errors  errno of open(2) and read(2), with the path · fbig: longer than 64 MiB
Result<std::string> read_file(const std::string& path);

/// Names in the directory without "." and "..", sorted; a missing directory has none.
Result<std::vector<std::string>> list_directory(const std::string& path);

bool is_directory(const std::string& path);

/// errno as an Error: "CALL PATH: reason".
std::unexpected<Error> fail_errno(std::string_view call, const std::string& path);

}  // namespace ashlar::glusterd
