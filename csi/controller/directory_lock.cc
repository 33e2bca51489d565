// The lock is a POSIX lock on an empty file. Each holder leaves a random signature in an xattr.
#include "csi/controller/directory_lock.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>

#include "rpc/tls/tls.h"

namespace ashlar::csi {
namespace {

constexpr const char* signature_xattr = "user.ashlar.csi.controller";

/// It also succeeds if the descriptor has the lock already, unless that has been lost.
bool lock_whole_file(glfs_fd_t* file) {
  struct flock whole{};
  whole.l_type = F_WRLCK;
  return ::glfs_posix_lock(file, F_SETLK, &whole) == 0;
}

}  // namespace

Outcome<Void> DirectoryLock::hold(const std::shared_ptr<Volume>& volume, const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (file_ && path == path_ && lock_whole_file(file_.get())) return Void{};
  file_.reset();
  volume_.reset();
  if (path != path_) signature_.reset();
  OpenFile file(::glfs_open(volume->get(), path.c_str(), O_RDWR | O_NOFOLLOW));
  if (!file && errno == ENOENT)
    file.reset(::glfs_creat(volume->get(), path.c_str(), O_RDWR | O_NOFOLLOW, 0600));
  if (!file) return errno == ENOENT ? Outcome<Void>() : cannot("open", path);
  if (!lock_whole_file(file.get())) {
    if (errno != EAGAIN) return cannot("lock", path);
    return refuse(Code::unavailable,
                  fmt::format("another controller has the lock on {}; wait until it has ended, and "
                              "give each cluster a directory of its own",
                              path));
  }
  TRY_VOID(sign(file.get(), path));
  path_ = path;
  volume_ = volume;
  file_ = std::move(file);
  return Void{};
}

Outcome<Void> DirectoryLock::sign(glfs_fd_t* file, const std::string& path) {
  std::string found(256, '\0');
  const ssize_t length = ::glfs_fgetxattr(file, signature_xattr, found.data(), found.size());
  if (length < 0 && errno != ENODATA) return cannot("read the xattr of", path);
  found.resize(length < 0 ? 0 : static_cast<std::size_t>(length));
  if (signature_ == found && !found.empty()) return Void{};
  if (signature_ && !found.empty()) {
    std::fprintf(stderr,
                 "ashlar-csi: another controller has had the lock on %s; ending, so that the next "
                 "process starts from the records\n",
                 path.c_str());
    std::_Exit(1);
  }
  const std::string own = make_secret();
  if (::glfs_fsetxattr(file, signature_xattr, own.data(), own.size(), 0) == 0) {
    signature_ = own;
    return Void{};
  }
  // The controller must be able to delete claims on a full volume.
  if (errno != ENOSPC && errno != EDQUOT) return cannot("write the xattr of", path);
  signature_ = found;
  return Void{};
}

}  // namespace ashlar::csi
