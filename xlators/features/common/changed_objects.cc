// Walks the gfid handles of a brick and compares each object's ctime with a checkpoint.
#include "xlators/features/common/changed_objects.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>

namespace ashlar {
namespace {

/// Handles lie in .glusterfs/AA/BB, named after the first two bytes of their gfids.
constexpr std::uint32_t fan_out = 256;
constexpr std::size_t found_max = 4096, examined_max = 32768;

Result<std::vector<std::string>> sorted_names(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error))
    names.push_back(entry->path().filename());
  if (error) return fail(static_cast<Errno>(error.value()), {}, "cannot list " + directory);
  std::ranges::sort(names);
  return names;
}

void drop_cached_pages(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
  if (fd < 0) return;  // the file is gone, or heal cannot read it either
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  ::close(fd);
}

bool has_changed(const std::string& handle, const ChangeScan& scan) {
  struct stat st{};
  if (::lstat(handle.c_str(), &st) != 0) return true;
  // The handle of a directory is a symbolic link to it; that of any other object is a hard link.
  const bool is_directory = S_ISLNK(st.st_mode) && st.st_nlink == 1;
  if (scan.kind == (is_directory ? ChangeScan::Kind::others : ChangeScan::Kind::directories))
    return false;
  if (is_directory && ::stat(handle.c_str(), &st) != 0) return true;
  if (st.st_ctim.tv_sec < scan.since_s) return false;
  if (scan.drops_cache && S_ISREG(st.st_mode)) drop_cached_pages(handle);
  return true;
}

std::optional<std::uint32_t> byte_of(const std::string& name) {
  std::uint32_t byte = 0;
  const char* end = name.data() + name.size();
  if (name.size() != 2 || std::from_chars(name.data(), end, byte, 16).ptr != end) return {};
  return byte;
}

}  // namespace

Result<ChangedObjects> find_changed_objects(const ChangeScan& scan) {
  ChangedObjects found;
  std::size_t examined = 0;
  for (std::uint32_t first = scan.cursor / fan_out; first < fan_out; ++first) {
    const std::string upper = fmt::format("{}/{:02x}/", scan.handles, first);
    TRY(const std::vector<std::string> directories, sorted_names(upper));
    for (const std::string& directory : directories) {
      const std::optional<std::uint32_t> second = byte_of(directory);
      if (!second || first * fan_out + *second < scan.cursor) continue;
      if (first * fan_out + *second >= scan.end) return found;
      if (found.gfids.size() >= found_max || examined >= examined_max) {
        found.cursor = first * fan_out + *second;
        return found;
      }
      const std::string lower = upper + directory + '/';
      TRY(const std::vector<std::string> handles, sorted_names(lower));
      examined += handles.size();
      for (const std::string& handle : handles)
        if (const auto gfid = Gfid::parse(handle); gfid && has_changed(lower + handle, scan))
          found.gfids.push_back(*gfid);
    }
  }
  return found;
}

}  // namespace ashlar
