// Validates capabilities and sorts mount options.
#include "csi/capability.h"

#include <fmt/format.h>
#include <sys/mount.h>

#include <algorithm>
#include <sstream>

#include "csi/names.h"

namespace ashlar::csi {
namespace {

struct BindOption {
  std::string_view name;
  std::uint64_t cleared, set;
};

constexpr BindOption bind_options[] = {
    {"ro", 0, MOUNT_ATTR_RDONLY},
    {"rw", MOUNT_ATTR_RDONLY, 0},
    {"noexec", 0, MOUNT_ATTR_NOEXEC},
    {"exec", MOUNT_ATTR_NOEXEC, 0},
    {"nodev", 0, MOUNT_ATTR_NODEV},
    {"dev", MOUNT_ATTR_NODEV, 0},
    {"nosuid", 0, MOUNT_ATTR_NOSUID},
    {"suid", MOUNT_ATTR_NOSUID, 0},
    {"nodiratime", 0, MOUNT_ATTR_NODIRATIME},
    {"diratime", MOUNT_ATTR_NODIRATIME, 0},
    {"noatime", MOUNT_ATTR__ATIME, MOUNT_ATTR_NOATIME},
    {"strictatime", MOUNT_ATTR__ATIME, MOUNT_ATTR_STRICTATIME},
    {"atime", MOUNT_ATTR__ATIME, MOUNT_ATTR_RELATIME},
    {"relatime", MOUNT_ATTR__ATIME, MOUNT_ATTR_RELATIME},
    {"norelatime", 0, 0},
    {"nostrictatime", 0, 0},
    {"defaults", 0, 0},
};

struct RefusedOption {
  std::string_view name, reason;
};

constexpr std::string_view names_file = "it names a file on the node",
                           names_source = "the claim and the driver's pools determine the source",
                           needs_ownership = "the driver manages the mount",
                           sets_context = "SELinux mount contexts are not supported";
constexpr RefusedOption refused_options[] = {
    {"log-file", names_file},
    {"credential", names_file},
    {"dump-fuse", names_file},
    {"volume-id", names_source},
    {"volume-name", names_source},
    {"subdir-mount", names_source},
    {"server-port", names_source},
    {"backup-volfile-servers", names_source},
    {"backupvolfile-server", names_source},
    {"xlator-option", "it can name files and other sources; set a volume option instead"},
    {"fuse-mountopts", needs_ownership},
    {"auto_unmount", needs_ownership},
    {"remount", needs_ownership},
    {"context", sets_context},
    {"fscontext", sets_context},
    {"defcontext", sets_context},
    {"rootcontext", sets_context},
};

Outcome<Void> add_mount_option(MountFlags& flags, const std::string& option) {
  const std::string key = option.substr(0, option.find('='));
  const auto* const refused = std::ranges::find(refused_options, key, &RefusedOption::name);
  if (refused != std::end(refused_options))
    return refuse(Code::invalid_argument,
                  fmt::format("remove the mount option {}: {}", key, refused->reason));
  const auto* const bind = std::ranges::find(bind_options, option, &BindOption::name);
  if (bind != std::end(bind_options)) {
    flags.attributes = (flags.attributes & ~bind->cleared) | bind->set;
  } else if (!option.empty()) {
    flags.client_options += (flags.client_options.empty() ? "" : ",") + option;
  }
  return Void{};
}

}  // namespace

Outcome<Void> Capability::check_complete() const {
  if (!is_block && !is_mount)
    return refuse(Code::invalid_argument, "the volume capability or its access type is missing");
  if (mode == AccessMode::unknown)
    return refuse(Code::invalid_argument, "the volume capability has no access mode");
  return Void{};
}

Outcome<MountFlags> Capability::parse() const {
  TRY_VOID(check_complete());
  if (is_block)
    return refuse(Code::invalid_argument,
                  "block volumes are not supported; use the volume mode Filesystem");
  if (mode < AccessMode::unknown || mode > AccessMode::single_node_multi_writer)
    return refuse(Code::invalid_argument,
                  fmt::format("the access mode {} is not supported", static_cast<int>(mode)));
  if (!mount_group.empty() && !parse_number(mount_group, owner_id_max))
    return refuse(Code::invalid_argument,
                  fmt::format("the mount group '{}' is not a numeric group id", mount_group));
  MountFlags flags{.attributes = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID};
  for (const std::string& flag : mount_flags) {
    std::istringstream options(flag);
    for (std::string option; std::getline(options, option, ',');)
      TRY_VOID(add_mount_option(flags, option));
  }
  if (mode == AccessMode::single_node_reader || mode == AccessMode::multi_node_reader)
    flags.attributes |= MOUNT_ATTR_RDONLY;
  return flags;
}

bool Capability::is_exclusive() const {
  return mode == AccessMode::single_node_writer || mode == AccessMode::single_node_reader ||
         mode == AccessMode::single_node_single_writer;
}

}  // namespace ashlar::csi
