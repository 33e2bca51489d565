// Walks the gfid handles of a brick and compares each object's ctime with a checkpoint.
#include "xlators/features/common/changed_objects.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "core/storage/files.h"
#include "protocol/brick/handle_walk.h"

namespace ashlar {
namespace {

/// A hard disk needs a few minutes to examine so many objects.
constexpr std::size_t found_max = 4096, examined_max = 32768;
/// The first batch only tells the rate of changed objects. It is too sparse to gain from sorting.
constexpr std::size_t first_batch_handles = 256;

std::string path_of_handle(const std::string& handles, const Gfid& gfid) {
  return fmt::format("{}/{:02x}/{:02x}/{}", handles, gfid.bytes[0], gfid.bytes[1], gfid.text());
}

void drop_pages_of(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  if (!file) return;  // the file is gone, or heal cannot read it either
  ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
}

bool has_changed(const Gfid& gfid, const ChangeScan& scan) {
  const std::string handle = path_of_handle(scan.handles, gfid);
  struct stat st{};
  if (::lstat(handle.c_str(), &st) != 0) return true;
  // The handle of a directory is a symbolic link to it; that of any other object is a hard link.
  const bool is_directory = S_ISLNK(st.st_mode) && st.st_nlink == 1;
  if (scan.kind == (is_directory ? ChangeScan::Kind::others : ChangeScan::Kind::directories))
    return false;
  if (is_directory && ::stat(handle.c_str(), &st) != 0) return true;
  if (st.st_ctim.tv_sec < scan.since_s) return false;
  if (scan.drops_cache && S_ISREG(st.st_mode)) drop_pages_of(handle);
  return true;
}

}  // namespace

Result<ChangedObjects> find_changed_objects(const ChangeScan& scan) {
  ChangedObjects found;
  HandleWalk walk(scan.handles, scan.cursor, scan.end);
  if (scan.kind == ChangeScan::Kind::directories) walk.skip_regular_files();
  while (!walk.is_done() && found.gfids.size() < found_max && walk.passed() < examined_max) {
    const std::size_t examined = walk.passed();
    // The rate of changed objects so far tells how many more fit into the reply.
    const std::size_t fitting =
        (found_max - found.gfids.size()) * (examined + 1) / (found.gfids.size() + 1);
    const std::size_t batch_max = examined == 0 ? first_batch_handles : examined_max - examined;
    TRY(const std::vector<HandleWalk::Handle> handles,
        walk.next_batch(std::min(fitting, batch_max)));
    for (const HandleWalk::Handle& handle : handles)
      if (has_changed(handle.gfid, scan)) found.gfids.push_back(handle.gfid);
  }
  std::ranges::sort(found.gfids);
  if (!walk.is_done()) found.cursor = walk.cursor();
  return found;
}

void drop_cached_pages(const std::string& handles, const std::vector<Gfid>& gfids) {
  for (const Gfid& gfid : gfids) {
    const std::string handle = path_of_handle(handles, gfid);
    if (struct stat st{}; ::lstat(handle.c_str(), &st) == 0 && S_ISREG(st.st_mode))
      drop_pages_of(handle);
  }
}

void drop_cached_pages_of_deleted(const std::string& handles) {
  const std::string directory = handles + "/unlink/";
  for (const std::string& name : list_directory(directory).value_or(std::vector<std::string>())) {
    const std::string path = directory + name;
    if (struct stat st{};
        Gfid::parse(name) && ::lstat(path.c_str(), &st) == 0 && S_ISREG(st.st_mode))
      drop_pages_of(path);
  }
}

}  // namespace ashlar
