// Writes the file "recovery". See docs/internals/on-disk-format.md.
#include "recovery_file.h"

#include <fcntl.h>
#include <unistd.h>

namespace ashlar {
namespace {

/// Closes the descriptor, and returns the errno of the call before if that did not succeed.
Errno close_after(int fd, bool has_succeeded) {
  const Errno code = has_succeeded ? Errno::ok : last_errno();
  ::close(fd);
  return code;
}

}  // namespace

RecoveryFile::~RecoveryFile() {
  if (directory_ >= 0) ::close(directory_);
}

Errno RecoveryFile::open(const std::string& directory) {
  directory_ = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return directory_ < 0 ? last_errno() : Errno::ok;
}

Errno RecoveryFile::write(const RecoveryRecord& record) const {
  const int fd = ::openat(directory_, RecoveryRecord::file_name,
                          O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return last_errno();
  const std::string text = record.encode();
  errno = ENOSPC;  // the cause of a short write
  const bool is_written = ::pwrite(fd, text.data(), text.size(), 0) == std::ssize(text);
  return close_after(fd, is_written && ::fsync(fd) == 0 && ::fsync(directory_) == 0);
}

Errno RecoveryFile::invalidate() const {
  const int fd = ::openat(directory_, RecoveryRecord::file_name,
                          O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return last_errno();
  return close_after(fd, ::fsync(fd) == 0);
}

Errno RecoveryFile::sync_file_system() const {
  return ::syncfs(directory_) == 0 ? Errno::ok : last_errno();
}

}  // namespace ashlar
