// Replaces functions of the C library in the simulator's executable, and so in all modules that it
// loads. Each reports to the FileSystem that holds the file, if there is one, and calls the original.
// A ChangeFilter can refuse each call that changes something.
//
// If a brick begins to use another call to change or sync a file, add that call here.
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
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <span>

#include "tests/sim/change_filter.h"
#include "tests/sim/file_system.h"

namespace {

using ashlar::sim::ChangeFilter;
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

bool hides_mount(const char* path) {
  const FileSystem* file_system = FileSystem::of(path);
  return file_system && !file_system->has_mount_identity;
}

bool is_absent(const std::string& path) {
  struct stat st{};
  return ::lstat(path.c_str(), &st) != 0 && errno == ENOENT;
}

bool refuses_name(const char* call, int dirfd, const char* name) {
  return ChangeFilter::refuses(call, dirfd, name, is_absent);
}

bool refuses_write(int fd, off64_t offset, size_t size) {
  return ChangeFilter::refuses("write", fd, "", [fd, end = offset + off64_t(size)](const auto&) {
    struct stat st{};
    return ::fstat(fd, &st) == 0 && end > st.st_size;
  });
}

bool refuses_xattr(int fd, const char* name, const char* key, size_t size) {
  const auto grows = [&](const std::string& path) {
    const ssize_t old_size =
        *name ? ::lgetxattr(path.c_str(), key, nullptr, 0) : ::fgetxattr(fd, key, nullptr, 0);
    return old_size < 0 ? errno == ENODATA : size > static_cast<size_t>(old_size);
  };
  return ChangeFilter::refuses("setxattr", fd, name, std::ref(grows));
}

int open_unless_refused(int dirfd, const char* name, int flags, va_list arguments) {
  const bool is_nameless = (flags & O_TMPFILE) == O_TMPFILE, creates = (flags & O_CREAT) != 0;
  const mode_t mode = creates || is_nameless ? va_arg(arguments, mode_t) : 0;
  const auto is_new = [=](const auto& path) { return is_nameless || (creates && is_absent(path)); };
  if ((creates || is_nameless || (flags & O_TRUNC)) &&
      ChangeFilter::refuses("open", dirfd, name, is_new))
    return -1;
  return ASHLAR_ORIGINAL(openat64)(dirfd, name, flags, mode);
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

/// mount_identity() uses these two.
int statfs64(const char* path, struct statfs64* st) noexcept {
  constexpr long zfs_magic = 0x2fc12fc1;
  if (ASHLAR_ORIGINAL(statfs64)(path, st) != 0) return -1;
  if (hides_mount(path)) st->f_type = zfs_magic;
  return 0;
}

int statx(int dirfd, const char* path, int flags, unsigned mask, struct statx* st) noexcept {
  constexpr unsigned unique_mount_id = 0x4000;
  if ((mask & unique_mount_id) != 0 && hides_mount(path)) mask &= ~unique_mount_id;
  return ASHLAR_ORIGINAL(statx)(dirfd, path, flags, mask, st);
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
  if (refuses_write(fd, offset, size)) return -1;
  FileSystem* file_system = FileSystem::of(fd);
  if (!file_system) return ASHLAR_ORIGINAL(pwrite64)(fd, data, size, offset);
  return write_through_model(*file_system, fd, {static_cast<const char*>(data), size}, offset);
}

ssize_t pwritev64(int fd, const iovec* parts, int count, off64_t offset) {
  size_t size = 0;
  for (const iovec& part : std::span(parts, count)) size += part.iov_len;
  if (refuses_write(fd, offset, size)) return -1;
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
  if (offset_out && refuses_write(to, *offset_out, size)) return -1;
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
  if (ChangeFilter::refuses("truncate", fd, "")) return -1;
  if (ASHLAR_ORIGINAL(ftruncate64)(fd, size) != 0) return -1;
  if (FileSystem* file_system = FileSystem::of(fd))
    file_system->after_truncate(ashlar::sim::path_of_descriptor(fd), size);
  return 0;
}

int truncate64(const char* path, off64_t size) noexcept {
  if (ChangeFilter::refuses("truncate", AT_FDCWD, path)) return -1;
  if (ASHLAR_ORIGINAL(truncate64)(path, size) != 0) return -1;
  if (FileSystem* file_system = FileSystem::of(std::filesystem::canonical(path).native()))
    file_system->after_truncate(path, size);
  return 0;
}

int fallocate64(int fd, int mode, off64_t offset, off64_t size) {
  const auto allocates = [mode](const auto&) { return (mode & FALLOC_FL_PUNCH_HOLE) == 0; };
  if (ChangeFilter::refuses("fallocate", fd, "", allocates)) return -1;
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

int sync_file_range(int fd, off64_t, off64_t, unsigned) {
  FileSystem* file_system = FileSystem::of(fd);
  return file_system ? result_of(file_system->take_error(fd)) : 0;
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
  if (refuses_xattr(fd, "", name, size)) return -1;
  before_metadata_change(fd);
  return ASHLAR_ORIGINAL(fsetxattr)(fd, name, value, size, flags);
}

int linkat(int from_dirfd, const char* from, int to_dirfd, const char* to, int flags) noexcept {
  if (refuses_name("link", to_dirfd, to)) return -1;
  before_metadata_change(to_dirfd);
  return ASHLAR_ORIGINAL(linkat)(from_dirfd, from, to_dirfd, to, flags);
}

int symlinkat(const char* target, int dirfd, const char* name) noexcept {
  if (refuses_name("symlink", dirfd, name)) return -1;
  before_metadata_change(dirfd);
  return ASHLAR_ORIGINAL(symlinkat)(target, dirfd, name);
}

int renameat(int from_dirfd, const char* from, int to_dirfd, const char* to) noexcept {
  if (refuses_name("rename", to_dirfd, to)) return -1;
  before_metadata_change(to_dirfd);
  return ASHLAR_ORIGINAL(renameat)(from_dirfd, from, to_dirfd, to);
}

int unlinkat(int dirfd, const char* name, int flags) noexcept {
  if (ChangeFilter::refuses("unlink", dirfd, name)) return -1;
  before_metadata_change(dirfd);
  return ASHLAR_ORIGINAL(unlinkat)(dirfd, name, flags);
}

// --- Changes that only a ChangeFilter sees ------------------------------------------------------

int open64(const char* name, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const int fd = open_unless_refused(AT_FDCWD, name, flags, arguments);
  va_end(arguments);
  return fd;
}

int openat64(int dirfd, const char* name, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const int fd = open_unless_refused(dirfd, name, flags, arguments);
  va_end(arguments);
  return fd;
}

int mkdir(const char* name, mode_t mode) noexcept {
  if (refuses_name("mkdir", AT_FDCWD, name)) return -1;
  return ASHLAR_ORIGINAL(mkdir)(name, mode);
}

int mkdirat(int dirfd, const char* name, mode_t mode) noexcept {
  if (refuses_name("mkdir", dirfd, name)) return -1;
  return ASHLAR_ORIGINAL(mkdirat)(dirfd, name, mode);
}

int mknodat(int dirfd, const char* name, mode_t mode, dev_t device) noexcept {
  if (refuses_name("mknod", dirfd, name)) return -1;
  return ASHLAR_ORIGINAL(mknodat)(dirfd, name, mode, device);
}

int link(const char* from, const char* to) noexcept {
  if (refuses_name("link", AT_FDCWD, to)) return -1;
  return ASHLAR_ORIGINAL(link)(from, to);
}

int rename(const char* from, const char* to) noexcept {
  if (refuses_name("rename", AT_FDCWD, to)) return -1;
  return ASHLAR_ORIGINAL(rename)(from, to);
}

int renameat2(int from_dirfd, const char* from, int to_dirfd, const char* to,
              unsigned flags) noexcept {
  if (refuses_name("rename", to_dirfd, to)) return -1;
  return ASHLAR_ORIGINAL(renameat2)(from_dirfd, from, to_dirfd, to, flags);
}

int unlink(const char* name) noexcept {
  if (ChangeFilter::refuses("unlink", AT_FDCWD, name)) return -1;
  return ASHLAR_ORIGINAL(unlink)(name);
}

int rmdir(const char* name) noexcept {
  if (ChangeFilter::refuses("rmdir", AT_FDCWD, name)) return -1;
  return ASHLAR_ORIGINAL(rmdir)(name);
}

int fchmod(int fd, mode_t mode) noexcept {
  if (ChangeFilter::refuses("chmod", fd, "")) return -1;
  return ASHLAR_ORIGINAL(fchmod)(fd, mode);
}

int fchmodat(int dirfd, const char* name, mode_t mode, int flags) noexcept {
  if (ChangeFilter::refuses("chmod", dirfd, name)) return -1;
  return ASHLAR_ORIGINAL(fchmodat)(dirfd, name, mode, flags);
}

int fchown(int fd, uid_t uid, gid_t gid) noexcept {
  if (ChangeFilter::refuses("chown", fd, "")) return -1;
  return ASHLAR_ORIGINAL(fchown)(fd, uid, gid);
}

int fchownat(int dirfd, const char* name, uid_t uid, gid_t gid, int flags) noexcept {
  if (ChangeFilter::refuses("chown", dirfd, name)) return -1;
  return ASHLAR_ORIGINAL(fchownat)(dirfd, name, uid, gid, flags);
}

int futimens(int fd, const timespec times[2]) noexcept {
  if (ChangeFilter::refuses("utimens", fd, "")) return -1;
  return ASHLAR_ORIGINAL(futimens)(fd, times);
}

int utimensat(int dirfd, const char* name, const timespec times[2], int flags) noexcept {
  if (ChangeFilter::refuses("utimens", dirfd, name)) return -1;
  return ASHLAR_ORIGINAL(utimensat)(dirfd, name, times, flags);
}

int setxattr(const char* name, const char* key, const void* value, size_t size,
             int flags) noexcept {
  if (refuses_xattr(AT_FDCWD, name, key, size)) return -1;
  return ASHLAR_ORIGINAL(setxattr)(name, key, value, size, flags);
}

int lsetxattr(const char* name, const char* key, const void* value, size_t size,
              int flags) noexcept {
  if (refuses_xattr(AT_FDCWD, name, key, size)) return -1;
  return ASHLAR_ORIGINAL(lsetxattr)(name, key, value, size, flags);
}

int fremovexattr(int fd, const char* key) noexcept {
  if (ChangeFilter::refuses("removexattr", fd, "")) return -1;
  return ASHLAR_ORIGINAL(fremovexattr)(fd, key);
}

int lremovexattr(const char* name, const char* key) noexcept {
  if (ChangeFilter::refuses("removexattr", AT_FDCWD, name)) return -1;
  return ASHLAR_ORIGINAL(lremovexattr)(name, key);
}

/// Bricks call setxattrat and removexattrat by number. Like the C library, this passes on six
/// arguments, however many the caller has given.
[[gnu::no_sanitize_address]] long syscall(long number, ...) noexcept {
  constexpr long setxattrat_number = 463, removexattrat_number = 466;
  struct XattrArgs {
    std::uint64_t value;
    std::uint32_t size, flags;
  };
  va_list arguments;
  va_start(arguments, number);
  const long first = va_arg(arguments, long);
  std::array<const char*, 5> rest;
  for (const char*& one : rest) one = va_arg(arguments, const char*);
  va_end(arguments);
  const int dirfd = static_cast<int>(first);
  const auto [name, flags, key, args, args_size] = rest;
  if (number == setxattrat_number &&
      refuses_xattr(dirfd, name, key, reinterpret_cast<const XattrArgs*>(args)->size))
    return -1;
  if (number == removexattrat_number && ChangeFilter::refuses("removexattr", dirfd, name))
    return -1;
  return ASHLAR_ORIGINAL(syscall)(number, first, name, flags, key, args, args_size);
}

}  // extern "C"
#pragma GCC visibility pop
