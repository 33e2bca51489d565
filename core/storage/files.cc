// Lists directories and writes state files. Files are written with pwrite(2) and renamed with
// renameat(2), because the simulator models these calls (tests/sim/system_calls.cc).
#include "core/storage/files.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>

namespace ashlar {
namespace {

Errno write_from_start(int at, const std::string& path, int flags, std::string_view bytes,
                       SyncPolicy policy) {
  const Descriptor file(
      ::openat(at, path.c_str(), flags | O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return last_errno();
  errno = ENOSPC;  // the cause of a short write
  if (::pwrite(file.get(), bytes.data(), bytes.size(), 0) != std::ssize(bytes)) return last_errno();
  return policy == SyncPolicy::none || ::fsync(file.get()) == 0 ? Errno::ok : last_errno();
}

Errno sync_name(int at, const std::string& path, SyncPolicy policy) {
  if (policy != SyncPolicy::contents_and_name) return Errno::ok;
  return sync_directory(path.substr(0, path.rfind('/') + 1) + '.', at);
}

}  // namespace

OpenDir open_dir_stream(const char* path, int at, int flags) {
  const int fd = ::openat(at, path, flags | O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  OpenDir dir(fd < 0 ? nullptr : ::fdopendir(fd));
  if (fd >= 0 && !dir) ::close(fd);
  return dir;
}

Result<std::vector<std::string>> list_directory(const std::string& path, int at) {
  std::vector<std::string> names;
  const OpenDir dir = open_dir_stream(path.c_str(), at);
  if (dir)
    for (errno = 0; const dirent* entry = ::readdir(dir.get()); errno = 0)
      if (const std::string_view name = entry->d_name; name != "." && name != "..")
        names.emplace_back(name);
  if (const Errno code = last_errno(); code != Errno::ok && code != Errno::noent)
    return fail(code, {}, "cannot list " + path);
  std::ranges::sort(names);
  return names;
}

Result<std::string> read_file(const std::string& path, std::size_t bytes_max) {
  constexpr std::size_t step = 16 << 10;
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  Errno code = file ? Errno::ok : last_errno();
  for (std::string text; code == Errno::ok;) {
    const std::size_t filled = text.size();
    text.resize(filled + step);
    const ssize_t got = ::read(file.get(), text.data() + filled, step);
    if (got < 0 && errno != EINTR) code = last_errno();
    text.resize(filled + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got == 0) return text;
    if (text.size() > bytes_max) code = Errno::fbig;
  }
  return fail(code, {}, "cannot read " + path);
}

Errno write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return last_errno();
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return Errno::ok;
}

Errno sync_directory(const std::string& path, int at) {
  const Descriptor directory(::openat(at, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory && ::fsync(directory.get()) == 0 ? Errno::ok : last_errno();
}

Errno sync_file_system(const std::string& path) {
  const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory && ::syncfs(directory.get()) == 0 ? Errno::ok : last_errno();
}

Errno replace_file(const std::string& path, std::string_view bytes, SyncPolicy policy, int at) {
  const std::string fresh = path + ".new";
  if (::unlinkat(at, fresh.c_str(), 0) != 0 && errno != ENOENT) return last_errno();
  const Errno written = write_from_start(at, fresh, O_EXCL, bytes, policy);
  if (written != Errno::ok) return written;
  if (::renameat(at, fresh.c_str(), at, path.c_str()) != 0) return last_errno();
  return sync_name(at, path, policy);
}

Errno overwrite_sector(const std::string& path, std::string_view bytes, SyncPolicy policy, int at) {
  const Errno written = write_from_start(at, path, 0, bytes, policy);
  return written == Errno::ok ? sync_name(at, path, policy) : written;
}

Result<std::string> read_sector(const std::string& path, int at) {
  std::string bytes(disk_sector_bytes, '\0');
  const Descriptor file(::openat(at, path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  const ssize_t got = file ? ::pread(file.get(), bytes.data(), bytes.size(), 0) : -1;
  if (got != std::ssize(bytes)) return fail(got < 0 ? last_errno() : Errno::nodata);
  return bytes;
}

}  // namespace ashlar
