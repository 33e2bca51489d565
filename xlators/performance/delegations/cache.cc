// Adds and removes cached directories, names and objects, and accounts for their memory.
#include "cache.h"

#include <algorithm>
#include <atomic>
#include <unordered_set>
#include <utility>

#include "protocol/delegation.h"

namespace ashlar::delegation {
namespace {

// Estimates that include the nodes of the containers and the overhead of the allocator.
constexpr std::uint64_t object_cost = sizeof(Object) + 64, directory_cost = sizeof(Directory) + 256;
constexpr std::uint64_t xattr_cost = 128, content_cost = 128;
constexpr std::uint64_t name_cost(std::string_view name) { return 192 + 2 * name.size(); }

}  // namespace

void Cache::set_capacity(std::uint64_t bytes) {
  capacity_ = bytes;
  trim_contents();
}

std::size_t Cache::entry_capacity() const {
  return capacity_ / 4 / (object_cost + name_cost("a typical name"));
}

/// After the end of a large directory, the names exceed their share until others are dropped too.
std::uint64_t Cache::content_capacity() const {
  return capacity_ - std::clamp(metadata_bytes_, metadata_capacity(), capacity_ / 4 * 3);
}

// --- Directories --------------------------------------------------------------------------------

Directory* Cache::directory(const Gfid& gfid) {
  const auto found = directories_.find(gfid);
  return found == directories_.end() ? nullptr : &found->second;
}

Directory* Cache::complete_directory(const Gfid& gfid) {
  Directory* found = directory(gfid);
  return found && found->state == Directory::State::complete ? found : nullptr;
}

Directory* Cache::by_id(Id id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

Directory* Cache::surplus() {
  return metadata_bytes_ > metadata_capacity() && !used_.empty() ? used_.front() : nullptr;
}

Directory& Cache::add_directory(const Gfid& gfid, Nanos expires) {
  Directory& added = directories_[gfid];
  added.gfid = gfid;
  added.id = ++last_id_;
  added.requested_at = activity.now();
  added.expires = expires;
  added.place = used_.insert(used_.end(), &added);
  by_id_[added.id] = &added;
  metadata_bytes_ += directory_cost;
  return added;
}

void Cache::granted(Directory& directory) {
  directory.state = Directory::State::granted;
  directory.granted_at = activity.advance();
  cover(directory.gfid, S_IFDIR);
}

void Cache::remove_directory(Directory& directory) {
  while (!directory.names.empty()) erase_name(directory, directory.names.begin()->first);
  const Gfid gfid = directory.gfid;
  if (directory.state != Directory::State::requested) uncover(gfid);
  if (directory.is_large) --large_count_;
  used_.erase(directory.place);
  by_id_.erase(directory.id);
  directories_.erase(gfid);
  metadata_bytes_ -= directory_cost;
}

// --- Names --------------------------------------------------------------------------------------

Object& Cache::set_name(Directory& directory, const std::string& name, const Iatt& object) {
  Object& covered = cover(object.gfid, object.type());
  erase_name(directory, name);
  directory.names.emplace(name, object.gfid);
  metadata_bytes_ += name_cost(name);
  covered.parent = directory.gfid;
  return covered;
}

void Cache::erase_name(Directory& directory, std::string_view name) {
  const auto found = directory.names.find(name);
  if (found == directory.names.end()) return;
  metadata_bytes_ -= name_cost(name);
  if (Gfid& parent = objects_.at(found->second).parent; parent == directory.gfid) parent = {};
  uncover(found->second);
  directory.names.erase(found);
}

Object& Cache::add_name(Directory& directory, const std::string& name, const Iatt& object) {
  if (directory.changed_names) directory.changed_names->insert(name);
  directory.listing.reset();
  if (object.is_dir() && directory.subdirectories.size() < entries_max) {
    directory.subdirectories.push_back(object.gfid);
    directory.sorted_subdirectories.push_back(object.gfid);
  }
  return set_name(directory, name, object);
}

void Cache::remove_name(Directory& directory, const std::string& name) {
  if (directory.changed_names) directory.changed_names->insert(name);
  if (directory.listing && directory.names.contains(name)) directory.listing->removed.insert(name);
  erase_name(directory, name);
}

void Cache::move_name(Directory& directory, const std::string& from, const std::string& to) {
  const Gfid gfid = directory.names.at(from);
  const std::uint32_t type = cover(gfid, 0).type;
  remove_name(directory, from);
  add_name(directory, to, {.gfid = gfid, .mode = type});
  uncover(gfid);
}

Gfid Cache::find_name(const Loc& loc) {
  const Directory* parent = directory(loc.pargfid());
  if (!parent) return {};
  const auto found = parent->names.find(loc.name);
  return found == parent->names.end() ? Gfid::null() : found->second;
}

void Cache::set_entries(Directory& directory, const std::vector<DirEntry>& entries, Tick sent) {
  std::set<std::string, std::less<>> changed;
  if (directory.changed_names) changed = std::move(*directory.changed_names);
  directory.changed_names.reset();
  auto listing = std::make_shared<Listing>();
  listing->entries.reserve(entries.size());
  std::unordered_set<std::string_view> listed;
  directory.subdirectories.clear();
  for (const DirEntry& entry : entries) {
    const Gfid gfid = is_dot(entry.name) ? Gfid::null() : entry.stat.gfid;
    listing->entries.push_back({entry.name, gfid, entry.d_off, entry.d_ino, entry.d_type});
    listed.insert(entry.name);
    if (gfid.is_null() || changed.contains(entry.name)) continue;
    Object& object = set_name(directory, entry.name, entry.stat);
    if (object.type == S_IFDIR) directory.subdirectories.push_back(gfid);
    if (!entry.stat.is_valid() || !activity.is_unchanged_since(object_key(gfid), sent)) continue;
    if (!is_cacheable(entry.dict)) continue;
    set_stat(object, entry.stat);
    if (entry.dict.contains(xattrs_key)) set_xattrs(object, entry.dict);
  }
  directory.sorted_subdirectories.clear();
  for (auto at = directory.names.begin(); at != directory.names.end();) {
    const auto& [name, gfid] = *at++;
    if (!listed.contains(name) && !changed.contains(name))
      erase_name(directory, name);
    else if (objects_.at(gfid).type == S_IFDIR)
      directory.sorted_subdirectories.push_back(gfid);
  }
  directory.listing = changed.empty() ? std::move(listing) : nullptr;
  directory.next_file = directory.next_link = 0;
  directory.state = Directory::State::complete;
  if (entries.size() > ordinary_entries_max() && !std::exchange(directory.is_large, true)) {
    ++large_count_;
    trim_contents();
  }
}

void Cache::set_inspected(const Directory& directory) {
  objects_.at(directory.gfid).inspected_since = directory.request_time;
  for (const auto& [name, gfid] : directory.names)
    if (activity.is_unchanged_since(name_key(directory.gfid, name), directory.requested_at))
      objects_.at(gfid).inspected_since = directory.request_time;
}

// --- Objects ------------------------------------------------------------------------------------

Object& Cache::cover(const Gfid& gfid, std::uint32_t type) {
  Object& object = objects_[gfid];
  if (object.covers++ == 0) {
    object.covered_since = activity.advance();
    metadata_bytes_ += object_cost;
  }
  if (type != 0) object.type = type;
  return object;
}

void Cache::uncover(const Gfid& gfid) {
  const auto found = objects_.find(gfid);
  Object& object = found->second;
  if (--object.covers > 0) return;
  forget_xattrs(object);
  forget_content(object);
  objects_.erase(found);
  metadata_bytes_ -= object_cost;
}

Object* Cache::object(const Gfid& gfid) {
  const auto found = objects_.find(gfid);
  return found == objects_.end() ? nullptr : &found->second;
}

Object* Cache::stable_object(const Gfid& gfid) {
  Object* found = object(gfid);
  return found && found->stat.is_valid() && !activity.is_changing(object_key(gfid)) ? found
                                                                                    : nullptr;
}

Object* Cache::fillable(const Gfid& gfid, Tick sent) {
  Object* found = object(gfid);
  if (!found || found->covered_since > sent) return nullptr;
  return activity.is_unchanged_since(object_key(gfid), sent) ? found : nullptr;
}

void Cache::set_stat(Object& object, const Iatt& stat) {
  object.linked.reset();
  if (!stat.is_dir() && stat.nlink != 1)
    object.linked =
        LinkedFile{.mode = stat.mode, .uid = stat.uid, .gid = stat.gid, .size = stat.size};
  object.stat = object.linked ? Iatt{} : stat;
  if (object.content && stat.is_regular() && object.content->bytes.size() != stat.size)
    forget_content(object);
}

void Cache::count_xattr_bytes(Object& object, const Dict& xattrs) {
  for (const auto& [key, value] : xattrs) {
    const auto bytes =
        static_cast<std::uint32_t>(xattr_cost + key.text().size() + on_disk(value).size());
    object.xattr_bytes += bytes;
    metadata_bytes_ += bytes;
  }
}

void Cache::set_xattrs(Object& object, const Dict& xdata) {
  object.has_stored_times = xdata.contains(keys::mdata);
  if (object.xattr_state == Object::Xattrs::cached) return;
  const bool is_complete = xdata.contains(xattrs_key);
  object.xattr_state = is_complete ? Object::Xattrs::cached : Object::Xattrs::too_large;
  using xattr_listing::Uncached;
  object.uncached_xattrs = Uncached::any;
  for (const Uncached known : {Uncached::only_trusted, Uncached::none})
    if (xdata.get_int(xattrs_key) == static_cast<std::int64_t>(known))
      object.uncached_xattrs = known;
  for (const auto& [key, value] : xdata)
    if (is_complete && is_cached_xattr(key.text())) object.xattrs.set(key, value);
  count_xattr_bytes(object, object.xattrs);
}

void Cache::set_no_xattrs(Object& object, const Object& parent) {
  object.xattr_state = Object::Xattrs::cached;
  object.uncached_xattrs = parent.uncached_xattrs;
}

void Cache::set_xattr_listing(Object& object, XattrListing listing) {
  if (object.xattr_listing) return;
  count_xattr_bytes(object, listing.xattrs);
  object.xattr_listing = std::make_unique<XattrListing>(std::move(listing));
}

void Cache::forget_xattrs(Object& object) {
  metadata_bytes_ -= std::exchange(object.xattr_bytes, 0);
  object.xattr_state = Object::Xattrs::unknown;
  object.xattrs = {};
  object.xattr_listing.reset();
}

void Cache::set_content(Object& object, const Gfid& gfid, std::string bytes) {
  static std::atomic<std::uint64_t> last_serial = 0;  // of all graphs, which a mount uses in turn
  forget_content(object);
  content_bytes_ += content_cost + bytes.size();
  object.content = std::make_unique<Content>(
      Content{std::move(bytes), false, contents_.insert(contents_.end(), gfid), ++last_serial});
  trim_contents();
}

void Cache::set_unread(Content& content) {
  if (!std::exchange(content.is_unread, true)) unread_bytes_ += content_cost + content.bytes.size();
}

bool Cache::record_read(Content& content) {
  contents_.splice(contents_.end(), contents_, content.place);
  if (content.is_unread) unread_bytes_ -= content_cost + content.bytes.size();
  return std::exchange(content.is_unread, false);
}

void Cache::forget_content(Object& object) {
  if (!object.content) return;
  record_read(*object.content);
  content_bytes_ -= content_cost + object.content->bytes.size();
  contents_.erase(object.content->place);
  object.content.reset();
}

void Cache::forget_unread() {
  for (auto at = contents_.begin(); unread_bytes_ > 0 && at != contents_.end(); ++at) {
    Content& content = *objects_.at(*at).content;
    if (std::exchange(content.is_unread, false))
      unread_bytes_ -= content_cost + content.bytes.size();
  }
}

void Cache::trim_contents() {
  while (content_bytes_ > content_capacity()) forget_content(objects_.at(contents_.front()));
}

void Cache::dump(StateDump& out) const {
  out.value("directories", directories_.size());
  out.value("objects", objects_.size());
  out.value("metadata-bytes", metadata_bytes_);
  out.value("content-bytes", content_bytes_);
}

}  // namespace ashlar::delegation
