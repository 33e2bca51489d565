// Walks the tree that the brick had when the capture began, and copies what fops have not.
#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "xlators/storage/posix/snapshots/copier.h"

namespace ashlar::posix {
namespace {

/// The crawl reads the gfids of so many names at a time.
constexpr std::size_t crawl_batch_names = 2048;
/// It sorts so many names by their inode numbers, in all open directories together. A smaller
/// number would not help on ext4, which lists a directory in the order of hash values.
constexpr std::size_t crawl_sorted_names_max = 262144;

}  // namespace

/// A directory on the path from the root to the current entry.
struct Copier::Level {
  Entry self;
  ItemPtr item;
  /// Names whose gfids have not been read yet, in the order of the disk.
  std::deque<std::pair<ino_t, std::string>> unread;
  std::size_t unread_max = crawl_sorted_names_max;
  OpenDir listing;  ///< Null when it is exhausted, and for a directory that has been removed.
  Descriptor copy;
  std::deque<Entry> entries;
  bool has_old_names = false;  ///< `entries` comes from Item::old_names, after the listing.
};

Result<Void> Copier::crawl() {
  TRY(const ItemPtr root, begin(Gfid::root()));
  if (!root->copy) return fail(Errno::noent, {}, "the brick's root has no handle");
  std::vector<Level> levels;
  TRY(levels.emplace_back(), enter(nullptr, {.name = ".", .gfid = Gfid::root()}, root));
  while (!levels.empty()) {
    if (is_canceled_ || this_fiber::stopping()) return fail(Errno::canceled);
    TRY_VOID(step(levels));
    // A step that copies no data does not suspend, and thousands of them can follow each other.
    this_fiber::yield();
  }
  return Void{};
}

Result<Void> Copier::step(std::vector<Level>& levels) {
  Level& level = levels.back();
  if (!level.entries.empty()) {
    const Entry entry = std::move(level.entries.front());
    level.entries.pop_front();
    // The gfid was read before this check, so it is the old one if the name has not changed yet.
    if (!level.has_old_names && level.item->old_names.contains(entry.name)) return Void{};
    Result<Void> copied = copy_entry(levels, entry);
    if (copied) return copied;
    std::string path;
    for (std::size_t i = 1; i < levels.size(); ++i) path += '/' + levels[i].self.name;
    path += '/' + entry.name;
    std::string& detail = copied.error().detail;
    detail = detail.empty() ? path : path + ": " + detail;
    return copied;
  }
  if (level.listing) return offload([&] { return read_entries(level); }, Priority::low);
  if (!std::exchange(level.has_old_names, true)) {
    for (const auto& [name, gfid] : level.item->old_names)
      if (!gfid.is_null()) level.entries.push_back({name, gfid});
    return Void{};
  }
  TRY_VOID(offload_brief([&] { return copy_.complete(*level.item->copy, level.copy.get()); }));
  level.item->copy->is_complete = true;
  if (!level.self.gfid.is_root()) items_.erase(level.self.gfid);
  levels.pop_back();
  return Void{};
}

/// Blocks.
Result<Void> Copier::read_names(Level& level) {
  while (level.unread.size() < level.unread_max) {
    errno = 0;
    const dirent* const entry = ::readdir(level.listing.get());
    if (!entry && errno != 0) return fail(last_errno(), {}, "cannot list " + level.self.name);
    if (!entry) break;
    const std::string_view name = entry->d_name;
    if (name == "." || name == ".." || (level.self.gfid.is_root() && name == names::private_dir))
      continue;
    level.unread.emplace_back(entry->d_ino, name);
  }
  std::ranges::sort(level.unread);
  return Void{};
}

/// Blocks. Closes the listing when it has no more entries.
Result<Void> Copier::read_entries(Level& level) {
  if (level.unread.empty()) TRY_VOID(read_names(level));
  if (level.unread.empty()) level.listing.reset();
  for (std::size_t count = 0; count < crawl_batch_names && !level.unread.empty(); ++count) {
    const std::string name = std::move(level.unread.front().second);
    level.unread.pop_front();
    const Result<Gfid> gfid = identify(Node::of_name(::dirfd(level.listing.get()), name));
    if (!gfid) return fail(gfid.error().code, {}, "cannot read the gfid of " + name);
    if (!gfid->is_null()) level.entries.push_back({name, *gfid});
  }
  return Void{};
}

Result<Void> Copier::copy_entry(std::vector<Level>& levels, const Entry& entry) {
  const Level& parent = levels.back();
  const Node named = Node::of_name(parent.listing ? ::dirfd(parent.listing.get()) : -1, entry.name);
  TRY(const ItemPtr item, begin(entry.gfid, parent.listing ? &named : nullptr));
  if (!item->copy) {
    // Only a lookup removes a name unannounced: that of an unfinished linkto file.
    if (is_temporary(entry.gfid)) return Void{};
    return fail(Errno::noent, {}, "it was removed directly on the brick");
  }
  if (item->copy->is_directory() && !item->copy->is_complete && !item->is_entered) {
    TRY(Level level, enter(&parent, entry, item));
    levels.push_back(std::move(level));
    return Void{};
  }
  TRY_VOID(copy_data(*item, 0, to_end));
  TRY_VOID(offload_brief(
      [&] { return copy_.link(*item->copy, parent.self.gfid, parent.copy.get(), entry.name); }));
  if (item->copy->is_complete) items_.erase(entry.gfid);
  ++files_;
  return Void{};
}

Result<Copier::Level> Copier::enter(const Level* parent, const Entry& entry, const ItemPtr& item) {
  item->is_entered = true;
  Level level{.self = entry, .item = item};
  if (parent)
    level.unread_max = std::max(parent->unread_max - parent->unread.size(), crawl_batch_names);
  TRY(level.listing, open_listing(parent, entry, *item));
  TRY(level.copy, offload_brief([&] {
        return copy_.make_directory(entry.gfid, parent ? parent->self.gfid : Gfid::null(),
                                    parent ? parent->copy.get() : -1, entry.name);
      }));
  return level;
}

/// The name is tried first, because a crash can leave a directory without a handle.
Result<OpenDir> Copier::open_listing(const Level* parent, const Entry& entry, const Item& item) {
  const auto open = [&](int at, const char* name) -> Result<OpenDir> {
    OpenDir listing = open_dir_stream(name, at, O_NOFOLLOW | O_NOATIME);
    if (!listing) return fail(last_errno());
    TRY(const Gfid found, identify(Node::of_fd(::dirfd(listing.get()))));
    if (found != entry.gfid && !is_temporary(entry.gfid)) return fail(Errno::stale);
    return listing;
  };
  if (parent && parent->listing)
    if (Result<OpenDir> named =
            offload_brief([&] { return open(::dirfd(parent->listing.get()), entry.name.c_str()); }))
      return named;
  TRY(const SharedFd directory, open_directory(entry.gfid));
  if (directory) return offload_brief([&] { return open(directory->get(), "."); });
  // A directory is empty when it is removed, so all its names have been preserved.
  if (item.is_removed) return OpenDir();
  return fail(Errno::stale, {}, "the directory has moved and has no handle; try again");
}

}  // namespace ashlar::posix
