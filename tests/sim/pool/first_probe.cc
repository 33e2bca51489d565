// Lets each exchange of a probe time out, and lets each step of either disk fail or end the process.
#include "tests/sim/pool/first_probe.h"

#include <fmt/format.h>

#include <chrono>
#include <filesystem>

#include "tests/sim/pool/hosts.h"

namespace ashlar::pool_sim {
namespace {

struct ProbeFault {
  enum class Kind : std::uint8_t { timeout, late_timeout, disk_error, death };
  Kind kind = Kind::timeout;
  std::size_t host = 0;
  std::uint64_t step = 0;  ///< Of the probe for a timeout, and otherwise of the host's disk.
};

class FirstProbe {
 public:
  FirstProbe(SimLane& lane, const std::string& directory, ProbeFault fault)
      : lane_(lane), hosts_(lane, directory, 2), fault_(fault) {}

  /// Returns whether the probe has lasted long enough to meet the fault.
  Result<bool> run() {
    Result<bool> outcome = disturb();
    hosts_.close();
    return outcome;
  }

 private:
  Result<bool> disturb() {
    TRY_VOID(hosts_.start_standalone());
    TRY_VOID(create_volume());
    const ProcessPtr victim = hosts_.process(fault_.host);
    if (fault_.kind == ProbeFault::Kind::disk_error) victim->disk.fail_after(fault_.step);
    if (fault_.kind == ProbeFault::Kind::death) victim->disk.die_after(fault_.step);
    bool has_timed_out = false;
    const Result<Void> probed = hosts_.probe(1, [&](std::uint64_t step) {
      has_timed_out = fault_.kind <= ProbeFault::Kind::late_timeout && step == fault_.step;
      if (has_timed_out && fault_.kind == ProbeFault::Kind::late_timeout)
        this_fiber::sleep_for(std::chrono::seconds(12));
      return !has_timed_out;
    });
    const bool was_met = has_timed_out || victim->disk.has_met_fault();
    victim->disk.cancel_faults();
    for (std::size_t host = 0; host < 2 && !probed; ++host)
      if (const ProcessPtr process = hosts_.process(host); process != nullptr)
        if (process->replication.is_member()) TRY_VOID(process->replication.roll_back());
    for (std::size_t host = 0; host < 2; ++host) TRY_VOID(restart_and_check(host));
    if (hosts_.process(0)->replication.members().list.size() > 1) return was_met;
    if (hosts_.process(1)->replication.is_member()) return was_met;
    TRY_VOID(hosts_.probe(1, [](std::uint64_t) { return true; }));
    for (std::size_t host = 0; host < 2; ++host) TRY_VOID(restart_and_check(host));
    return was_met;
  }

  /// Both nodes have the volume, as after a move from GlusterFS.
  Result<Void> create_volume() {
    glusterd::CreateVolume command{.node_names = {host_name(0)}, .force = true};
    command.volume = {.name = "kept", .id = lane_.new_gfid(), .username = "u", .password = "p"};
    command.volume.bricks = {
        {.host = host_name(0), .path = "/brick", .node = host_uuid(0), .real_path = "/brick"}};
    for (std::size_t host = 0; host < 2; ++host)
      if (const auto created = hosts_.process(host)->cluster.commit(command); !created)
        return fail(Errno::inval, "pool-sim", created.error().text);
    return Void{};
  }

  Result<Void> check_volume(std::size_t host) const {
    const ProcessPtr process = hosts_.process(host);
    if (process == nullptr || process->cluster.state().find("kept") != nullptr) return Void{};
    return fail(Errno::noent, "pool-sim", host_name(host) + " has lost its volume");
  }

  Result<Void> restart_and_check(std::size_t host) {
    TRY_VOID(check_volume(host));
    hosts_.kill(host);
    TRY_VOID(hosts_.start(host));
    glusterd::Consensus& consensus = hosts_.process(host)->replication;
    if (consensus.is_member() && !consensus.has_configuration()) TRY_VOID(consensus.roll_back());
    return check_volume(host);
  }

  SimLane& lane_;
  Hosts hosts_;
  const ProbeFault fault_;
};

Result<bool> probe_with(ProbeFault fault, std::uint64_t seed, const std::string& directory) {
  std::filesystem::remove_all(directory);
  std::filesystem::create_directory(directory);
  SimLane lane(seed);
  Result<bool> was_met = false;
  lane.spawn([&] {
    was_met = FirstProbe(lane, directory, fault).run();
    lane.stop();
  });
  lane.run();
  return was_met;
}

}  // namespace

std::vector<std::string> disturb_first_probes(std::uint64_t seed, const std::string& directory) {
  using Kind = ProbeFault::Kind;
  std::vector<std::string> problems;
  for (const Kind kind : {Kind::timeout, Kind::late_timeout, Kind::disk_error, Kind::death})
    for (std::size_t host = 0; host < (kind <= Kind::late_timeout ? 1U : 2U); ++host)
      for (std::uint64_t step = 0;; ++step) {
        const Result<bool> was_met = probe_with({kind, host, step}, seed, directory);
        if (was_met.value_or(false)) continue;
        if (!was_met || step == 0)
          problems.push_back(fmt::format(
              "first probe, fault {} at step {} of {}: {}", static_cast<int>(kind), step,
              host_name(host), was_met ? "it has not happened" : describe(was_met.error())));
        break;
      }
  return problems;
}

}  // namespace ashlar::pool_sim
