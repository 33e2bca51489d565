#pragma once

#include <sys/stat.h>
#include <sys/xattr.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>

#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {

/// Those that replicate keeps equal, and its counters that are not zero.
inline std::string xattrs_of(const std::string& path) {
  char names[4096];
  const ssize_t size = ::llistxattr(path.c_str(), names, sizeof names);
  std::map<std::string, std::string> sorted;
  for (const char* name = names; name < names + std::max<ssize_t>(size, 0);
       name += std::strlen(name) + 1) {
    const std::string_view text(name);
    if (text == "trusted.glusterfs.volume-id") continue;
    char value[512];
    const ssize_t length = ::lgetxattr(path.c_str(), name, value, sizeof value);
    std::string bytes(value, static_cast<std::size_t>(std::max<ssize_t>(length, 0)));
    // Of the stamps, the time of the last change, which an arbiter does not see for data.
    if (text == "trusted.glusterfs.mdata") bytes = bytes.substr(25, 16);
    // Counters of zero are as good as none.
    const bool is_counter = text.starts_with("trusted.afr.");
    if (is_counter && bytes.find_first_not_of('\0') == std::string::npos) continue;
    std::string hex;
    for (const char c : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(c));
    sorted[std::string(text)] = hex;
  }
  std::string all;
  for (const auto& [name, value] : sorted) all += " " + name + "=" + value;
  return all;
}

/// All that a brick has, one object a line; without `has_data`, the content of files does not
/// count.
inline std::string picture_of(const std::string& brick, bool has_data = true) {
  std::map<std::string, std::string> lines;
  for (auto it = std::filesystem::recursive_directory_iterator(brick);
       it != std::filesystem::recursive_directory_iterator(); ++it) {
    const std::string path = it->path();
    const std::string relative = path.substr(brick.size() + 1);
    if (relative == ".glusterfs") {
      it.disable_recursion_pending();
      continue;
    }
    struct stat st{};
    ::lstat(path.c_str(), &st);
    std::string line =
        fmt::format("{:o} {}:{} {} {:x}", st.st_mode, st.st_uid, st.st_gid, st.st_nlink,
                    S_ISBLK(st.st_mode) || S_ISCHR(st.st_mode) ? st.st_rdev : 0);
    if (S_ISREG(st.st_mode) && has_data) {
      std::ifstream in(path, std::ios::binary);
      const std::string bytes(std::istreambuf_iterator<char>(in), {});
      line += fmt::format(" {} bytes, hash {:x}", bytes.size(), std::hash<std::string>()(bytes));
    }
    if (S_ISLNK(st.st_mode)) line += " -> " + std::filesystem::read_symlink(path).string();
    lines[relative] = line + xattrs_of(path);
  }
  std::string picture = "/" + xattrs_of(brick) + "\n";
  for (const auto& [name, line] : lines) picture += name + " " + line + "\n";
  return picture;
}

inline void expect_equal_and_clean(SimGroup& group) {
  EXPECT_EQ(picture_of(group.path(0)).find("trusted.afr"), std::string::npos);
  for (std::size_t brick = 0; brick < group.size(); ++brick) {
    const bool has_data = group.has_data(brick);
    EXPECT_EQ(picture_of(group.path(brick), has_data), picture_of(group.path(0), has_data))
        << "brick " << brick;
    EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
    EXPECT_EQ(group.locks(brick), 0u) << "brick " << brick;
  }
}

}  // namespace ashlar
