// Walks the gfid handles of a brick and compares each object's ctime with a checkpoint.
#include "xlators/features/common/changed_objects.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "core/files.h"
#include "protocol/brick/handle_walk.h"

namespace ashlar {
namespace {

constexpr std::size_t found_max = 4096, examined_max = 32768;

void drop_cached_pages(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  if (!file) return;  // the file is gone, or heal cannot read it either
  ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
}

bool has_changed(const Gfid& gfid, const ChangeScan& scan) {
  const std::string handle =
      fmt::format("{}/{:02x}/{:02x}/{}", scan.handles, gfid.bytes[0], gfid.bytes[1], gfid.text());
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

}  // namespace

Result<ChangedObjects> find_changed_objects(const ChangeScan& scan) {
  ChangedObjects found;
  std::size_t examined = 0;
  HandleWalk walk(scan.handles, scan.cursor, scan.end);
  while (!walk.is_done() && found.gfids.size() < found_max && examined < examined_max) {
    TRY(const std::vector<Gfid> gfids, walk.next());
    examined += gfids.size();
    for (const Gfid& gfid : gfids)
      if (has_changed(gfid, scan)) found.gfids.push_back(gfid);
  }
  if (!walk.is_done()) found.cursor = walk.cursor();
  return found;
}

}  // namespace ashlar
