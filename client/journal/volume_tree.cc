// Looks up, lists and locates objects through the cluster translators, which choose a good copy.
#include "client/journal/volume_tree.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <mutex>
#include <set>
#include <utility>

#include "protocol/fops/file_client.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::journal {
namespace {

constexpr std::string_view paths_xattr = "glusterfs.gfidtopath";
/// The default of storage.gfid2path-separator, and the slash that begins the next path.
constexpr std::string_view paths_separator = ":/";

/// This pid is exempt from root-squash.
FileClient reader_of(Xlator& top) { return {top, {.pid = pids::gsyncd}}; }

std::unexpected<Error> cannot(std::string_view action, std::string_view object,
                              const Error& error) {
  return fail(error.code, {}, fmt::format("cannot {} {}", action, object));
}

}  // namespace

std::string join(std::string_view directory, std::string_view name) {
  return directory.empty() ? std::string(name) : fmt::format("{}/{}", directory, name);
}

std::string_view first_name(std::string_view path) { return path.substr(0, path.find('/')); }

bool is_within(std::string_view path, std::string_view directory) {
  return directory.empty() || path == directory ||
         (path.starts_with(directory) && path[directory.size()] == '/');
}

bool is_hidden(std::string_view path) {
  const ReservedName* const reserved = find_reserved_name(first_name(path));
  return reserved != nullptr && !reserved->is_reported;
}

Result<std::optional<Iatt>> VolumeTree::look_up(Loc loc) {
  const std::string object = describe(loc);
  const Result<Lookup::Reply> reply = reader_of(top_).send(Lookup{.loc = std::move(loc)});
  if (!reply && !is_gone(reply.error())) return cannot("look up", object, reply.error());
  if (!reply || reply->stat.nlink == 0) return std::nullopt;
  top_.inodes().intern(reply->stat);
  return reply->stat;
}

Result<std::optional<Iatt>> VolumeTree::find(const Gfid& gfid) {
  return look_up(Loc::of(top_.inodes().intern(gfid)));
}

Result<std::optional<Iatt>> VolumeTree::find(const Name& name) {
  return look_up(Loc::of(top_.inodes().intern(name.parent, S_IFDIR), name.name));
}

Result<std::optional<Gfid>> VolumeTree::resolve(std::string_view path) {
  Gfid gfid = Gfid::root();
  for (std::size_t at = 0; at < path.size();) {
    const std::string_view name = first_name(path.substr(at));
    const std::string_view walked = path.substr(0, at + name.size());
    at = walked.size() + 1;
    if (const auto known = gfids_.find(walked); known != gfids_.end()) {
      gfid = known->second;
      continue;
    }
    TRY(const std::optional<Iatt> found, find(Name{gfid, std::string(name)}));
    if (!found || (at < path.size() && !found->is_dir())) return std::nullopt;
    gfid = found->gfid;
    if (found->is_dir()) gfids_.emplace(walked, gfid);
  }
  return gfid;
}

/// The result lacks its first slash.
Result<std::string> VolumeTree::read_paths(const Iatt& object) {
  Getxattr op{.loc = Loc::of(top_.inodes().intern(object)), .name_ = std::string(paths_xattr)};
  TRY(const Getxattr::Reply reply, reader_of(top_).send(std::move(op)));
  const std::string_view text = reply.dict.get_text(paths_xattr).value_or("");
  if (!text.starts_with('/')) return fail(Errno::nodata);
  return std::string(text.substr(1));
}

