#include "protocol/local_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <charconv>

namespace ashlar {

std::optional<LocalFile> LocalFile::parse(std::string_view text) {
  LocalFile file;
  const char* at = text.data();
  const char* const end = at + text.size();
  const auto take = [&](auto& number) {
    while (at != end && *at == ' ') ++at;
    const auto [after, problem] = std::from_chars(at, end, number);
    at = after;
    return problem == std::errc();
  };
  const bool is_whole =
      take(file.pid) && take(file.descriptor) && take(file.device) && take(file.ino);
  if (!is_whole || at != end || file.pid <= 0 || file.descriptor < 0) return std::nullopt;
  return file;
}

Result<int> LocalFile::open(int flags) const {
  const std::string path = fmt::format("/proc/{}/fd/{}", pid, descriptor);
  const int fd =
      ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | (flags & O_DIRECT));
  if (fd < 0) return fail(last_errno());
  // In another container the same numbers mean another process, or another file.
  struct stat found{};
  if (::fstat(fd, &found) == 0 && found.st_dev == device && found.st_ino == ino) return fd;
  ::close(fd);
  return fail(Errno::stale);
}

}  // namespace ashlar
