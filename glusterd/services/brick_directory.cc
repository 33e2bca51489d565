// Validates, claims and releases brick directories.
#include "glusterd/services/brick_directory.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <mntent.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>

#include "core/log.h"
#include "core/process/single_user.h"
#include "core/storage/usable_space.h"
#include "core/text/name_text.h"
#include "glusterd/services/disk_encryption.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/store/file_ops.h"
#include "protocol/brick/security_xattrs.h"
#include "protocol/heal.h"
#include "protocol/recovery/unknown_brick.h"
#include "rpc/rdma/module.h"

namespace ashlar::glusterd {
namespace {

constexpr const char* volume_id_xattr = "trusted.glusterfs.volume-id";
constexpr const char* gfid_xattr = "trusted.gfid";
constexpr const char* dirty_xattr = "trusted.afr.dirty";
constexpr std::string_view afr_prefix = "trusted.afr.";
constexpr const char* test_xattr = "trusted.glusterfs.test";

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == 0 || slash == std::string::npos ? "/" : path.substr(0, slash);
}

std::string reason(int code) { return std::strerror(code); }

bool has_xattr(XattrForm form, const std::string& path, const char* name) {
  return BrickXattrs(form).get(path, name, nullptr, 0) >= 0;
}

bool has_xattr_in_any_form(const std::string& path, const char* name) {
  return has_xattr(XattrForm::trusted, path, name) || has_xattr(XattrForm::user, path, name);
}

std::unexpected<CommandError> refuse_unreadable_id(const Brick& brick, int code) {
  return refuse(fmt::format("Failed to get extended attribute {} for brick dir {}. Reason : {}",
                            volume_id_xattr, brick.path, reason(code)));
}

std::unexpected<CommandError> refuse_unwritable(const Brick& brick, Errno code) {
  return refuse(
      fmt::format("cannot record the state of the brick in {}/.glusterfs: {}; check its disk",
                  brick.path, describe(code)));
}

std::unexpected<CommandError> refuse_without_sys_admin(const Brick& brick) {
  return refuse(fmt::format(
      "brick {}:{} needs trusted.* xattrs, like the other bricks of its volume, but glusterd lacks "
      "CAP_SYS_ADMIN there. Run glusterd as root on the host or in a privileged container",
      brick.host, brick.path));
}

/// Checks that this process can serve the form, and that the directory has never been a brick of
/// the other form, whose blame and gfids would be overlooked.
Outcome<Void> check_form(const Brick& brick, XattrForm form) {
  const Result<std::optional<XattrForm>> found = read_xattr_form(brick.path);
  const bool has_form = found && *found == form;
  if (form == XattrForm::trusted && !has_form && !may_use_trusted_xattrs())
    return refuse_without_sys_admin(brick);
  if (form == XattrForm::user)
    if (const Result<Void> able = check_user_form_capabilities(); !able)
      return refuse(fmt::format("brick {}:{}: {}", brick.host, brick.path, able.error().detail));
  if (has_form) return Void{};
  if (!found && is_of_unknown_form(found.error())) return refuse(found.error().detail);
  if (!found) return refuse_unreadable_id(brick, static_cast<int>(found.error().code));
  const XattrForm other = form == XattrForm::user ? XattrForm::trusted : XattrForm::user;
  if (!*found &&
      (has_xattr(form, brick.path, gfid_xattr) || !has_xattr(other, brick.path, gfid_xattr)))
    return Void{};
  return refuse(
      fmt::format("{}:{} has been a brick with {}.* xattrs, but the volume has {}.* xattrs. Check "
                  "which disk is mounted there, or give a new directory",
                  brick.host, brick.path, name_of(other), name_of(form)));
}

/// Checks that the user form can store everything in a directory whose files are to be taken in.
/// cost  1 syscall for each of its objects
Outcome<Void> check_contents_are_storable(const Brick& brick) {
  if (has_xattr(XattrForm::user, brick.path, gfid_xattr)) return Void{};  // a former brick
  const auto refuse_object = [&](const std::string& path, std::string_view what) {
    return refuse(fmt::format(
        "{}:{} {}, which a volume with user.* xattrs cannot store. Remove all such objects and "
        "xattrs from the directory, or use servers that have CAP_SYS_ADMIN",
        brick.host, name_text::for_terminal(path), what));
  };
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(brick.path, error), end;
       !error && at != end; at.increment(error)) {
    const std::string path = at->path();
    if (at->is_symlink(error) || !(at->is_directory(error) || at->is_regular_file(error)))
      return refuse_object(path, "is a symbolic link or a special file");
    TRY(const std::vector<std::string> names, or_refuse(BrickXattrs(XattrForm::user).list(path)));
    for (const std::string& name : names)
      if (needs_sys_admin(name))
        return refuse_object(path, "has the xattr " + name_text::for_terminal(name));
  }
  if (!error) return Void{};
  return refuse(fmt::format("cannot list the files of {}: {}", brick.path, error.message()));
}

