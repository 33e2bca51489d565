// FileOps on top of system calls, and helpers that read and replace whole files.
#include "glusterd/store/file_ops.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>

namespace ashlar::glusterd {
namespace {

class File {
 public:
  explicit File(int fd) : fd_(fd) {}
  ~File() {
    if (fd_ >= 0) ::close(fd_);
  }
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  int fd() const { return fd_; }

 private:
  int fd_;
};

constexpr std::size_t file_bytes_max = std::size_t{64} << 20;

Result<Void> write_all(const File& file, const std::string& path, std::string_view bytes) {
  if (file.fd() < 0) return fail_errno("open", path);
  while (!bytes.empty()) {
    const ssize_t done = ::write(file.fd(), bytes.data(), bytes.size());
    if (done < 0 && errno == EINTR) continue;
    if (done < 0) return fail_errno("write", path);
    bytes.remove_prefix(static_cast<std::size_t>(done));
  }
  return Void{};
}

Result<Void> write_and_sync(const File& file, const std::string& path, std::string_view bytes) {
  TRY_VOID(write_all(file, path, bytes));
  if (::fsync(file.fd()) != 0) return fail_errno("fsync", path);
  return Void{};
}

}  // namespace

std::unexpected<Error> fail_errno(std::string_view call, const std::string& path) {
  const auto code = static_cast<Errno>(errno);
  return fail(code, "glusterd", fmt::format("{} {}", call, path));
}

Result<Void> DiskOps::make_directory(const std::string& path, mode_t mode) {
  if (::mkdir(path.c_str(), mode) == 0 || (errno == EEXIST && is_directory(path))) return Void{};
  return fail_errno("mkdir", path);
}

Result<Void> DiskOps::write_file(const std::string& path, std::string_view bytes, mode_t mode) {
  const File file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode));
  return write_and_sync(file, path, bytes);
}

Result<Void> DiskOps::write_unsynced(const std::string& path, std::string_view bytes, mode_t mode) {
  const File file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode));
  return write_all(file, path, bytes);
}

Result<Void> DiskOps::append_file(const std::string& path, std::string_view bytes) {
  const File file(::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
  return write_and_sync(file, path, bytes);
}

Result<Void> DiskOps::append_unsynced(const std::string& path, std::string_view bytes) {
  const File file(::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
  return write_all(file, path, bytes);
}

Result<Void> DiskOps::rename(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) == 0) return Void{};
  return fail_errno("rename", from);
}

Result<Void> DiskOps::sync_directory(const std::string& path) {
  const File directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.fd() < 0) return fail_errno("open", path);
  if (::fsync(directory.fd()) != 0) return fail_errno("fsync", path);
  return Void{};
}

Result<Void> DiskOps::remove_file(const std::string& path) {
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return Void{};
  return fail_errno("unlink", path);
}

Result<Void> DiskOps::remove_directory(const std::string& path) {
  if (::rmdir(path.c_str()) == 0 || errno == ENOENT) return Void{};
  return fail_errno("rmdir", path);
}

Result<Void> DiskOps::sync_all(const std::string& path) {
  const File directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.fd() < 0) return fail_errno("open", path);
  if (::syncfs(directory.fd()) != 0) return fail_errno("syncfs", path);
  return Void{};
}

Result<Void> replace_file(FileOps& ops, const std::string& path, std::string_view bytes,
                          mode_t mode) {
  TRY_VOID(ops.write_file(path + ".tmp", bytes, mode));
  TRY_VOID(ops.rename(path + ".tmp", path));
  return ops.sync_directory(path.substr(0, path.rfind('/')));
}

Result<Void> remove_tree(FileOps& ops, const std::string& path) {
  struct stat status{};
  if (::lstat(path.c_str(), &status) != 0) {
    if (errno == ENOENT) return Void{};
    return fail_errno("lstat", path);
  }
  if (!S_ISDIR(status.st_mode)) return ops.remove_file(path);
  TRY(const std::vector<std::string> names, list_directory(path));
  for (const std::string& name : names)
    TRY_VOID(remove_tree(ops, fmt::format("{}/{}", path, name)));
  return ops.remove_directory(path);
}

Result<std::string> read_file(const std::string& path) {
  const File file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd() < 0) return fail_errno("open", path);
  std::string text;
  for (;;) {
    constexpr std::size_t step = 64 * 1024;
    const std::size_t before = text.size();
    text.resize(before + step);
    const ssize_t got = ::read(file.fd(), text.data() + before, step);
    text.resize(before + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return fail_errno("read", path);
    if (got == 0) return text;
    if (text.size() > file_bytes_max)
      return fail(Errno::fbig, "glusterd", fmt::format("{} is longer than 64 MiB", path));
  }
}

Result<std::vector<std::string>> list_directory(const std::string& path) {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), ::closedir);
  std::vector<std::string> names;
  if (directory == nullptr) {
    if (errno == ENOENT) return names;
    return fail_errno("opendir", path);
  }
  errno = 0;
  while (const dirent* entry = ::readdir(directory.get())) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  if (errno != 0) return fail_errno("readdir", path);
  std::ranges::sort(names);
  return names;
}

bool is_directory(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode);
}

}  // namespace ashlar::glusterd
