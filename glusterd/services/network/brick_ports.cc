// Chooses the ports of bricks. A new brick gets the lowest free port and keeps it, so that a
// firewall needs only as many ports as the node has bricks. See docs/internals/glusterd.md.
#include <algorithm>
#include <utility>

#include "glusterd/services/bricks.h"

namespace ashlar::glusterd {

std::vector<std::uint16_t> Bricks::kept_ports() const {
  std::vector<std::uint16_t> ports;
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& brick : record.volume.bricks)
      if (const std::uint16_t port = is_local(brick) ? cluster_.kept_port_of(name, brick) : 0)
        ports.push_back(port);
  return ports;
}

/// Makes sure that the brick keeps a port of the configured range that no other brick keeps. Bricks
/// that GlusterFS has multiplexed share one. A running brick moves at its next start. Suspends.
void Bricks::assign_port(const Volume& volume, const Brick& brick) {
  const std::vector<std::uint16_t> kept = kept_ports();
  const std::uint16_t own = cluster_.kept_port_of(volume.name, brick);
  if (own >= settings_.base_port && own <= settings_.max_port && std::ranges::count(kept, own) == 1)
    return;
  Result<PortLease> lease = portmap_.lease(settings_.base_port, settings_.max_port);
  if (!lease || std::ranges::count(kept, lease->port) > 0) return;  // launch() tries again
  cluster_.keep_port(volume.name, brick, lease->port);
  new_ports_[key_of(volume.name, brick)] = *std::move(lease);
}

/// A brick whose port is in use borrows another one until its next start.
Result<PortLease> Bricks::lease_main_port(const Volume& volume, const Brick& brick) {
  if (auto assigned = new_ports_.extract(key_of(volume.name, brick)))
    return std::move(assigned.mapped());
  const std::uint16_t own = cluster_.kept_port_of(volume.name, brick);
  if (own < settings_.base_port || own > settings_.max_port)
    return portmap_.lease(settings_.base_port, settings_.max_port);
  if (std::optional<PortLease> lease = lease_port(own)) return *std::move(lease);
  TRY(PortLease other, portmap_.lease(settings_.base_port, settings_.max_port));
  log_.warning(
      "another process uses port {} of brick {}, so the brick listens on port {} until its next "
      "start; check that the firewall permits that",
      own, brick_name(brick), other.port);
  return other;
}

/// The caller must hold `leases` until the brick listens.
Result<ListenPorts> Bricks::choose_ports(const Volume& volume, const Brick& brick,
                                         std::vector<PortLease>& leases) {
  TRY(PortLease main_lease, lease_main_port(volume, brick));
  const std::uint16_t main_port = main_lease.port;
  leases.push_back(std::move(main_lease));
  ListenPorts ports;
  (volume.transport == VolumeTransport::rdma ? ports.rdma : ports.tcp) = main_port;
  if (volume.transport == VolumeTransport::rdma || volume.transport == VolumeTransport::tcp)
    return ports;
  // glusterd cannot probe an RDMA port. Counting down from the end of the range gives each brick
  // its own, even while a running brick has not signed in again.
  const auto mirrored =
      static_cast<std::uint16_t>(settings_.max_port - (main_port - settings_.base_port));
  TRY(PortLease second, portmap_.lease(settings_.base_port, settings_.max_port, mirrored));
  ports.rdma = second.port;
  leases.push_back(std::move(second));
  return ports;
}

}  // namespace ashlar::glusterd
