// Merges the subvolumes' answers to a READDIR with sorted_window::from.
#include <algorithm>
#include <map>

#include "protocol/cluster/listings.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/directory_fops.h"
#include "xlators/cluster/distribute/directory/readdir.h"

namespace ashlar::distribute {

/// A file can migrate from a subvolume that answers late to one that has answered early. It is on
/// the latter by the end of that round, so a second round finds it.
Result<Readdir::Reply> ReaddirFops::read_window(Call& call, Readdir op) {
  if (!op.fd) return raise(Errno::badf);
  TRY(const LayoutPtr layout, directories_.layout_of(call, op.fd->inode()));
  // With many subvolumes, a part of the size from each is enough to fill a page.
  constexpr std::size_t pages = 4, size_min = 8 << 10;
  op.size = static_cast<std::uint32_t>(
      std::min<std::size_t>(op.size, std::max(pages * op.size / all_.size(), size_min)));
  std::map<std::string, DirEntry> entries;   // by sort key
  std::map<std::string, bool> is_on_hashed;  // for subdirectories, by sort key
  std::string last;
  for (int round = 0; round < 2; ++round) {
    Answers<Readdir> answers = at_some<Readdir>(
        all_, call, [&](Child child) { return directory_fops_.on_child(child, op); });
    for (const Child child : all_) {
      Result<Readdir::Reply>& answer = answers[child];
      if (!answer && is_absent(answer.error().code)) continue;
      if (!answer) return std::unexpected(answer.error());
      const std::optional<std::string_view> own = answer->xdata.get_bytes(sorted_window::last);
      if (!own) return Readdir::Reply{.at_end = true};
      if (!own->empty() && (last.empty() || *own < last)) last = *own;
      for (DirEntry& entry : answer->entries) {
        const std::string key = sorted_window::sort_key(entry);
        if (entry.d_type == DT_DIR)
          is_on_hashed[key] |= layout->child_at(rules_.hash(entry.name)) == child;
        entries.try_emplace(key, std::move(entry));
      }
    }
  }
  Readdir::Reply reply{.at_end = true};
  for (auto& [key, entry] : entries) {
    if (!last.empty() && key > last) break;
    // This may be what an interrupted rmdir has left. An ordinary listing finds that out.
    if (entry.d_type == DT_DIR && !is_on_hashed[key]) return Readdir::Reply{.at_end = true};
    reply.entries.push_back(std::move(entry));
  }
  reply.xdata.set_bytes(sorted_window::last, last);
  return reply;
}

}  // namespace ashlar::distribute
