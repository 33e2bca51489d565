// The names, command line and volfile of the snapshot daemon. The names are GlusterFS's.
#include "glusterd/snapshots/snapshot_daemon.h"

#include <fmt/format.h>

#include <vector>

#include "glusterd/state/snapshot.h"
#include "volfiles/generate.h"
#include "volfiles/option_support.h"
#include "volfiles/volfile.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

VolumeDaemons::Kind snapshot_daemon(const Settings& settings, const Portmap& portmap) {
  const auto names = [&settings](const std::string& volume) -> ServiceNames {
    const std::string name = snapshot_daemon_name(volume);
    const std::string pid_file =
        fmt::format("{0}/vols/{1}/{1}-snapd.pid", settings.run_directory, volume);
    return {.label = "the snapshot daemon of volume " + volume,
            .name = name,
            .pid_file = pid_file,
            .socket = service_socket(settings.run_directory, pid_file),
            .log_file = fmt::format("{}/snaps/{}/snapd.log", settings.log_directory, volume),
            .identity = {{"--volfile-id", "snapd/" + volume}, {"--brick-name", name}},
            .daemon_of = volume};
  };
  const auto command_line = [&settings](const Volume& volume, const ServiceNames& service) {
    const auto option = [&](std::string_view xlator, std::string_view key, const auto& value) {
      return fmt::format("--xlator-option={}-{}.{}={}", volume.name, xlator, key, value);
    };
    std::vector<std::string> words = daemon_command_line(settings, service);
    words.insert(words.end(),
                 {"--process-name=snapd", option("server", "transport-type", "tcp"),
                  option("snapview-server", "volfile-server",
                         settings.bind_address.empty() ? "localhost" : settings.bind_address),
                  option("snapview-server", "volfile-server-port", settings.listen_port)});
    return words;
  };
  const auto add_port = [&settings, &portmap](
                            const Volume& volume,
                            std::vector<std::string>& words) -> Result<PortLease> {
    TRY(PortLease lease, portmap.lease(settings.base_port, settings.max_port));
    words.push_back(fmt::format("--brick-port={}", lease.port));
    words.push_back(
        fmt::format("--xlator-option={}-server.listen-port={}", volume.name, lease.port));
    return lease;
  };
  return {.names = names,
          .command_line = command_line,
          .is_wanted = [](const Volume& volume) { return is_enabled(volume, "features.uss"); },
          .add_port = add_port};
}

std::optional<Spec> snapshot_daemon_volfile(const ClusterState& state, const std::string& name,
                                            bool is_trusted) {
  const VolumeRecord* record = state.find(name);
  if (!is_trusted || record == nullptr || !is_enabled(record->volume, "features.uss"))
    return std::nullopt;
  Volfile volfile = snapd_volfile(with_effective_options(record->volume));
  std::string list;
  for (const Snapshot* snapshot : active_snapshots(state, name))
    list += fmt::format("{}{}:{}", list.empty() ? "" : ",", snapshot->id.text(), snapshot->name);
  if (!list.empty()) volfile.volumes.front().set("snapshots", list);
  return print_volfile(volfile);
}

}  // namespace ashlar::glusterd
