// Builds the file names and the command line of a brick process.
#include "glusterd/services/brick_process.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/store/volfile_set.h"
#include "protocol/cli_protocol.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {
namespace {

std::string volfile_id_of_brick(const Volume& volume, const Brick& brick) {
  return volfile_id_text({.kind = VolfileKind::brick,
                          .volume = volume.name,
                          .brick = brick_volfile_key(brick),
                          .snapshot = volume.snapshot});
}

}  // namespace

ServiceNames names_of_brick(const Settings& settings, const Volume& volume, const Brick& brick) {
  const std::string pid_file = fmt::format("{}/vols/{}/{}-{}.pid", settings.run_directory,
                                           volume.name, brick.host, dashed_path(brick.path));
  return {
      .label = fmt::format("brick {}:{}", brick.host, brick.path),
      .name = brick.path,
      .pid_file = pid_file,
      .socket = service_socket(settings.run_directory, pid_file),
      .log_file = fmt::format("{}/bricks/{}.log", settings.log_directory, dashed_path(brick.path)),
      .identity = {{"--brick-name", brick.path},
                   {"--volfile-id", volfile_id_of_brick(volume, brick)}},
      // A brick syncs its file system before it exits. The CLI waits two minutes for a reply.
      .stop_wait = std::chrono::seconds(90),
      .brick_fields = {{"peer", brick.host}, {"volume", volume.name}, {"brick", brick.path}},
      .serves_snapshot = !volume.snapshot.empty()};
}

std::vector<std::string> brick_command_line(const Settings& settings, const Volume& volume,
                                            const Brick& brick, const Gfid& node,
                                            ListenPorts ports) {
  const ServiceNames names = names_of_brick(settings, volume, brick);
  std::vector<std::string> words = {settings.brick_program,
                                    "-s",
                                    brick.host,
                                    "--volfile-id",
                                    volfile_id_of_brick(volume, brick),
                                    "-p",
                                    names.pid_file,
                                    "-S",
                                    names.socket,
                                    "--brick-name",
                                    brick.path,
                                    "-l",
                                    names.log_file,
                                    "--xlator-option",
                                    "*-posix.glusterd-uuid=" + node.text(),
                                    "--process-name",
                                    "brick",
                                    "--brick-port",
                                    std::to_string(ports.tcp)};
  const auto listen = [&](std::string_view option, std::uint16_t port) {
    words.emplace_back("--xlator-option");
    words.push_back(fmt::format("{}-server.{}={}", volume.name, option, port));
  };
  if (ports.tcp != 0) listen("listen-port", ports.tcp);
  if (ports.rdma != 0) {
    const auto port_argument = std::ranges::find(words, "--brick-port") + 1;
    *port_argument += fmt::format(",{}", ports.rdma);
    listen("transport.rdma.listen-port", ports.rdma);
  }
  if (settings.listen_port != cli_protocol::management_port) {
    words.push_back("--volfile-server-port");
    words.push_back(std::to_string(settings.listen_port));
  }
  return words;
}

}  // namespace ashlar::glusterd
