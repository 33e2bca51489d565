// Byte order marks, surrounding blanks, and reading a volfile within its size limit.
#include "volfiles/text_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>

#include "volfiles/volfile.h"

namespace ashlar {
namespace {

Errno read_within_limit(int fd, std::string& text) {
  constexpr std::size_t step = 64 << 10;
  struct stat status{};
  if (::fstat(fd, &status) != 0) return last_errno();
  if (static_cast<std::size_t>(status.st_size) > volfile_bytes_max) return Errno::toobig;
  while (text.size() <= volfile_bytes_max) {
    const std::size_t filled = text.size();
    text.resize(filled + step);
    const ssize_t got = ::read(fd, text.data() + filled, step);
    if (got < 0 && errno != EINTR) return last_errno();
    text.resize(filled + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got == 0) return Errno::ok;
  }
  return Errno::toobig;
}

}  // namespace

Result<std::string_view> without_byte_order_mark(std::string_view text,
                                                 std::string_view file_name) {
  constexpr std::string_view utf8_mark = "\xef\xbb\xbf";
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return fail(Errno::inval, "volfile",
                fmt::format("{}: the file is in UTF-16; save it as UTF-8", file_name));
  return text.substr(text.starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

std::string_view trim_blanks(std::string_view text) {
  constexpr std::string_view white_space = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(white_space), text.size()));
  return text.substr(0, text.find_last_not_of(white_space) + 1);
}

Result<std::string> read_volfile_text(const std::string& path) {
  std::string text;
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const Errno code = fd < 0 ? last_errno() : read_within_limit(fd, text);
  if (fd >= 0) ::close(fd);
  if (code == Errno::ok) return text;
  if (code != Errno::toobig)
    return fail(code, "glusterfs", fmt::format("cannot read volfile {}", path));
  return fail(code, "volfile",
              fmt::format("{}: a volfile may have at most {} bytes; is this the right file?", path,
                          volfile_bytes_max));
}

}  // namespace ashlar
