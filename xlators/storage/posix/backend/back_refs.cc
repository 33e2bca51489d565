// Maintains and follows the gfid2path and pgfid xattrs, which lead from an object to its names.
#include "xlators/storage/posix/backend/back_refs.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>

#include "xlators/storage/posix/metadata/xattr_room.h"

namespace ashlar::posix {
namespace {

/// Appends the entries of the directory `parent` that have the inode number `ino`.
Errno find_names(const Brick& brick, const Gfid& parent, ino_t ino,
                 std::vector<EntryLocation>& locations) {
  Result<SharedFd> directory = brick.open_directory(parent);
  // A pgfid xattr may outlive the directory that it names.
  if (!directory)
    return is_storage_error(directory.error().code) ? directory.error().code : Errno::ok;
  const OpenDir dir = open_dir_stream(".", (*directory)->get());
  if (!dir) return last_errno();
  for (errno = 0; const dirent* entry = ::readdir(dir.get()); errno = 0)
    if (entry->d_ino == ino) locations.push_back({.parent = parent, .name = entry->d_name});
  return last_errno();
}

/// Checks a reference: a crash in a rename or unlink can leave one to a name that the object does
/// not have.
bool leads_to(const Brick& brick, const Gfid& parent, const std::string& name,
              const struct stat& object) {
  Result<SharedFd> directory = brick.open_directory(parent);
  struct stat found{};
  return directory &&
         ::fstatat((*directory)->get(), name.c_str(), &found, AT_SYMLINK_NOFOLLOW) == 0 &&
         found.st_ino == object.st_ino && found.st_dev == object.st_dev;
}

std::string below(const std::string& directory, std::string_view name) {
  return directory == "/" ? "/" + std::string(name) : directory + "/" + std::string(name);
}

}  // namespace

Gfid2Path gfid2path(const Gfid& parent, std::string_view name) {
  Gfid2Path result;
  result.value = parent.text().append("/").append(name);
  XXH64_canonical_t canonical;
  XXH64_canonicalFromHash(&canonical, XXH64(result.value.data(), result.value.size(), 0));
  result.key = names::gfid2path;
  constexpr char digits[] = "0123456789abcdef";
  for (const unsigned char byte : canonical.digest) {
    result.key += digits[byte >> 4];
    result.key += digits[byte & 15];
  }
  return result;
}

Errno add_gfid2path(const Brick& brick, const Node& node, const Gfid& parent,
                    std::string_view name) {
  const Gfid2Path reference = gfid2path(parent, name);
  const Errno room = check_xattr_room(brick, node, reference.key, reference.value.size());
  if (room != Errno::ok) return room == Errno::nospc ? Errno::ok : room;
  const Errno set = node.set_xattr(reference.key.c_str(), reference.value, 0);
  const bool is_object_full = set == Errno::nospc && exceeds_xattr_block(brick, node, reference.key,
                                                                         reference.value.size());
  return is_object_full ? Errno::ok : set;
}

std::string pgfid_key(const Gfid& parent) { return names::pgfid + parent.text(); }

Errno add_to_pgfid(const Node& node, const Gfid& parent, int difference) {
  const std::string key = pgfid_key(parent);
  unsigned char bytes[8];
  const ssize_t got = node.get_xattr(key.c_str(), bytes, sizeof bytes);
  std::uint32_t count = 0;
  if (got == 4) {
    for (int i = 0; i < 4; ++i) count = count << 8 | bytes[i];
  } else if (got == -ENODATA) {
    if (difference < 0) return Errno::nodata;
    if (const Errno room = check_xattr_name_room(node, key); room != Errno::ok) return room;
  } else {
    return got < 0 ? static_cast<Errno>(-got) : Errno::io;
  }
  if (difference < 0 && count <= static_cast<std::uint32_t>(-difference))
    return node.remove_xattr(key.c_str());
  count += static_cast<std::uint32_t>(difference);
  return node.set_xattr(key.c_str(), to_big_endian(count, 4), 0);
}

Errno recount_pgfid(const Brick& brick, const Node& node, const Gfid& parent,
                    const struct stat& st) {
  std::vector<EntryLocation> links;
  if (const Errno found = find_names(brick, parent, st.st_ino, links); found != Errno::ok)
    return found;
  const Errno removed = node.remove_xattr(pgfid_key(parent).c_str());
  if (removed != Errno::ok && removed != Errno::nodata) return removed;
  return links.empty() ? Errno::ok : add_to_pgfid(node, parent, static_cast<int>(links.size()));
}

Result<std::vector<EntryLocation>> recorded_names(const Node& node) {
  TRY(const std::vector<std::string> present, node.list_xattrs());
  std::vector<EntryLocation> found;
  for (const std::string& name : present) {
    if (!name.starts_with(names::gfid2path)) continue;
    const Result<std::string> value = node.get_xattr(name.c_str());
    if (!value && is_storage_error(value.error().code)) return std::unexpected(value.error());
    if (!value || value->size() <= Gfid::text_length + 1) continue;
    const auto parent = Gfid::parse(value->substr(0, Gfid::text_length));
    if (parent && (*value)[Gfid::text_length] == '/')
      found.push_back({.parent = *parent, .name = value->substr(Gfid::text_length + 1)});
  }
  return found;
}

Result<std::string> gfid_to_path(const Brick& brick, const Node& node, const struct stat& st,
                                 const Gfid& gfid, std::string_view separator) {
  if (S_ISDIR(st.st_mode)) return brick.volume_path(gfid);
  TRY(const std::vector<EntryLocation> recorded, recorded_names(node));
  std::string paths;
  for (const auto& [parent, last] : recorded) {
    Result<std::string> directory = brick.volume_path(parent);
    if (!directory && is_storage_error(directory.error().code)) return directory;
    if (!directory || !leads_to(brick, parent, last, st)) continue;
    if (!paths.empty()) paths += separator;
    paths += below(*directory, last);
  }
  if (paths.empty()) return brick.fail(Errno::nodata);
  return paths;
}

void remove_back_ref_below(const Brick& brick, int dirfd, const char* name, const struct stat& st) {
  const Result<Gfid> parent = read_gfid(Node::of_fd(dirfd));
  if (!parent || leads_to(brick, *parent, name, st)) return;
  // Files that are older than the gfid2path feature have no reference to remove.
  Node::of_name(dirfd, name).remove_xattr(gfid2path(*parent, name).key.c_str());
}

void remove_all_back_refs(const Node& node) {
  const auto present = node.list_xattrs();
  if (!present) return;  // a stale reference is detected when it is followed
  for (const std::string& name : *present)
    if (name.starts_with(names::gfid2path) || name.starts_with(names::pgfid))
      node.remove_xattr(name.c_str());
}

Result<std::vector<Ancestor>> ancestors_of_directory(const Brick& brick, const Gfid& gfid) {
  std::vector<Ancestor> chain;
  TRY_VOID(brick.walk_up(gfid, [&](const Gfid& at, EntryLocation location) {
    chain.push_back({.gfid = at, .name = std::move(location.name)});
    return true;
  }));
  chain.push_back({.gfid = Gfid::root(), .name = "/"});
  std::ranges::reverse(chain);
  return chain;
}

Result<std::vector<EntryLocation>> locations_by_pgfid(const Brick& brick, const Node& node,
                                                      const struct stat& st) {
  TRY(const std::vector<std::string> present, node.list_xattrs());
  std::vector<EntryLocation> locations;
  for (const std::string& name : present) {
    if (!name.starts_with(names::pgfid)) continue;
    const auto parent = Gfid::parse(std::string_view(name).substr(std::strlen(names::pgfid)));
    if (!parent || parent->is_null()) continue;
    if (const Errno found = find_names(brick, *parent, st.st_ino, locations); found != Errno::ok)
      return brick.fail(found);
  }
  return locations;
}

Result<std::string> ancestry_path(const Brick& brick, const Node& node, const struct stat& st,
                                  const Gfid& gfid) {
  if (S_ISDIR(st.st_mode)) {
    Result<std::string> path = brick.volume_path(gfid);
    if (!path && !is_storage_error(path.error().code)) return brick.fail(Errno::nodata);
    return path;
  }
  TRY(const std::vector<EntryLocation> locations, locations_by_pgfid(brick, node, st));
  std::string paths;
  for (const EntryLocation& location : locations) {
    Result<std::string> directory = brick.volume_path(location.parent);
    if (!directory && is_storage_error(directory.error().code)) return directory;
    if (!directory) continue;
    if (!paths.empty()) paths += ':';
    paths += below(*directory, location.name);
  }
  if (paths.empty()) return brick.fail(Errno::nodata);
  return paths;
}

}  // namespace ashlar::posix
