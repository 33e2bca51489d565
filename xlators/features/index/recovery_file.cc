// Writes the file "recovery". See docs/internals/on-disk-format.md.
#include "recovery_file.h"

#include <fcntl.h>
#include <unistd.h>

namespace ashlar {

Errno RecoveryFile::open(const std::string& directory) {
  directory_ = Descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory_ ? Errno::ok : last_errno();
}

Errno RecoveryFile::write(const RecoveryRecord& record) const {
  return write_recovery_record(BrickXattrs::of_served_brick(), directory_.get(),
                               RecoveryRecord::file_name, record, SyncPolicy::contents_and_name);
}

Errno RecoveryFile::invalidate() const {
  const Descriptor file(::openat(directory_.get(), RecoveryRecord::file_name,
                                 O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file ||
      (BrickXattrs::of_served_brick().remove(file.get(), RecoveryRecord::xattr_name) != 0 &&
       errno != ENODATA))
    return last_errno();
  return ::fsync(file.get()) == 0 ? Errno::ok : last_errno();
}

Errno RecoveryFile::sync_file_system() const {
  return ::syncfs(directory_.get()) == 0 ? Errno::ok : last_errno();
}

}  // namespace ashlar
