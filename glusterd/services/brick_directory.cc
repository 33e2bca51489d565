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
#include "core/usable_space.h"
#include "glusterd/services/disk_encryption.h"
#include "glusterd/services/self_heal.h"
#include "protocol/brick/directory_mode.h"
#include "protocol/disperse/brick_position.h"
#include "protocol/heal.h"
#include "protocol/recovery/record.h"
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

bool has_xattr(const std::string& path, const char* name) {
  return ::lgetxattr(path.c_str(), name, nullptr, 0) >= 0;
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
    if (has_xattr(at, volume_id_xattr) || has_xattr(at, gfid_xattr)) {
      return refuse(fmt::format("{}{} is already part of a volume",
                                at == brick.path ? "" : "parent directory ", at));
    }
    if (at == "/") return Void{};
  }
}

bool is_inside(const std::string& path, const std::string& directory) {
  return path.starts_with(directory) &&
         (path.size() == directory.size() || path[directory.size()] == '/');
}

}  // namespace

Gfid read_volume_id(const std::string& path) {
  Gfid id;
  const ssize_t size = ::lgetxattr(path.c_str(), volume_id_xattr, id.bytes.data(), id.bytes.size());
  return size == static_cast<ssize_t>(id.bytes.size()) ? id : Gfid::null();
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
  const bool has_gfids = std::ranges::any_of(
      *names, [&](const std::string& name) { return has_xattr(prefix + name, gfid_xattr); });
  return DirectoryContents{.names = *std::move(names), .has_gfids = has_gfids};
}

