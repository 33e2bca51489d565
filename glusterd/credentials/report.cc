// Warns of refused hosts, of grants that expire, and of a node's credential that cannot be renewed.
#include <fmt/format.h>

#include <algorithm>

#include "core/text/units.h"
#include "glusterd/credentials/credentials.h"
#include "glusterd/credentials/refused_hosts.h"

namespace ashlar::glusterd {
namespace {

/// The words of `volume authorize` that give a new grant the rights and the lifetime of this one.
std::string words_for_renewal(const Grant& grant) {
  // The CLI has computed the expiry a moment before the grant was created.
  const std::int64_t life_s = std::max<std::int64_t>(grant.expires_s - grant.created_s, 1);
  const std::int64_t unit_s = life_s >= units::day_s - 60 ? units::day_s : life_s >= 60 ? 60 : 1;
  return fmt::format("{}{} expires {}", grant.is_read_only ? " read-only" : "",
                     grant.squashes_root ? " root-squash" : "",
                     units::duration_text((life_s + unit_s / 2) / unit_s * unit_s));
}

}  // namespace

void Credentials::check(Services& services, const NodeFacts& facts, Findings& findings) {
  constexpr std::int64_t notice_s = 14 * units::day_s;
  if (const std::string& failure = services.access.failure(); !failure.empty())
    findings.problem(coded("certificate-invalid"),
                     "glusterd cannot write this node's credential: " + failure,
                     "Remove the cause; glusterd tries again every minute");
  for (Finding& one : find_refused_hosts(services)) findings.add(std::move(one));
  if (facts.is_for_pool_report && facts.has_majority && !services.pool.is_leader()) return;
  const std::int64_t now_s = services.lane.wall_time().sec;
  for (const auto& [volume, grants] : services.cluster.state().settings.access.grants)
    for (const Grant& grant : grants) {
      if (grant.expires_s == 0 || grant.expires_s > now_s + notice_s) continue;
      findings.about(volume).warning(
          coded("grant-expiring"),
          fmt::format("the grant {} of volume {} {} at {}", grant.name, volume,
                      grant.expires_s > now_s ? "expires" : "expired",
                      units::local_time_text(grant.expires_s)),
          fmt::format(
              "Give the client a new credential from 'gluster volume authorize {0} {1}{3}', "
              "and then run 'gluster volume revoke {0} {1} key {2}'",
              volume, grant.name, grant.id(), words_for_renewal(grant)));
    }
}

}  // namespace ashlar::glusterd
