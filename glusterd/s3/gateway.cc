// The names, command line and volfile of the S3 gateway.
#include <fmt/format.h>

#include <chrono>
#include <string>
#include <utility>

#include "glusterd/s3/s3.h"
#include "protocol/s3/status.h"
#include "volfiles/generate.h"
#include "volfiles/option_support.h"
#include "volfiles/volfile.h"
#include "volfiles/volfile_names.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

VolumeDaemons::Kind s3_gateway(const Settings& settings, const Cluster& cluster) {
  const std::string name(s3::daemon_name);
  const auto names = [&settings, name](const std::string& volume) {
    return daemon_names(settings, "S3 gateway", name,
                        {.kind = VolfileKind::s3_gateway, .volume = volume});
  };
  return {.names = names,
          .command_line =
              [&settings](const Volume&, const ServiceNames& service) {
                return daemon_command_line(settings, service);
              },
          .is_wanted =
              [&cluster](const Volume& volume) {
                return cluster.state().settings.s3_gateway_of(volume.name).is_enabled();
              },
          .pid_directory = settings.run_directory + "/" + name};
}

std::string brick_hosts(const Volfile& volfile) {
  std::string text;
  for (const VolumeBlock& block : volfile.volumes)
    if (const std::string* host = block.option("remote-host"))
      text += fmt::format("{}{}={}", text.empty() ? "" : ",", block.name, *host);
  return text;
}

/// A trusted client's graph with protocol/s3 on top. The text contains the secret keys, so it is
/// never stored in a file.
std::string s3_gateway_volfile(const Volume& volume, const S3Gateway& gateway) {
  Volume served = with_effective_options(volume);
  // The gateway acknowledges a change only when the bricks have it.
  if (effective_value(served, "performance.delegations") == "write")
    served.options["performance.delegations"] = "read";
  // A key below .snaps would serve deleted objects, even from a public bucket.
  served.options.erase("features.uss");
  Volfile volfile = client_volfile(served, true);

  VolumeBlock block{.name = fmt::format("{}-{}", volume.name, s3::daemon_name),
                    .type = "protocol/s3",
                    .subvolumes = {volfile.volumes.back().name}};
  block.set("volume-name", volume.name);
  block.set("port", std::to_string(gateway.port));
  for (const std::string key :
       {"address", "domain", "tls-certificate", "tls-key", "public-buckets"})
    if (const auto set = volume.options.find("s3." + key); set != volume.options.end())
      block.set(key, set->second);
  if (is_enabled(volume, "features.worm")) block.set("worm", "on");
  if (is_enabled(volume, "storage.require-encryption")) block.set("encrypted", "on");
  if (is_enabled(volume, "features.worm-file-level")) block.set("worm-file-level", "on");
  if (volume.stripe > 1) block.set("striped", "on");
  if (const auto day = volume.options.find("debug.s3-lifecycle-day"); day != volume.options.end())
    block.set("lifecycle-day", day->second);
  block.set("brick-hosts", brick_hosts(volfile));
  if (!gateway.keys.empty())
    block.set(s3::access_keys_option, s3::format_access_keys(gateway.keys));
  volfile.volumes.push_back(std::move(block));
  return print_volfile(volfile);
}

Spec find_s3_volfile(const ClusterState& state, const std::string& volume, bool is_trusted) {
  if (!is_trusted) return std::unexpected(EACCES);
  const VolumeRecord* record = state.find(volume);
  const S3Gateway gateway = state.settings.s3_gateway_of(volume);
  if (record == nullptr || !gateway.is_enabled()) return std::unexpected(ENOENT);
  return s3_gateway_volfile(record->volume, gateway);
}

}  // namespace

S3Gateways::S3Gateways(Services& services)
    : daemons_(services.lane, services.cluster, s3_gateway(services.settings, services.cluster)) {
  services.handshake.generate(VolfileKind::s3_gateway, find_s3_volfile);
}

}  // namespace ashlar::glusterd
