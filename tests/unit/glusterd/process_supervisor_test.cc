// ProcessSupervisor in virtual time, with processes that exist only in a table.
#include "glusterd/services/process_supervisor.h"

#include "core/process/exit_cause.h"
#include "core/reports/report.h"
#include "core/runtime/real_lane.h"
#include "core/runtime/sim_lane.h"
#include "fixtures.h"

namespace ashlar::glusterd {
namespace {

using Steps = std::vector<std::string>;

class FakeSupervisor final : public ProcessSupervisor {
 public:
  using ProcessSupervisor::ProcessSupervisor;

  void crash(const std::string& name) {
    std::ofstream(exit_cause::file_of(spec_of(name, "").names.pid_file)) << "SIGBUS";
    running.erase(name);
    wake();
  }
  /// Lets `time_s` pass, and returns what has happened since the last call.
  Steps steps_after(int time_s) {
    this_fiber::sleep_for(std::chrono::seconds(time_s));
    return std::exchange(steps_, {});
  }

  std::map<std::string, std::string> wanted_revisions, left_revisions;
  std::set<std::string> running;
  bool can_start = true;

 private:
  struct Process final : ServiceProcess {
    Process(FakeSupervisor& of, const ServiceNames& names)
        : ServiceProcess(of.lane_, names), owner(of) {}
    bool is_online() const override {
      return is_connected && owner.running.contains(service().name);
    }
    bool adopt() override {
      is_connected = true;
      if (is_online()) owner.note("adopt " + service().name);
      return is_online();
    }
    void stop() override {
      if (owner.running.erase(service().name) > 0) owner.note("stop " + service().name);
    }
    FakeSupervisor& owner;
    bool is_connected = false;
  };

  void note(const std::string& step) {
    steps_.push_back(step + " at " + std::to_string(lane_.now() / std::chrono::seconds(1)));
  }
  ProcessSpec spec_of(const std::string& name, const std::string& revision) {
    return {.names = {.label = name,
                      .name = name,
                      .pid_file = directory_.path() + "/" + name,
                      .brick_fields = {{"brick", name}}},
            .revision = revision,
            .launch = [this, name](ServiceProcess&) -> Outcome<Void> {
              note("start " + name);
              if (!can_start) return refuse("no disk");
              running.insert(name);
              return Void{};
            }};
  }
  ProcessSpecs specs_of(const std::map<std::string, std::string>& revisions) {
    ProcessSpecs specs;
    for (const auto& [name, revision] : revisions) specs[name] = spec_of(name, revision);
    return specs;
  }
  ProcessSpecs wanted() override { return specs_of(wanted_revisions); }
  ProcessSpecs leftovers() override { return specs_of(left_revisions); }
  std::shared_ptr<ServiceProcess> make_process(const ServiceNames& names) override {
    return std::make_shared<Process>(*this, names);
  }

