// Replaces functions of the C library in the simulator's executable, and so in all modules that it
// loads. Each reports to the FileSystem that holds the file, if there is one, and calls the original.
//
// If a brick begins to use another call to write, truncate or sync a file, add that call here.
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <span>

#include "tests/sim/file_system.h"

namespace {

using ashlar::sim::FileSystem;

template <auto& function>
auto original(const char* name) {
  static const auto found = reinterpret_cast<decltype(&function)>(::dlsym(RTLD_NEXT, name));
  return found;
}
#define ASHLAR_ORIGINAL(function) original<function>(#function)

/// Converts 0 or an errno into the result of a system call.
int result_of(int error) {
  if (error == 0) return 0;
  errno = error;
  return -1;
}

/// The kernel stamps files from the machine's clock. Whether two bricks get equal stamps depends on
/// the machine's load, and heal compares them. So every such stamp reads as one fixed time, which is
/// later than any time on a simulated clock.
int hide_real_times(int result, struct stat64* st) {
  constexpr time_t fixed_s = 1'720'000'000;
  if (result != 0) return result;
  for (timespec* time : {&st->st_atim, &st->st_mtim, &st->st_ctim})
    if (time->tv_sec >= fixed_s) *time = {.tv_sec = fixed_s, .tv_nsec = 0};
  return 0;
}

ssize_t write_through_model(FileSystem& file_system, int fd, std::string_view data,
                            off64_t offset) {
  const ssize_t allowed = file_system.before_write(fd, data.size());
  if (allowed < 0) return result_of(static_cast<int>(-allowed));
  struct stat before{};
  if (::fstat(fd, &before) != 0) return -1;
  const ssize_t written = ASHLAR_ORIGINAL(pwrite64)(fd, data.data(), allowed, offset);
  if (written < 0) return written;
  const int error = file_system.after_write(fd, before, offset, written);
  return error != 0 ? result_of(error) : written;
}

/// Lets the journal commit between two system calls of one fop.
void before_metadata_change(int fd) {
  if (FileSystem* file_system = FileSystem::of(fd)) file_system->before_metadata_change();
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

// --- Attributes ---------------------------------------------------------------------------------

int fstat64(int fd, struct stat64* st) noexcept {
  return hide_real_times(ASHLAR_ORIGINAL(fstat64)(fd, st), st);
}

int lstat64(const char* path, struct stat64* st) noexcept {
  return hide_real_times(ASHLAR_ORIGINAL(lstat64)(path, st), st);
}

int fstatat64(int dirfd, const char* path, struct stat64* st, int flags) noexcept {
  return hide_real_times(ASHLAR_ORIGINAL(fstatat64)(dirfd, path, st, flags), st);
}

/// A brick chooses its way to sync by the type of its file system, and must choose for the model.
int fstatfs64(int fd, struct statfs64* st) noexcept {
  if (ASHLAR_ORIGINAL(fstatfs64)(fd, st) != 0) return -1;
  if (FileSystem::of(fd)) st->f_type = XFS_SUPER_MAGIC;
  return 0;
}

// --- Data ---------------------------------------------------------------------------------------

ssize_t pread64(int fd, void* data, size_t size, off64_t offset) {
  if (FileSystem* file_system = FileSystem::of(fd)) {
    const ssize_t allowed = file_system->before_read(fd, offset, size);
    if (allowed < 0) return result_of(static_cast<int>(-allowed));
    size = allowed;
  }
  return ASHLAR_ORIGINAL(pread64)(fd, data, size, offset);
}

/// Nothing counts as cached, whatever the machine's file system is, so the caller uses pread.
ssize_t preadv64v2(int fd, const iovec* parts, int count, off64_t offset, int flags) {
  if (flags & RWF_NOWAIT) return result_of(EAGAIN);
  return ASHLAR_ORIGINAL(preadv64v2)(fd, parts, count, offset, flags);
}

ssize_t pwrite64(int fd, const void* data, size_t size, off64_t offset) {
  FileSystem* file_system = FileSystem::of(fd);
  if (!file_system) return ASHLAR_ORIGINAL(pwrite64)(fd, data, size, offset);
  return write_through_model(*file_system, fd, {static_cast<const char*>(data), size}, offset);
}

ssize_t pwritev64(int fd, const iovec* parts, int count, off64_t offset) {
  FileSystem* file_system = FileSystem::of(fd);
  if (!file_system) return ASHLAR_ORIGINAL(pwritev64)(fd, parts, count, offset);
  std::string data;
  for (const iovec& part : std::span(parts, count))
    data.append(static_cast<const char*>(part.iov_base), part.iov_len);
  return write_through_model(*file_system, fd, data, offset);
}

/// A copy is a read and a write, so it is no more durable than a write.
ssize_t copy_file_range(int from, off64_t* offset_in, int to, off64_t* offset_out, size_t size,
                        unsigned flags) {
  FileSystem* file_system = FileSystem::of(to);
  if (!file_system || !offset_in || !offset_out)
    return ASHLAR_ORIGINAL(copy_file_range)(from, offset_in, to, offset_out, size, flags);
  std::string data(std::min<size_t>(size, 1 << 20), '\0');
  const ssize_t got = ::pread64(from, data.data(), data.size(), *offset_in);
  if (got <= 0) return got;
  data.resize(static_cast<size_t>(got));
  const ssize_t written = write_through_model(*file_system, to, data, *offset_out);
  if (written < 0) return written;
  *offset_in += written;
  *offset_out += written;
  return written;
}

/// Bricks clone an empty file to find out whether they can share extents. All simulated ones can.
int ioctl(int fd, unsigned long request, ...) noexcept {
  va_list arguments;
  va_start(arguments, request);
  void* argument = va_arg(arguments, void*);
  va_end(arguments);
  return request == FICLONE ? 0 : ASHLAR_ORIGINAL(ioctl)(fd, request, argument);
}

int ftruncate64(int fd, off64_t size) noexcept {
  if (ASHLAR_ORIGINAL(ftruncate64)(fd, size) != 0) return -1;
  if (FileSystem* file_system = FileSystem::of(fd))
    file_system->after_truncate(ashlar::sim::path_of_descriptor(fd), size);
  return 0;
}

int truncate64(const char* path, off64_t size) noexcept {
  if (ASHLAR_ORIGINAL(truncate64)(path, size) != 0) return -1;
  if (FileSystem* file_system = FileSystem::of(std::filesystem::canonical(path).native()))
    file_system->after_truncate(path, size);
  return 0;
}

int fallocate64(int fd, int mode, off64_t offset, off64_t size) {
  if (ASHLAR_ORIGINAL(fallocate64)(fd, mode, offset, size) != 0) return -1;
  if (FileSystem* file_system = FileSystem::of(fd))
    file_system->after_fallocate(fd, mode, offset, size);
  return 0;
}

// --- Syncing: the machine's own disk is never synced --------------------------------------------

int fsync(int fd) {
  FileSystem* file_system = FileSystem::of(fd);
  return file_system ? result_of(file_system->sync_file(fd, false)) : 0;
}

int fdatasync(int fd) {
  FileSystem* file_system = FileSystem::of(fd);
  return file_system ? result_of(file_system->sync_file(fd, true)) : 0;
}

int syncfs(int fd) noexcept {
  FileSystem* file_system = FileSystem::of(fd);
  return file_system ? result_of(file_system->sync_all()) : 0;
}

int close(int fd) {
  FileSystem::before_close(fd);
  return ASHLAR_ORIGINAL(close)(fd);
}

// --- Metadata -----------------------------------------------------------------------------------

int fsetxattr(int fd, const char* name, const void* value, size_t size, int flags) noexcept {
  before_metadata_change(fd);
  return ASHLAR_ORIGINAL(fsetxattr)(fd, name, value, size, flags);
}

int linkat(int from_dirfd, const char* from, int to_dirfd, const char* to, int flags) noexcept {
  before_metadata_change(to_dirfd);
  return ASHLAR_ORIGINAL(linkat)(from_dirfd, from, to_dirfd, to, flags);
}

int symlinkat(const char* target, int dirfd, const char* name) noexcept {
  before_metadata_change(dirfd);
  return ASHLAR_ORIGINAL(symlinkat)(target, dirfd, name);
}

int renameat(int from_dirfd, const char* from, int to_dirfd, const char* to) noexcept {
  before_metadata_change(to_dirfd);
  return ASHLAR_ORIGINAL(renameat)(from_dirfd, from, to_dirfd, to);
}

int unlinkat(int dirfd, const char* name, int flags) noexcept {
  before_metadata_change(dirfd);
  return ASHLAR_ORIGINAL(unlinkat)(dirfd, name, flags);
}

}  // extern "C"
#pragma GCC visibility pop
