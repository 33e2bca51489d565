// Lists the daemons of one kind for their supervisor.
#include "glusterd/services/volume_daemons.h"

#include <fmt/format.h>

#include <chrono>

#include "core/storage/files.h"

namespace ashlar::glusterd {

std::vector<std::string> daemon_command_line(const Settings& settings, const ServiceNames& names) {
  std::vector<std::string> words = {
      settings.client_program,
      "-s",
      settings.bind_address.empty() ? "localhost" : settings.bind_address,
      fmt::format("--volfile-server-port={}", settings.listen_port),
      "-p",
      names.pid_file,
      "-l",
      names.log_file,
      "-S",
      names.socket};
  for (const auto& [option, value] : names.identity) words.insert(words.end(), {option, value});
  return words;
}

ServiceNames daemon_names(const Settings& settings, std::string_view title, const std::string& name,
                          const VolfileId& id) {
  const std::string pid_file = fmt::format("{}/{}/{}.pid", settings.run_directory, name, id.volume);
  return {.label = fmt::format("the {} of volume {}", title, id.volume),
          .name = name,
          .pid_file = pid_file,
          .socket = service_socket(settings.run_directory, pid_file),
          .log_file = fmt::format("{}/{}-{}.log", settings.log_directory, id.volume, name),
          .identity = {{"--volfile-id", volfile_id_text(id)}, {"--process-name", name}},
          .daemon_of = id.volume};
}

// A process serves no volume with another id.
ProcessSpec VolumeDaemons::spec_of(const Volume& volume) const {
  const std::string* option = find_value(cluster_.state().options, "cluster.daemon-log-level");
  const std::string level = option == nullptr ? "" : *option;
  return {.names = kind_.names(volume.name),
          .revision = volume.id.text() + (kind_.follows_log_level ? level : ""),
          .launch = [this, volume, level](ServiceProcess& process) -> Outcome<Void> {
            std::vector<std::string> words = kind_.command_line(volume, process.service());
            PortLease lease;
            if (kind_.add_port) {
              TRY(lease, or_refuse(kind_.add_port(volume, words)));
            }
            if (!level.empty()) words.push_back("--log-level=" + level);
            return or_refuse(process.run(words));
          }};
}

ProcessSpecs VolumeDaemons::wanted() {
  std::vector<Volume> volumes;  // a copy, because is_wanted() may suspend
  for (const auto& [name, record] : cluster_.state().volumes) volumes.push_back(record.volume);
  ProcessSpecs specs;
  for (const Volume& volume : volumes)
    if (is_wanted(volume)) specs[volume.name] = spec_of(volume);
  return specs;
}

ProcessSpecs VolumeDaemons::leftovers() {
  ProcessSpecs specs;
  for (const auto& [name, record] : cluster_.state().volumes) specs[name] = spec_of(record.volume);
  if (kind_.pid_directory.empty()) return specs;
  const auto files = offload([&] { return list_directory(kind_.pid_directory); });
  if (!files) log_.error("cannot look for daemons of deleted volumes: {}", describe(files.error()));
  constexpr std::string_view ending = ".pid";
  for (const std::string& file : files.value_or(std::vector<std::string>{})) {
    if (!file.ends_with(ending)) continue;
    const std::string volume = file.substr(0, file.size() - ending.size());
    specs.try_emplace(volume, ProcessSpec{.names = kind_.names(volume)});
  }
  return specs;
}

Nanos VolumeDaemons::after_pass() {
  return kind_.is_polled && !entries_.empty() ? lane_.now() + std::chrono::seconds(2) : never;
}

}  // namespace ashlar::glusterd
