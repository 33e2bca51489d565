#include "tests/sim/pool/history.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/state_text.h"
#include "tests/sim/pool/ledger.h"

namespace ashlar::pool_sim {
namespace {

using glusterd::ClusterState;
using glusterd::Command;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t operators_per_host = 4;
constexpr std::size_t marked_volumes = 6;
constexpr std::size_t commands_per_round = 500;
// A command gives up after forty seconds; its last question may take some more.
constexpr Nanos answer_max = seconds(60);
constexpr Nanos calm_max = seconds(120);
constexpr std::uint64_t silence_max = 5'000'000;  // switches of fibers

class History {
 public:
  History(SimLane& lane, const Plan& plan, const std::string& directory)
      : lane_(lane), plan_(plan), hosts_(lane, directory, plan.hosts) {}

  Outcome run(const OnStall& on_stall) {
    watch(on_stall);
    if (const Result<Void> founded = hosts_.found(); !founded) wrong(describe(founded.error()));
    while (is_sound() && outcome_.commands < plan_.commands) {
      make_volumes();
      if (is_sound()) storm();
      if (is_sound()) calm();
      if (is_sound()) delete_volumes();
    }
    hosts_.close();
    return std::move(outcome_);
  }

 private:
  bool is_sound() const { return outcome_.problems.empty(); }
  void wrong(std::string text) { outcome_.problems.push_back(std::move(text)); }
  void watch(const OnStall& on_stall) {
    lane_.spawn_after(silence_max, [this, &on_stall, seen = outcome_.commands] {
      if (outcome_.commands != seen) return watch(on_stall);
      wrong(fmt::format("no command has ended in {} switches of fibers", silence_max));
      on_stall(outcome_);
    });
  }
  std::string fresh(std::string_view kind) { return fmt::format("{}{}", kind, ++names_); }
  const std::string& any(const std::vector<std::string>& names) {
    return names[hosts_.draw(names.size())];
  }

  // --- Commands

  /// Gives the command on that host, and tells what came of it. Null, and nothing is asked, while the host is
  /// down.
  std::optional<Fate> give(std::size_t host, const Command& command) {
    const ProcessPtr process = hosts_.process(host);
    if (process == nullptr || !process->takes_commands) return std::nullopt;
    const Nanos begin = lane_.now();
    const auto answer = process->cluster.commit(command);
    const Nanos wait = lane_.now() - begin;
    ++outcome_.commands;
    outcome_.longest = std::max(outcome_.longest, wait);
    if (wait > answer_max) wrong(fmt::format("a command took {} s", wait / seconds(1)));
    if (!process->is_alive() || (!answer && answer.error().text.contains("may have happened"))) {
      ++outcome_.uncertain;
      return Fate::uncertain;
    }
    ++(answer ? outcome_.carried_out : outcome_.refused);
    return answer ? Fate::done : Fate::refused;
  }

  /// The same in quiet times, when each must succeed.
  Fate must(const Command& command) {
    const std::optional<Fate> fate = give(hosts_.draw(hosts_.count()), command);
    if (fate != Fate::done) wrong("a command fails though nothing is amiss");
    return fate.value_or(Fate::uncertain);
  }

  glusterd::CreateVolume creation(const std::string& name) {
    glusterd::CreateVolume command{.force = true};
    command.volume = {.name = name, .id = lane_.new_gfid(), .username = "u", .password = "p"};
    for (std::size_t host = 0; host < hosts_.count(); ++host)
      command.node_names.push_back(host_name(host));
    const std::size_t host = hosts_.draw(hosts_.count());
    const std::string path = "/bricks/" + name;
    command.volume.bricks = {
        {.host = host_name(host), .path = path, .node = host_uuid(host), .real_path = path}};
    return command;
  }

  void create(std::size_t host, const std::string& name) {
    if (const auto fate = give(host, creation(name))) ledger_.created(name, *fate);
  }

