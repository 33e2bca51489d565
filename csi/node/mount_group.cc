// Other pods may use the claim meanwhile, so every change goes through a descriptor.
#include "csi/node/mount_group.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <string>
#include <vector>

#include "core/storage/files.h"

namespace ashlar::csi {
namespace {

constexpr mode_t file_group_bits = S_IRGRP | S_IWGRP, directory_group_bits = S_IRWXG | S_ISGID;

struct PendingDirectory {
  Descriptor directory;
  std::string name;
  std::vector<std::string> entries;  ///< Those that have yet to be changed.
};

/// Another pod may remove an entry at any time.
Outcome<Void> unless_removed(const std::string& name, int error) {
  if (error == ENOENT || error == ESTALE) return Void{};
  return cannot("apply the pod's fsGroup to", name, error);
}

Outcome<Void> give_to_group(int object, const std::string& name, gid_t group) {
  struct stat status{};
  if (::fstat(object, &status) != 0) return unless_removed(name, errno);
  const bool has_group = status.st_gid == group;
  if (!has_group && ::fchownat(object, "", static_cast<uid_t>(-1), group, AT_EMPTY_PATH) != 0)
    return unless_removed(name, errno);
  const mode_t bits = S_ISDIR(status.st_mode) ? directory_group_bits : file_group_bits;
  if (S_ISLNK(status.st_mode) || (has_group && (status.st_mode & bits) == bits)) return Void{};
  // fchmod(2) does not accept a descriptor that was opened with O_PATH.
  if (::chmod(fmt::format("/proc/self/fd/{}", object).c_str(), (status.st_mode & 07777) | bits) !=
      0)
    return unless_removed(name, errno);
  return Void{};
}

Outcome<Void> visit_for_group(int parent, const std::string& name, gid_t group,
                              std::vector<PendingDirectory>& pending) {
  Descriptor object(::openat(parent, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat status{};
  if (!object || ::fstat(object.get(), &status) != 0) return unless_removed(name, errno);
  if (!S_ISDIR(status.st_mode)) return give_to_group(object.get(), name, group);
  Result<std::vector<std::string>> entries = list_directory(".", object.get());
  if (!entries) return unless_removed(name, static_cast<int>(entries.error().code));
  pending.push_back({std::move(object), name, *std::move(entries)});
  return Void{};
}

}  // namespace

Outcome<Void> apply_mount_group(int directory, gid_t group) {
  struct stat root{};
  if (::fstat(directory, &root) != 0) return cannot("examine", "the root of the claim");
  if (root.st_gid == group && (root.st_mode & directory_group_bits) == directory_group_bits)
    return Void{};
  std::vector<PendingDirectory> pending;
  TRY_VOID(visit_for_group(directory, ".", group, pending));
  while (!pending.empty()) {
    PendingDirectory& last = pending.back();
    if (last.entries.empty()) {
      TRY_VOID(give_to_group(last.directory.get(), last.name, group));
      pending.pop_back();
      continue;
    }
    const std::string name = std::move(last.entries.back());
    last.entries.pop_back();
    TRY_VOID(visit_for_group(last.directory.get(), name, group, pending));
  }
  return Void{};
}

}  // namespace ashlar::csi
