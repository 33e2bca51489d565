// Doctor checks of peers: connections, the pool's majority and clock skew.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "core/manual.h"
#include "glusterd/doctor/checks.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/pool_version.h"
#include "protocol/previous_release.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

constexpr Nanos clock_wait = seconds(5);
// Clients and bricks both set file times, so skew can make a newer file look older.
constexpr double tolerable_s = 1, intolerable_s = 60;

double as_seconds(FileTime time) { return static_cast<double>(time.sec) + time.nsec / 1e9; }

/// How far the node's clock is ahead of this one. Suspends.
std::optional<double> clock_ahead_s(Services& services, const Pool::Node& node) {
  const double before = as_seconds(services.lane.wall_time());
  const auto reply = services.pool.ask(node, {.op = std::string(pool_op::state)}, clock_wait);
  const double after = as_seconds(services.lane.wall_time());
  const std::uint64_t theirs_us = reply ? number_in(reply->data, "time_us") : 0;
  if (theirs_us == 0) return std::nullopt;  // disconnected
  const double theirs = static_cast<double>(theirs_us) / 1e6;
  if (theirs < before) return theirs - before;
  return std::max(theirs - after, 0.0);
}

void check_clock(Services& services, const Pool::Node& node, Findings& findings) {
  const std::optional<double> ahead = clock_ahead_s(services, node);
  if (!ahead || std::abs(*ahead) < tolerable_s) return;
  const std::string text =
      fmt::format("the clock of {} is {:.0f} seconds {} this node's", node.name(), std::abs(*ahead),
                  *ahead > 0 ? "ahead of" : "behind");
  const char* const remedy = "Have one of chrony, ntpd or systemd-timesyncd run on all nodes";
  if (std::abs(*ahead) < intolerable_s)
    findings.warning(coded("clock-skew"), text, remedy);
  else
    findings.problem(coded("clock-skew"), text, remedy);
}

}  // namespace

void check_connections(Services& services, Findings& findings) {
  const std::vector<Pool::Node> others = services.pool.others();
  if (!services.pool.has_majority())
    findings.problem(
        "peers",
        "no majority of the voting nodes is reachable, so the configuration cannot be changed",
        "If most nodes are connected, an election is in progress; try again in a few seconds. "
        "Otherwise bring them up; if they are gone for good, see 'gluster peer recover'");
  const std::vector<int> reinstalled = parallel(
      others, [&](const Pool::Node& node) { return services.pool.is_reinstalled(node) ? 1 : 0; });
  for (std::size_t i = 0; i < others.size(); ++i) {
    const std::string name = others[i].name();
    if (reinstalled[i] != 0)
      findings.problem(
          "peers",
          fmt::format("{} is not connected: the glusterd there has another key than the "
                      "node that joined the pool, or does not know this pool",
                      name),
          replace_advice(name));
    else if (!others[i].is_connected)
      findings.problem("peers", fmt::format("{} is not connected", name),
                       fmt::format("See whether glusterd runs there, and whether port {} is open",
                                   services.settings.listen_port));
  }
}

void check_peers(Services& services, const std::vector<Pool::Node>& peers, Findings& findings) {
  const std::vector<Pool::Node> others = services.pool.others();
  if (others.empty() && !services.cluster.state().peers.empty()) {
    findings.problem(coded("pool-not-formed"),
                     "this node knows peers of a GlusterFS pool, but is in no pool of its own yet",
                     "To move the pool to Ashlar, see " ASHLAR_DOC_DIR
                     "docs/guide/moving-from-glusterfs.md. " +
                         replace_advice("THIS-HOST"));
    return;
  }
  if (const std::string refused = peers_older_than(services.cluster.state(), pool_version_min);
      !refused.empty())
    findings.problem(
        coded("peer-refused"), fmt::format("glusterd on {} {}", refused, previous_release::refusal),
        "Until then, the pool accepts no commands. See " ASHLAR_DOC_DIR "docs/guide/upgrading.md");
  else if (const std::string older = peers_older_than(services.cluster.state(), pool_version_max);
           !older.empty())
    findings.warning(coded("node-old-release"),
                     fmt::format("these nodes run an older release: {}", older),
                     "Upgrade them. Until then, commands that they do not know are refused");
  parallel(peers, [&](const Pool::Node& node) {
    check_clock(services, node, findings);
    return Void{};
  });
  if (others.empty()) return findings.otherwise_good("peers", "this node is alone");
  findings.otherwise_good("peers", fmt::format("{} peers are connected", others.size()));
  findings.otherwise_good("clocks", "the nodes' clocks agree");
}

}  // namespace ashlar::glusterd
