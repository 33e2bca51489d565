// Byte order marks, surrounding blanks, and reading a volfile within its size limit.
#include "volfiles/text_file.h"

#include <fmt/format.h>

#include "core/storage/files.h"
#include "core/text/units_text.h"
#include "volfiles/volfile.h"

namespace ashlar {

Result<std::string_view> without_byte_order_mark(std::string_view text,
                                                 std::string_view file_name) {
  constexpr std::string_view utf8_mark = "\xef\xbb\xbf";
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return fail(Errno::inval, "volfile",
                fmt::format("{}: the file is in UTF-16; save it as UTF-8", file_name));
  return text.substr(text.starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

std::string_view trim_blanks(std::string_view text) { return units::trimmed(text); }

Result<std::string> read_volfile_text(const std::string& path) {
  Result<std::string> text = read_file(path, volfile_bytes_max);
  if (text) return text;
  if (text.error() != Errno::fbig)
    return fail(text.error().code, "glusterfs", fmt::format("cannot read volfile {}", path));
  return fail(Errno::toobig, "volfile",
              fmt::format("{}: a volfile may have at most {} bytes; is this the right file?", path,
                          volfile_bytes_max));
}

}  // namespace ashlar