/// Sets the mode 700 on the brick's parent, unless something else may depend on that directory.
Outcome<Void> ensure_private_ancestor(const Brick& brick) {
  if (has_private_ancestor(brick.path)) return Void{};
  const std::string path = real_path_of(brick.path), parent = parent_of(path);
  const Result<std::vector<std::string>> names = list_directory(parent);
  const auto is_expected = [&](const std::string& name) {
    return name == "lost+found" || name == path.substr(parent.size() + 1);
  };
  struct stat status{};
  if (parent != "/" && names && std::ranges::all_of(*names, is_expected) &&
      ::stat(parent.c_str(), &status) == 0 && status.st_uid == ::geteuid() &&
      (status.st_mode & S_ISVTX) == 0 && ::chmod(parent.c_str(), S_IRWXU) == 0) {
    Log("management").info("{} has the mode 700 now, to protect the brick in it", parent);
    return Void{};
  }
  return refuse(fmt::format(
      "brick {}:{} would have user.* xattrs, which the owner of a file can change, and local users "
      "can reach it. Put it below a directory that belongs to root and has the mode 700",
      brick.host, brick.path));
}

// The nearest directory upwards that is the root of a file system.
std::string mount_point_of(const std::string& path) {
  struct stat here{};
  if (::stat(path.c_str(), &here) != 0) return "/";
  std::string at = path;
  while (at != "/") {
    struct stat above{};
    const std::string parent = parent_of(at);
    if (::stat(parent.c_str(), &above) != 0 || above.st_dev != here.st_dev) return at;
    at = parent;
  }
  return at;
}

Outcome<Void> make_or_find(const Brick& brick) {
  if (::mkdir(brick.path.c_str(), 0755) == 0) return Void{};
  if (const int code = errno; code != EEXIST) {
    return refuse(fmt::format("Failed to create brick directory for brick {}:{}. Reason : {} ",
                              brick.host, brick.path, reason(code)));
  }
  struct stat status{};
  if (::stat(brick.path.c_str(), &status) != 0) {
    return refuse(fmt::format("lstat failed on {}. Reason : {}", brick.path, reason(errno)));
  }
  if (!S_ISDIR(status.st_mode)) {
    return refuse(fmt::format("The provided path {} which is already present, is not a directory",
                              brick.path));
  }
  return Void{};
}

// Rejects mount points and the root file system. If the disk were not mounted, a brick on a mount
// point would fill the file system underneath.
Outcome<Void> check_place(const Brick& brick) {
  constexpr std::string_view or_force =
      "Or use 'force' at the end of the command if you want to override this behavior.";
  struct stat here{}, above{}, root{};
  if (::lstat(brick.path.c_str(), &here) != 0 ||
      ::lstat(parent_of(brick.path).c_str(), &above) != 0 || ::lstat("/", &root) != 0) {
    return refuse(fmt::format("lstat failed on {}. Reason : {}", brick.path, reason(errno)));
  }
  if (here.st_dev != above.st_dev) {
    return refuse(fmt::format(
        "The brick {}:{} is a mount point. Please create a sub-directory under the mount point and "
        "use that as the brick directory. {}",
        brick.host, brick.path, or_force));
  }
  if (above.st_dev == root.st_dev) {
    return refuse(fmt::format(
        "The brick {}:{} is being created in the root partition. It is recommended that you don't "
        "use the system's root partition for storage backend. {}",
        brick.host, brick.path, or_force));
  }
  return Void{};
}

