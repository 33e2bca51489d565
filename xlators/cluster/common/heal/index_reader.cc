// Lists and cleans the virtual directories through which a brick shows its heal indices.
#include "xlators/cluster/common/heal/index_reader.h"

#include <dirent.h>

#include <algorithm>
#include <map>

#include "protocol/fops/file_client.h"
#include "protocol/fops/gone.h"

namespace ashlar::cluster {

/// Null when the brick keeps no such index.
Result<InodePtr> IndexReader::find_list(std::size_t list) {
  const std::string_view name = index_keys::lists[list].text;
  const auto found = group_.wind(
      child_, call_, Getxattr{.loc = Loc::of(group_.inodes().root()), .name_ = std::string(name)});
  if (!found && found.error() == Errno::nodata) return InodePtr();
  if (!found) return std::unexpected(found.error());
  const auto gfid = found->dict.get_gfid(name);
  if (!gfid || gfid->is_null()) return InodePtr();
  Lookup look{.loc = Loc::of(group_.inodes().intern(*gfid, S_IFDIR))};
  look.xdata.set_int(index_keys::type_request, 1);
  const auto there = group_.wind(child_, call_, look);
  if (there) return look.loc.inode;
  if (is_gone(there.error().code)) return InodePtr();
  return std::unexpected(there.error());
}

/// Returns some entries of the current list, and moves on to the next list at its end.
Result<std::vector<DirEntry>> IndexReader::read_more() {
  constexpr std::uint32_t batch_bytes = 128 << 10;
  // The descriptor belongs to the child, and not to the group.
  const FileClient brick(*group_[child_].xlator, call_);
  if (!fd_) {
    TRY(lists_[list_], find_list(list_));
    if (!lists_[list_]) {
      ++list_;
      return std::vector<DirEntry>();
    }
    TRY(const Opendir::Reply opened, brick.send(Opendir{.loc = Loc::of(lists_[list_])}));
    fd_ = opened.fd;
    offset_ = 0;
  }
  Readdir op{.fd = fd_, .offset = offset_, .size = batch_bytes};
  if (wants_types_) op.xdata.set_int(keys::get_gfid_type, 1);
  TRY(Readdir::Reply batch, brick.send(std::move(op)));
  if (batch.at_end || batch.entries.empty()) {
    fd_ = {};
    ++list_;
  } else {
    offset_ = batch.entries.back().d_off;
  }
  return std::move(batch.entries);
}

/// The daemons of several nodes heal the same objects. If all began at the same one, they would
/// wait for the same lock.
Result<std::vector<IndexEntry>> IndexReader::next(std::size_t count) {
  std::vector<IndexEntry> window;
  std::map<Gfid, std::size_t> places;
  while (!is_done() && window.size() < count) {
    const std::size_t list = list_;
    TRY(const std::vector<DirEntry> entries, read_more());
    for (const DirEntry& entry : entries) {
      const auto gfid = Gfid::parse(entry.name);
      if (!gfid || gfid->is_null()) continue;
      const auto place = places.emplace(*gfid, window.size());
      if (place.second) window.push_back({.gfid = *gfid});
      IndexEntry& listed = window[place.first->second];
      listed.lists[list] = true;
      if (wants_types_ && entry.d_type != DT_UNKNOWN) listed.type = DTTOIF(entry.d_type);
    }
  }
  if (!window.empty())
    std::ranges::rotate(window, window.begin() + static_cast<std::ptrdiff_t>(
                                                     group_.lane().random() % window.size()));
  return window;
}

bool IndexReader::still_lists(const IndexEntry& entry) {
  for (std::size_t list = 0; list < lists_.size(); ++list)
    if (entry.lists[list] &&
        !is_gone(
            group_.wind(child_, call_, Lookup{.loc = Loc::of(lists_[list], entry.gfid.text())})))
      return true;
  return false;
}

void IndexReader::drop(const IndexEntry& entry) {
  for (std::size_t list = 0; list < lists_.size(); ++list) {
    if (!entry.lists[list] || !lists_[list]) continue;
    const Loc place = Loc::of(lists_[list], entry.gfid.text());
    if (index_keys::lists[list].text == index_keys::changes_list.text)
      (void)group_.wind(child_, call_, Rmdir{.loc = place, .xflags = 1});
    else
      (void)group_.wind(child_, call_, Unlink{.loc = place});
  }
}

void IndexReader::find_and_drop(const IndexEntry& entry) {
  for (std::size_t list = 0; list < lists_.size(); ++list)
    if (entry.lists[list]) lists_[list] = find_list(list).value_or(InodePtr());
  drop(entry);
}

}  // namespace ashlar::cluster
