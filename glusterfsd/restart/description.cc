// Writes and reads the description of a mount.
#include "glusterfsd/restart/description.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <climits>
#include <cstdlib>

#include "core/check.h"
#include "core/storage/files.h"
#include "glusterfsd/command_line.h"
#include "protocol/encoding/fields.h"
#include "protocol/mount/state_directory.h"

namespace ashlar::encoding {

void fields(auto& io, Is<MountDescription> auto& mount) {
  io(mount.command_line, mount.working_directory, mount.mount_point, mount.pid_namespace,
     mount.volume_id, mount.token, mount.epoch, mount.handshake.request, mount.handshake.reply);
}

}  // namespace ashlar::encoding

namespace ashlar {
namespace {

/// The first number in the file. A client must read the format of the release before it.
constexpr std::uint32_t description_format = 1;

std::string own_pid_namespace() {
  std::string name(64, '\0');
  const ssize_t length = ::readlink("/proc/self/ns/pid", name.data(), name.size());
  return name.substr(0, static_cast<std::size_t>(std::max<ssize_t>(length, 0)));
}

}  // namespace

std::string resolved_path(const std::string& path) {
  std::string resolved(PATH_MAX, '\0');
  return ::realpath(path.c_str(), resolved.data()) ? resolved.c_str() : path;
}

MountDescription describe_new_mount(std::vector<std::string> command_line,
                                    const std::string& mount_point) {
  Gfid token;
  check(::getrandom(token.bytes.data(), token.bytes.size(), 0) > 0, "the kernel has random bytes");
  return {.command_line = std::move(command_line),
          .working_directory = resolved_path("."),
          .mount_point = resolved_path(mount_point),
          .pid_namespace = own_pid_namespace(),
          .token = token.text()};
}

Result<Void> write_description(int directory, const MountDescription& description) {
  std::string bytes;
  encoding::Encoder out(bytes);
  out(description_format, description);
  const Errno code =
      replace_file(mount_control::description_file, bytes, SyncPolicy::none, directory);
  if (code == Errno::ok) return Void{};
  return fail(code, "glusterfs",
              fmt::format("cannot write to {}", mount_control::mounts_directory));
}

Result<MountDescription> read_description(const std::string& mount_id) {
  const std::string path = fmt::format("{}/{}", mount_control::state_directory(mount_id),
                                       mount_control::description_file);
  const Result<std::string> bytes = read_file(path);
  if (!bytes && bytes.error() == Errno::noent)
    return fail(
        Errno::noent, "glusterfs",
        fmt::format(
            "{} is missing: the mount's client has ended, is of an earlier release, or could "
            "not create that file; unmount the volume and mount it again",
            path));
  if (!bytes && bytes.error() == Errno::acces)
    return fail(Errno::acces, "glusterfs", "only root can restart the client of this mount");
  if (!bytes) return std::unexpected(bytes.error());
  encoding::Decoder in(*bytes);
  std::uint32_t format = 0;
  in(format);
  if (format > description_format)
    return fail(Errno::proto, "glusterfs",
                "the mount's client is of a later release; install that release again, or unmount "
                "the volume and mount it again");
  MountDescription description;
  in(description);
  if (format != description_format || !in.is_valid() || in.has_more() ||
      description.command_line.empty())
    return fail(Errno::proto, "glusterfs",
                fmt::format("{} is damaged; unmount the volume and mount it again", path));
  if (description.pid_namespace != own_pid_namespace())
    return fail(Errno::inval, "glusterfs",
                "the volume was mounted in another pid namespace, whose process ids the kernel "
                "reports; run the command in that namespace");
  return description;
}

Result<Arguments> arguments_of(const MountDescription& description) {
  std::vector<std::string> words = description.command_line;
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  Result<Arguments> arguments = parse_arguments(static_cast<int>(words.size()), pointers.data());
  if (!arguments)
    return fail(Errno::inval, "glusterfs",
                "this release does not accept the mount's options: " + arguments.error().detail);
  for (std::string* path : {&arguments->volfile, &arguments->log_file, &arguments->pid_file})
    if (!path->empty() && *path != "-" && !path->starts_with('/'))
      path->insert(0, description.working_directory + '/');
  arguments->volume_id = description.volume_id;
  return arguments;
}

Result<Void> check_restartable(const Arguments& arguments) {
  if (fmt::format(",{},", arguments.mount.mount_flags).contains(",auto_unmount,"))
    return fail(Errno::opnotsupp, "glusterfs",
                "a mount with auto_unmount ends with its first process; mount it without that "
                "option");
  if (!arguments.socket_file.empty())
    return fail(Errno::opnotsupp, "glusterfs",
                "a mount with --socket-file belongs to the program that has started it, and cannot "
                "pass to another process");
  return Void{};
}

}  // namespace ashlar