Outcome<Void> check_unused(const Brick& brick) {
  for (std::string at = brick.path;; at = parent_of(at)) {
    if (has_xattr_in_any_form(at, volume_id_xattr) || has_xattr_in_any_form(at, gfid_xattr)) {
      return refuse(fmt::format("{}{} is already part of a volume",
                                at == brick.path ? "" : "parent directory ", at));
    }
    if (at == "/") return Void{};
  }
}

/// Returns null after an error, which sets errno, and for a value of another size, which clears it.
Gfid read_id(const std::string& root, const std::string& path, const char* name) {
  const Result<BrickXattrs> xattrs = BrickXattrs::of_root(root);
  errno = xattrs ? 0 : static_cast<int>(xattrs.error().code);
  Gfid id;
  const ssize_t size = xattrs ? xattrs->get(path, name, id.bytes.data(), id.bytes.size()) : -1;
  return size == static_cast<ssize_t>(id.bytes.size()) ? id : Gfid::null();
}

Outcome<BrickXattrs> xattrs_of(const Brick& brick) {
  const Result<BrickXattrs> xattrs = BrickXattrs::of_root(brick.path);
  if (!xattrs) return refuse(xattrs.error().detail);
  return *xattrs;
}

}  // namespace

Gfid read_volume_id(const std::string& path) { return read_id(path, path, volume_id_xattr); }

Gfid read_gfid_in(const std::string& root, const std::string& path) {
  return read_id(root, path, gfid_xattr);
}

bool has_private_ancestor(const std::string& path) {
  for (std::string at = parent_of(real_path_of(path));; at = parent_of(at)) {
    struct stat status{};
    if (::stat(at.c_str(), &status) == 0 && (status.st_uid == 0 || status.st_uid == ::geteuid()) &&
        (status.st_mode & (S_IXGRP | S_IXOTH)) == 0)
      return true;
    if (at == "/") return false;
  }
}

Result<DirectoryContents> read_directory_contents(const std::string& path) {
  Result<std::vector<std::string>> names = list_directory(path);
  if (!names && (names.error() == Errno::notdir || names.error() == Errno::nametoolong))
    return DirectoryContents{};
  if (!names) return std::unexpected(names.error());
  const std::string prefix = path + '/';
  std::erase_if(*names, [&](const std::string& name) {
    if (name != "lost+found") return name == ".glusterfs" || name.starts_with(".glusterfs-");
    const Result<std::vector<std::string>> found = list_directory(prefix + name);
    return found && found->empty();
  });
  const bool has_gfids = std::ranges::any_of(*names, [&](const std::string& name) {
    return has_xattr_in_any_form(prefix + name, gfid_xattr);
  });
  return DirectoryContents{.names = *std::move(names), .has_gfids = has_gfids};
}

std::string missing_privileges(const std::string& path) {
  const Result<std::optional<XattrForm>> form = read_xattr_form(path);
  if (!form && form.error() == Errno::perm) return form.error().detail;
  if (form ? *form != XattrForm::user : form.error() != Errno::acces) return "";
  const Result<Void> able = check_user_form_capabilities();
  return able ? "" : able.error().detail;
}

Outcome<Void> check_xattrs(const Brick& brick, XattrForm form) {
  const BrickXattrs xattrs(form);
  const char value[] = "working";
  if (xattrs.set(brick.path, test_xattr, value, sizeof value) != 0) {
    const int code = errno;
    constexpr const char* privilege =
        " A brick needs trusted.* attributes, which only a process with CAP_SYS_ADMIN in the "
        "host's user namespace may set. Run glusterd as root on the host or in a privileged "
        "container.";
    return refuse(fmt::format(
        "Glusterfs is not supported on brick: {}:{}.\nSetting extended attributes failed, reason: "
        "{}.{}",
        brick.host, brick.path, reason(code),
        code == EPERM && form == XattrForm::trusted ? privilege : ""));
  }
  if (xattrs.remove(brick.path, test_xattr) != 0) {
    return refuse(fmt::format(
        "Glusterfs is not supported on brick: {}:{}.\nRemoving extended attributes failed, "
        "reason: {}.",
        brick.host, brick.path, reason(errno)));
  }
  return Void{};
}

