// Walks a former brick, and sets the remains of a drained one aside.
#include "glusterd/services/recovery/former_brick.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/storage/files.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

/// Returns an empty text if the object lacks the xattr.
Result<std::string> read_former_xattr(BrickXattrs xattrs, const std::string& path,
                                      const char* name) {
  std::array<char, 64> value{};
  const ssize_t size = xattrs.get(path, name, value.data(), value.size());
  if (size >= 0) return std::string(value.data(), static_cast<std::size_t>(size));
  if (errno == ENODATA) return std::string();
  return fail_errno("getxattr", path);
}

/// Administrators remove the volume id of a former brick, which otherwise shows the form.
BrickXattrs xattrs_of_former(const std::string& root, std::span<const std::string> names) {
  const BrickXattrs user(XattrForm::user);
  const auto has_user_gfid = [&](const std::string& name) {
    return user.get(fmt::format("{}/{}", root, name), "trusted.gfid", nullptr, 0) >= 0;
  };
  const Result<std::optional<XattrForm>> form = read_xattr_form(root);
  if (form && *form) return BrickXattrs(**form);
  return std::ranges::any_of(names, has_user_gfid) ? user : BrickXattrs(XattrForm::trusted);
}

Result<std::string> range_of_root(BrickXattrs xattrs, const std::string& root) {
  constexpr std::size_t layout_bytes = 16, first_at = 8, last_at = 12;
  TRY(const std::string layout, read_former_xattr(xattrs, root, "trusted.glusterfs.dht"));
  if (layout.size() != layout_bytes || layout.substr(first_at, 4) == layout.substr(last_at))
    return std::string();
  return fmt::format("{:02x}", fmt::join(std::as_bytes(std::span(layout).subspan(first_at)), ""));
}

/// Moves the entries of `from` that `stays` does not name into `to`.
Result<Void> move_entries(const std::string& from, const std::string& to,
                          std::span<const std::string_view> stays) {
  TRY(const std::vector<std::string> names, list_directory(from));
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", from, name);
    if (!std::ranges::contains(stays, name) &&
        std::rename(path.c_str(), fmt::format("{}/{}", to, name).c_str()) != 0)
      return fail_errno("rename", path);
  }
  return Void{};
}

}  // namespace

Result<FormerBrick> survey_former_brick(const std::string& root,
                                        std::atomic<std::uint64_t>& objects_read) {
  constexpr std::size_t compared_max = 5000, mtime_at = 25, seconds_bytes = 8;
  TRY(const DirectoryContents top, read_directory_contents(root));
  const BrickXattrs xattrs = xattrs_of_former(root, top.names);
  FormerBrick brick;
  TRY(brick.range, range_of_root(xattrs, root));
  brick.has_fragments = xattrs.get(root, "trusted.ec.version", nullptr, 0) >= 0;
  std::string names, files;
  std::deque<std::string> pending(top.names.begin(), top.names.end());
  for (std::size_t seen = 0; !pending.empty() && (seen < compared_max || brick.is_drained);
       pending.pop_front()) {
    const std::string& name = pending.front();
    const std::string path = fmt::format("{}/{}", root, name);
    struct stat status{};
    if (::lstat(path.c_str(), &status) != 0) return fail_errno("lstat", path);
    ++objects_read;
    if (status.st_mode == (S_IFREG | S_ISVTX) && status.st_size == 0) continue;  // a linkto file
    if (S_ISDIR(status.st_mode)) {
      TRY(const std::vector<std::string> entries, list_directory(path));
      for (const std::string& entry : entries) pending.push_back(fmt::format("{}/{}", name, entry));
    } else {
      brick.is_drained = false;
    }
    if (++seen > compared_max) continue;
    TRY(const std::string gfid, read_former_xattr(xattrs, path, "trusted.gfid"));
    names.append(name).append(gfid);
    if (!S_ISREG(status.st_mode)) continue;
    TRY(const std::string times, read_former_xattr(xattrs, path, "trusted.glusterfs.mdata"));
    files.append(std::to_string(status.st_size))
        .append(times.substr(std::min(times.size(), mtime_at), seconds_bytes));
  }
  brick.names = std::hash<std::string>()(names);
  brick.files = std::hash<std::string>()(files);
  return brick;
}

Result<Void> renew_drained_brick(const std::string& root, XattrForm form) {
  const BrickXattrs xattrs(form);
  const std::string hidden = root + "/.glusterfs", former = hidden + "/former";
  TRY(const DirectoryContents top, read_directory_contents(root));
  if (top.names.empty() ? !is_directory(hidden + "/00") : !top.has_gfids) return Void{};
  std::atomic<std::uint64_t> objects_read = 0;
  TRY(const FormerBrick brick, survey_former_brick(root, objects_read));
  if (!brick.is_drained) return Void{};
  if (::mkdir(former.c_str(), S_IRWXU) != 0 && errno != EEXIST) return fail_errno("mkdir", former);
  std::string aside = former + "/XXXXXX";
  if (::mkdtemp(aside.data()) == nullptr) return fail_errno("mkdir", aside);
  const std::string hidden_aside = aside + "/.glusterfs";
  if (::mkdir(hidden_aside.c_str(), S_IRWXU) != 0) return fail_errno("mkdir", hidden_aside);
  TRY(const std::vector<std::string> attributes, xattrs.list(root));
  for (const std::string& name : attributes)
    if (name.starts_with("trusted.") && name != "trusted.glusterfs.volume-id" &&
        xattrs.remove(root, name.c_str()) != 0)
      return fail_errno("removexattr", root);
  // The root's handle goes last, because it shows that this work remains to be done.
  constexpr std::array<std::string_view, 6> kept = {"00",     "snaps",   "clones",
                                                    "former", "salvage", "lost+found"};
  std::vector<std::string_view> own = {".glusterfs"};
  if (!std::ranges::contains(top.names, "lost+found")) own.emplace_back("lost+found");
  TRY_VOID(move_entries(root, aside, own));
  TRY_VOID(move_entries(hidden, hidden_aside, kept));
  TRY_VOID(move_entries(hidden, hidden_aside, std::span(kept).subspan(1)));
  if (const Errno synced = sync_file_system(root); synced != Errno::ok)
    return fail(synced, "glusterd", "cannot sync " + root);
  return Void{};
}

Result<Void> doubt_leases(const std::string& root) {
  if (is_directory(root + "/.glusterfs/00")) return Void{};
  // A lease file without an end line says that any client may have a lease.
  const std::string path = root + "/.glusterfs/leases";
  const Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return fail_errno("create", path);
  return Void{};
}

}  // namespace ashlar::glusterd
