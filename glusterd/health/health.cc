// Asks all nodes for their reports in parallel, and serves the operations `health`,
// `health-node` and `health-history`.
#include "glusterd/health/health.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <iterator>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "glusterd/doctor/checks.h"
#include "glusterd/health/pool_report.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/monitor/node_metrics.h"
#include "protocol/check/progress_file.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A node needs two seconds to find that a disk hangs. It waits for its slower checks until
// checks_wait, and then reports their previous results.
constexpr Nanos checks_wait = milliseconds(2000), polled_checks_wait = milliseconds(500);
constexpr Nanos member_wait = milliseconds(2700);
// How long polling callers reuse each result.
constexpr Nanos member_age_max = seconds(1), backlog_age_max = seconds(3),
                operation_age_max = seconds(10);
// The checks of the setup connect to the bricks of two nodes, so they are repeated seldom.
constexpr Nanos setup_age_max = seconds(300), faulty_setup_age_max = seconds(30);
// While a query is late, its previous result is reported up to this age.
constexpr Nanos late_report_age_max = seconds(5), late_backlog_age_max = seconds(120),
                late_findings_age_max = setup_age_max + seconds(120);
constexpr std::size_t events_per_node_max = 30;

Nanos unless_fresh(Health::Age age, Nanos max_age) {
  return age == Health::Age::fresh ? Nanos{0} : max_age;
}

TaskReport task_report(const RebalanceTask& task) {
  const RebalanceCounts total = task.total();
  return {.kind = task.op == RebalanceOp::remove_brick ? "remove-brick" : "rebalance",
          .is_running = task.is_running(),
          .has_failed = task.status == RebalanceStatus::failed,
          .files = total.files,
          .bytes = total.bytes,
          .scanned = total.scanned,
          .failures = total.failures,
          .time_left_s = total.time_left_s,
          .percent = total.percent,
          .is_final_crawl = !task.jobs.empty() && !task.has_running_jobs(),
          .awaited = total.awaited};
}

Outcome<Health::Age> age_asked(const Fields& fields) {
  TRY(const bool is_fresh, fields.boolean("fresh"));
  return is_fresh ? Health::Age::fresh : Health::Age::recent;
}

Outcome<Json> serve_health(Services& services, const Fields& fields) {
  TRY(const Health::Age age, age_asked(fields));
  return services.feature<Health>().pool(age);
}

Outcome<Json> serve_health_node(Services& services, const Fields& fields) {
  TRY(const Health::Age age, age_asked(fields));
  return node_report_json(services.feature<Health>().node(age));
}

Outcome<Json> serve_health_history(Services& services, const Fields& fields) {
  TRY(const std::string volume, fields.text("volname"));
  return services.feature<Health>().history.of_this_node(volume);
}

}  // namespace

Json Health::pool(Age age) {
  const std::vector<Pool::Node> nodes = all_nodes(services_);
  std::vector<PoolMember> members = parallel(nodes, [&](const Pool::Node& member) {
    return PoolMember{member.contact.uuid, member.name(), report_from(member, age)};
  });
  std::ranges::sort(members, {}, &PoolMember::name);
  return pool_report(services_.cluster.state(), members, services_.pool.has_majority(),
                     services_.lane.wall_time().sec);
}

Result<NodeReport> Health::report_from(const Pool::Node& member, Age age) {
  const Gfid uuid = member.contact.uuid;
  if (!member.is_connected) {
    reports_.erase(uuid);
    return fail(Errno::notconn, "glusterd");
  }
  const Cached<Result<NodeReport>> cached = reports_[uuid];
  const Nanos start = services_.lane.now();
  auto report = cached.get(nursery_, unless_fresh(age, member_age_max), member_wait,
                           [this, member, age] { return ask(member, age); });
  const Nanos age_max =
      std::max(services_.lane.now() - start, unless_fresh(age, late_report_age_max));
  if (report && cached.age() <= age_max) return *std::move(report);
  return fail(Errno::timedout, "glusterd", "it did not reply in time");
}

Result<NodeReport> Health::ask(const Pool::Node& member, Age age) {
  if (member.contact.uuid == services_.cluster.state().node) return node(age);
  const auto request = local_request(cli_protocol::op::health_node, {{"fresh", age == Age::fresh}});
  TRY(const cli_protocol::Reply reply, services_.pool.ask(member, request, late_report_age_max));
  if (reply.op_ret == 0) return read_node_report(reply.data);
  return fail(Errno::io, "glusterd", reply.op_errstr);
}

