// Exports the working directory for use by GlusterFS's glusterd.
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "glusterd/store/store.h"
#include "glusterd/store/volfile_set.h"

namespace ashlar::glusterd {
namespace {

namespace fs = std::filesystem;
using IsSkipped = bool (*)(std::string_view name);

// Entries that are specific to Ashlar or that the export regenerates, and the bricks of the shared
// storage volume, whose copies would lack their xattrs and hard links.
bool is_not_copied(std::string_view name) {
  constexpr std::string_view names[] = {"pool", "trash", "vols", "peers"};
  return std::ranges::find(names, name) != std::end(names) || name.starts_with("ss_brick");
}

// Entries that the export regenerates, and runtime files of processes.
bool is_not_copied_of_volumes(std::string_view name) {
  constexpr std::string_view names[] = {"bricks", "run", "rebalance"};
  return std::ranges::find(names, name) != std::end(names) || name.ends_with(".vol");
}

bool is_half_written(std::string_view name) { return name.ends_with(".tmp"); }

/// Copies the files, symbolic links and directories that `to` lacks, except the skipped ones.
Result<Void> copy_missing(const fs::path& from, const fs::path& to, IsSkipped is_skipped) {
  std::error_code error;
  for (fs::directory_iterator at(from, error), end; !error && at != end; at.increment(error)) {
    const fs::path name = at->path().filename();
    if (is_skipped(name.native()) || is_half_written(name.native())) continue;
    const fs::file_type type = at->symlink_status(error).type();
    const bool is_there = fs::exists(fs::symlink_status(to / name, error));
    error.clear();  // a missing name is not an error
    if (type == fs::file_type::directory) {
      if (!is_there) fs::create_directory(to / name, at->path(), error);
      if (!error) TRY_VOID(copy_missing(at->path(), to / name, is_half_written));
    } else if (!is_there && (type == fs::file_type::regular || type == fs::file_type::symlink)) {
      fs::copy(at->path(), to / name, fs::copy_options::copy_symlinks, error);
    }
    if (error) break;
  }
  if (!error) return Void{};
  return fail(static_cast<Errno>(error.value()), "glusterd",
              fmt::format("copying {} to {}", from.native(), to.native()));
}

/// Removes Ashlar's own options from a volfile. GlusterFS would drop them with its next command and
/// reconfigure the brick, which stops its bitrot detection.
std::string without_own_options(std::string text) {
  constexpr std::string_view line = "\n    option ashlar.";
  for (std::size_t at = text.find(line); at != std::string::npos; at = text.find(line, at))
    text.erase(at, text.find('\n', at + 1) - at);
  return text;
}

/// Gives the directory the mode of `like` and syncs its file system.
Result<Void> finish_directory(const std::string& path, const std::string& like) {
  struct stat status{};
  if (::stat(like.c_str(), &status) != 0) return fail_errno("stat", like);
  if (::chmod(path.c_str(), status.st_mode & 0777) != 0) return fail_errno("chmod", path);
  return DiskOps().sync_all(path);
}

}  // namespace

Result<Void> Store::fill_export(const ClusterState& state, const std::string& fresh) const {
  Store copy(disk_, fresh, directory_);
  copy.ports_ = ports_;
  TRY_VOID(copy.make_layout());
  TRY_VOID(copy_missing(directory_, fresh, is_not_copied));
  Change all{.cluster_options = true, .identity = true, .peers = true};
  for (const auto& [name, record] : state.volumes) all.volumes.push_back(name);
  TRY_VOID(copy.save(state, all));
  TRY_VOID(copy.export_webhooks(state));
  for (const std::string& name : all.volumes) {
    const std::string ours = volume_path(name), theirs = copy.volume_path(name);
    for (const auto& [file, text] : make_volfiles(state.find(name)->volume, state.node, directory_))
      if (const std::string plain = without_own_options(text); plain != text)
        TRY_VOID(disk_.write_file(fmt::format("{}/{}", theirs, file), plain, 0600));
    // Keep the status of the last rebalance or of an uncommitted remove-brick.
    if (const Result<std::string> task = read_file(ours + "/node_state.info"))
      TRY_VOID(disk_.write_file(theirs + "/node_state.info", *task, 0600));
    TRY_VOID(copy_missing(ours, theirs, is_not_copied_of_volumes));
  }
  return finish_directory(fresh, directory_);
}

Result<Void> Store::export_to(const ClusterState& state, const std::string& target) const {
  std::string fresh = target + ".XXXXXX";
  if (::mkdtemp(fresh.data()) == nullptr) return fail_errno("mkdtemp", fresh);
  Result<Void> made = fill_export(state, fresh);
  if (made) made = disk_.rename(fresh, target);  // also replaces an empty directory
  if (made) return disk_.sync_directory(fs::path(target).parent_path());
  if (const Result<Void> removed = remove_tree(disk_, fresh); !removed)
    log_.warning("cannot remove the incomplete export {}: {}; remove it by hand", fresh,
                 describe(removed.error()));
  return made;
}

}  // namespace ashlar::glusterd
