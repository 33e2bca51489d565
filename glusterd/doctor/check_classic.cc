// The checks of `gluster system check-classic`. A problem must be solved before the move from
// GlusterFS, and a warning describes what changes.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <type_traits>

#include "glusterd/doctor/check_file_system.h"
#include "glusterd/doctor/check_inherited.h"
#include "glusterd/quota/classic.h"
#include "glusterd/rebalance/task.h"
#include "glusterd/services/disk_watch.h"
#include "glusterd/services/process.h"
#include "glusterd/store/store.h"
#include "protocol/access/refusals.h"
#include "rpc/tls/secure_access.h"
#include "volfiles/option_support.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

void check_classic_options(const Volume& volume, Findings& findings) {
  std::vector<std::string> unknown;
  for (const auto& [key, value] : volume.options) {
    // A key without a dot is a record of GlusterFS's, not an option.
    if (is_user_key(key) || !key.contains('.')) continue;
    const VolumeOption* option = find_option(key);
    if (option == nullptr)
      unknown.push_back(key);
    else if (option->blocks_start && enables_unbuilt(*option, value))
      findings.problem(volume.name,
                       fmt::format("{} is {}, so Ashlar does not start the volume. {}", key, value,
                                   option->reason),
                       fmt::format("Run 'gluster volume set {} {} off'", volume.name, key));
    else if (option->support == OptionSupport::unnecessary && value != option->default_value)
      findings.good(volume.name, option_note(*option, &volume));
  }
  if (!unknown.empty())
    findings.warning(volume.name,
                     fmt::format("Ashlar keeps these options, but does not know them: {}",
                                 fmt::join(unknown, ", ")),
                     "Check that you do not depend on them");
}

/// Returns a value of auth.allow that admits the hosts that the running pool reports as clients.
std::string present_clients(const std::string& directory, const Volume& volume) {
  // The programs may merely be unpacked.
  const std::string script = std::filesystem::read_symlink("/proc/self/exe").parent_path() /
                             "../libexec/ashlar/check-upgrade";
  if (directory != secure_access_directory) return "*";  // it may be a copy from another pool
  const Result<std::string> list =
      program_output({script, "--clients", volume.name}, std::chrono::minutes(1));
  return list ? list->substr(0, list->find('\n')) : "*";
}

void check_classic_access(const std::string& directory, const Volume& volume, Findings& findings) {
  std::vector<std::string> commands;
  if (!volume.options.contains("auth.allow"))
    commands.push_back(fmt::format("gluster volume set {} auth.allow '{}'", volume.name,
                                   present_clients(directory, volume)));
  if (!volume.options.contains("server.allow-insecure"))
    commands.push_back(refusals::any_port_command(volume.name));
  if (commands.empty()) return;
  const bool is_started = volume.status == VolumeStatus::started;
  findings.add({volume.name, is_started ? Finding::State::problem : Finding::State::warning,
                "its clients would be refused, because Ashlar admits by default only the pool's "
                "nodes, and only from privileged ports",
                fmt::format("Run \"{}\". A list has the hosts that are connected now, so add those "
                            "that mount the volume only at times; '*' admits every host",
                            fmt::join(commands, "\" and \""))});
}

void check_classic_changelog(const Volume& volume, Findings& findings) {
  if (!is_enabled(volume, "changelog.changelog")) return;
  findings.warning(volume.name,
                   "the bricks will keep Ashlar's change journal instead of changelog files, so "
                   "programs that use libgfchangelog will get no more changes",
                   "Let such programs read their last changelogs before the move. Each session of "
                   "glusterfind needs one full backup afterwards");
}

/// Before 10.4 and 11.1, GlusterFS's hash of a name depended on whether `char` is signed.
void check_classic_hashes(const Volume& volume, Findings& findings) {
  if (std::is_signed_v<char> || volume.bricks.size() <= group_size(volume)) return;
  findings.warning(
      volume.name,
      "on this architecture, GlusterFS before 10.4 and 11.1 has put some files whose names end "
      "with a character outside ASCII on other subvolumes than Ashlar expects",
      fmt::format("If such a release has written to the volume, run 'gluster volume set {0} "
                  "cluster.lookup-optimize off' before the move, and keep it until 'gluster volume "
                  "rebalance {0} start' has completed under Ashlar",
                  volume.name));
}

