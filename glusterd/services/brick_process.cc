// Builds the file names and the command line of a brick process.
#include "glusterd/services/brick_process.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/store/volfile_set.h"
#include "protocol/cli_protocol.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {
namespace {

ServiceNames names_of_brick(const BrickNames& brick) {
  return {.label = fmt::format("brick {}:{}", brick.host, brick.path),
          .name = brick.path,
          .pid_file = brick.pid_file,
          .socket = brick.socket,
          .log_file = brick.log_file,
          .identity = {{"--brick-name", brick.path}, {"--volfile-id", brick.volfile_id}},
          // A brick syncs its file system before it exits. The CLI waits two minutes for a reply.
          .stop_wait = std::chrono::seconds(90)};
}

}  // namespace

BrickNames::BrickNames(const Settings& settings, const Volume& of, const Brick& brick)
    : volume(of.name),
      host(brick.host),
      path(brick.path),
      volfile_id(volfile_id_text({.kind = VolfileKind::brick,
                                  .volume = of.name,
                                  .brick = brick_volfile_key(brick),
                                  .snapshot = of.snapshot})),
      pid_file(fmt::format("{}/vols/{}/{}-{}.pid", settings.run_directory, of.name, brick.host,
                           dashed_path(brick.path))),
      socket(service_socket(settings.run_directory, pid_file)),
      log_file(fmt::format("{}/bricks/{}.log", settings.log_directory, dashed_path(brick.path))) {}

BrickProcess::BrickProcess(Lane& lane, const Settings& settings, BrickNames names)
    : ServiceProcess(lane, names_of_brick(names)), settings_(settings), names_(std::move(names)) {}

BrickProcess::BrickProcess(Lane& lane, const Settings& settings, const Volume& volume,
                           const Brick& brick)
    : BrickProcess(lane, settings, BrickNames(settings, volume, brick)) {}

std::vector<std::string> BrickProcess::command_line(const Gfid& node, ListenPorts ports) const {
  std::vector<std::string> words = {settings_.brick_program,
                                    "-s",
                                    names_.host,
                                    "--volfile-id",
                                    names_.volfile_id,
                                    "-p",
                                    names_.pid_file,
                                    "-S",
                                    names_.socket,
                                    "--brick-name",
                                    names_.path,
                                    "-l",
                                    names_.log_file,
                                    "--xlator-option",
                                    "*-posix.glusterd-uuid=" + node.text(),
                                    "--process-name",
                                    "brick",
                                    "--brick-port",
                                    std::to_string(ports.tcp)};
  const auto listen = [&](std::string_view option, std::uint16_t port) {
    words.emplace_back("--xlator-option");
    words.push_back(fmt::format("{}-server.{}={}", names_.volume, option, port));
  };
  if (ports.tcp != 0) listen("listen-port", ports.tcp);
  if (ports.rdma != 0) {
    const auto port_argument = std::ranges::find(words, "--brick-port") + 1;
    *port_argument += fmt::format(",{}", ports.rdma);
    listen("transport.rdma.listen-port", ports.rdma);
  }
  if (settings_.listen_port != cli_protocol::management_port) {
    words.push_back("--volfile-server-port");
    words.push_back(std::to_string(settings_.listen_port));
  }
  return words;
}

Result<Void> BrickProcess::start(const Gfid& node, ListenPorts ports) {
  log_.info("starting brick {}:{} on port {}{}", names_.host, names_.path,
            ports.tcp != 0 ? ports.tcp : ports.rdma, ports.rdma != 0 ? ", with RDMA" : "");
  return run(command_line(node, ports));
}

}  // namespace ashlar::glusterd
