// Compares the options of a remount with the description of the mount.
#include "glusterfsd/restart/remount.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <ranges>

#include "glusterfsd/command_line.h"
#include "glusterfsd/restart/description.h"
#include "protocol/mount/state_directory.h"

namespace ashlar {
namespace {

using GivenOptions = std::vector<GivenOption>;

/// The kernel changes these flags itself. It also rewrites SELinux contexts, whose categories
/// follow after commas, so they cannot be compared.
bool is_flag_of_kernel(std::string_view flag) {
  constexpr std::string_view flags[] = {"atime",     "diratime", "relatime", "strictatime",
                                        "lazyatime", "dev",      "exec",     "suid"};
  const bool is_category = flag.size() > 1 && flag[0] == 'c' && flag[1] >= '0' && flag[1] <= '9';
  return flag.contains("context=") || is_category ||
         std::ranges::count(flags, flag.substr(flag.starts_with("no") ? 2 : 0)) > 0;
}

/// Returns the options that a remount cannot change, in a form that can be compared.
Result<GivenOptions> fixed_options(std::vector<std::string> words) {
  TRY(GivenOptions given, list_options(std::move(words)));
  // The kernel changes the first, and the supervisor adds the others.
  constexpr std::string_view ignored[] = {"read-only", "no-daemon", "report-fd"};
  GivenOptions fixed;
  for (GivenOption& option : given) {
    if (option.name == "fuse-mountopts") {
      for (const auto part : std::views::split(option.value, ','))
        if (const std::string flag(part.begin(), part.end()); !is_flag_of_kernel(flag))
          fixed.push_back({option.name, flag});
    } else if (std::ranges::count(ignored, option.name) == 0) {
      if (option.name == "volfile-id" || option.name == "subdir-mount")
        option.value.erase(0, option.value.find_first_not_of('/'));
      fixed.push_back(std::move(option));
    }
  }
  return fixed;
}

Result<GivenOptions> options_of_mount(const std::string& mount_point) {
  TRY(const std::string mount_id, mount_control::find_mount(mount_point));
  TRY(MountDescription description, read_description(mount_id));
  return fixed_options(std::move(description.command_line));
}

/// Whether the helper gives the client this option even if no mount option asks for it.
bool is_from_source(const GivenOption& option) {
  return option.name == "volfile" || option.name == "volfile-server" ||
         option.name == "volfile-id" || option.name == "subdir-mount" ||
         option == GivenOption{"process-name", "fuse"};
}

/// The option as a line in fstab has it.
std::string mount_option_text(const GivenOption& option) {
  constexpr std::pair<std::string_view, std::string_view> other_names[] = {
      {"volfile-server", "backup-volfile-servers"},
      {"volfile-server-port", "server-port"},
      {"volfile-server-transport", "transport"},
      {"volfile-max-fetch-attempts", "fetch-attempts"},
      {"volfile-id", "volume-id"}};
  std::string name = option.name;
  for (const auto& [of_client, of_mount] : other_names)
    if (option.name == of_client) name = of_mount;
  return option.value.empty() ? name : name + '=' + option.value;
}

}  // namespace

int check_remount(const std::vector<std::string>& command_line) {
  constexpr std::ptrdiff_t first_option = 4;
  if (std::ssize(command_line) < first_option) {
    fmt::print(stderr, "usage: glusterfs {} MOUNT-POINT all|some [OPTION...]\n",
               check_remount_option);
    return 1;
  }
  std::vector<std::string> words = {command_line.front()};
  words.insert(words.end(), command_line.begin() + first_option, command_line.end());
  const Result<GivenOptions> wanted = fixed_options(std::move(words));
  if (!wanted) {
    fmt::print(stderr, "ERROR: {}\n", wanted.error().detail);
    return 1;
  }
  const std::string& mount_point = command_line[2];
  const Result<GivenOptions> current = options_of_mount(mount_point);
  if (!current) {
    for (const GivenOption& option : *wanted)
      fmt::print(stderr,
                 "WARNING: a remount does not apply the option {}, and cannot check whether the "
                 "mount has it: {}\n",
                 mount_option_text(option), describe(current.error()));
    return 0;
  }
  int status = 0;
  for (const GivenOption& option : *wanted) {
    if (std::ranges::count(*current, option) > 0) continue;
    fmt::print(stderr,
               "ERROR: a remount cannot apply the option {}; unmount {} and mount it again\n",
               mount_option_text(option), mount_point);
    status = 1;
  }
  if (status != 0 || command_line[3] != "all") return status;
  for (const GivenOption& option : *current)
    if (!is_from_source(option) && std::ranges::count(*wanted, option) == 0)
      fmt::print(stderr, "WARNING: the option {} stays in force until {} is unmounted\n",
                 mount_option_text(option), mount_point);
  return 0;
}

}  // namespace ashlar