  void mark(std::size_t host) {
    const std::string& volume = any(marked_);
    const std::string key = fresh("user.m");
    const ProcessPtr process = hosts_.process(host);
    const auto fate = give(host, glusterd::SetOptions{.volume = volume, .options = {{key, "x"}}});
    if (!fate) return;
    ledger_.marked(volume, key, *fate);
    if (fate == Fate::done && !process->cluster.state().find(volume)->volume.options.contains(key))
      wrong(fmt::format("{} does not see {} that was set there", host_name(host), key));
  }

  void toggle(std::size_t host) {
    Command command = glusterd::StartVolume{.volume = switched_};
    if (hosts_.chance(0.5)) command = glusterd::StopVolume{.volume = switched_};
    if (const auto fate = give(host, command)) ledger_.switched(switched_, *fate);
  }

  void remove(std::size_t host) {
    const std::vector<std::string> names = ledger_.spare_volumes();
    const std::string& name = any(names);
    if (name == switched_ || std::ranges::find(marked_, name) != marked_.end()) return;
    if (const auto fate = give(host, deletion(name))) ledger_.deleted(name, *fate);
  }

  Command deletion(const std::string& name) const {
    std::vector<Gfid> nodes;
    for (std::size_t host = 0; host < hosts_.count(); ++host) nodes.push_back(host_uuid(host));
    return glusterd::DeleteVolume{.volume = name, .nodes = std::move(nodes)};
  }

  Command setting() {
    return glusterd::SetOptions{
        .volume = "all",
        .options = {{"cluster.server-quorum-ratio", std::to_string(50 + hosts_.draw(50))}}};
  }

  void act(std::size_t host) {
    const std::uint64_t kind = hosts_.draw(100);
    if (kind < 70) return mark(host);
    if (kind < 80) return create(host, fresh("v"));
    if (kind < 87) return remove(host);
    if (kind < 95) return toggle(host);
    if (const auto fate = give(host, setting())) ledger_.set_for_all(*fate);
  }

  // --- A round: volumes, a storm, and quiet again

  void make_volumes() {
    marked_.clear();
    for (std::size_t i = 0; i <= marked_volumes && is_sound(); ++i) {
      const std::string name = fresh("v");
      ledger_.created(name, must(creation(name)));
      marked_.push_back(name);
    }
    switched_ = marked_.back();
    marked_.pop_back();
  }

  void delete_volumes() {
    // A copy: the deletions change the state.
    const auto volumes = hosts_.process(0)->cluster.state().volumes;
    for (const auto& [name, record] : volumes) {
      if (!is_sound()) return;
      if (record.volume.status == VolumeStatus::started)
        ledger_.switched(name, must(glusterd::StopVolume{.volume = name}));
      ledger_.deleted(name, must(deletion(name)));
    }
  }

  void storm() {
    const std::size_t goal = std::min(outcome_.commands + commands_per_round,
                                      std::max(plan_.commands, outcome_.commands + 50));
    const auto is_over = [this, goal] { return outcome_.commands >= goal || !is_sound(); };
    const Nanos pause = milliseconds(hosts_.chance(0.3) ? 2 : 400);
    hosts_.faults = {.loss = hosts_.chance(0.5) ? 0.05 : 0,
                     .twice = hosts_.chance(0.5) ? 0.05 : 0,
                     .delay_max = milliseconds(hosts_.chance(0.3) ? 200 : 2)};
    Nursery operators, weather;
    for (std::size_t i = 0; i < hosts_.count() * operators_per_host; ++i) {
      operators.spawn([this, &is_over, pause, host = i % hosts_.count()] {
        while (!is_over()) {
          this_fiber::sleep_for(Nanos(1 + hosts_.draw(static_cast<std::uint64_t>(pause.count()))));
          act(host);
        }
      });
    }
    weather.spawn([this] { trouble(); });
    operators.join();
    weather.close();
  }

