// The file in which a brick keeps its LeadMark. See docs/internals/on-disk-format.md.
#pragma once

#include <unistd.h>

#include <charconv>
#include <string>
#include <string_view>

#include "core/storage/files.h"
#include "protocol/cluster/lead.h"
#include "xlators/protocol/server/lead/standing.h"

namespace ashlar::server {

/// The file exists if the brick is paired. It has one sector, so a full disk can still change it.
/// The functions block.
class MarkFile {
 public:
  explicit MarkFile(const std::string& brick_directory)
      : path_(brick_directory + "/.glusterfs/unlink/" + std::string(lead::mark_name)) {}

  const std::string& path() const { return path_; }

  /// A file that cannot be read says that the brick is paired and does not lead.
  LeadMark read() const {
    const Result<std::string> sector = read_sector(path_);
    if (!sector) return {.is_paired = sector.error() != Errno::noent};
    LeadMark mark{.is_paired = true, .is_forced = sector->starts_with(forced)};
    if (mark.is_forced || sector->starts_with(leading))
      std::from_chars(sector->data() + leading.size(), sector->data() + sector->size(), mark.term);
    mark.has_led = mark.term != 0 || sector->starts_with(former);
    return mark;
  }

  Errno write(const LeadMark& mark) const {
    if (!mark.is_paired)
      return ::unlink(path_.c_str()) == 0 || errno == ENOENT ? Errno::ok : last_errno();
    std::string text(mark.has_led ? former : "paired");
    if (mark.term != 0)
      text = std::string(mark.is_forced ? forced : leading) + std::to_string(mark.term);
    text.resize(disk_sector_bytes - 1, ' ');
    return overwrite_sector(path_, text + '\n', SyncPolicy::contents_and_name);
  }

 private:
  static constexpr std::string_view leading = "leader ", forced = "forced ", former = "former";
  static_assert(leading.size() == forced.size());

  std::string path_;
};

}  // namespace ashlar::server
