// Stores the intent log for new bricks in trash/creating.VOLUME-ID, and rolls it back.
#include "glusterd/services/creation_journal.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

#include "glusterd/services/brick_directory.h"
#include "glusterd/state/key_values.h"

namespace ashlar::glusterd {
namespace {

constexpr std::string_view journal_prefix = "creating.";

// The key is the directory's earlier state. The path is the value, because it may contain any
// character except a newline.
constexpr std::string_view was_there = "directory", was_missing = "missing";

bool exists(const std::string& path) {
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0;
}

}  // namespace

std::string CreationJournal::file_of(const Gfid& volume_id) const {
  return fmt::format("{}/{}{}", directory_, journal_prefix, volume_id.text());
}

Result<Void> CreationJournal::begin(const Gfid& volume_id, const std::vector<Brick>& bricks) {
  KeyValues intent;
  for (const Brick& brick : bricks)
    intent.emplace_back(exists(brick.path) ? was_there : was_missing, brick.path);
  return replace_file(ops_, file_of(volume_id), print_key_values(intent));
}

void CreationJournal::keep(const Gfid& volume_id) {
  const Result<Void> removed = ops_.remove_file(file_of(volume_id));
  if (!removed)
    log_.warning(
        "cannot remove the record of new bricks: {}; glusterd removes it at its next start",
        describe(removed.error()));
}

void CreationJournal::undo(const Gfid& volume_id, const std::vector<Brick>& bricks) {
  const std::string file = file_of(volume_id);
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return;  // nothing to roll back
  if (!text)
    return log_.error("cannot roll back the preparation of brick directories: {}",
                      describe(text.error()));
  const Result<KeyValues> intent = parse_key_values(*text, file);
  if (!intent)
    return log_.error("cannot roll back the preparation of brick directories: {}",
                      describe(intent.error()));
  for (const auto& [before, path] : *intent) {
    if (std::ranges::find(bricks, path, &Brick::path) == bricks.end())
      release_brick_directory(path, volume_id, before == was_missing);
  }
  keep(volume_id);
}

void CreationJournal::resolve(const Gfid& volume_id, const ClusterState& state) {
  std::vector<Brick> bricks;  // only local ones: other nodes may use the same paths
  for (const auto& [volume, record] : state.volumes)
    for (const Brick& brick : record.volume.bricks)
      if (record.volume.id == volume_id && brick.node == state.node) bricks.push_back(brick);
  undo(volume_id, bricks);
}

std::vector<Gfid> CreationJournal::unresolved() const {
  std::vector<Gfid> ids;
  const Result<std::vector<std::string>> names = list_directory(directory_);
  if (!names) log_.error("{}", describe(names.error()));
  for (const std::string& name : names.value_or(std::vector<std::string>{})) {
    if (!name.starts_with(journal_prefix)) continue;
    const auto id = Gfid::parse(std::string_view(name).substr(journal_prefix.size()));
    if (id) ids.push_back(*id);
  }
  return ids;
}

}  // namespace ashlar::glusterd