  // Until the fiber is asked to end.
  void trouble() {
    const double kills = hosts_.chance(0.8) ? 0.5 : 0, cuts = hosts_.chance(0.6) ? 0.3 : 0;
    const std::uint64_t longest = hosts_.chance(0.5) ? 500 : 5000;
    while (this_fiber::sleep_for(milliseconds(1 + hosts_.draw(longest))) != Wake::canceled) {
      const std::size_t host = hosts_.draw(hosts_.count());
      if (hosts_.process(host) == nullptr) {
        start(host);
      } else if (hosts_.chance(kills)) {
        hosts_.chance(0.3) ? hosts_.kill(host) : hosts_.kill_after(host, hosts_.draw(60));
        ++outcome_.deaths;
      }
      if (hosts_.chance(cuts)) {
        std::vector<bool> sides;
        for (std::size_t i = 0; i < hosts_.count(); ++i) sides.push_back(hosts_.chance(0.4));
        hosts_.split(std::move(sides));
      } else if (hosts_.chance(0.5)) {
        hosts_.join();
      }
    }
  }

  void start(std::size_t host) {
    const Shield shield;
    if (const Result<Void> up = hosts_.start(host); !up)
      wrong(fmt::format("{} does not start: {}", host_name(host), describe(up.error())));
  }

  void calm() {
    hosts_.faults = {};
    hosts_.join();
    for (std::size_t host = 0; host < hosts_.count() && is_sound(); ++host) {
      // One that was to die at a later step dies now.
      hosts_.kill(host);
      start(host);
    }
    const Nanos deadline = lane_.now() + calm_max;
    const auto has_settled = [this] {
      const std::optional<Fate> fate = give(0, setting());
      if (fate) ledger_.set_for_all(*fate);
      return fate == Fate::done && are_equal();
    };
    while (is_sound() && !has_settled()) {
      if (lane_.now() > deadline) return wrong("the hosts do not agree after the faults");
      this_fiber::sleep_for(milliseconds(200));
    }
    if (is_sound()) compare();
  }

  /// Waits a little for those that are behind.
  bool are_equal() {
    for (int patience = 0; patience < 20; ++patience) {
      const std::string first = encode(hosts_.process(0)->cluster.state());
      bool is_equal = true;
      for (std::size_t host = 1; host < hosts_.count(); ++host)
        is_equal = is_equal && encode(hosts_.process(host)->cluster.state()) == first;
      if (is_equal) return true;
      this_fiber::sleep_for(milliseconds(100));
    }
    return false;
  }

  void compare() {
    const ClusterState& state = hosts_.process(0)->cluster.state();
    for (std::string& problem : ledger_.compare(state)) wrong(std::move(problem));
    for (std::size_t host = 0; host < hosts_.count(); ++host) {
      if (hosts_.process(host)->cluster.state().peers.size() != hosts_.count() - 1)
        wrong(host_name(host) + " does not know all its peers");
      glusterd::DiskOps files;
      glusterd::Store store(files, hosts_.directory(host));
      const Result<ClusterState> read = store.load(Gfid::null());
      if (!read) {
        wrong(host_name(host) + ": " + describe(read.error()));
      } else if (encode(*read) != encode(state)) {
        wrong(host_name(host) + " has other files than its configuration");
      }
    }
  }

  SimLane& lane_;
  const Plan plan_;
  Hosts hosts_;
  Ledger ledger_;
  Outcome outcome_;
  std::uint64_t names_ = 0;
  std::vector<std::string> marked_;
  std::string switched_;
};

}  // namespace

Outcome run(const Plan& plan, const std::string& directory, const OnStall& on_stall) {
  SimLane lane(plan.seed);
  Outcome outcome;
  lane.spawn([&] {
    outcome = History(lane, plan, directory).run(on_stall);
    lane.stop();
  });
  lane.run();
  outcome.hash = lane.trace_hash();
  return outcome;
}

}  // namespace ashlar::pool_sim
