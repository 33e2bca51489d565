// The course of a trial: setup, the operation with its fault, an observation, heal, and the checks.
#include "tests/sim/sweep/trial.h"

#include <charconv>
#include <ranges>

#include "core/runtime/reached.h"
#include "tests/sim/call_fault.h"
#include "tests/sim/check.h"
#include "tests/sim/history.h"
#include "tests/sim/sweep/observer.h"
#include "tests/sim/sweep/script.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

class TrialRun {
 public:
  TrialRun(Cluster& cluster, const Trial& trial)
      : cluster_(cluster), shape_(cluster.shape()), trial_(trial), script_(cluster) {}

  void run() {
    if (!prepare()) return;
    arm();
    const Result<Void> outcome = perform(trial_.operation);
    const bool is_acknowledged = outcome && !actor_->is_killed;
    if (!outcome && !actor_->is_killed) judge_error(outcome.error());
    this_fiber::sleep_for(delayed_requests_time);
    disarm();
    OutcomeObserver observer(cluster_, script_.states(), is_acknowledged);
    if (!trial_.heals_first) observer.observe(1, "before heal");
    recover();
    observer.observe(0, "after heal");
    const auto paths = observer.observe(1, "after heal");
    await_quiet();
    if (paths) check_bricks(cluster_, *paths);
    if (!has_struck_ && trial_.fault != Fault::degraded) check_no_salvage(cluster_);
  }

 private:
  using Fault = Trial::Fault;
  /// A client sends its delayed post-ops and unlocks within this time.
  static constexpr Nanos delayed_requests_time = 2s;
  static constexpr Nanos reconnect_time = 4s;

  bool prepare() {
    if (shape_.has_classes) {
      classes::Policy policy;
      policy.rules.push_back({.class_name = "cold", .pattern = "[x-z]"});
      cluster_.set_policy(std::move(policy));
    }
    if (!cluster_.start()) return false;
    actor_ = cluster_.client(0);
    for (const std::string& command : split_at(',', trial_.setup))
      if (const Result<Void> done = perform(command); !done) {
        cluster_.trace().wrong("the setup fails at {}: {}", command, describe(done.error()));
        return false;
      }
    script_.checkpoint();
    this_fiber::sleep_for(delayed_requests_time);
    // The trial, and not the scheduler, decides whether a client or the daemon comes first.
    for (const std::string& link : links_of(cluster_.daemon())) cluster_.part(link, false);
    if (trial_.fault == Fault::degraded) {
      for (const std::size_t brick : first_bricks()) cluster_.kill_brick(brick);
      this_fiber::sleep_for(1s);
    }
    return true;
  }

  /// With write delegations, only a sync acknowledges a change.
  Result<Void> perform(const std::string& commands) {
    const Using process(actor_);
    Session session(cluster_, *process, 1);
    TRY_VOID(script_.run(session, commands));
    if (!shape_.has_write_delegations) return Void{};
    if (cluster_.before_change && requests_ == 0) reached("sweep: the operation is logged");
    return session.sync_directory(session.root());
  }

  std::vector<std::size_t> first_bricks() const {
    std::vector<std::size_t> bricks = cluster_.volume().bricks();
    if (shape_.has_redundancy())
      std::erase_if(bricks, [&](std::size_t brick) { return brick % shape_.replica != 0; });
    return bricks;
  }
  std::vector<std::string> links_of(const std::shared_ptr<Process>& process) const {
    if (!process) return {};
    std::vector<std::string> links = {Cluster::link_to_thin_arbiter(*process)};
    for (const std::size_t brick : cluster_.volume().bricks())
      links.push_back(Cluster::link(*process, brick));
    return links;
  }

  void arm() {
    cluster_.before_change = [this](Process& process, std::size_t brick, std::string_view fop) {
      if (&process == actor_.get()) pace(brick, fop);
    };
    if (trial_.fault != Fault::crash && trial_.fault != Fault::full) return;
    const auto kind = trial_.fault == Fault::full ? CallFault::Kind::full : CallFault::Kind::death;
    call_fault_.emplace(cluster_, first_bricks(), kind, trial_.point,
                        [this](std::size_t brick) { strike(brick); });
  }
  void disarm() {
    cluster_.before_change = {};
    if (!has_struck_) call_fault_.reset();
    faults_.join();
  }

