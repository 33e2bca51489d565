// Removes directory trees, for the landfill and the unlink directory.
#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {
namespace {

struct Level {
  OpenDir dir;
  std::string name;
};

OpenDir open_below(int dirfd, const char* name) { return open_dir_stream(name, dirfd, O_NOFOLLOW); }

}  // namespace

// Depth first with an explicit stack, because a tree may be too deep for recursion on a fiber.
Errno remove_tree(int dirfd, const char* name, bool also_itself,
                  const std::function<bool(int, const char*, const struct stat&)>& removing,
                  const std::vector<std::string>& spared) {
  Errno first_error = Errno::ok;
  auto keep_first_error = [&first_error](long outcome) {
    if (outcome < 0 && first_error == Errno::ok && errno != ENOENT) first_error = last_errno();
  };
  std::vector<Level> levels;
  levels.push_back({open_below(dirfd, name), name});
  if (!levels.back().dir) return last_errno();
  while (!levels.empty()) {
    const int at = ::dirfd(levels.back().dir.get());
    errno = 0;
    const dirent* entry = ::readdir(levels.back().dir.get());
    if (!entry) {
      if (errno != 0) keep_first_error(-1);
      const std::string done = std::move(levels.back().name);
      levels.pop_back();
      if (levels.empty() && !also_itself) break;
      const int above = levels.empty() ? dirfd : ::dirfd(levels.back().dir.get());
      struct stat st;
      if (removing && ::fstatat(above, done.c_str(), &st, AT_SYMLINK_NOFOLLOW) == 0)
        removing(above, done.c_str(), st);
      keep_first_error(::unlinkat(above, done.c_str(), AT_REMOVEDIR));
      continue;
    }
    const std::string_view entry_name = entry->d_name;
    if (entry_name == "." || entry_name == ".." || std::ranges::count(spared, entry_name) > 0)
      continue;
    struct stat st;
    if (::fstatat(at, entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
      keep_first_error(-1);
      continue;
    }
    if (S_ISDIR(st.st_mode)) {
      Level below{open_below(at, entry->d_name), entry->d_name};
      if (below.dir)
        levels.push_back(std::move(below));
      else
        keep_first_error(-1);
      continue;
    }
    if (removing && !removing(at, entry->d_name, st)) continue;
    keep_first_error(::unlinkat(at, entry->d_name, 0));
  }
  return first_error;
}

}  // namespace ashlar::posix
