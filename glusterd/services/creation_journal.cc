// Stores the intent log for new bricks in trash/creating.VOLUME-ID, and rolls it back.
#include "glusterd/services/creation_journal.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <set>
#include <string_view>

#include "glusterd/services/brick_directory.h"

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

std::set<std::string_view> paths_of(const std::vector<Brick>& bricks) {
  std::set<std::string_view> paths;
  for (const Brick& brick : bricks) paths.insert(brick.path);
  return paths;
}

}  // namespace

std::string CreationJournal::file_of(const Gfid& volume_id) const {
  return fmt::format("{}/{}{}", directory_, journal_prefix, volume_id.text());
}

Result<KeyValues> CreationJournal::load(const Gfid& volume_id) const {
  return read_key_values(file_of(volume_id));
}

Result<Void> CreationJournal::begin(const Gfid& volume_id, const std::vector<Brick>& claimed) {
  if (claimed.empty()) return Void{};
  const std::lock_guard lock(mutex_);
  ++generations_[volume_id];
  TRY(KeyValues intent, load(volume_id));
  const std::set<std::string_view> paths = paths_of(claimed);
  std::erase_if(intent, [&](const auto& entry) { return paths.contains(entry.second); });
  for (const Brick& brick : claimed)
    intent.emplace_back(exists(brick.path) ? was_there : was_missing, brick.path);
  return replace_file(ops_, file_of(volume_id), print_key_values(intent));
}

void CreationJournal::finish(const Gfid& volume_id,
                             const std::function<bool(const std::string&)>& is_finished,
                             const std::vector<Brick>& bricks) {
  const std::string file = file_of(volume_id);
  const Result<KeyValues> intent = load(volume_id);
  if (!intent)
    return log_.error("cannot read the record of new bricks: {}", describe(intent.error()));
  if (intent->empty() && !exists(file)) return;
  const std::set<std::string_view> in_use = paths_of(bricks);
  KeyValues rest;
  for (const auto& [before, path] : *intent) {
    if (!is_finished(path))
      rest.emplace_back(before, path);
    else if (!in_use.contains(path))
      release_brick_directory(path, volume_id, before == was_missing);
  }
  const Result<Void> stored =
      rest.empty() ? ops_.remove_file(file) : replace_file(ops_, file, print_key_values(rest));
  if (!stored)
    log_.warning("cannot update the record of new bricks: {}; glusterd does so at its next start",
                 describe(stored.error()));
}

void CreationJournal::keep(const Gfid& volume_id, const std::vector<Brick>& claimed) {
  undo(volume_id, claimed, claimed);  // releases nothing
}

void CreationJournal::undo(const Gfid& volume_id, const std::vector<Brick>& claimed,
                           const std::vector<Brick>& bricks) {
  const std::lock_guard lock(mutex_);
  const std::set<std::string_view> paths = paths_of(claimed);
  finish(volume_id, [&](const std::string& path) { return paths.contains(path); }, bricks);
}

std::uint64_t CreationJournal::generation(const Gfid& volume_id) {
  const std::lock_guard lock(mutex_);
  return generations_[volume_id];
}

bool CreationJournal::resolve(const Gfid& volume_id, const ClusterState& state,
                              std::uint64_t expected) {
  const std::lock_guard lock(mutex_);
  if (generations_[volume_id] != expected) return false;
  finish(volume_id, [](const std::string&) { return true; }, state.local_directories(volume_id));
  return true;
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
