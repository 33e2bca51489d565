// Lists the directories of new bricks, and applies the rules for each kind of set.
#include "glusterd/commands/checks/existing_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "core/name_text.h"
#include "glusterd/state/json_text.h"
#include "volfiles/graph_builder.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;
/// The answers to copy_question::contents for the new bricks, by brick_name().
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

/// The other bricks record missed changes only for the members of their set.
std::unexpected<CommandError> refuse_former_brick(const Brick& brick, const std::string& use) {
  return refuse(fmt::format(
      "brick {} has files from its earlier use {}, and self-heal cannot tell which of them are "
      "outdated. Give a new, empty directory, which self-heal fills. Do not copy the old files to "
      "the volume, because they may be outdated or incomplete. A rebuilt server keeps its bricks "
      "only if they stay in the volume and you run 'gluster peer replace'",
      brick_name(brick), use));
}

/// Suspends.
Outcome<Json> ask_for_contents(Bricks& bricks, const Brick& brick, Json args = Json::object()) {
  args["question"] = copy_question::contents;
  Json answer = bricks.read_copy(brick, args);
  if (state_in(answer) != CopyState::unreachable && !answer.contains("failure")) return answer;
  return refuse(fmt::format("cannot list the directory of brick {}: {}", brick_name(brick),
                            answer.value("failure", "its node does not answer")));
}

/// Returns the brick of the set whose files are to be taken in, or null if there is none.
Outcome<const Brick*> find_brick_with_files(const Volume& volume, std::span<const Brick> set,
                                            const NewDirectories& directories, bool is_reset) {
  const auto is_new = [&](const Brick& brick) { return directories.contains(brick_name(brick)); };
  const Brick* source = nullptr;
  for (const Brick& brick : set) {
    if (!is_new(brick)) continue;
    const Json& contents = directories.at(brick_name(brick));
    const bool was_brick = flag_in(contents, "has_gfids");
    if (list_in(contents, "names").empty()) continue;
    if (was_brick && text_in(contents, "volume_id") == volume.id.text()) {
      if (is_reset || std::ranges::all_of(set, is_new)) continue;
      return refuse_former_brick(brick, "in volume " + volume.name);
    }
    if (was_brick && !std::ranges::all_of(set, is_new))
      return refuse_former_brick(brick, "as a brick");
    if (!std::ranges::all_of(set, is_new))
      return refuse_files(brick, "self-heal would replace its files with those of the volume");
    if (was_brick) continue;  // a volume is put together from the bricks of a former one
    if (geometry_of(volume, brick).type == VolumeType::disperse || volume.stripe > 1)
      return refuse_files(brick, "a brick of this volume type stores only parts of files");
    if (is_arbiter(volume, brick)) return refuse_files(brick, "an arbiter stores no data");
    source = &brick;
  }
  if (source == nullptr) return source;
  for (const Brick& brick : set)
    if (&brick != source && !list_in(directories.at(brick_name(brick)), "names").empty())
      return refuse_files(brick, fmt::format("its replica {} has files too, which may differ",
                                             brick_name(*source)));
  return source;
}

/// Two subvolumes must not have different files under one name. Suspends.
Outcome<Void> check_names_are_free(Bricks& bricks, const Volume& volume, const Brick& source,
                                   const std::vector<Json>& names) {
  if (brick_sets(volume).size() == 1) return Void{};
  if (names.size() == copy_question::contents_page)
    return refuse_files(
        source, "it has too many entries to compare, unless you move them into one subdirectory");
  const auto compare = [&](const Brick& other) -> Outcome<Void> {
    if (brick_name(other) == brick_name(source)) return Void{};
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
                                         const std::vector<Brick>& fresh, bool is_reset) {
  NewDirectories directories;
  const auto list = [&](const Brick& brick) -> Outcome<Void> {
    TRY(Json contents, ask_for_contents(bricks, brick));
    directories.emplace(brick_name(brick), std::move(contents));
    return Void{};
  };
  for (const Outcome<Void>& listed : parallel(fresh, list)) TRY_VOID(listed);
  FileImport files;
  files.needs_user_form = reason_for_user_form(fresh, directories);
  const std::vector<std::span<const Brick>> sets = brick_sets(volume);
  for (const std::span<const Brick> set : sets) {
    TRY(const Brick* source, find_brick_with_files(volume, set, directories, is_reset));
    if (source == nullptr) continue;
    TRY_VOID(check_names_are_free(bricks, volume, *source,
                                  list_in(directories.at(brick_name(*source)), "names")));
    for (const Brick& brick : set)
      if (&brick != source) files.empty_replicas.push_back(brick);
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
