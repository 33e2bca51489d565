// Lists the directories of new bricks, and applies the rules for each kind of set.
#include "glusterd/commands/checks/existing_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "core/text/name_text.h"
#include "glusterd/state/json_text.h"
#include "volfiles/graph_builder.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;
/// The answers to copy_question::contents for the new bricks, by brick_name(). Those of former
/// bricks have the answer to copy_question::former in the member `former`.
using NewDirectories = std::map<std::string, Json>;

/// A former brick cannot be recognized once its xattrs are gone, so the advice must be harmless for
/// one too.
std::unexpected<CommandError> refuse_files(const Brick& brick, std::string_view reason) {
  return refuse(fmt::format(
      "the directory of brick {} is not empty, and {}. Give a new, empty directory. To add these "
      "files to the volume, put them into a new directory on a mount. If they come from a former "
      "brick, they may be outdated or incomplete, and must not replace the volume's files",
      brick_name(brick), reason));
}

/// The volume has gone on without the brick, and nothing has recorded what the brick has missed.
std::unexpected<CommandError> refuse_former_brick(const Brick& brick, const std::string& use) {
  return refuse(fmt::format(
      "brick {} has files from its earlier use {}, and nothing shows which of them are outdated or "
      "have been deleted. Give a new, empty directory. Do not copy the old files to the volume, "
      "because they may be outdated or incomplete; to read them, create another volume from their "
      "bricks. A rebuilt server keeps its bricks only if they stay in the volume and you run "
      "'gluster peer replace'",
      brick_name(brick), use));
}

/// Suspends.
Outcome<Json> ask_for_contents(Bricks& bricks, const Brick& brick, Json args = Json::object()) {
  args.emplace("question", copy_question::contents);
  Json answer = bricks.read_copy(brick, args);
  if (state_in(answer) != CopyState::unreachable && !answer.contains("failure")) return answer;
  return refuse(fmt::format("cannot list the directory of brick {}: {}", brick_name(brick),
                            answer.value("failure", "its node does not answer")));
}

/// A drained brick that joins a volume counts as empty, because its claim empties it. Suspends.
Outcome<Json> examine_new_brick(Bricks& bricks, const Brick& brick, BrickArrival arrival) {
  TRY(Json contents, ask_for_contents(bricks, brick));
  if (!flag_in(contents, "has_gfids") || arrival == BrickArrival::reset) return contents;
  TRY(Json former, ask_for_contents(bricks, brick, {{"question", copy_question::former}}));
  if (arrival == BrickArrival::joining && flag_in(former, "is_drained"))
    contents["names"] = Json::array();
  else
    contents["former"] = std::move(former);
  return contents;
}

bool has_entries(const Json& contents) { return !list_in(contents, "names").empty(); }

/// A new volume has no record of what its bricks lack, so the former bricks of a set must have been
/// a set before, and replicas must be equal.
Outcome<Void> check_former_set(const Volume& volume, const Brick& first, const Brick& other,
                               const NewDirectories& directories) {
  const Json &ours = directories.at(brick_name(first)), &theirs = directories.at(brick_name(other));
  const auto differs = [&](const char* key) {
    return object_in(ours, "former").value(key, Json()) !=
           object_in(theirs, "former").value(key, Json());
  };
  const bool is_dispersed = geometry_of(volume, first).type == VolumeType::disperse;
  if (is_dispersed ? !differs("range") && !differs("has_fragments")
                   : !differs("names") && (is_arbiter(volume, other) || !differs("files")))
    return Void{};
  return refuse(fmt::format(
      "the former bricks {} and {} have different files, so they cannot be in one set. Give the "
      "bricks in their old order{}",
      brick_name(first), brick_name(other),
      is_dispersed ? ""
                   : ". If one of them is outdated, give a new, empty directory in its place"));
}

