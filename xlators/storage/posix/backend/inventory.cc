// Counts and lists the files of a brick by walking its gfid handles.
#include "xlators/storage/posix/backend/inventory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "protocol/rebalance_keys.h"
#include "xlators/storage/posix/backend/back_refs.h"

namespace ashlar::posix {
namespace {

constexpr unsigned directories_per_level = 256;

struct CountedFile {
  Gfid gfid;
  struct stat st;
};

/// Returns the files that have a handle in one second-level directory and also a name. Linkto files
/// are left out.
Result<std::vector<CountedFile>> files_in_directory(const Brick& brick, int parent,
                                                    const std::string& folder) {
  TRY(const std::vector<std::string> handles, names_in_directory(parent, folder.c_str()));
  std::vector<CountedFile> files;
  for (const std::string& name : handles) {
    const auto gfid = Gfid::parse(name);
    if (!gfid) continue;
    const Node handle = brick.handle(*gfid);
    struct stat st{};
    const Errno code = handle.stat(st);
    if (code == Errno::noent) continue;
    if (code != Errno::ok) return fail(code);
    if (st.st_nlink < 2 || (is_linkto(st) && handle.get_xattr(names::linkto))) continue;
    files.push_back({*gfid, st});
  }
  return files;
}

/// A rough walk skips a directory whose link count says that it is empty, although a few file
/// systems report a constant link count.
enum class Walk : std::uint8_t { rough, exact };

bool seems_empty(int folder) {
  struct stat st{};
  return ::fstat(folder, &st) == 0 && st.st_nlink == 2;
}

/// Calls `visit` with the files of each second-level directory below the first-level directories
/// `first` to `end` - 1, until it returns false. Returns how many of the 65,536 possible
/// second-level directories precede the first one that was not visited.
template <class Visit>
Result<unsigned> walk_handles(const Brick& brick, Walk walk, unsigned first, unsigned end,
                              Visit visit) {
  for (unsigned upper = first; upper < end; ++upper) {
    Gfid any = Gfid::null();
    any.bytes[0] = static_cast<std::uint8_t>(upper);
    const int parent = brick.first_level(any);
    if (walk == Walk::rough && seems_empty(parent)) continue;
    TRY(const std::vector<std::string> folders, names_in_directory(parent, "."));
    for (const std::string& folder : folders) {
      unsigned lower = 0;
      const char* const last = folder.data() + folder.size();
      if (folder.size() != 2 || std::from_chars(folder.data(), last, lower, 16).ptr != last)
        continue;
      TRY(const std::vector<CountedFile> files, files_in_directory(brick, parent, folder));
      if (!visit(files)) return upper * directories_per_level + lower + 1;
    }
  }
  return end * directories_per_level;
}

/// Gfids are random, so the first ones are a fair sample.
Result<std::string> estimate_files(const Brick& brick) {
  constexpr std::uint64_t samples_max = 2000;
  std::uint64_t files = 0, folders = 0;
  const auto count = [&](const std::vector<CountedFile>& some) {
    files += some.size();
    return files + ++folders < samples_max;
  };
  TRY(const unsigned covered, walk_handles(brick, Walk::rough, 0, directories_per_level, count));
  return std::to_string(files * directories_per_level * directories_per_level / covered);
}

/// True if all names of the file are in the trash or in self-heal's anonymous-inode directory.
bool is_in_hidden_directory(const Brick& brick, const CountedFile& file) {
  const Result<std::string> paths =
      gfid_to_path(brick, brick.handle(file.gfid), file.st, file.gfid, std::string_view("\0", 1));
  if (!paths) return false;
  for (std::size_t at = 0; at < paths->size();) {
    const std::string_view path(paths->c_str() + at);
    if (!path.starts_with("/.trashcan/") && !path.starts_with("/.glusterfs-anonymous-inode-"))
      return false;
    at += path.size() + 1;
  }
  return true;
}

Result<std::string> list_files(const Brick& brick, unsigned digit) {
  std::vector<std::string> gfids;
  const auto collect = [&](const std::vector<CountedFile>& some) {
    for (const CountedFile& file : some)
      if (gfids.size() < inventory_keys::gfids_max && !is_in_hidden_directory(brick, file))
        gfids.push_back(file.gfid.text());
    return gfids.size() < inventory_keys::gfids_max;
  };
  constexpr unsigned each = directories_per_level / inventory_keys::digits.size();
  TRY_VOID(walk_handles(brick, Walk::exact, digit * each, (digit + 1) * each, collect));
  return fmt::format("{}", fmt::join(gfids, " "));
}

}  // namespace

Result<std::vector<std::string>> names_in_directory(int parent, const char* name) {
  const int fd = ::openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return fail(last_errno());
  const OpenDir folder(::fdopendir(fd));
  if (!folder) {
    ::close(fd);
    return fail(Errno::nomem);
  }
  std::vector<std::string> names;
  for (errno = 0; const dirent* entry = ::readdir(folder.get()); errno = 0)
    if (entry->d_name[0] != '.') names.emplace_back(entry->d_name);
  if (errno != 0) return fail(last_errno());
  std::ranges::sort(names);
  return names;
}

Result<std::string> read_inventory(const Brick& brick, std::string_view query) {
  if (query == inventory_keys::count) return estimate_files(brick);
  if (!query.starts_with(inventory_keys::gfids) || query.size() != inventory_keys::gfids.size() + 1)
    return fail(Errno::nodata);
  const std::size_t digit = inventory_keys::digits.find(query.back());
  if (digit == std::string_view::npos) return fail(Errno::nodata);
  return list_files(brick, static_cast<unsigned>(digit));
}

}  // namespace ashlar::posix