Result<std::optional<std::string>> VolumeTree::directory_path(const Gfid& gfid) {
  if (const auto known = directory_paths_.find(gfid); known != directory_paths_.end())
    return known->second;
  constexpr int attempts_max = 3;
  const std::string object = "<gfid:" + gfid.text() + '>';
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    TRY(const std::optional<Iatt> directory, find(gfid));
    Result<std::string> path = directory ? read_paths(*directory) : fail(Errno::noent);
    if (is_gone(path)) return directory_paths_.emplace(gfid, std::nullopt).first->second;
    if (!path) return cannot("find the path of", object, path.error());
    TRY(const bool is_current, leads_to(*path, gfid));
    if (is_current) return directory_paths_.emplace(gfid, *std::move(path)).first->second;
    gfids_.clear();  // a parent may have been renamed
  }
  // Heal has not yet given a replica the directory's name.
  const std::lock_guard turn(searching_);
  if (!directory_paths_.contains(gfid) && !has_searched_) {
    TRY_VOID(walk(root(), [this](const Entry& entry) -> Result<Void> {
      if (entry.is_directory) directory_paths_.emplace(entry.gfid, entry.path);
      return Void{};
    }));
    has_searched_ = true;
  }
  return directory_paths_[gfid];
}

/// Checks a path that a brick has reported, because the brick may have missed a rename.
Result<bool> VolumeTree::leads_to(const std::string& path, const Gfid& gfid) {
  if (is_hidden(path)) return !path.starts_with(root_names::anonymous_prefix);
  TRY(const std::optional<Gfid> found, resolve(path));
  return found == gfid;
}

/// The separator can also be part of a name; such a path fails the check.
std::vector<std::string> VolumeTree::paths(const Iatt& object) {
  const Result<std::string> text = read_paths(object);
  if (!text) return {};
  if (object.nlink == 1 && !text->contains(paths_separator) &&
      leads_to(*text, object.gfid).value_or(false))
    return {*text};
  std::set<std::string> found;
  for (std::size_t at = 0; at < text->size();) {
    const std::size_t end = std::min(text->find(paths_separator, at), text->size());
    std::string path = text->substr(at, end - at);
    if (resolve(path).value_or(std::nullopt) == object.gfid) found.insert(std::move(path));
    at = end + paths_separator.size();
  }
  if (found.size() < object.nlink) return {};
  return {found.begin(), found.end()};
}

Result<std::vector<VolumeTree::Entry>> VolumeTree::list(const Entry& directory) {
  std::vector<Entry> entries;
  TRY(const std::optional<Iatt> found, find(directory.gfid));
  if (!found) return entries;
  std::vector<std::string> without_attributes;
  const auto add = [&](const DirEntry& entry) {
    std::string path = join(directory.path, entry.name);
    if (is_hidden(path)) return;
    if (entry.stat.is_valid())
      entries.push_back({std::move(path), entry.stat.gfid, entry.stat.is_dir()});
    else
      without_attributes.push_back(entry.name);
  };
  const Result<Void> read = reader_of(top_).read_directory(top_.inodes().intern(*found),
                                                           Readdirp{.size = listing_bytes}, add);
  // Distribute also ends a listing with such an error if one subvolume lacks the directory.
  if (is_gone(read) && !find(directory.gfid).value_or(found)) return std::vector<Entry>();
  if (!read) return cannot("list", '/' + directory.path, read.error());
  for (const std::string& name : without_attributes) {
    TRY(const std::optional<Iatt> stat, find(Name{directory.gfid, name}));
    if (stat) entries.push_back({join(directory.path, name), stat->gfid, stat->is_dir()});
  }
  std::ranges::sort(entries, {}, &Entry::path);
  return entries;
}

Result<Void> VolumeTree::walk(const Entry& directory,
                              const std::function<Result<Void>(const Entry&)>& visit) {
  TRY(std::vector<Entry> pending, list(directory));
  std::ranges::reverse(pending);
  while (!pending.empty()) {
    const Entry entry = std::move(pending.back());
    pending.pop_back();
    TRY_VOID(visit(entry));
    if (!entry.is_directory) continue;
    TRY(std::vector<Entry> entries, list(entry));
    std::move(entries.rbegin(), entries.rend(), std::back_inserter(pending));
  }
  return Void{};
}

}  // namespace ashlar::journal