/// Whether the files in the directory suit the place of the brick in a new set.
Outcome<Void> check_kind_of_files(const Volume& volume, const Brick& brick, const Json& contents,
                                  bool is_first) {
  const bool is_dispersed = geometry_of(volume, brick).type == VolumeType::disperse;
  const Json former = object_in(contents, "former");
  if (!flag_in(contents, "has_gfids") && (is_dispersed || volume.stripe > 1))
    return refuse_files(brick, "a brick of this volume type stores only parts of files");
  if (former.value("has_fragments", is_dispersed) != is_dispersed)
    return refuse_files(brick, is_dispersed ? "it has whole files instead of fragments"
                                            : "it has the fragments of a dispersed volume");
  if (is_first && is_arbiter(volume, brick))
    return refuse_files(brick, "an arbiter stores no data");
  return Void{};
}

/// Returns the first brick of the set whose files are to be taken in, or null if there is none.
Outcome<const Brick*> find_brick_with_files(const Volume& volume, std::span<const Brick> set,
                                            const NewDirectories& directories,
                                            BrickArrival arrival) {
  const auto is_new = [&](const Brick& brick) { return directories.contains(brick_name(brick)); };
  const Brick* source = nullptr;
  for (const Brick& brick : set) {
    if (!is_new(brick) || !has_entries(directories.at(brick_name(brick)))) continue;
    const Json& contents = directories.at(brick_name(brick));
    const bool was_brick = flag_in(contents, "has_gfids");
    if (was_brick && arrival != BrickArrival::founding) {
      const bool was_member = text_in(contents, "volume_id") == volume.id.text();
      if (was_member && arrival == BrickArrival::reset) continue;
      return refuse_former_brick(brick, was_member ? "in volume " + volume.name : "as a brick");
    }
    if (!std::ranges::all_of(set, is_new))
      return refuse_files(brick, "self-heal would replace its files with those of the volume");
    TRY_VOID(check_kind_of_files(volume, brick, contents, source == nullptr));
    if (source == nullptr)
      source = &brick;
    else if (was_brick && flag_in(directories.at(brick_name(*source)), "has_gfids"))
      TRY_VOID(check_former_set(volume, *source, brick, directories));
    else
      return refuse_files(brick, fmt::format("its replica {} has files too, which may differ",
                                             brick_name(*source)));
  }
  return source;
}

/// The subvolumes of a former volume share its directories, and so do the parts of a stripe. Only
/// replicas share a range. A subvolume has none if it was the only one, or if others have the root.
bool are_parts_of_one_volume(const Volume& volume, const Json& one, const Json& other,
                             const NewDirectories& directories) {
  const auto range_of = [](const Json& contents) {
    return text_in(object_in(contents, "former"), "range");
  };
  const bool has_ranges = std::ranges::any_of(
      directories, [&](const auto& directory) { return !range_of(directory.second).empty(); });
  return flag_in(one, "has_gfids") && flag_in(other, "has_gfids") &&
         text_in(one, "volume_id") == text_in(other, "volume_id") &&
         (volume.stripe > 1 || range_of(one) != range_of(other) ||
          (has_ranges && range_of(one).empty()));
}

/// Two subvolumes must not have different files under one name. Suspends.
Outcome<Void> check_names_are_free(Bricks& bricks, const Volume& volume, std::span<const Brick> set,
                                   const Brick& source, const NewDirectories& directories) {
  const Json& own = directories.at(brick_name(source));
  const std::vector<Json> names = list_in(own, "names");
  const auto compare = [&](const Brick& other) -> Outcome<Void> {
    if (std::ranges::contains(set, other)) return Void{};
    if (const auto fresh = directories.find(brick_name(other));
        fresh != directories.end() &&
        (!has_entries(fresh->second) ||
         are_parts_of_one_volume(volume, own, fresh->second, directories)))
      return Void{};
    if (names.size() == copy_question::contents_page)
      return refuse_files(
          source, "it has too many entries to compare, unless you move them into one subdirectory");
    TRY(const Json contents, ask_for_contents(bricks, other, {{"among", names}}));
    if (!contents.contains("names"))
      return refuse_files(source,
                          fmt::format("{} must be upgraded to compare its names", other.host));
    for (const Json& name : list_in(contents, "names"))
      if (name.is_string())
        return refuse_files(source, fmt::format("{} has its entry {} too", brick_name(other),
                                                name_text::for_terminal(name.get<std::string>())));
    return Void{};
  };
  for (const Outcome<Void>& compared : parallel(volume.bricks, compare)) TRY_VOID(compared);
  return Void{};
}

