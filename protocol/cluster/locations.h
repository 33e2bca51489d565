// The virtual xattr glusterfs.locations, which tells a scheduler the hosts that have each range of
// a file (docs/guide/locality.md). Distribute answers it for a whole file, and shard joins the
// answers for the blocks of a sharded file. No brick sees it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/fops.h"
#include "core/text/text_parts.h"
#include "protocol/keys.h"

namespace ashlar::locations {

/// The xattr. With a dot and an offset appended, the lines begin at that offset.
inline constexpr std::string_view xattr = "glusterfs.locations";

inline constexpr std::string_view copies = "copies", fragments = "fragments";

inline bool is_question(std::string_view name) {
  return name.starts_with(xattr) && (name.size() == xattr.size() || name[xattr.size()] == '.');
}

inline std::string question_from(std::uint64_t offset) {
  return std::string(xattr) + '.' + std::to_string(offset);
}

/// The offset in a name for which is_question() holds.
/// errors  inval: it is not a decimal number
inline Result<std::uint64_t> offset_in(std::string_view name, std::string_view origin) {
  if (name == xattr) return 0;
  name.remove_prefix(xattr.size() + 1);
  if (std::uint64_t offset = 0; parse_whole(name, offset)) return offset;
  return fail(Errno::inval, origin,
              "the offset after glusterfs.locations must be a decimal number");
}

struct Line {
  std::uint64_t offset = 0, bytes = 0;
  std::string_view holders;  ///< A value of locations::holders.
};

/// Removes the first line from a value of the xattr. Returns nothing if the line is malformed.
inline std::optional<Line> take_line(std::string_view& text) {
  Line line;
  for (std::uint64_t* field : {&line.offset, &line.bytes}) {
    if (!take_number(text, *field) || !text.starts_with(' ')) return std::nullopt;
    text.remove_prefix(1);
  }
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  line.holders = text.substr(0, end);
  text.remove_prefix(end + 1);
  return line;
}

/// Builds a value of the xattr.
class Lines {
 public:
  /// Linux limits a value to 64 KiB, so half of that is left for the last line.
  bool is_full() const { return count_ >= lines_max || text_.size() >= bytes_max / 2; }
  void add(const Line& line) {
    text_ += std::to_string(line.offset) + ' ' + std::to_string(line.bytes) + ' ';
    text_ += line.holders;
    text_ += '\n';
    ++count_;
  }
  DictReply reply(std::string_view name) && {
    DictReply reply;
    reply.dict.set_text(DictKey(name), std::move(text_));
    return reply;
  }

 private:
  static constexpr std::size_t lines_max = 256, bytes_max = std::size_t{64} << 10;

  std::string text_;
  std::size_t count_ = 0;
};

}  // namespace ashlar::locations
