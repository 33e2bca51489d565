// Copies objects, data and names before fops change them.
#include "xlators/storage/posix/snapshots/copier.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <mutex>
#include <utility>

namespace ashlar::posix {
namespace {

/// The first half of a temporary gfid, which no UUID has. The second half is the inode number.
constexpr std::uint64_t temporary_gfid_prefix = UINT64_MAX;

bool means_absent(const Error& error) {
  return error == Errno::noent || error == Errno::stale || error == Errno::notdir;
}

}  // namespace

Result<Gfid> Copier::identify(const Node& named) {
  Result<Gfid> gfid = read_gfid(named);
  if (!gfid && gfid.error() == Errno::nodata) {
    struct stat st{};
    const Errno found = named.stat(st);
    const std::uint64_t halves[2] = {temporary_gfid_prefix, st.st_ino};
    gfid = Gfid::null();
    std::memcpy(gfid->bytes.data(), halves, sizeof halves);
    if (found != Errno::ok) gfid = fail(found);
  }
  if (!gfid && gfid.error() == Errno::noent) return Gfid::null();
  return gfid;
}

bool Copier::is_temporary(const Gfid& gfid) {
  return std::memcmp(gfid.bytes.data(), &temporary_gfid_prefix, sizeof temporary_gfid_prefix) == 0;
}

Result<SharedFd> Copier::open_directory(const Gfid& gfid) {
  if (SharedFd cached = cache_(gfid).directory) return cached;
  const auto open = [&] { return source_.open_directory(gfid); };
  Result<SharedFd> opened = offload_brief(open);
  if (!opened && means_absent(opened.error())) {
    moves_.close();
    opened = offload_brief(open);
    moves_.open();
  }
  if (!opened && means_absent(opened.error())) return SharedFd();
  return opened;
}

// --- Objects ------------------------------------------------------------------------------------

Result<std::optional<ObjectCopy>> Copier::begin_copy(const Gfid& gfid, const Node* named) {
  // The times are read first. If they are written meanwhile, the xattr has the same ones.
  const Cached cached = cache_(gfid);
  bool may_be_directory = false;
  const auto from = [&](const Node& source, bool is_handle) -> Result<std::optional<ObjectCopy>> {
    TRY(std::optional<ObjectCopy> complete, copy_.find(gfid));
    if (complete) return complete;
    struct stat st{};
    const Errno found = source.stat(st);
    // A directory whose own rename has removed its handle is preserved already.
    may_be_directory = is_handle && (found == Errno::noent ? cached.directory != nullptr
                                                           : is_directory_handle(st));
    if (found == Errno::noent || may_be_directory) return std::nullopt;
    return copy_.begin(gfid, source.borrow(), cached.unwritten_times);
  };
  TRY(std::optional<ObjectCopy> object, offload_brief([&] {
        return named ? from(*named, false) : from(source_.handle(gfid), true);
      }));
  if (!may_be_directory) return object;
  TRY(const SharedFd directory, open_directory(gfid));
  if (!directory) return std::nullopt;
  return offload_brief([&] { return from(Node::of_fd(directory->get()), false); });
}

Result<Copier::ItemPtr> Copier::begin(const Gfid& gfid, const Node* named) {
  ItemPtr& listed = items_[gfid];
  if (!listed) listed = std::make_shared<Item>();
  ItemPtr item = listed;
  // An object that was only missing its handle is found by its name.
  const auto is_known = [&] { return item->copy || (item->is_new && !named); };
  if (is_known()) return item;
  const std::lock_guard lock(item->mutex);
  if (is_canceled_) return fail(Errno::canceled);
  if (is_known()) return item;
  TRY(item->copy, begin_copy(gfid, named));
  if (!item->copy) return item;
  if (is_temporary(gfid)) temporary_gfids_.insert(gfid);
  if (item->copy->lacks_xattrs) lacking_xattrs_.insert(gfid);
  if (const std::uint64_t size = item->copy->data_bytes(); size > 0) item->uncopied[0] = size;
  return item;
}

/// The caller holds the item's mutex. `offset` lies in the uncopied range that ends at `limit`.
Result<Void> Copier::copy_piece(Item& item, std::uint64_t offset, std::uint64_t limit) {
  const auto copy = [&] { return copy_.copy_piece(*item.copy, offset, limit); };
  TRY(const std::uint64_t end, offload(copy));
  const auto range = std::prev(item.uncopied.upper_bound(offset));
  if (range->first == offset)
    item.uncopied.erase(range);
  else
    range->second = offset;
  if (end < limit) item.uncopied[end] = limit;
  bytes_ += end - offset;
  return Void{};
}

/// The mutex is released after each piece, so that a writer does not wait for the whole file.
Result<Void> Copier::copy_data(Item& item, std::uint64_t begin, std::uint64_t end) {
  begin -= begin % BrickCopy::piece_bytes;
  const auto first_uncopied = [&] {
    auto range = item.uncopied.upper_bound(begin);
    if (range != item.uncopied.begin() && std::prev(range)->second > begin) --range;
    return range != item.uncopied.end() && range->first < end ? range : item.uncopied.end();
  };
  while (first_uncopied() != item.uncopied.end()) {
    const std::lock_guard lock(item.mutex);
    if (is_canceled_) return fail(Errno::canceled);
    if (const auto range = first_uncopied(); range != item.uncopied.end())
      TRY_VOID(copy_piece(item, std::max(begin, range->first), range->second));
  }
  if (!item.copy || item.copy->is_directory() || item.copy->is_complete || !item.uncopied.empty())
    return Void{};
  const std::lock_guard lock(item.mutex);
  if (item.copy->is_complete) return Void{};
  TRY_VOID(offload_brief([&] { return copy_.complete(*item.copy); }));
  item.copy->is_complete = true;
  return Void{};
}

/// The last piece is always copied. An append changes the checksum of its last block, whatever
/// offset the request has, and a small file then needs no descriptors until the crawl reaches it.
Result<Void> Copier::preserve(const Gfid& gfid, std::uint64_t offset, std::uint64_t size) {
  TRY(const ItemPtr item, begin(gfid));
  if (!item->copy) return Void{};
  if (size > 0) TRY_VOID(copy_data(*item, offset, offset + std::min(size, to_end - offset)));
  return copy_data(*item, std::max<std::uint64_t>(item->copy->data_bytes(), 1) - 1, to_end);
}

Result<Void> Copier::preserve_absence(const Gfid& gfid) {
  TRY(const ItemPtr item, begin(gfid));
  item->is_new = !item->copy;
  return preserve(gfid);
}

void Copier::record_removal(const Gfid& gfid) {
  if (const auto item = items_.find(gfid); item != items_.end()) item->second->is_removed = true;
}

// --- Names --------------------------------------------------------------------------------------

/// Whatever has a name in a new or complete directory is new, complete, or was preserved when it
/// got that name. The same holds for a name that has changed before.
Result<Void> Copier::preserve_name(const Gfid& directory, const std::string& name) {
  TRY(const ItemPtr parent, begin(directory));
  const auto is_preserved = [&] {
    return !parent->copy || !parent->copy->is_directory() || parent->copy->is_complete ||
           parent->old_names.contains(name);
  };
  if (is_preserved()) return Void{};
  TRY(const SharedFd opened, open_directory(directory));
  if (!opened) return Void{};  // the fop fails too
  const Node named = Node::of_name(opened->get(), name);
  TRY(const Gfid gfid, offload_brief([&] { return identify(named); }));
  if (is_preserved()) return Void{};
  if (!gfid.is_null()) {
    TRY_VOID(begin(gfid, &named));
    TRY_VOID(preserve(gfid));
  }
  parent->old_names.emplace(name, gfid);
  return Void{};
}

Result<Void> Copier::finish() {
  std::vector<Gfid> unnamed;
  for (const auto& [gfid, item] : items_)
    if (item->copy && !item->copy->is_directory()) unnamed.push_back(gfid);
  const std::vector<Gfid> temporary(temporary_gfids_.begin(), temporary_gfids_.end());
  return offload([&] {
    items_.clear();
    return copy_.finish(unnamed, temporary);
  });
}

}  // namespace ashlar::posix