Outcome<Void> check_xattrs(const Brick& brick) {
  const char value[] = "working";
  if (::lsetxattr(brick.path.c_str(), test_xattr, value, sizeof value, 0) != 0) {
    const int code = errno;
    constexpr const char* privilege =
        " A brick needs trusted.* attributes, which only a process with CAP_SYS_ADMIN in the "
        "host's user namespace may set. Run glusterd as root on the host or in a privileged "
        "container.";
    return refuse(fmt::format(
        "Glusterfs is not supported on brick: {}:{}.\nSetting extended attributes failed, reason: "
        "{}.{}",
        brick.host, brick.path, reason(code), code == EPERM ? privilege : ""));
  }
  if (::lremovexattr(brick.path.c_str(), test_xattr) != 0) {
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

Outcome<Void> prepare_brick(Brick& brick, const std::string& working_directory, bool force) {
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
  TRY_VOID(check_xattrs(brick));
  if (!force) TRY_VOID(check_unused(brick));
  brick.real_path = real_path_of(brick.path);
  const std::string mount = mount_point_of(brick.real_path);
  brick.mount_dir = mount == "/" ? brick.real_path : brick.real_path.substr(mount.size());
  if (brick.mount_dir.empty()) brick.mount_dir = "/";
  struct statvfs facts{};
  if (::statvfs(brick.path.c_str(), &facts) == 0) brick.fsid = facts.f_fsid;
  return Void{};
}

Outcome<Void> claim_brick_directory(const Brick& brick, const Gfid& volume_id, bool force) {
  const int flags = force ? 0 : XATTR_CREATE;
  if (::lsetxattr(brick.path.c_str(), volume_id_xattr, volume_id.bytes.data(),
                  volume_id.bytes.size(), flags) != 0) {
    const int code = errno;
    if (code == EEXIST) return refuse(fmt::format("{} is already part of a volume", brick.path));
    return refuse(fmt::format("Failed to set extended attribute {} on {}. Reason: {}",
                              volume_id_xattr, brick.path, reason(code)));
  }
  const std::string hidden = brick.path + "/.glusterfs";
  if (::mkdir(hidden.c_str(), record_directory_mode()) != 0 && errno != EEXIST) {
    return refuse(fmt::format("Failed to create directory {}. Reason: {}", hidden, reason(errno)));
  }
  return Void{};
}

namespace {

/// The data, metadata and entry counters, each 32 bits in network byte order.
using Counters = std::array<char, 12>;

Outcome<Void> set_counters(const Brick& brick, const char* name, const Counters& counters) {
  if (::lsetxattr(brick.path.c_str(), name, counters.data(), counters.size(), 0) == 0)
    return Void{};
  return refuse(fmt::format("Failed to set extended attribute {} on {}. Reason: {}", name,
                            brick.path, reason(errno)));
}

}  // namespace

Outcome<Void> set_dirty_xattr(const Brick& brick) {
  return set_counters(brick, dirty_xattr, {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
}

Outcome<Void> add_pending_xattrs(const Brick& brick, const std::vector<std::string>& counters,
                                 bool is_granular) {
  const std::array<std::uint32_t, 3> raised = all_changes(is_granular);
  for (const std::string& name : counters) {
    std::array<std::uint32_t, 3> words{};
    (void)::lgetxattr(brick.path.c_str(), name.c_str(), words.data(),
                      sizeof words);  // absent: zeros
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

namespace {

/// Lists the directory's trusted.afr.* xattrs.
std::vector<std::string> afr_xattrs(const std::string& path) {
  std::string names(XATTR_LIST_MAX, '\0');
  const ssize_t size = ::llistxattr(path.c_str(), names.data(), names.size());
  names.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  std::vector<std::string> found;
  for (std::size_t at = 0; at < names.size(); at = names.find('\0', at) + 1)
    if (names.compare(at, afr_prefix.size(), afr_prefix) == 0)
      found.emplace_back(names.c_str() + at);
  return found;
}

}  // namespace

void release_brick_directory(const std::string& path, const Gfid& volume_id, bool was_missing) {
  if (read_volume_id(path) == volume_id) {
    ::rmdir((path + "/.glusterfs").c_str());
    for (const std::string& name : afr_xattrs(path)) ::lremovexattr(path.c_str(), name.c_str());
    ::lremovexattr(path.c_str(), volume_id_xattr);
  }
  if (was_missing) ::rmdir(path.c_str());
}

bool has_volume_id(const std::string& path) { return has_xattr(path, volume_id_xattr); }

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

/// Makes the brick unverified with the checkpoint 0. Clients then read from the other bricks of its
/// set, and self-heal compares all of their files with it.
Outcome<Void> mark_unverified(const Brick& brick) {
  const std::string index = brick.path + "/.glusterfs/indices/";
  for (const std::string& directory : {brick.path + "/.glusterfs", index})
    if (::mkdir(directory.c_str(), record_directory_mode()) != 0 && errno != EEXIST)
      return refuse(
          fmt::format("Failed to create directory {}. Reason: {}", directory, reason(errno)));
  const std::string file = index + RecoveryRecord::file_name;
  Errno code =
      overwrite_sector(file, RecoveryRecord{.is_unverified = true}.encode(), SyncPolicy::none);
  if (code == Errno::ok) code = sync_file_system(index);  // also the new directories
  if (code == Errno::ok) return Void{};
  return refuse(fmt::format("Failed to write {}. Reason: {}", file, describe(code)));
}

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
  std::string recorded(8, '\0');
  const ssize_t size =
      ::lgetxattr(path.c_str(), brick_position::xattr, recorded.data(), recorded.size());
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
  if (::lsetxattr(path.c_str(), brick_position::xattr, position.data(), position.size(), 0) != 0)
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
  errno = 0;
  const Gfid found = read_volume_id(brick.path);
  if (const int code = errno; found.is_null() && code != 0) {
    if (!force) {
      return refuse(fmt::format("Failed to get extended attribute {} for brick dir {}. Reason : {}",
                                volume_id_xattr, brick.path, reason(code)));
    }
    // While the brick's disk is locked, heal would fill the plain file system underneath.
    if (requires_encryption(volume) && !check_encrypted_directory(brick.path)) return false;
    // The directory may be on a new disk, and must not count as a complete copy.
    if (volume.status != VolumeStatus::created && geometry_of(volume, brick).is_redundant())
      TRY_VOID(mark_unverified(brick));
    TRY_VOID(claim_brick_directory(brick, volume.id, true));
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
