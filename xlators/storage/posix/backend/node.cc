// The system calls on one object of the backend, and the conversion of its attributes.
#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>

#include "core/process/single_user.h"
#include "core/storage/file_read.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/backend/xfs_xattr_names.h"
#include "xlators/storage/posix/metadata/xattr_room.h"

namespace ashlar::posix {
namespace {

// Since Linux 6.13; glibc of Debian 12 has no wrappers.
constexpr long setxattrat_number = 463, getxattrat_number = 464, listxattrat_number = 465,
               removexattrat_number = 466;
struct XattrArgs {
  std::uint64_t value;
  std::uint32_t size;
  std::uint32_t flags;
};

std::atomic<bool> has_xattrat = true;

/// False if the kernel lacks the system call, which is then never tried again.
bool answered(long outcome) {
  if (outcome >= 0 || errno != ENOSYS) return true;
  has_xattrat.store(false, std::memory_order_relaxed);
  return false;
}

XattrForm served_form() { return BrickXattrs::of_served_brick().form(); }

ssize_t or_minus_errno(ssize_t outcome) { return outcome < 0 ? -errno : outcome; }
Errno as_errno(long outcome) { return outcome < 0 ? last_errno() : Errno::ok; }

}  // namespace

bool is_storage_error(Errno code) {
  // XFS and ext4 report corrupt metadata as EUCLEAN and bad checksums as EBADMSG.
  constexpr std::array codes = {EIO,       ENOSPC,    EDQUOT, EROFS,  EUCLEAN, EBADMSG,
                                EREMOTEIO, ESHUTDOWN, ENOMEM, EMFILE, ENFILE};
  return std::ranges::find(codes, static_cast<int>(code)) != codes.end();
}

Node Node::of_fd(int fd) {
  Node node;
  node.fd_ = fd;
  return node;
}

Node Node::of_name(int dirfd, std::string_view name, const std::string* base) {
  Node node;
  node.dirfd_ = dirfd;
  node.name_ = name;
  node.base_ = base;
  return node;
}

std::string Node::path() const {
  return base_ ? *base_ + name_ : "/proc/self/fd/" + std::to_string(dirfd_) + "/" + name_;
}

Errno Node::stat(struct stat& st) const {
  if (fd_ >= 0) return as_errno(::fstat(fd_, &st));
  return as_errno(::fstatat(dirfd_, name_.c_str(), &st, AT_SYMLINK_NOFOLLOW));
}

Errno Node::open_for_xattrs() {
  if (fd_ >= 0) return Errno::ok;
  const int fd =
      ::openat(dirfd_, name_.c_str(), O_RDONLY | O_NOFOLLOW | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return last_errno();
  owned_ = Descriptor(fd);
  fd_ = fd;
  return Errno::ok;
}

Errno Node::open_and_stat(struct stat& st) {
  const Errno opened = open_for_xattrs();
  if (const Errno found = stat(st); found != Errno::ok) return found;
  return S_ISREG(st.st_mode) || S_ISDIR(st.st_mode) ? opened : Errno::ok;
}

ssize_t Node::get_xattr(const char* name, void* value, std::size_t size) const {
  const StoredName stored(served_form(), name);
  if (!stored) return -ENODATA;
  if (fd_ >= 0) return or_minus_errno(::fgetxattr(fd_, stored.c_str(), value, size));
  if (has_xattrat.load(std::memory_order_relaxed)) {
    XattrArgs args{.value = reinterpret_cast<std::uint64_t>(value),
                   .size = static_cast<std::uint32_t>(size),
                   .flags = 0};
    const long got = ::syscall(getxattrat_number, dirfd_, name_.c_str(), AT_SYMLINK_NOFOLLOW,
                               stored.c_str(), &args, sizeof args);
    if (answered(got)) return or_minus_errno(got);
  }
  return or_minus_errno(::lgetxattr(path().c_str(), stored.c_str(), value, size));
}

Result<std::string> Node::get_xattr(const char* name) const {
  std::string value(256, '\0');
  for (;;) {
    const ssize_t got = get_xattr(name, value.data(), value.size());
    if (got >= 0) {
      value.resize(static_cast<std::size_t>(got));
      return value;
    }
    if (got != -ERANGE) return fail(static_cast<Errno>(-got));
    // The buffer was too small. Retry with 64 KiB, the kernel's limit.
    if (value.size() >= 65536) return fail(Errno::range);
    value.resize(65536);
  }
}

Result<bool> Node::has_xattr(const char* name) const {
  const ssize_t got = get_xattr(name, nullptr, 0);
  if (got < 0 && got != -ENODATA) return fail(static_cast<Errno>(-got));
  return got >= 0;
}

Errno Node::set_xattr(const char* name, std::string_view value, int flags) const {
  Errno outcome = set_xattr_once(name, value, flags);
  while (outcome == Errno::nospc && make_xattr_room(*this, name))
    outcome = set_xattr_once(name, value, flags);
  return outcome;
}

Errno Node::set_xattr_once(const char* name, std::string_view value, int flags) const {
  const StoredName stored(served_form(), name);
  if (!stored) return Errno::perm;
  if (fd_ >= 0)
    return as_errno(::fsetxattr(fd_, stored.c_str(), value.data(), value.size(), flags));
  if (has_xattrat.load(std::memory_order_relaxed)) {
    XattrArgs args{.value = reinterpret_cast<std::uint64_t>(value.data()),
                   .size = static_cast<std::uint32_t>(value.size()),
                   .flags = static_cast<std::uint32_t>(flags)};
    const long done = ::syscall(setxattrat_number, dirfd_, name_.c_str(), AT_SYMLINK_NOFOLLOW,
                                stored.c_str(), &args, sizeof args);
    if (answered(done)) return as_errno(done);
  }
  return as_errno(::lsetxattr(path().c_str(), stored.c_str(), value.data(), value.size(), flags));
}

Errno Node::remove_xattr(const char* name) const {
  const StoredName stored(served_form(), name);
  if (!stored) return Errno::perm;
  if (fd_ >= 0) return as_errno(::fremovexattr(fd_, stored.c_str()));
  if (has_xattrat.load(std::memory_order_relaxed)) {
    const long done =
        ::syscall(removexattrat_number, dirfd_, name_.c_str(), AT_SYMLINK_NOFOLLOW, stored.c_str());
    if (answered(done)) return as_errno(done);
  }
  return as_errno(::lremovexattr(path().c_str(), stored.c_str()));
}

ssize_t Node::list_into(char* list, std::size_t size) const {
  if (fd_ >= 0) return or_minus_errno(::flistxattr(fd_, list, size));
  if (has_xattrat.load(std::memory_order_relaxed)) {
    const long got =
        ::syscall(listxattrat_number, dirfd_, name_.c_str(), AT_SYMLINK_NOFOLLOW, list, size);
    if (answered(got)) return or_minus_errno(got);
  }
  return or_minus_errno(::llistxattr(path().c_str(), list, size));
}

Result<std::vector<std::string>> Node::list_xattrs() const {
  Result<std::vector<std::string>> all = list_xattrs_within_limit();
  if (all || all.error() != Errno::toobig) return all;
  TRY(std::vector<std::string> stored, xfs_xattr_names(*this));
  return visible_xattr_names(served_form(), std::move(stored));
}

Result<std::vector<std::string>> Node::list_xattrs_within_limit() const {
  std::string list(1024, '\0');
  ssize_t got = list_into(list.data(), list.size());
  if (got == -ERANGE) {
    list.resize(65536);
    got = list_into(list.data(), list.size());
  }
  // The block layer reports a medium error as ENODATA, which callers would take for "absent".
  if (got < 0) return fail(got == -ENODATA ? Errno::io : static_cast<Errno>(-got));
  return parse_xattr_list(served_form(), {list.data(), static_cast<std::size_t>(got)});
}

Errno Node::chown(std::uint32_t uid, std::uint32_t gid) const {
  if (uid == 0 && is_single_user()) uid = ::geteuid();
  if (gid == 0 && is_single_user()) gid = ::getegid();
  if (fd_ >= 0) return as_errno(::fchown(fd_, uid, gid));
  return as_errno(::fchownat(dirfd_, name_.c_str(), uid, gid, AT_SYMLINK_NOFOLLOW));
}

Errno Node::chmod(std::uint32_t mode) const {
  if (fd_ >= 0) return as_errno(::fchmod(fd_, mode));
  // fchmodat would follow a symbolic link; the callers have checked that this is not one.
  return as_errno(::fchmodat(dirfd_, name_.c_str(), mode, 0));
}

Errno Node::set_times(const timespec (&times)[2]) const {
  if (fd_ >= 0) return as_errno(::futimens(fd_, times));
  return as_errno(::utimensat(dirfd_, name_.c_str(), times, AT_SYMLINK_NOFOLLOW));
}

Errno Node::sync(bool is_data_only) const {
  const int outcome = is_data_only ? ::fdatasync(fd_) : ::fsync(fd_);
  return outcome == 0 ? Errno::ok : static_cast<Errno>(fold_device_error(errno));
}

Result<Gfid> read_gfid(const Node& node) {
  std::array<std::uint8_t, 32> value;
  const ssize_t got = node.get_xattr(names::gfid, value.data(), value.size());
  if (got == -ERANGE || (got >= 0 && got != 16))
    return fail(Errno::io, {}, "trusted.gfid is not 16 bytes long");
  if (got < 0) return fail(static_cast<Errno>(-got));
  Gfid gfid;
  std::memcpy(gfid.bytes.data(), value.data(), 16);
  if (gfid.is_null()) return fail(Errno::io, {}, "trusted.gfid is all zero");
  return gfid;
}

Iatt attributes_of(const struct stat& st, const Gfid& gfid) {
  auto time = [](const timespec& t) {
    return FileTime{.sec = t.tv_sec, .nsec = static_cast<std::uint32_t>(t.tv_nsec)};
  };
  auto device = [](dev_t dev) { return std::uint64_t{major(dev)} << 32 | minor(dev); };
  const bool has_handle = !S_ISDIR(st.st_mode) && st.st_nlink > 0;
  return {.gfid = gfid,
          .flags = Iatt::has_all_but_btime,
          .ino = gfid.is_null() ? ~std::uint64_t{0} : gfid.ino(),
          .dev = device(st.st_dev),
          .rdev = device(st.st_rdev),
          .size = static_cast<std::uint64_t>(st.st_size),
          .blocks = static_cast<std::uint64_t>(st.st_blocks),
          .atime = time(st.st_atim),
          .mtime = time(st.st_mtim),
          .ctime = time(st.st_ctim),
          .nlink = static_cast<std::uint32_t>(st.st_nlink) - (has_handle ? 1u : 0u),
          .uid = is_single_user() ? 0 : st.st_uid,
          .gid = is_single_user() ? 0 : st.st_gid,
          .blksize = static_cast<std::uint32_t>(st.st_blksize),
          .mode = st.st_mode};
}

}  // namespace ashlar::posix
