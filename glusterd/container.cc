// Recognizes that glusterd is the command of a container, and prepares the bricks for its end.
#include "glusterd/container.h"

#include <sys/stat.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/services/process.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

/// Container engines wait ten seconds by default, and a brick that stops syncs its disk too.
constexpr Nanos last_checkpoint_wait = std::chrono::seconds(5);
/// It exceeds the limits of the script itself.
constexpr Nanos stop_bricks_wait = std::chrono::minutes(6);
/// PID_NS_INIT_INO: the inode number of the host's PID namespace.
constexpr ino_t host_pid_namespace = 0xEFFFFFFC;

/// Where systemd runs, glusterfsd.service stops the bricks. Blocks briefly.
bool is_command_of_container(const Settings& settings) {
  struct stat pid_namespace{};
  return settings.stays_in_foreground && ::stat("/proc/self/ns/pid", &pid_namespace) == 0 &&
         pid_namespace.st_ino != host_pid_namespace && !is_directory("/run/systemd/system");
}

}  // namespace

void request_last_checkpoints(Services& services) {
  std::vector<std::pair<std::string, Brick>> running;
  for (const auto& [name, record] : services.cluster.state().volumes)
    for (const Brick& brick : services.bricks.local_bricks(record.volume))
      if (services.bricks.is_online(name, brick)) running.emplace_back(name, brick);
  parallel(running, [&](const auto& one) {
    const auto process = services.bricks.find(one.first, one.second);
    if (process == nullptr) return Void{};
    if (const auto synced =
            process->ask(msg::brick_operation, {{"action", "checkpoint"}}, last_checkpoint_wait);
        !synced)
      Log("management")
          .warning("{} has not confirmed a checkpoint: {}", process->service().label,
                   describe(synced.error()));
    return Void{};
  });
}

void stop_processes_of_container(const Settings& settings) {
  if (!offload_brief([&] { return is_command_of_container(settings); })) return;
  const Log log("management");
  log.info("stopping the daemons and the bricks, because the container ends with glusterd");
  const Result<int> status = offload([&] {
    return run_program({"env", "GLUSTERD_RUNDIR=" + settings.run_directory,
                        "GLUSTERD_WORKDIR=" + settings.working_directory, ASHLAR_STOP_BRICKS},
                       stop_bricks_wait);
  });
  if (status != 0)
    log.error("not all bricks have stopped cleanly: {}; see their logs",
              status ? fmt::format("{} has exited with status {}", ASHLAR_STOP_BRICKS, *status)
                     : describe(status.error()));
}

}  // namespace ashlar::glusterd
