#pragma once

#include <sys/stat.h>
#include <sys/xattr.h>

#include <filesystem>
#include <string>
#include <vector>

#include "tests/sim/tree_image.h"
#include "tests/unit/xlators/temporary_brick.h"

namespace ashlar::sim {

/// Whether nothing is in a directory but files. False also where a file system does not count directories.
inline bool has_no_directories(const std::string& path) {
  struct stat st{};
  return ::stat(path.c_str(), &st) == 0 && st.st_nlink == 2;
}

/// A brick's directory. A brick has 256 folders for handles, few of which a history uses; to make and to remove them took
/// half of its time. So they go, empty, from one brick to the next.
class BrickDirectory : public TemporaryBrick {
 public:
  BrickDirectory() {
    std::vector<std::string>& spares = this->spares().paths;
    if (!exists() || spares.empty()) return;
    std::error_code failed;  // then the brick makes its own
    std::filesystem::rename(spares.back(), folders(), failed);
    spares.pop_back();
    if (failed) return;
    // A brick keeps state in these xattrs, and one history must not affect the next.
    for (const auto& [name, value] : stored_xattrs_of(folders()))
      check(::removexattr(folders().c_str(), name.c_str()) == 0, "an xattr is removed");
  }
  ~BrickDirectory() {
    std::error_code failed;
    std::filesystem::remove(path() + ".requests");
    for (const auto& entry : std::filesystem::directory_iterator(folders(), failed)) {
      const bool is_for_handles = entry.path().filename().string().size() == 2;
      if (is_for_handles && has_no_directories(entry.path())) continue;
      if (!is_for_handles) std::filesystem::remove_all(entry.path());
      if (is_for_handles)
        for (const auto& inner : std::filesystem::directory_iterator(entry.path()))
          std::filesystem::remove_all(inner.path());
    }
    const std::string spare = path() + ".spare";
    if (!failed) std::filesystem::rename(folders(), spare, failed);
    if (!failed) spares().paths.push_back(spare);
  }
  BrickDirectory(const BrickDirectory&) = delete;
  BrickDirectory& operator=(const BrickDirectory&) = delete;

 private:
  struct Spares {
    std::vector<std::string> paths;
    ~Spares() {
      std::error_code ignored;  // what is left lies in a temporary directory
      for (const std::string& path : paths) std::filesystem::remove_all(path, ignored);
    }
  };
  static Spares& spares() {
    static Spares all;
    return all;
  }
  std::string folders() const { return path() + "/.glusterfs"; }
};

}  // namespace ashlar::sim
