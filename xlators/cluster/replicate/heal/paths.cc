// Heals the paths to an object that the caller knows only by its gfid.
#include <dirent.h>

#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

/// The brick returns all paths of a file in one string, "/a/b:/a/c". A name may end in ":" too, so
/// the whole string is also a candidate.
std::vector<std::string_view> possible_paths(std::string_view text) {
  std::vector<std::string_view> paths = {text};
  for (std::size_t end; (end = text.find(":/")) != std::string_view::npos;) {
    paths.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  if (paths.size() > 1) paths.push_back(text);
  return paths;
}

}  // namespace

/// cost  1 round trip. Suspends.
/// errors  nodata: the brick keeps no gfid2path xattrs · the child's
Result<std::vector<std::string>> Healer::paths_on(const Call& caller, const InodePtr& object,
                                                  std::size_t child) {
  constexpr std::string_view paths_key = "glusterfs.gfidtopath";
  Call call = own_call(caller);
  TRY(const Getxattr::Reply reply,
      group_.wind(child, call, Getxattr{.loc = Loc::of(object), .name_ = std::string(paths_key)}));
  const auto text = reply.dict.get_text(paths_key);
  if (!text) return group_.raise(Errno::nodata);
  const std::vector<std::string_view> paths = possible_paths(*text);
  return std::vector<std::string>(paths.begin(), paths.end());
}

/// Heals the names that the keeper has for the file. Suspends.
/// errors  a child's
Result<Void> Healer::heal_names_of(const Call& caller, const RenamedFile& renamed) {
  const auto paths = paths_on(caller, renamed.file, renamed.keeper);
  if (paths || paths.error() != Errno::opnotsupp) TRY_VOID(cluster::check_handle_was_read(paths));
  if (!paths || paths->front().empty()) return heal_names_in_dirty_directories(caller, renamed);
  for (const std::string& path : *paths) {
    const Result<bool> healed = heal_path(caller, renamed.keeper, path, {.is_prerequisite = true});
    if (!healed && healed.error() != Errno::noent) return std::unexpected(healed.error());
  }
  return Void{};
}

/// For a keeper that has no back references. An interrupted rename leaves both of its directories
/// dirty, so the other name is in one of the few that are.
/// cost  0 unless the rename is in doubt; then a listing of each dirty directory. Suspends.
/// errors  a child's
Result<Void> Healer::heal_names_in_dirty_directories(const Call& caller,
                                                     const RenamedFile& renamed) {
  Call call = own_call(caller);
  TRY(const std::set<Gfid> directories, dirty_directories(call, renamed.in_doubt));
  for (const Gfid& gfid : directories) {
    const InodePtr directory = group_.inodes().intern(gfid, S_IFDIR);
    const auto names =
        names_of_file_on(group_, call, directory, renamed.keeper, renamed.file->gfid());
    if (!names && (names.error() == Errno::noent || names.error() == Errno::stale)) continue;
    if (!names) return std::unexpected(names.error());
    for (const std::string& name : *names) {
      reached("replicate heal: a renamed file's other name is found without back references");
      TRY(const Healed healed, heal_name(caller, directory, name, {.is_prerequisite = true}));
      if (healed == Healed::incomplete)
        return group_.raise(
            Errno::io, fmt::format("{} must be healed first", describe(Loc::of(directory, name))));
    }
  }
  return Void{};
}

/// cost  3 round trips for each child. Suspends.
/// errors  a child's
Result<std::set<Gfid>> Healer::dirty_directories(Call& call, ChildSet children) {
  const Getxattr ask{.loc = Loc::of(group_.inodes().root()),
                     .name_ = std::string(index_keys::dirty_list.text)};
  Dict with_types;
  with_types.set_int(keys::get_gfid_type, 1);
  std::set<Gfid> directories;
  for (const std::size_t child : children) {
    TRY(const Getxattr::Reply found, group_.wind(child, call, ask));
    const std::optional<Gfid> index = found.dict.get_gfid(index_keys::dirty_list);
    if (!index || index->is_null()) return group_.raise(Errno::io, "the brick has no dirty index");
    TRY(const std::vector<DirEntry> entries,
        entries_on(group_, call, group_.inodes().intern(*index, S_IFDIR), child, with_types));
    for (const DirEntry& entry : entries)
      if (const auto gfid = Gfid::parse(entry.name); gfid && entry.d_type == DT_DIR)
        directories.insert(*gfid);
  }
  return directories;
}

/// Another client can rename a directory on a path before heal gets there. Heal then starts again
/// with the new paths.
std::uint32_t Healer::heal_paths(const Call& caller, const InodePtr& object, std::size_t having) {
  constexpr int attempts_max = 10;
  const InodePtr keep = object;
  std::vector<std::string> tried;
  std::uint32_t missed = 0;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const auto paths = paths_on(caller, object, having);
    if (!paths || *paths == tried) break;
    tried = *paths;
    missed = 0;
    bool is_one_gone = false;
    for (const std::string& path : tried) {
      const Result<bool> is_missed = heal_path(caller, having, path, {});
      if (!is_missed) group_.log().debug("{} is not healed: {}", path, describe(is_missed.error()));
      missed += is_missed.value_or(false);
      is_one_gone |= is_gone(is_missed);
    }
    if (!is_one_gone) break;
  }
  return missed;
}

/// Returns true if another child still lacks the last name, and may have missed its creation.
/// errors  noent: the child has no such path · those of heal_name()
Result<bool> Healer::heal_path(const Call& caller, std::size_t having, std::string_view path,
                               const HealRequest& request) {
  Call call = own_call(caller);
  InodePtr at = group_.inodes().root();
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string entry(path.substr(0, path.find('/')));
    path.remove_prefix(entry.size());
    if (at->is_root() && entry.starts_with(anonymous_prefix)) return group_.raise(Errno::noent);
    const Lookup look{.loc = Loc::of(at, entry)};
    const Answers<Lookup> answers = group_.wind_all(group_.up(), call, look);
    if (!answers[having]) return group_.raise(Errno::notconn);
    TRY_VOID(cluster::check_handle_was_read(*answers[having]));
    if (!*answers[having]) return group_.raise(Errno::noent);
    // The name that a rename has left may have been given to another file, or to a directory on
    // this path.
    const auto gfid_on = [&](std::size_t child) { return (**answers[child]).stat.gfid; };
    const bool differs = most_alike(succeeded(answers), gfid_on) != succeeded(answers);
    if (!without_object(answers).empty() ||
        (request.is_prerequisite && (path.empty() || differs))) {
      TRY(const Healed healed, heal_name(caller, at, entry, request));
      if (healed == Healed::incomplete && request.is_prerequisite)
        return group_.raise(Errno::io, fmt::format("{} must be healed first", describe(look.loc)));
      if (healed == Healed::incomplete && path.empty() && group_.up() != group_.all())
        return is_name_indexed(call, having, look.loc).value_or(true);
    }
    at = group_.inodes().intern((**answers[having]).stat);
  }
  return false;
}

}  // namespace ashlar::replicate
