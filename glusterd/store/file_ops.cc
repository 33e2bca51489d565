// FileOps on top of system calls, and helpers that replace files and remove trees.
#include "glusterd/store/file_ops.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace ashlar::glusterd {
namespace {

Result<Void> check(Errno code, std::string_view call, const std::string& path) {
  if (code == Errno::ok) return Void{};
  return fail(code, "glusterd", fmt::format("{} {}", call, path));
}

/// Opens the file with additional `flags` and writes to it.
Result<Descriptor> write_to(const std::string& path, std::string_view bytes, int flags,
                            mode_t mode = 0) {
  Descriptor file(::open(path.c_str(), flags | O_WRONLY | O_CLOEXEC, mode));
  if (!file) return fail_errno("open", path);
  TRY_VOID(check(write_all(file.get(), bytes), "write", path));
  return file;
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
  TRY(const Descriptor file, write_to(path, bytes, O_CREAT | O_TRUNC, mode));
  return check(::fsync(file.get()) == 0 ? Errno::ok : last_errno(), "fsync", path);
}

Result<Void> DiskOps::write_unsynced(const std::string& path, std::string_view bytes, mode_t mode) {
  TRY_VOID(write_to(path, bytes, O_CREAT | O_TRUNC, mode));
  return Void{};
}

Result<Void> DiskOps::append_file(const std::string& path, std::string_view bytes) {
  TRY(const Descriptor file, write_to(path, bytes, O_APPEND));
  return check(::fsync(file.get()) == 0 ? Errno::ok : last_errno(), "fsync", path);
}

Result<Void> DiskOps::append_unsynced(const std::string& path, std::string_view bytes) {
  TRY_VOID(write_to(path, bytes, O_APPEND));
  return Void{};
}

Result<Void> DiskOps::truncate_file(const std::string& path, std::size_t bytes) {
  if (::truncate(path.c_str(), static_cast<off_t>(bytes)) != 0) return fail_errno("truncate", path);
  return append_file(path, "");
}

Result<Void> DiskOps::rename(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) == 0) return Void{};
  return fail_errno("rename", from);
}

Result<Void> DiskOps::sync_directory(const std::string& path) {
  return check(ashlar::sync_directory(path), "fsync", path);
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
  return check(sync_file_system(path), "syncfs", path);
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

Result<std::string> read_if_there(const std::string& path) {
  Result<std::string> text = read_file(path);
  if (!text && text.error() == Errno::noent) return std::string();
  return text;
}

Result<KeyValues> read_key_values(const std::string& path) {
  TRY(const std::string text, read_if_there(path));
  return parse_key_values(text, path);
}

bool is_inside(const std::string& path, const std::string& directory) {
  return path.starts_with(directory) &&
         (path.size() == directory.size() || path[directory.size()] == '/');
}

bool is_directory(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode);
}

}  // namespace ashlar::glusterd