/// GlusterFS marks a directory as balanced while its files still wait for their migration.
/// errors  inval: node_state.info is damaged
Result<Void> check_last_rebalance(const std::string& directory, const Volume& volume,
                                  Findings& findings) {
  const std::string file = fmt::format("{}/vols/{}/node_state.info", directory, volume.name);
  const std::string text = read_file(file).value_or("");
  TRY(const RebalanceTask task, parse_node_state(text, file));
  TRY(const bool has_ended_early, has_migration_ended_early(text, file));
  if (task.is_running() || std::ranges::any_of(volume.bricks, &Brick::is_decommissioned))
    findings.problem(volume.name, "a rebalance or a remove-brick is unfinished",
                     "Wait until it has completed, and commit or stop a remove-brick");
  else if (has_ended_early && is_enabled(volume, "cluster.lookup-optimize"))
    findings.problem(
        volume.name,
        "the last rebalance or remove-brick was stopped or has failed, so clients may not find "
        "some of the files that it has not migrated",
        fmt::format("Run 'gluster volume set {0} cluster.lookup-optimize off', and keep that until "
                    "'gluster volume rebalance {0} start' has completed",
                    volume.name));
  return Void{};
}

void check_unfinished_work(const std::string& directory, const Gfid& node, const Volume& volume,
                           Findings& findings) {
  if (const Result<Void> checked = check_last_rebalance(directory, volume, findings); !checked)
    findings.problem(volume.name, describe(checked.error()), "Correct the file");
  for (const Brick& brick : volume.bricks) {
    const std::uint64_t pending = brick.node == node ? count_pending_heals(brick.path) : 0;
    if (pending == 0) continue;
    findings.warning(
        volume.name,
        fmt::format("brick {} lists {} files that need heal or are being modified",
                    brick_name(brick), pending),
        fmt::format("Wait until 'gluster volume heal {} info' shows no entries", volume.name));
  }
}

void check_classic_quota(const std::string& directory, const Gfid& node, const Volume& volume,
                         Findings& findings) {
  std::vector<Brick> local_bricks = volume.bricks;
  std::erase_if(local_bricks, [&](const Brick& brick) { return brick.node != node; });
  for (const QuotaWarning& warning : classic_quota_warnings(
           volume, local_bricks, fmt::format("{}/vols/{}", directory, volume.name)))
    findings.warning(volume.name, warning.text, warning.remedy);
}

void check_classic_volume(const std::string& directory, const ClusterState& state,
                          const VolumeRecord& record, Findings& findings) {
  const Volume& volume = record.volume;
  Findings own;
  check_classic_options(volume, own);
  check_classic_access(directory, volume, own);
  check_classic_changelog(volume, own);
  check_classic_hashes(volume, own);
  check_inherited_features(state, record, volume.name, own);
  check_unfinished_work(directory, state.node, volume, own);
  check_classic_quota(directory, state.node, volume, own);
  for (const Brick& brick : volume.bricks)
    if (brick.node == state.node) check_durability(brick, volume.name, own);
  if (std::ranges::count(own.list(), Finding::State::problem, &Finding::state) == 0)
    findings.good(volume.name,
                  fmt::format("carries over with its files and bricks: {}", volume.bricks.size()));
  for (const Finding& one : own.list()) findings.add(one);
}

}  // namespace

Findings check_classic(const std::string& working_directory) {
  Findings findings;
  DiskOps disk;
  Store store(disk, working_directory);
  const Result<ClusterState> state = store.read();
  if (!state || state->node.is_null()) {
    findings.problem(
        "directory",
        state ? working_directory + " has no glusterd.info with a UUID" : describe(state.error()),
        "Run the command as root, on an intact working directory of GlusterFS 10 or 11");
    return findings;
  }
  constexpr std::uint32_t in_cluster = 3;
  for (const Peer& peer : state->peers)
    if (peer.state != in_cluster)
      findings.problem("peers",
                       fmt::format("{} is not in the state 'Peer in Cluster', so its volume "
                                   "definitions may differ",
                                   peer.hostnames.front()),
                       "Repair or detach the peer; see 'gluster peer status'");
  if (!state->peers.empty())
    findings.good("peers",
                  fmt::format("peers to probe again after the move: {}", state->peers.size()));
  if (!state->settings.webhooks.empty())
    findings.warning(
        "webhooks",
        fmt::format("webhooks that carry over: {}. Ashlar posts fewer kinds of events, "
                    "and verifies the certificates of HTTPS servers",
                    state->settings.webhooks.size()),
        "Check the list of events in the guide, and disable glustereventsd");
  check_inherited_options(*state, findings);
  for (const auto& [name, record] : state->volumes)
    check_classic_volume(working_directory, *state, record, findings);
  if (state->volumes.empty()) findings.good("volumes", "there are no volumes");
  return findings;
}

}  // namespace ashlar::glusterd
