#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "core/check.h"
#include "core/gfid.h"

namespace ashlar {

/// A directory for a brick, in $TMPDIR, /dev/shm or /tmp, the first that has trusted.* and user.*
/// xattrs; removed with all that is in it. Without root there is none.
class TemporaryBrick {
 public:
  TemporaryBrick() {
    const char* wanted = std::getenv("TMPDIR");
    for (const std::string& base :
         wanted ? std::vector<std::string>{wanted} : std::vector<std::string>{"/dev/shm", "/tmp"})
      if (make(base)) return;
    path_.clear();
  }
  ~TemporaryBrick() {
    if (exists()) remove(path_);
  }
  TemporaryBrick(const TemporaryBrick&) = delete;
  TemporaryBrick& operator=(const TemporaryBrick&) = delete;

  /// Removes a brick. Most of its 256 directories of handles are empty, and rmdir removes such a
  /// directory with one system call, where remove_all needs ten.
  static void remove(const std::string& brick) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string directory = brick + "/.glusterfs/00";
    for (const char high : digits)
      for (const char low : digits) {
        directory.replace(directory.size() - 2, 2, {high, low});
        ::rmdir(directory.c_str());
      }
    std::error_code ignored;  // what is left lies in a temporary directory
    std::filesystem::remove_all(brick, ignored);
  }

  bool exists() const { return !path_.empty(); }
  const std::string& path() const { return path_; }
  /// As glusterd marks it when a volume is made.
  bool set_volume_id(const Gfid& id) {
    return ::setxattr(path_.c_str(), "trusted.glusterfs.volume-id", id.bytes.data(), 16, 0) == 0;
  }
  /// For a simulation, once the brick runs: its root has the file system's times until a client
  /// changes it, and heal compares them.
  void forget_times() const {
    constexpr std::array<timespec, 2> long_ago{};
    check(::utimensat(AT_FDCWD, path_.c_str(), long_ago.data(), 0) == 0, "a brick has times");
  }

 private:
  bool make(const std::string& base) {
    path_ = base + "/ashlar-brick-";
    // Of one length wherever it is: bricks tell clients their path, and a simulation depends on how
    // long messages are.
    if (path_.size() < 58) path_.append(58 - path_.size(), '-');
    path_ += "XXXXXX";
    if (!::mkdtemp(path_.data())) return false;
    bool has_xattrs = true;
    for (const char* name : {"trusted.ashlar.probe", "user.ashlar.probe"})
      has_xattrs = has_xattrs && ::setxattr(path_.c_str(), name, "1", 1, 0) == 0 &&
                   ::removexattr(path_.c_str(), name) == 0;
    if (!has_xattrs) ::rmdir(path_.c_str());
    return has_xattrs;
  }

  std::string path_;
};

}  // namespace ashlar
