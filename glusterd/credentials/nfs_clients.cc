#include "glusterd/credentials/nfs_clients.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/text/text_parts.h"
#include "glusterd/state/pool_version.h"
#include "protocol/access/address_list.h"
#include "protocol/access/refusals.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The export has the whole volume, so the entries for directories do not count.
std::vector<std::string> hosts_in(const Volume& volume, const char* key) {
  std::vector<std::string> hosts;
  const auto list = volume.options.find(key);
  if (list == volume.options.end()) return hosts;
  for (const std::string_view entry : address_list::entries_of(list->second))
    if (!entry.starts_with('/')) hosts.append_range(nonempty_parts<std::string>(entry, ' '));
  std::erase(hosts, address_list::pool_keyword);
  return hosts;
}

bool is_negated(const std::string& entry) { return entry.starts_with('!'); }

}  // namespace

Outcome<std::vector<std::string>> nfs_export_arguments(const ClusterState& state,
                                                       const Volume& before, const Volume& after) {
  if (!is_enabled(after, "ganesha.enable")) return {};
  std::vector<std::string> allowed = hosts_in(after, "auth.allow"),
                           rejected = hosts_in(after, "auth.reject");
  // Ganesha cannot negate an entry. In a secured pool, "*" means every host with a credential.
  std::erase_if(allowed, is_negated);
  if (state.settings.access.is_secured()) std::erase(allowed, "*");
  if (std::ranges::any_of(rejected, is_negated)) rejected = {"*"};
  if (!is_enabled(before, "ganesha.enable")) {
    if (const std::string older = peers_older_than(state, pool_version_max); !older.empty())
      return refuse("these nodes would export the volume to every host; upgrade them first: " +
                    older);
    if (allowed.empty())
      return refuse(fmt::format(
          "the export admits the hosts that auth.allow names for the whole volume, and it names "
          "none; run '{}' for the NFS clients first",
          refusals::allow_command(after.name, "ADDRESS")));
  }
  return std::vector{
      fmt::format("ganesha.clients={}", fmt::join(allowed, ",")),
      fmt::format("ganesha.rejected={}", fmt::join(rejected, ",")),
      fmt::format("ganesha.privileged-port={}", !is_enabled(after, "server.allow-insecure"))};
}

Outcome<Void> update_nfs_exports(Services& services) {
  const ClusterState state = services.cluster.state();  // a copy, because running a hook suspends
  for (const auto& [name, record] : state.volumes) {
    TRY(const std::vector<std::string> clients,
        nfs_export_arguments(state, record.volume, record.volume));
    if (clients.empty()) continue;
    std::vector<std::string> arguments = {"--volname=" + name, "-o"};
    arguments.append_range(clients);
    arguments.push_back("--gd-workdir=" + services.settings.working_directory);
    services.hooks.after("set", arguments);
  }
  return Void{};
}

}  // namespace ashlar::glusterd