std::string real_path_of(const std::string& path) {
  std::string existing = path;
  std::string rest;
  for (;;) {
    const std::unique_ptr<char, void (*)(void*)> real(::realpath(existing.c_str(), nullptr),
                                                      std::free);
    if (real != nullptr) {
      const std::string base = real.get();
      return base == "/" && !rest.empty() ? rest : base + rest;
    }
    if (existing == "/") return path;
    rest.insert(0, existing, existing.rfind('/'));
    existing = parent_of(existing);
  }
}

Outcome<Void> prepare_brick(Brick& brick, XattrForm form, const std::string& working_directory,
                            bool force) {
  if (brick.path.size() >= PATH_MAX) {
    return refuse(fmt::format("brick path {}:{} is too long.", brick.host, brick.path));
  }
  const std::string own = real_path_of(working_directory);
  // The bricks of the shared storage volume are the exception.
  if (is_inside(brick.real_path, own) && !brick.real_path.starts_with(own + "/ss_brick")) {
    return refuse("Brick isn't allowed to be created inside glusterd's working directory.");
  }
  TRY_VOID(make_or_find(brick));
  if (!force) TRY_VOID(check_place(brick));
  if (!force) TRY_VOID(check_unused(brick));
  TRY_VOID(check_form(brick, form));
  TRY_VOID(check_xattrs(brick, form));
  if (form == XattrForm::user) {
    TRY_VOID(check_contents_are_storable(brick));
    TRY_VOID(ensure_private_ancestor(brick));
  }
  brick.real_path = real_path_of(brick.path);
  const std::string mount = mount_point_of(brick.real_path);
  brick.mount_dir = mount == "/" ? brick.real_path : brick.real_path.substr(mount.size());
  if (brick.mount_dir.empty()) brick.mount_dir = "/";
  struct statvfs facts{};
  if (::statvfs(brick.path.c_str(), &facts) == 0) brick.fsid = facts.f_fsid;
  return Void{};
}

Outcome<Void> claim_brick_directory(const Brick& brick, const Gfid& volume_id, XattrForm form,
                                    bool force) {
  const int flags = force ? 0 : XATTR_CREATE;
  if (BrickXattrs(form).set(brick.path, volume_id_xattr, volume_id.bytes.data(),
                            volume_id.bytes.size(), flags) != 0) {
    const int code = errno;
    if (code == EEXIST) return refuse(fmt::format("{} is already part of a volume", brick.path));
    return refuse(fmt::format("Failed to set extended attribute {} on {}. Reason: {}",
                              volume_id_xattr, brick.path, reason(code)));
  }
  return declare_brick_new(brick);
}

Outcome<Void> declare_brick_new(const Brick& brick) {
  const Errno stored = record_new_brick(brick.path);
  if (stored != Errno::ok) return refuse_unwritable(brick, stored);
  return Void{};
}

Outcome<Void> distrust_unknown_brick(const Volume& volume, const Brick& brick) {
  // The bricks of a snapshot are copies that were made together.
  if (volume.is_snapshot() || !geometry_of(volume, brick).is_redundant()) return Void{};
  const Result<bool> is_unknown = distrust_if_unknown(brick.path);
  if (!is_unknown) return refuse_unwritable(brick, is_unknown.error().code);
  if (*is_unknown)
    Log("management")
        .warning(
            "{} has the ID of volume {}, but has never served as its brick or has been emptied; "
            "self-heal now compares all files of its set with it",
            brick.path, volume.name);
  return Void{};
}