std::string reason_for_user_form(const std::vector<Brick>& fresh,
                                 const NewDirectories& directories) {
  for (const Brick& brick : fresh) {
    const Json& contents = directories.at(brick_name(brick));
    if (flag_in(contents, "lacks_sys_admin"))
      return fmt::format("glusterd on {} lacks CAP_SYS_ADMIN", brick.host);
    if (flag_in(contents, "has_user_form"))
      return fmt::format("{} comes from a server without CAP_SYS_ADMIN", brick_name(brick));
  }
  return "";
}

}  // namespace

Outcome<FileImport> check_existing_files(Bricks& bricks, const Volume& volume,
                                         const std::vector<Brick>& fresh, BrickArrival arrival) {
  NewDirectories directories;
  const auto list = [&](const Brick& brick) -> Outcome<Void> {
    TRY(Json contents, examine_new_brick(bricks, brick, arrival));
    directories.emplace(brick_name(brick), std::move(contents));
    return Void{};
  };
  for (const Outcome<Void>& listed : parallel(fresh, list)) TRY_VOID(listed);
  FileImport files;
  files.needs_user_form = reason_for_user_form(fresh, directories);
  const std::vector<std::span<const Brick>> sets = brick_sets(volume);
  for (const std::span<const Brick> set : sets) {
    TRY(const Brick* source, find_brick_with_files(volume, set, directories, arrival));
    if (source == nullptr) continue;
    TRY_VOID(check_names_are_free(bricks, volume, set, *source, directories));
    const bool is_dispersed = geometry_of(volume, *source).type == VolumeType::disperse;
    bool has_empty_brick = false;
    for (const Brick& brick : set) {
      if (has_entries(directories.at(brick_name(brick)))) continue;
      has_empty_brick = true;
      if (!is_dispersed) files.empty_replicas.push_back(brick);
    }
    if (flag_in(directories.at(brick_name(*source)), "has_gfids")) {
      if (has_empty_brick && files.warning.empty())
        files.warning = fmt::format(
            "a set has former bricks and empty ones. Run 'gluster volume heal {} full' when the "
            "volume has started",
            volume.name);
      continue;
    }
    files.warning = brick_name(*source) + " is not empty. ";
    files.warning +=
        volume.bricks.size() == 1
            ? "Its files become part of the volume"
            : fmt::format(
                  "To make its files part of the volume, run 'gluster volume {} {} {}' before "
                  "clients write to it",
                  sets.size() > 1 ? "rebalance" : "heal", volume.name,
                  sets.size() > 1 ? "start" : "full");
  }
  return files;
}

Outcome<Void> check_files_stay_visible(Bricks& bricks, const Volume& before, const Volume& after) {
  if (before.status == VolumeStatus::created || brick_groups(before).size() < 2) return Void{};
  const auto changes = [&](const char* key) {
    return GraphBuilder(before, GraphSide::client).value(key) !=
           GraphBuilder(after, GraphSide::client).value(key);
  };
  const bool changes_xattrs = changes("cluster.dht-xattr-name");
  const bool changes_hashes =
      (changes("cluster.extra-hash-regex") || changes("cluster.rsync-hash-regex")) &&
      GraphBuilder(after, GraphSide::client).is_on("cluster.lookup-optimize");
  if (!changes_xattrs && !changes_hashes) return Void{};
  for (const Brick& brick : before.bricks) {
    TRY(const Json contents, ask_for_contents(bricks, brick));
    if (contents.contains("names") && list_in(contents, "names").empty()) continue;
    return refuse(changes_xattrs
                      ? "existing files would read as empty with another cluster.dht-xattr-name; "
                        "change it only while the volume is empty"
                      : "existing files could no longer be found under their new hashes. Switch "
                        "cluster.lookup-optimize off first, and on again after a rebalance");
  }
  return Void{};
}

}  // namespace ashlar::glusterd
