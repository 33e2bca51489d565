// Removes snapshots, and swaps the content of a brick for that of a snapshot.
#include "glusterd/snapshots/brick_copies.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <map>
#include <string_view>
#include <system_error>
#include <vector>

#include "core/storage/brick_xattrs.h"
#include "core/storage/files.h"
#include "core/storage/xfs_xattrs.h"
#include "protocol/snapshot.h"

namespace ashlar::capture {
namespace {

/// A snapshot has this suffix from the moment the brick is empty until it has the new content.
constexpr std::string_view restoring_suffix = ".restoring";
/// The directory that receives the old content.
constexpr std::string_view replaced_suffix = ".replaced";

/// The entries of .glusterfs that stay with the brick. Clients may still rely on its leases.
constexpr std::array<std::string_view, 3> brick_entries = {snapshots_directory, clones_directory,
                                                           "leases"};
/// These are not taken from a snapshot that has been active. Without them the brick counts its
/// usage again, and the readers of its change journal rescan.
constexpr std::array<std::string_view, 2> history_entries = {"journal", "quota"};

Result<Void> check_call(long outcome, std::string_view action, const std::string& path) {
  if (outcome >= 0) return Void{};
  const Errno code = last_errno();
  return fail(code, {},
              "cannot " + std::string(action) + ' ' + path + ": " + std::string(describe(code)));
}

Result<Void> check_code(const std::error_code& error, std::string_view action,
                        const std::string& path) {
  errno = error.value();
  return check_call(error ? -1 : 0, action, path);
}

Result<bool> is_present(const std::string& path) {
  struct stat st{};
  const int found = ::lstat(path.c_str(), &st);
  if (found != 0 && errno == ENOENT) return false;
  TRY_VOID(check_call(found, "examine", path));
  return true;
}

Result<std::vector<std::string>> entries_in(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error))
    names.push_back(at->path().filename());
  TRY_VOID(check_code(error, "list", directory));
  std::ranges::sort(names);
  return names;
}

/// A brick may be removing its unfinished copy at the same time.
Result<Void> remove_recursively(const std::string& path) {
  std::error_code error;
  do {
    std::filesystem::remove_all(path, error);
  } while (error.value() == ENOENT && is_present(path).value_or(false));
  return error.value() == ENOENT ? Void{} : check_code(error, "remove", path);
}

Result<Void> sync_file_system(const std::string& directory) {
  return check_call(ashlar::sync_file_system(directory) == Errno::ok ? 0 : -1, "sync", directory);
}

Result<Void> move_entry(const std::string& from, const std::string& to) {
  return check_call(::renameat(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str()), "move", from);
}

/// Moves the files and the state of one brick directory into another.
Result<Void> move_content(const std::string& from, const std::string& to, bool with_history) {
  for (const std::string level : {"/", "/.glusterfs/"}) {
    const std::string source = from + level, target = to + level;
    if (::mkdir(target.c_str(), 0700) != 0 && errno != EEXIST)
      return check_call(-1, "create", target);
    TRY(const std::vector<std::string> names, entries_in(source));
    for (const std::string& name : names) {
      const bool stays = level == "/"
                             ? name == ".glusterfs"
                             : std::ranges::count(brick_entries, name) > 0 ||
                                   (!with_history && std::ranges::count(history_entries, name) > 0);
      if (!stays) TRY_VOID(move_entry(source + name, target + name));
    }
  }
  return Void{};
}

/// If the names cannot be listed, returns those of the essential xattrs, which may be absent.
Result<std::vector<std::string>> root_xattr_names(BrickXattrs access, const std::string& root) {
  Result<std::vector<std::string>> names = access.list(root);
  if (names) return names;
  const Errno code = names.error().code;
  if (code != Errno::toobig) return fail(code, {}, "cannot list the xattrs of " + root);
  const Descriptor directory(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  TRY_VOID(check_call(directory.get(), "open", root));
  names = list_xfs_xattrs(directory.get(), directory.get());
  if (names) return visible_xattr_names(access.form(), *std::move(names));
  if (names.error() != Errno::opnotsupp && names.error() != Errno::perm) return names;
  return std::vector<std::string>(essential_xattrs.begin(), essential_xattrs.end());
}

/// All but the volume ID.
Result<std::map<std::string, std::string>> root_xattrs(BrickXattrs access,
                                                       const std::string& root) {
  TRY(const std::vector<std::string> names, root_xattr_names(access, root));
  std::string value(XATTR_SIZE_MAX, '\0');
  std::map<std::string, std::string> xattrs;
  for (const std::string& name : names) {
    const ssize_t length = access.get(root, name.c_str(), value.data(), value.size());
    if (length < 0 && errno == ENODATA) continue;
    TRY_VOID(check_call(length, "read the xattrs of", root));
    xattrs[name] = value.substr(0, static_cast<std::size_t>(length));
  }
  xattrs.erase("trusted.glusterfs.volume-id");
  return xattrs;
}

Result<Void> copy_root_attributes(BrickXattrs access, const std::string& from,
                                  const std::string& to) {
  struct stat st{};
  TRY_VOID(check_call(::lstat(from.c_str(), &st), "examine", from));
  TRY(const auto wanted, root_xattrs(access, from));
  TRY(const auto present, root_xattrs(access, to));
  for (const auto& [name, value] : present)
    if (!wanted.contains(name))
      TRY_VOID(check_call(access.remove(to, name.c_str()), "remove an xattr of", to));
  TRY_VOID(check_call(::chown(to.c_str(), st.st_uid, st.st_gid), "set the owner of", to));
  TRY_VOID(check_call(::chmod(to.c_str(), st.st_mode & 07777), "set the mode of", to));
  for (const auto& [name, value] : wanted)
    TRY_VOID(check_call(access.set(to, name.c_str(), value.data(), value.size()), "set an xattr of",
                        to));
  return Void{};
}

Result<std::string> last_restored(const std::string& brick) {
  TRY(const BrickXattrs access, BrickXattrs::of_root(brick));
  const std::string state = brick + "/.glusterfs";
  std::string id(Gfid::text_length, '\0');
  const ssize_t length = access.get(state, restored_xattr, id.data(), id.size());
  if (length < 0 && errno == ENODATA) return std::string();
  TRY_VOID(check_call(length, "read the xattrs of", state));
  return id;
}

}  // namespace

