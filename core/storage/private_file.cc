// Writes files that only their owner may read.
#include "core/storage/private_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/storage/files.h"

namespace ashlar {

Result<Void> write_private_file(const std::string& path, std::string_view text) {
  const auto failed = [&](Errno code) { return fail(code, {}, "cannot write " + path); };
  if (struct stat old{}; ::lstat(path.c_str(), &old) == 0) {
    if (!S_ISREG(old.st_mode))
      return fail(Errno::exist, {}, path + " is not a regular file; use another name");
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return failed(last_errno());
  }
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return failed(last_errno());
  Errno code = write_all(fd, text);
  if (::close(fd) != 0 && code == Errno::ok) code = last_errno();
  if (code != Errno::ok) return failed(code);
  return Void{};
}

}  // namespace ashlar