namespace {

/// The data, metadata and entry counters, each 32 bits in network byte order.
using Counters = std::array<char, 12>;

Outcome<Void> set_counters(const Brick& brick, const char* name, const Counters& counters) {
  TRY(const BrickXattrs xattrs, xattrs_of(brick));
  if (xattrs.set(brick.path, name, counters.data(), counters.size()) == 0) return Void{};
  return refuse(fmt::format("Failed to set extended attribute {} on {}. Reason: {}", name,
                            brick.path, reason(errno)));
}

}  // namespace

Outcome<Void> set_dirty_xattr(const Brick& brick) {
  return set_counters(brick, dirty_xattr, {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
}

Outcome<Void> add_pending_xattrs(const Brick& brick, const std::vector<std::string>& counters,
                                 bool is_granular) {
  TRY(const BrickXattrs xattrs, xattrs_of(brick));
  const std::array<std::uint32_t, 3> raised = all_changes(is_granular);
  for (const std::string& name : counters) {
    std::array<std::uint32_t, 3> words{};
    (void)xattrs.get(brick.path, name.c_str(), words.data(), sizeof words);  // absent: zeros
    for (std::size_t i = 0; i < words.size(); ++i) words[i] = htonl(ntohl(words[i]) + raised[i]);
    TRY_VOID(set_counters(brick, name.c_str(), std::bit_cast<Counters>(words)));
  }
  const std::string index = brick.path + "/.glusterfs/indices/xattrop";
  std::error_code error;
  std::filesystem::create_directories(index, error);
  const std::string entry = index + '/' + Gfid::root().text();
  if (::mknod(entry.c_str(), S_IFREG, 0) == 0 || errno == EEXIST) return Void{};
  return refuse(fmt::format("Failed to create {}. Reason: {}", entry, reason(errno)));
}

void release_brick_directory(const std::string& path, const Gfid& volume_id, bool was_missing) {
  const Result<BrickXattrs> xattrs = BrickXattrs::of_root(path);
  if (xattrs && read_volume_id(path) == volume_id) {
    ::unlink((path + new_brick_file).c_str());
    ::rmdir((path + "/.glusterfs").c_str());
    for (const std::string& name : xattrs->list(path).value_or(std::vector<std::string>()))
      if (name.starts_with(afr_prefix)) xattrs->remove(path, name.c_str());
    xattrs->remove(path, volume_id_xattr);
  }
  if (was_missing) ::rmdir(path.c_str());
}

bool has_volume_id(const std::string& path) {
  const Result<std::optional<XattrForm>> form = read_xattr_form(path);
  return form ? form->has_value() : is_of_unknown_form(form.error());
}

bool is_on_root_file_system(const std::string& path) {
  std::string at = real_path_of(path);
  while (at != "/" && ::access(at.c_str(), F_OK) != 0) at = parent_of(at);
  return mount_point_of(at) == "/";
}

bool has_shards(const std::vector<Brick>& bricks) {
  for (const Brick& brick : bricks) {
    std::error_code error;
    std::filesystem::directory_iterator entry(brick.path + "/.shard", error);
    for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
      struct stat status{};
      if (::lstat(entry->path().c_str(), &status) != 0 && errno != ENOENT) return true;
      if (!S_ISREG(status.st_mode)) continue;
      // A linkto file may outlive the shard that it leads to.
      if ((status.st_mode & ALLPERMS) != S_ISVTX) return true;
    }
    // A brick that is unreadable or not mounted may have shards.
    if (error && (error.value() != ENOENT || read_volume_id(brick.path).is_null())) return true;
  }
  return false;
}

namespace {

/// The brick's position in its set, from 1.
std::string position_text(const Volume& volume, const Brick& brick) {
  for (const auto& set : brick_sets(volume))
    if (const auto found = std::ranges::find(set, brick.id, &Brick::id); found != set.end())
      return std::to_string(found - set.begin() + 1);
  return "";
}

}  // namespace

Outcome<Void> claim_fragment_position(const Volume& volume, const Brick& brick) {
  if (geometry_of(volume, brick).type != VolumeType::disperse) return Void{};
  const std::string path = brick.path + "/.glusterfs", position = position_text(volume, brick);
  TRY(const BrickXattrs xattrs, xattrs_of(brick));
  std::string recorded(8, '\0');
  const ssize_t size = xattrs.get(path, brick_position::xattr, recorded.data(), recorded.size());
  if (size < 0 && errno != ENODATA && errno != ENOENT)
    return refuse(fmt::format("cannot read {} of {}: {}; check the brick's disk",
                              brick_position::xattr, path, reason(errno)));
  recorded.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
  if (recorded == position) return Void{};
  if (!recorded.empty()) {
    const Result<DirectoryContents> contents = read_directory_contents(brick.path);
    if (!contents || !contents->names.empty())
      return refuse(
          fmt::format("{} is brick {} of its disperse set, but has the fragments of brick {}; "
                      "check which disk is mounted there, and the order of the bricks",
                      brick.path, position, recorded));
  }
  // A brick must also start on a full disk.
  if (xattrs.set(path, brick_position::xattr, position.data(), position.size()) != 0)
    Log("management")
        .warning("cannot set {} on {}: {}", brick_position::xattr, path,
                 describe(static_cast<Errno>(errno)));
  return Void{};
}

Outcome<bool> check_brick_start(const Volume& volume, const Brick& brick, bool force) {
  if (volume.transport == VolumeTransport::rdma) TRY_VOID(or_refuse(rdma::check_usable()));
  struct stat status{};
  if (::stat(brick.path.c_str(), &status) != 0) {
    const int code = errno;
    if (force) return false;
    return refuse(fmt::format("Failed to find brick directory {} for volume {}. Reason : {}",
                              brick.path, volume.name, reason(code)));
  }
  if (const Outcome<Void> fits = check_form(brick, volume.xattr_form); !fits) {
    if (force && !missing_privileges(brick.path).empty()) return false;
    return std::unexpected(fits.error());
  }
  const Gfid found = read_volume_id(brick.path);
  if (const int code = errno; found.is_null() && code != 0) {
    if (!force) return refuse_unreadable_id(brick, code);
    // While the brick's disk is locked, heal would fill the plain file system underneath.
    if (requires_encryption(volume) && !check_encrypted_directory(brick.path)) return false;
    if (volume.xattr_form == XattrForm::user) TRY_VOID(ensure_private_ancestor(brick));
    // The directory may be on a new disk, and must not count as a complete copy.
    if (volume.status != VolumeStatus::created && geometry_of(volume, brick).is_redundant())
      if (const Errno stored = record_as_reverted(brick.path); stored != Errno::ok)
        return refuse_unwritable(brick, stored);
    TRY_VOID(claim_brick_directory(brick, volume.id, volume.xattr_form, true));
    return true;
  }
  if (found != volume.id) {
    return refuse(
        fmt::format("Volume id mismatch for brick {}:{}. Expected volume id {}, volume id {} found",
                    brick.host, brick.path, volume.id.text(), found.text()));
  }
  return true;
}

FileSystemFacts file_system_of(const std::string& path) {
  FileSystemFacts facts;
  struct statvfs numbers{};
  if (::statvfs(path.c_str(), &numbers) != 0) return facts;
  facts.block_size = numbers.f_bsize;
  facts.bytes_total = numbers.f_blocks * numbers.f_frsize;
  facts.bytes_free = numbers.f_bfree * numbers.f_frsize;
  facts.bytes_unusable = unusable_blocks(numbers) * numbers.f_frsize;
  facts.inodes_total = numbers.f_files;
  facts.inodes_free = numbers.f_ffree;
  const std::string mount = mount_point_of(real_path_of(path));
  const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent("/proc/self/mounts", "r"),
                                                    ::endmntent);
  if (table == nullptr) return facts;
  // Of several mounts over each other the last one is visible.
  mntent entry{};
  char buffer[4096];
  while (::getmntent_r(table.get(), &entry, buffer, sizeof buffer) != nullptr) {
    if (mount != entry.mnt_dir) continue;
    facts.type = entry.mnt_type;
    facts.device = entry.mnt_fsname;
    facts.mount_options = entry.mnt_opts;
  }
  return facts;
}

}  // namespace ashlar::glusterd
