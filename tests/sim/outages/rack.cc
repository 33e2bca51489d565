// Stops, starts and damages the servers.
#include "tests/sim/outages/rack.h"

#include <fmt/ranges.h>

#include <array>

#include "core/runtime/reached.h"
#include "tests/sim/copies.h"

namespace ashlar::sim {

using namespace std::chrono_literals;

Rack::Servers Rack::running() const {
  Servers servers;
  for (std::size_t server = 0; server < cluster_.shape().replica; ++server)
    if (cluster_.is_serving(server)) servers.insert(server);
  return servers;
}

std::vector<std::size_t> Rack::bricks_of(const Servers& servers) const {
  std::vector<std::size_t> bricks = cluster_.volume().bricks();
  std::erase_if(bricks,
                [&](std::size_t one) { return !servers.contains(one % cluster_.shape().replica); });
  return bricks;
}

void Rack::on_bricks(const Servers& servers, std::string_view event,
                     const std::function<void(std::size_t)>& action) {
  if (servers.empty()) return;
  cluster_.trace().add(Trace::fault, "* servers {} {}", fmt::join(servers, ", "), event);
  Nursery at_once;
  for (const std::size_t brick : bricks_of(servers))
    at_once.spawn([&action, brick] { action(brick); });
  at_once.join();
}

// --- Bricks -------------------------------------------------------------------------------------

void Rack::commit_journals(const Servers& servers) {
  constexpr std::uint64_t changes_max = 30;
  on_bricks(servers, "commit their journals", [&](std::size_t brick) {
    const std::uint64_t changes = random_.one_in(4) ? random_.below(changes_max) : 0;
    cluster_.file_system(brick).expect_power_loss(changes);
  });
}

void Rack::commit_journals_once(const Servers& servers) {
  on_bricks(servers, "commit their journals",
            [&](std::size_t brick) { cluster_.file_system(brick).expect_power_loss(0); });
}

void Rack::commit_journals_of_a_set() {
  const std::size_t width = cluster_.shape().replica;
  const std::size_t set = random_.below(cluster_.volume().bricks().size() / width);
  on_bricks(running(), fmt::format("commit the journals of set {}", set), [&](std::size_t brick) {
    if (brick / width == set) cluster_.file_system(brick).expect_power_loss(0);
  });
}

void Rack::cut_power(const Servers& servers) {
  on_bricks(servers, "lose power", [&](std::size_t brick) { cluster_.cut_power(brick); });
}

void Rack::stop_bricks(const Servers& servers) {
  on_bricks(servers, "stop their bricks", [&](std::size_t brick) {
    cluster_.stop_brick(brick);
    cluster_.complete_stop(brick);
  });
}

void Rack::kill_bricks(const Servers& servers) {
  on_bricks(servers, "have their bricks killed", [&](std::size_t brick) {
    cluster_.kill_brick(brick);
    cluster_.complete_stop(brick);
  });
}

void Rack::reboot(const Servers& servers) {
  on_bricks(servers, "reboot cleanly", [&](std::size_t brick) { cluster_.reboot(brick); });
}

void Rack::start_bricks(const Servers& servers) {
  on_bricks(servers, "start their bricks", [&](std::size_t brick) { cluster_.start_brick(brick); });
}

void Rack::await_checkpoints() {
  const Nanos began = cluster_.lane().now();
  for (const std::size_t brick : bricks_of(running()))
    while (cluster_.file_system(brick).synced_at() <= began) {
      if (cluster_.lane().now() > began + 2min)
        return cluster_.trace().wrong("brick {} makes no checkpoint", brick);
      this_fiber::sleep_for(1s);
    }
  this_fiber::sleep_for(1s);
  cluster_.trace().add(Trace::fault, "* all running bricks have completed a checkpoint");
}

void Rack::fail_checkpoints(const Servers& servers) {
  on_bricks(servers, "fail their next checkpoint", [&](std::size_t brick) {
    unsigned& errors = cluster_.file_system(brick).foreign_errors;
    for (errors = 1; errors > 0;) this_fiber::sleep_for(1s);
    this_fiber::sleep_for(1s);
  });
}

// --- Disks and clocks ---------------------------------------------------------------------------

std::set<Gfid> Rack::named_objects(const Servers& servers) const {
  std::set<Gfid> objects;
  for (const std::size_t brick : bricks_of(servers))
    for (const auto& [path, copy] : copies_on(cluster_.path(brick)))
      if (const std::optional<Gfid> gfid = gfid_of(copy); gfid && !path.starts_with(".glusterfs"))
        objects.insert(*gfid);
  return objects;
}

Rack::Snapshots Rack::take_snapshots(const Servers& servers) {
  Snapshots snapshots;
  on_bricks(servers, "get a snapshot of their disks",
            [&](std::size_t brick) { snapshots[brick] = cluster_.file_system(brick).snapshot(); });
  return snapshots;
}

void Rack::revert(const Servers& servers, const Snapshots& snapshots) {
  on_bricks(servers, "return to the snapshot",
            [&](std::size_t brick) { cluster_.file_system(brick).restore(snapshots.at(brick)); });
  // Like a reboot, a restore outlasts the leases that the brick has granted.
  if (cluster_.shape().has_delegations()) this_fiber::sleep_for(delegation::lease_time);
}

void Rack::replace_disks(const Servers& servers) {
  on_bricks(servers, "get new disks", [&](std::size_t brick) {
    if (const Result<Void> done = cluster_.replace_disk(brick); !done)
      cluster_.trace().wrong("brick {} cannot be replaced: {}", brick, describe(done.error()));
  });
}

void Rack::empty_disks(const Servers& servers) {
  on_bricks(servers, "have their bricks emptied",
            [&](std::size_t brick) { cluster_.empty_disk(brick, random_.one_in(2)); });
}

void Rack::fill_disks(const Servers& servers, Shortage shortage) {
  constexpr std::array events = {"have full disks", "have full disks that refuse every write",
                                 "have full disks that refuse every write and setxattr"};
  const auto verdict = [shortage](const DiskChange& change) {
    const bool is_data = change.call == "write" || change.call == "fallocate";
    const bool fails = (change.needs_space && shortage != Shortage::data) ||
                       (is_data && shortage != Shortage::growth) ||
                       (change.call == "setxattr" && shortage == Shortage::everything);
    if (fails && !change.needs_space) reached("a full disk refuses an overwrite");
    return fails ? ENOSPC : 0;
  };
  on_bricks(servers, events.at(static_cast<std::size_t>(shortage)),
            [&](std::size_t brick) { full_disks_.emplace_back(cluster_.path(brick), verdict); });
}

void Rack::make_room() {
  cluster_.trace().add(Trace::fault, "* all disks have room");
  full_disks_.clear();
}

void Rack::set_clock_error(std::chrono::seconds error) {
  cluster_.trace().add(Trace::fault, "* the clocks are now wrong by {} s", error.count());
  cluster_.lane().shift_clock(error - std::exchange(clock_error_, error));
}

// --- Other processes ----------------------------------------------------------------------------

void Rack::kill_processes() {
  for (std::size_t client = 0; client < Cluster::clients; ++client)
    cluster_.kill(*cluster_.client(client));
  cluster_.kill(*cluster_.daemon());
}

void Rack::start_clients() {
  for (std::size_t client = 0; client < Cluster::clients; ++client)
    if (cluster_.client(client)->is_killed) cluster_.restart(*cluster_.client(client));
}

void Rack::start_daemon() {
  if (!cluster_.daemon()->is_killed) return;
  cluster_.trace().add(Trace::fault, "* the self-heal daemon starts");
  cluster_.restart(*cluster_.daemon());
}

}  // namespace ashlar::sim