NodeReport Health::node(Age age) {
  const Nanos until = services_.lane.now() + (age == Age::fresh ? checks_wait : polled_checks_wait);
  NodeFacts facts = services_.feature<Monitor>().node_facts(unless_fresh(age, seconds(1)));
  facts.is_for_pool_report = true;
  NodeReport report = report_of(facts);
  for (const Pool::Node& other : services_.pool.others())
    if (!other.is_connected) report.lost_peers.push_back(other.contact.uuid.text());
  for (const VolumeFacts& volume : facts.volumes)
    if (const std::optional<RebalanceTask> task = services_.rebalances.find(volume.name))
      report.volumes[volume.name].task = task_report(*task);
  for (const VolumeFacts& volume : facts.volumes)
    if (const auto check = fsck::ProgressFile::read(
            fsck::ProgressFile::path(services_.settings.run_directory, volume.name)))
      report.volumes[volume.name].walks.push_back(
          {volume.name, "check", check->permille, check->seconds_left});
  add_loads(facts, report);
  const auto& events = services_.events.recent();
  for (auto event = events.rbegin();
       event != events.rend() && report.events.size() < events_per_node_max; ++event)
    report.events.push_back({event->time_s, event->name, event->fields});
  const Nanos wait = std::max<Nanos>(until - services_.lane.now(), milliseconds(200));
  Nursery beside;
  beside.spawn([&] { add_findings(facts, age, wait, report); });
  add_backlogs(facts, age, wait, report);
  beside.join();
  return report;
}

void Health::add_loads(const NodeFacts& facts, NodeReport& report) {
  std::erase_if(meters_, [&](const auto& entry) {
    return std::ranges::find(facts.bricks, entry.first, &BrickFacts::name) == facts.bricks.end();
  });
  for (const BrickFacts& brick : facts.bricks)
    if (brick.traffic)
      report.volumes[brick.volume].bricks[brick.name].load =
          meters_[brick.name].update(*brick.traffic);
}

void Health::add_backlogs(const NodeFacts& facts, Age age, Nanos wait, NodeReport& report) {
  std::vector<Volume> volumes;
  for (const auto& [name, record] : services_.cluster.state().volumes)
    if (is_worth_inspecting(record.volume, facts)) volumes.push_back(record.volume);
  std::erase_if(backlogs_, [&](const auto& entry) {
    return std::ranges::find(volumes, entry.first, &Volume::name) == volumes.end();
  });
  parallel(volumes, [&](const Volume& volume) {
    const Cached<std::optional<HealBacklog>> cached = backlogs_[volume.name];
    const std::optional<HealBacklog> backlog =
        cached
            .get(nursery_, unless_fresh(age, backlog_age_max), wait,
                 [this, volume] { return inspect_backlog(services_.self_heal, volume); })
            .value_or(std::nullopt);
    if (!backlog || cached.age() > late_backlog_age_max) return Void{};
    VolumeReport& one = report.volumes[volume.name];
    one.is_inspected = true;
    one.heal_files = backlog->files;
    one.split_brains = backlog->split_brains;
    return Void{};
  });
}

// The checks run again when a brick or peer comes or goes, because their findings depend on that.
void Health::add_findings(const NodeFacts& facts, Age age, Nanos wait, NodeReport& report) {
  std::vector<std::string> faults = problems_of(facts);
  faults.insert(faults.end(), report.lost_peers.begin(), report.lost_peers.end());
  const auto run = [&](Checks& checks, Nanos max_age, const std::function<void(Findings&)>& check) {
    max_age = faults == checks.faults ? unless_fresh(age, max_age) : Nanos{0};
    auto findings = checks.findings.get(nursery_, max_age, wait, [&checks, faults, check] {
      checks.faults = faults;
      Findings all;
      check(all);
      std::vector<Finding> bad = all.list();
      std::erase_if(bad, [](const Finding& one) {
        // Any host can cause an intended refusal, which says nothing about the pool.
        const bool is_intended_refusal =
            one.state == Finding::State::note && one.code == coded("host-refused").code;
        return one.state == Finding::State::good || is_intended_refusal;
      });
      return bad;
    });
    return checks.findings.age() <= late_findings_age_max ? findings : std::nullopt;
  };
  std::optional<std::vector<Finding>> of_operation, of_setup;
  Nursery beside;
  beside.spawn([&] {
    of_operation = run(operation_checks_, operation_age_max, [this, facts](Findings& all) {
      check_brick_directories(services_, facts, all);
      check_operation(services_, facts, all);
    });
  });
  of_setup = run(setup_checks_, is_setup_faulty_ ? faulty_setup_age_max : setup_age_max,
                 [this](Findings& all) {
                   check_setup(services_, next_connected_peer(services_), all);
                   is_setup_faulty_ =
                       std::ranges::count(all.list(), Finding::State::problem, &Finding::state) > 0;
                 });
  beside.join();
  report.is_checked = of_operation && of_setup;
  for (const auto* group : {&of_operation, &of_setup})
    if (*group) std::ranges::copy(**group, std::back_inserter(report.findings));
}

std::span<const Operation> health_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::health, serve_health, Access::inspect, false},
      {cli_protocol::op::health_node, serve_health_node, Access::inspect, false},
      {cli_protocol::op::health_history, serve_health_history, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