/// The rename comes first, because a directory with the final name must be complete.
Result<Void> remove_copy(const std::string& path) {
  const std::string unfinished = path + std::string(unfinished_suffix);
  TRY_VOID(remove_recursively(unfinished));
  if (Result<Void> moved = move_entry(path, unfinished); !moved && moved.error() != Errno::noent)
    return moved;
  return remove_recursively(unfinished);
}

Result<Void> remove_replaced(const std::string& brick) {
  const std::string directory = brick + "/.glusterfs/" + std::string(snapshots_directory) + '/';
  const Result<std::vector<std::string>> names = entries_in(directory);
  if (!names && names.error() == Errno::noent) return Void{};
  if (!names) return std::unexpected(names.error());
  TRY(const std::string restored, last_restored(brick));
  for (const std::string& name : *names)
    if (name.ends_with(replaced_suffix) || name == restored + std::string(restoring_suffix))
      TRY_VOID(remove_recursively(directory + name));
  return Void{};
}

/// Each step is durable before the next begins, and the names show which step is due.
Result<Void> restore_brick(const std::string& brick, const Gfid& id) {
  TRY(const BrickXattrs access, BrickXattrs::of_root(brick));
  const std::string snapshot = snapshot_path(brick, id), state = brick + "/.glusterfs";
  const std::string restoring = snapshot + std::string(restoring_suffix), text = id.text();
  TRY(const std::string restored, last_restored(brick));
  if (restored == text) return sync_file_system(brick);
  TRY(const bool is_emptied, is_present(restoring));
  if (!is_emptied) {
    TRY(const bool has_snapshot, is_present(snapshot));
    if (!has_snapshot)
      return fail(Errno::noent, {}, "the snapshot directory " + snapshot + " does not exist");
    TRY_VOID(move_content(brick, snapshot + std::string(replaced_suffix), true));
    TRY_VOID(sync_file_system(brick));
    TRY_VOID(move_entry(snapshot, restoring));
  }
  TRY_VOID(sync_file_system(brick));
  TRY_VOID(move_content(restoring, brick, false));
  TRY_VOID(remove_recursively(state + "/unlink/journal-closed"));
  TRY_VOID(copy_root_attributes(access, restoring, brick));
  TRY_VOID(sync_file_system(brick));
  TRY_VOID(check_call(access.set(state, restored_xattr, text.data(), text.size()),
                      "set an xattr of", state));
  return sync_file_system(brick);
}

Result<Void> empty_brick(const std::string& brick, const Gfid& id) {
  TRY(const BrickXattrs access, BrickXattrs::of_root(brick));
  const std::string replaced = snapshot_path(brick, id) + std::string(replaced_suffix);
  const std::string parent = replaced.substr(0, replaced.rfind('/'));
  if (::mkdir(parent.c_str(), 0700) != 0 && errno != EEXIST)
    return check_call(-1, "create", parent);
  // The caller may have created a new heal index after an earlier attempt.
  TRY_VOID(remove_recursively(replaced + "/.glusterfs/indices"));
  TRY_VOID(move_content(brick, replaced, true));
  TRY(const auto present, root_xattrs(access, brick));
  // The security module of the host does not let its label be removed.
  for (const auto& [name, value] : present)
    if (name != "security.selinux")
      TRY_VOID(check_call(access.remove(brick, name.c_str()), "remove an xattr of", brick));
  return sync_file_system(brick);
}

}  // namespace ashlar::capture
