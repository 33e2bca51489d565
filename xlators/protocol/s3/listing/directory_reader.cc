// The ways to read a directory, and the rules for using its names again (docs/internals/s3.md).
#include "xlators/protocol/s3/listing/directory_reader.h"

#include <dirent.h>
#include <unistd.h>

#include <algorithm>

#include "protocol/keys.h"
#include "xlators/protocol/s3/model/metadata.h"
#include "xlators/protocol/s3/model/names.h"

namespace ashlar::s3 {
namespace {

/// Adds the entry's name if a listing has a use for it. May suspend.
Result<Void> add_entry(const Files& files, const Node& directory, const DirEntry& entry,
                       SortedNames& names) {
  std::uint32_t type = entry.stat.is_valid() ? entry.stat.type() : DTTOIF(entry.d_type);
  if (type == 0) {
    TRY(const std::optional<Node> node, files.housekeeping().find(directory.inode, entry.name));
    if (node) type = node->stat.type();
  }
  const bool is_component = is_key_component(entry.name);
  if (type == S_IFDIR && is_component) names.add(entry.name + '/');
  if (type == S_IFREG && (is_component || temporary_kind(entry.name) == Temporary::put))
    names.add(entry.name);
  return Void{};
}

}  // namespace

Result<DirectoryEntries> DirectoryReader::read(const Files& files, const Node& directory,
                                               const std::string& from, FileTime listing_began) {
  const Gfid& gfid = directory.stat.gfid;
  if (!large_.contains(gfid) && !cache_.contains(gfid) && !being_read_.contains(gfid)) {
    TRY(std::optional<DirectoryEntries> entries, read_small(files, directory));
    if (entries) return *std::move(entries);
  }
  TRY(const Opendir::Reply opened, files.send(Opendir{.loc = Loc::of(directory.inode)}));
  if (large_.try_emplace(gfid, Large{lane_.now()}).first->second.has_windows &&
      limits_.window_bytes > 0) {
    TRY(std::optional<DirectoryEntries> window, read_window(files, opened.fd, directory, from));
    if (window) return *std::move(window);
    large_[gfid] = {.since = lane_.now(), .has_windows = false};
  }
  // All requests that wait here can use the result of the next read that begins.
  for (;;) {
    if (auto names = find_cached(directory, from, listing_began))
      return DirectoryEntries{std::move(names)};
    if (being_read_.insert(gfid).second) break;
    if (read_ended_.wait() == Wake::canceled) return fail(Errno::canceled, "s3");
  }
  Result<DirectoryEntries> entries = read_large(files, directory, from);
  being_read_.erase(gfid);
  read_ended_.notify_all();
  return entries;
}

/// Returns nothing if the directory is not small.
Result<std::optional<DirectoryEntries>> DirectoryReader::read_small(const Files& files,
                                                                    const Node& directory) {
  const auto names = std::make_shared<SortedNames>("", SIZE_MAX);
  DirectoryEntries entries{.names = names};
  std::size_t count = 0;
  const auto visit = [&](DirEntry& entry) -> Result<bool> {
    TRY_VOID(add_entry(files, directory, entry, *names));
    if (entry.stat.is_valid() && entry.stat.is_regular())
      entries.files[entry.name] = {.stat = entry.stat, .xattrs = std::move(entry.dict)};
    return ++count <= limits_.small_entries_max;
  };
  TRY_VOID(files.read_directory(directory.inode, {.xattrs = {xattrs::metadata, keys::acl_access}},
                                visit));
  if (count > limits_.small_entries_max) return std::nullopt;
  names->sort();
  // The attributes of a file are secret if the caller may list its directory but not search it.
  if (!entries.files.empty() &&
      (directory.stat.uid != files.call().uid || (directory.stat.mode & S_IXUSR) == 0)) {
    TRY(const bool is_searchable, files.permits(directory.inode, X_OK));
    if (!is_searchable) entries.files.clear();
  }
  return entries;
}

/// Asks the bricks for the next names in order. Returns nothing if they decline.
Result<std::optional<DirectoryEntries>> DirectoryReader::read_window(
    const Files& files, const FdPtr& fd, const Node& directory, const std::string& from) const {
  Readdir request{.fd = fd, .size = limits_.window_bytes};
  request.xdata.set_bytes(sorted_window::from, from);
  TRY(const Readdir::Reply reply, files.send(std::move(request)));
  const std::optional<std::string_view> last = reply.xdata.get_bytes(sorted_window::last);
  if (!last || (!last->empty() && *last < from)) return std::nullopt;
  const auto names = std::make_shared<SortedNames>(from, SIZE_MAX);
  names->restrict_to(*last);
  for (const DirEntry& entry : reply.entries) TRY_VOID(add_entry(files, directory, entry, *names));
  names->sort();
  return DirectoryEntries{names};
}

Result<DirectoryEntries> DirectoryReader::read_large(const Files& files, const Node& directory,
                                                     const std::string& from) {
  const FileTime read_at = lane_.wall_time();
  const auto names = std::make_shared<SortedNames>(from, limits_.directory_bytes_max);
  std::size_t count = 0;
  bool is_large = false;
  const Result<Void> outcome = files.read_directory(
      directory.inode, {.is_plain = true}, [&](DirEntry& entry) -> Result<bool> {
        if (!is_large && ++count > limits_.uncached_entries_max) {
          if (large_reads_.acquire() != Wake::signaled) return fail(Errno::canceled, "s3");
          is_large = true;
        }
        TRY_VOID(add_entry(files, directory, entry, *names));
        if (names->is_overfull()) offload([&] { names->sort(); });
        return true;
      });
  if (outcome) offload([&] { names->sort(); });
  if (is_large) large_reads_.release();
  if (!outcome) return std::unexpected(outcome.error());
  cache_.erase(directory.stat.gfid);
  if (is_large)
    keep(directory.stat.gfid,
         {names, read_at, directory.stat.mtime, directory.stat.ctime, lane_.now()});
  return DirectoryEntries{names};
}

std::shared_ptr<const SortedNames> DirectoryReader::find_cached(const Node& directory,
                                                                std::string_view from,
                                                                FileTime listing_began) {
  const auto found = cache_.find(directory.stat.gfid);
  if (found == cache_.end() || !found->second.names->covers(from)) return nullptr;
  Cached& cached = found->second;
  // Shortly after a change, a client with a slow clock could make another that keeps the times.
  const FileTime settled{cached.read_at.sec - 2, cached.read_at.nsec};
  const bool is_unchanged = cached.mtime == directory.stat.mtime &&
                            cached.ctime == directory.stat.ctime &&
                            std::max(cached.mtime, cached.ctime) < settled;
  if (!is_unchanged && cached.read_at < listing_began) return nullptr;
  cached.used_at = lane_.now();
  return cached.names;
}

void DirectoryReader::keep(const Gfid& directory, Cached names) {
  while (!cache_.empty() && cached_bytes() + names.names->memory_bytes() > limits_.cache_bytes_max)
    cache_.erase(std::ranges::min_element(cache_, {},
                                          [](const auto& entry) { return entry.second.used_at; }));
  cache_.emplace(directory, std::move(names));
}

void DirectoryReader::drop_idle() {
  const Nanos since = lane_.now() - std::chrono::minutes(10);
  std::erase_if(cache_, [&](const auto& entry) { return entry.second.used_at < since; });
  std::erase_if(large_, [&](const auto& entry) { return entry.second.since < since; });
}

std::size_t DirectoryReader::cached_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [gfid, cached] : cache_) bytes += cached.names->memory_bytes();
  return bytes;
}

}  // namespace ashlar::s3
