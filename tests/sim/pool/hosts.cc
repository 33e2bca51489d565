#include "tests/sim/pool/hosts.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/check.h"
#include "glusterd/pool/contact.h"

namespace ashlar::pool_sim {

using glusterd::Contact;
using std::chrono::milliseconds;
using std::chrono::seconds;

std::string host_name(std::size_t host) { return fmt::format("host{}", host + 1); }
Gfid host_uuid(std::size_t host) { return Gfid::from_random(0x9e3779b97f4a7c15ull, host + 1); }

Hosts::Hosts(SimLane& lane, std::string directory, std::size_t count)
    : lane_(lane), directory_(std::move(directory)), hosts_(count), sides_(count, false) {}

std::string Hosts::directory(std::size_t host) const { return directory_ + "/" + host_name(host); }

// --- Lives ----------------------------------------------------------------------------------------

Process::Process(Lane& lane, Hosts& hosts, std::size_t host)
    : disk(lane, [&hosts, host] { hosts.bury(host); }),
      store(disk, hosts.directory(host)),
      cluster(store),
      replication(lane, cluster, disk, hosts.directory(host) + "/pool/journal",
                  {.send =
                       [this, &hosts, host](const raft::Message& message) {
                         if (is_alive()) hosts.send(host, message);
                       },
                   .forward = [this, &hosts, host](const Gfid& leader,
                                                   const std::string& proposal) -> Result<Void> {
                     if (!is_alive()) return fail(Errno::notconn, "pool-sim", "dead");
                     return hosts.forward(host, leader, proposal);
                   },
                   .changed = [] {}}) {}

Result<Void> Hosts::start(std::size_t host) {
  check(hosts_[host].process == nullptr, "a host runs one glusterd");
  const auto process = std::make_shared<Process>(lane_, *this, host);
  hosts_[host].process = process;
  const auto load = [&]() -> Result<Void> {
    TRY_VOID(process->cluster.load());
    return process->replication.load();
  };
  const Result<Void> loaded = load();
  if (!process->is_alive()) return Void{};  // killed meanwhile
  if (!loaded) {
    process->disk.die();
    return loaded;
  }
  process->nursery.spawn([one = process.get()] { one->replication.run(); });
  process->takes_commands = true;
  return Void{};
}

// Called when the disk has stopped: what the process still does changes nothing any more.
void Hosts::bury(std::size_t host) {
  nursery_.spawn([process = std::exchange(hosts_[host].process, nullptr)] {
    const Shield shield;
    process->replication.close();
    process->nursery.close();
  });
}

void Hosts::kill(std::size_t host) {
  if (const ProcessPtr process = hosts_[host].process) process->disk.die();
}

void Hosts::kill_after(std::size_t host, std::uint64_t disk_steps) {
  if (const ProcessPtr process = hosts_[host].process) process->disk.die_after(disk_steps);
}

ProcessPtr Hosts::process(std::size_t host) const { return hosts_[host].process; }

void Hosts::close() {
  for (std::size_t host = 0; host < hosts_.size(); ++host) kill(host);
  nursery_.join();
}

// --- Making the pool, as a probe does -------------------------------------------------------------

Result<Void> Hosts::found() {
  TRY_VOID(start_standalone());
  for (std::size_t host = 1; host < hosts_.size(); ++host)
    TRY_VOID(probe(host, [](std::uint64_t) { return true; }));
  return Void{};
}

Result<Void> Hosts::start_standalone() {
  glusterd::DiskOps files;
  for (std::size_t host = 0; host < hosts_.size(); ++host) {
    TRY_VOID(files.make_directory(directory(host), 0755));
    TRY_VOID(files.make_directory(directory(host) + "/pool", 0700));
    TRY_VOID(files.write_file(directory(host) + "/glusterd.info",
                              fmt::format("UUID={}\n", host_uuid(host).text()), 0600));
    TRY_VOID(start(host));
  }
  return Void{};
}

Result<Void> Hosts::probe(std::size_t host, const std::function<bool(std::uint64_t)>& goes_on) {
  const auto about = [](std::size_t one) {
    return encode(Contact{.uuid = host_uuid(one),
                          .hostnames = {host_name(one)},
                          .version = glusterd::pool_version_max});
  };
  const auto after = [&](std::uint64_t step) {
    return goes_on(step) ? Result<Void>() : fail(Errno::timedout, "pool-sim", "no answer");
  };
  const ProcessPtr prober = hosts_[0].process, probed = hosts_[host].process;
  glusterd::Consensus& first = prober->replication;
  if (!first.is_member()) TRY_VOID(first.bootstrap(about(0)));
  hosts_[0].member = first.self();
  TRY_VOID(after(0));
  const raft::Member member{.id = lane_.new_gfid(), .about = about(host)};
  hosts_[host].member = member.id;
  raft::Members members = first.members();
  members.list.push_back(member);
  TRY_VOID(probed->replication.join(member.id, members));
  TRY_VOID(after(1));
  if (const auto taken = first.change(member); !taken)
    return fail(Errno::inval, "pool-sim", taken.error().text);
  TRY_VOID(after(2));
  const Nanos deadline = lane_.now() + seconds(30);
  while (!probed->replication.has_configuration()) {
    if (lane_.now() > deadline)
      return fail(Errno::timedout, "pool-sim", host_name(host) + " gets no configuration");
    this_fiber::sleep_for(milliseconds(10));
  }
  return after(3);
}

// --- Wires ----------------------------------------------------------------------------------------

std::size_t Hosts::host_of(const Gfid& member) const {
  const auto found = std::ranges::find(hosts_, member, &Host::member);
  check(found != hosts_.end(), "messages go to members");
  return static_cast<std::size_t>(found - hosts_.begin());
}

ProcessPtr Hosts::reach(std::size_t from, std::size_t to) const {
  if (hosts_[from].process == nullptr || sides_[from] != sides_[to]) return nullptr;
  return hosts_[to].process;
}

void Hosts::send(std::size_t from, const raft::Message& message) {
  const std::size_t to = host_of(message.to);
  if (reach(from, to) == nullptr || chance(faults.loss)) return;
  for (int copies = chance(faults.twice) ? 2 : 1; copies > 0; --copies) {
    nursery_.spawn([this, from, to, message] {
      travel();
      if (const ProcessPtr target = reach(from, to)) target->replication.receive(message);
    });
  }
}

// A question on a connection of its own, which can break at any time.
Result<Void> Hosts::forward(std::size_t from, const Gfid& leader, const std::string& proposal) {
  const std::size_t to = host_of(leader);
  travel();
  const ProcessPtr target = reach(from, to);
  if (target == nullptr) return fail(Errno::notconn, "pool-sim", "no connection");
  const Result<Void> taken = target->replication.accept_proposal(proposal);
  travel();
  if (reach(from, to) != target || chance(faults.loss))
    return fail(Errno::timedout, "pool-sim", "no answer");
  return taken;
}

}  // namespace ashlar::pool_sim