  const TempDir directory_;
  Steps steps_;
};

/// The supervisor makes its first pass when `body` first suspends.
void with_supervisor(const std::function<void(FakeSupervisor&)>& body) {
  SimLane lane(1);
  bool has_ended = false;
  lane.spawn([&] {
    FakeSupervisor supervisor(lane);
    Nursery nursery;
    nursery.spawn([&] { supervisor.supervise(); });
    body(supervisor);
    const std::set<std::string> running = supervisor.running;
    supervisor.close();
    nursery.join();
    EXPECT_EQ(supervisor.running, running) << "processes outlive glusterd";
    has_ended = true;
  });
  lane.run();
  EXPECT_TRUE(has_ended);
}

TEST(ProcessSupervisor, AdoptsWhatIsWantedAndStopsTheRest) {
  with_supervisor([](FakeSupervisor& supervisor) {
    supervisor.running = {"kept", "old", "unwanted"};
    supervisor.left_revisions = {{"kept", "1"}, {"old", "1"}, {"unwanted", "1"}};
    supervisor.wanted_revisions = {{"kept", "1"}, {"old", "2"}};
    Steps steps = supervisor.steps_after(1);
    std::ranges::sort(steps);
    EXPECT_EQ(steps,
              Steps({"adopt kept at 0", "start old at 0", "stop old at 0", "stop unwanted at 0"}));
    supervisor.wanted_revisions = {{"kept", "2"}, {"old", "2"}};
    supervisor.wake();
    EXPECT_EQ(supervisor.steps_after(1), Steps({"stop kept at 1", "start kept at 1"}));
    supervisor.restart("old");
    EXPECT_EQ(supervisor.steps_after(1), Steps({"stop old at 2", "start old at 2"}));
    supervisor.wanted_revisions.erase("old");
    supervisor.wake();
    EXPECT_EQ(supervisor.steps_after(100), Steps({"stop old at 3"}));
    EXPECT_EQ(supervisor.keys(), Steps({"kept"}));
  });
}

TEST(ProcessSupervisor, BacksOffWhileAProcessCannotStart) {
  with_supervisor([](FakeSupervisor& supervisor) {
    supervisor.wanted_revisions = {{"a", ""}};
    supervisor.can_start = false;
    EXPECT_EQ(supervisor.steps_after(75),
              Steps({"start a at 0", "start a at 1", "start a at 3", "start a at 7",
                     "start a at 15", "start a at 31", "start a at 51", "start a at 71"}));
    EXPECT_EQ(supervisor.restart_facts("a").failure, "no disk");
    supervisor.can_start = true;
    supervisor.start_now("a");
    EXPECT_EQ(supervisor.steps_after(100), Steps({"start a at 75"}));
    EXPECT_EQ(supervisor.restart_facts("a").failure, "");
  });
}

TEST(ProcessSupervisor, ReportsRepeatedCrashesAndForgetsThem) {
  with_supervisor([](FakeSupervisor& supervisor) {
    Steps events;
    const ReportSink sink(Lane::current(), [&](const Report& event) {
      events.push_back(event.name + " " + event.fields.at("crashes"));
    });
    supervisor.wanted_revisions = {{"a", ""}};
    supervisor.steps_after(100);
    supervisor.crash("a");
    EXPECT_EQ(supervisor.steps_after(1), Steps({"start a at 100"}));
    supervisor.crash("a");
    EXPECT_EQ(supervisor.steps_after(1), Steps({"start a at 101"}));
    EXPECT_FALSE(supervisor.restart_facts("a").keeps_crashing());
    supervisor.crash("a");
    EXPECT_EQ(supervisor.steps_after(5), Steps({"start a at 103"}));
    EXPECT_TRUE(supervisor.restart_facts("a").keeps_crashing());
    EXPECT_EQ(supervisor.restart_facts("a").signal, "SIGBUS");
    EXPECT_EQ(events, Steps({"BRICK_CRASHED 1", "BRICK_CRASHED 2", "BRICK_CRASHED 3",
                             "BRICK_KEEPS_CRASHING 3"}));
    supervisor.steps_after(600);
    EXPECT_EQ(supervisor.restart_facts("a").crashes, 0u);
  });
}

TEST(ServiceProcess, StartsSomeProcessesAtATime) {
  const TempDir directory;
  const ServiceNames names{.pid_file = directory.path() + "/run/pid",
                           .socket = directory.path() + "/run/socket"};
  // Each program reports how many have started and not ended, and then fails.
  const std::string script =
      "cd $0/run; : >$$; sleep 0.1; set -- *; echo $# >>../counts; rm $$; exit 1";
  RealLane lane;
  lane.spawn([&] {
    parallel(std::vector<int>(3 * ServiceProcess::starts_max), [&](int) {
      return ServiceProcess(lane, names).run({"/bin/sh", "-c", script, directory.path()});
    });
    lane.stop();
  });
  lane.run();
  std::ifstream file(directory.path() + "/counts");
  const std::vector<std::size_t> counts(std::istream_iterator<std::size_t>(file), {});
  ASSERT_EQ(counts.size(), 3 * ServiceProcess::starts_max);
  EXPECT_LE(std::ranges::max(counts), ServiceProcess::starts_max);
}

}  // namespace
}  // namespace ashlar::glusterd