  /// Sends simultaneous requests one after another, in the order of their bricks. A point thus
  /// stands for the same state of the bricks however the fibers interleave.
  void pace(std::size_t brick, std::string_view fop) {
    constexpr Nanos round_trip_max = 5ms;
    const Shield shield;
    this_fiber::sleep_for(std::chrono::milliseconds(brick + 1));
    const Nanos now = cluster_.lane().now();
    last_turn_ = std::max(now, last_turn_ + round_trip_max);
    this_fiber::sleep_for(last_turn_ - now);
    if (++requests_ != trial_.point || call_fault_ || !cluster_.before_change) return;
    cluster_.trace().add(Trace::fault, "* the fault precedes {} to brick {}", fop, brick);
    strike(brick);
    this_fiber::sleep_for(1us);  // The fiber of the fault runs first.
  }

  void strike(std::size_t brick) {
    reached("a fault occurs");
    has_struck_ = true;
    if (trial_.fault == Fault::full) return;
    faults_.spawn([this, brick] {
      if (trial_.fault == Fault::client || trial_.fault == Fault::degraded)
        return cluster_.crash(*actor_);
      if (trial_.fault == Fault::links) {
        for (const std::string& link : links_of(actor_)) cluster_.network.cut(link);
      } else {
        cluster_.halt_brick(brick);
        cluster_.kill_brick(brick);
        this_fiber::sleep_for(1s);
        cluster_.start_brick(brick);
      }
      this_fiber::sleep_for(reconnect_time);
    });
  }

  /// The operation is valid, so it may fail only with an error that leaves its outcome open.
  void judge_error(const Error& error) {
    Trace& trace = cluster_.trace();
    reached("sweep: the application gets an error");
    trace.add(Trace::operation, "the operation fails: {}", describe(error));
    if (!has_struck_)
      trace.wrong("the operation gets {}, though nothing fails", describe(error));
    else if (!is_uncertain(error.code))
      trace.wrong("a valid operation is refused: {}", describe(error));
    else if (trial_.fault != Fault::links && shape_.spares_any_brick())
      trace.wrong("the operation fails although its set can spare a brick: {}", describe(error));
  }

  void recover() {
    cluster_.trace().add(Trace::fault, "* all faults are over, and self-heal begins");
    call_fault_.reset();
    if (trial_.fault == Fault::degraded)
      for (const std::size_t brick : first_bricks()) cluster_.start_brick(brick);
    if (is_heal_due(cluster_)) reached("sweep: the fault leaves something to heal");
    // A new daemon reaches all bricks at once. The old one would reconnect in a random order, and
    // the outcome of a heal depends on the bricks that take part.
    if (const std::shared_ptr<Process> daemon = cluster_.daemon()) cluster_.crash(*daemon);
    if (!settle(cluster_)) cluster_.trace().wrong("recovery does not finish");
  }

  /// Clients release their eager locks, and remove the shards of deleted files.
  void await_quiet() {
    for (Nanos pause = 2s; pause < 600s; pause *= 2) {
      this_fiber::sleep_for(pause);
      if (is_quiet(cluster_) && !is_heal_due(cluster_)) return;
    }
  }

  Cluster& cluster_;
  const Shape& shape_;
  const Trial& trial_;
  Script script_;
  std::shared_ptr<Process> actor_;
  std::optional<CallFault> call_fault_;
  std::uint64_t requests_ = 0;
  Nanos last_turn_{0};
  bool has_struck_ = false;
  Nursery faults_;
};

}  // namespace

Result<Trial> Trial::parse(const std::string& text) {
  static const std::map<std::string, Fault> faults = {
      {"client", Fault::client}, {"degraded", Fault::degraded}, {"links", Fault::links},
      {"brick", Fault::brick},   {"crash", Fault::crash},       {"full", Fault::full}};
  constexpr std::string_view heal = "+heal";
  const auto invalid =
      fail(Errno::inval, "sim",
           fmt::format("\"{}\" is not a sweep; write SETUP:OPERATION:FAULT[+heal][:POINT], where "
                       "POINT counts from 1 and FAULT is one of {}",
                       text, fmt::join(faults | std::views::keys, ", ")));
  const std::vector<std::string> parts = split_at(':', text);
  if (parts.size() != 3 && parts.size() != 4) return invalid;
  Trial trial{.setup = parts[0], .operation = parts[1], .heals_first = parts[2].ends_with(heal)};
  TRY_VOID(Script::validate(trial.setup));
  TRY_VOID(Script::validate(trial.operation));
  const auto named =
      faults.find(parts[2].substr(0, parts[2].size() - (trial.heals_first ? heal.size() : 0)));
  if (named == faults.end()) return invalid;
  trial.fault = named->second;
  if (parts.size() == 3) return trial;
  const char* end = parts[3].data() + parts[3].size();
  if (std::from_chars(parts[3].data(), end, trial.point).ptr != end || trial.point == 0)
    return invalid;
  return trial;
}

void run_trial(Cluster& cluster, const Trial& trial) { TrialRun(cluster, trial).run(); }

}  // namespace ashlar::sim
