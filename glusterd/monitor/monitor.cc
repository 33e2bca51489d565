// Collects the state of this node's volumes, bricks and peers for the HTTP endpoints.
#include "glusterd/monitor/monitor.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <mutex>
#include <ranges>

#include "core/manual.h"
#include "core/text/name_text.h"
#include "glusterd/commands/client_kinds.h"
#include "glusterd/commands/reporting.h"
#include "glusterd/monitor/brick_space.h"
#include "glusterd/monitor/node_metrics.h"
#include "glusterd/state/json_text.h"
#include "protocol/keys.h"
#include "protocol/monitoring/traffic_json.h"
#include "protocol/previous_release.h"
#include "volfiles/has_lead.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

constexpr Nanos disk_timeout = seconds(2);
// A hung disk gets no further probe until this time has passed.
constexpr Nanos probe_timeout = std::chrono::hours(1);
constexpr Nanos listen_retry_interval = seconds(3);

/// Suspends.
void ask_for_arbiter_links(Services& services, BrickFacts& brick) {
  const VolumeRecord* record = services.cluster.state().find(brick.volume);
  if (record == nullptr || record->volume.thin_arbiters.empty()) return;
  const Result<Json> answer =
      ask_brick(services, brick, msg::brick_status, {{"what", "client-list"}}, disk_timeout);
  brick.is_responsive = answer || answer.error() != Errno::timedout;
  for (const Json& session : list_in(answer.value_or(Json()), "processes"))
    if (flag_in(session, "lacks_thin_arbiter"))
      brick.clients_without_arbiter.push_back(describe_client(session));
}

/// Suspends.
void ask_for_name_records(Services& services, BrickFacts& brick) {
  const Result<Json> answer =
      ask_brick(services, brick, msg::brick_status, {{"what", "name-records"}}, disk_timeout);
  brick.is_responsive = answer || answer.error() != Errno::timedout;
  brick.keeps_name_records = answer && answer->contains("older_clients");
  if (!answer) return;
  for (const Json& client : list_in(*answer, "older_clients"))
    brick.older_clients.push_back(describe_client(client));
}

/// Suspends.
void ask_for_refusals(Services& services, BrickFacts& brick) {
  const auto ask = [&](const char* what) {
    Result<Json> answer =
        ask_brick(services, brick, msg::brick_status, {{"what", what}}, disk_timeout);
    brick.is_responsive = answer || answer.error() != Errno::timedout;
    return answer;
  };
  const Result<Json> answer = ask("refused-clients");
  for (const Json& client : list_in(answer.value_or(Json()), "clients"))
    brick.refused_clients.push_back({.client = describe_client(client),
                                     .reason = text_in(client, "reason"),
                                     .is_misdirected = flag_in(client, "is_misdirected")});
  const auto is_unknown = [](const Result<Json>& reply) {
    return !reply && (reply.error() == Errno::opnotsupp || reply.error() == Errno::inval);
  };
  if (!is_unknown(answer)) return;
  const Result<Json> admission = ask("admission");
  brick.is_too_old = admission ? !admission->contains(previous_release::sign_of_brick_process)
                               : is_unknown(admission);
}

/// Suspends.
void ask_for_lead(Services& services, BrickFacts& brick) {
  constexpr std::uint64_t silence_s_max = 10;
  const VolumeRecord* record = services.cluster.state().find(brick.volume);
  const Brick* found = record == nullptr ? nullptr : find_brick(record->volume, brick.name);
  if (found == nullptr || !has_lead(record->volume, geometry_of(record->volume, *found))) return;
  const Result<Json> answer =
      ask_brick(services, brick, msg::brick_status, {{"what", "lead"}}, disk_timeout);
  brick.is_responsive = answer || answer.error() != Errno::timedout;
  if (!answer) return;
  const auto number = [&](KeyName key) { return number_in(*answer, std::string(key.text)); };
  brick.lead = {.is_paired = number(lead::is_paired) != 0,
                .is_waiting = number(lead::is_waiting) != 0,
                .is_forced = number(lead::is_forced) != 0,
                .misses_partner =
                    number(lead::silence) > silence_s_max && number(lead::has_older_partner) == 0,
                .lacks_witness = number(lead::lacks_witness) != 0};
}

void report_refusals(const BrickFacts& brick, Findings& all) {
  constexpr std::size_t named_max = 10;
  if (brick.is_too_old)
    all.problem(coded("peer-refused"),
                fmt::format("brick {} {}", brick.name, previous_release::refusal),
                "Current clients do not use it. See " ASHLAR_DOC_DIR "docs/guide/upgrading.md");
  for (const RefusalFacts& one : brick.refused_clients | std::views::take(named_max)) {
    const std::string text = name_text::for_terminal(
        fmt::format("volume {} refuses a {}: {}", brick.volume, one.client, one.reason));
    if (one.is_misdirected)
      all.about(brick.volume)
          .problem(coded("wrong-address"), text,
                   "Give each server its own address, or correct DNS or /etc/hosts on the client. "
                   "Until then, that client does without the brick");
    else
      all.problem(coded("peer-refused"), text, "See " ASHLAR_DOC_DIR "docs/guide/upgrading.md");
  }
}

}  // namespace

Monitor::Monitor(Services& services)
    : services_(services),
      disks_(services.lane),
      server_(services.lane, [this](const HttpRequest& request) { return answer(request); }) {}

Result<Void> Monitor::listen() {
  const std::string path = services_.settings.run_directory + "/monitor.socket";
  TRY_VOID(offload([&]() -> Result<Void> {
    std::error_code error;
    std::filesystem::create_directories(services_.settings.run_directory, error);
    if (error)
      return fail(static_cast<Errno>(error.value()), "glusterd",
                  "cannot make " + services_.settings.run_directory);
    ::unlink(path.c_str());  // left by a glusterd that was killed
    return Void{};
  }));
  std::vector<Endpoint> endpoints = {Endpoint::unix_socket(path)};
  if (services_.settings.monitoring_port != 0)
    for (const std::string& address : services_.settings.monitoring_addresses)
      endpoints.push_back(Endpoint::tcp(address, services_.settings.monitoring_port));
  for (const Endpoint& endpoint : endpoints) {
    if (try_to_listen(endpoint)) continue;
    listen_retries_.spawn([this, endpoint] {
      while (this_fiber::sleep_for(listen_retry_interval) != Wake::canceled)
        if (try_to_listen(endpoint)) return;
    });
  }
  return Void{};
}

bool Monitor::try_to_listen(const Endpoint& endpoint) {
  const std::string name = describe(endpoint);
  const Result<Void> listening = server_.listen(endpoint);
  if (listening) {
    if (listen_failures_.erase(name) > 0) log_.info("metrics are now served at {}", name);
    return true;
  }
  const std::string failure = describe(listening.error());
  if (std::exchange(listen_failures_[name], failure) != failure)
    log_.error("cannot serve metrics at {}, and will retry: {}", name, failure);
  return false;
}

void Monitor::check(Services&, const NodeFacts& facts, Findings& all) {
  for (const BrickFacts& brick : facts.bricks) report_refusals(brick, all);
  for (const auto& [name, failure] : listen_failures_)
    all.warning(coded("monitoring-port"), "metrics are not served: " + failure,
                "Stop the program that uses the port, or correct monitoring-port and "
                "monitoring-address in glusterd.vol. glusterd retries every few seconds");
}

void Monitor::add_metrics(Services&, const NodeFacts& facts, MetricsText& out) const {
  add_node_metrics(out, facts);
}

void Monitor::stop_serving() {
  listen_retries_.close();
  server_.stop();
}

void Monitor::close() {
  stop_serving();
  disks_.close();
}

std::string Monitor::metrics(UnusedSeries unused) {
  MetricsText more;
  Nursery beside;
  if (pool_metrics_) beside.spawn([&] { pool_metrics_(more); });
  const NodeFacts facts = node_facts();
  MetricsText out;
  for (const std::unique_ptr<Feature>& feature : services_.features)
    feature->add_metrics(services_, facts, out);
  beside.join();
  return std::move(more).take() + finish_metrics(std::move(out), facts, unused);
}

HttpReply Monitor::answer(const HttpRequest& request) {
  const std::string_view path = request.path;
  const bool is_compact = path == "/metrics/compact";
  if (path != "/metrics" && !is_compact && path != "/healthz")
    return pages_ ? pages_(request) : HttpReply{.status = 404};
  if (request.is_post()) return method_not_allowed("GET, HEAD");
  if (path != "/healthz")
    return {.type = "text/plain; version=0.0.4; charset=utf-8",
            .body = metrics(is_compact ? UnusedSeries::omitted : UnusedSeries::shown)};
  const std::vector<std::string> problems = problems_of(node_facts());
  if (problems.empty()) return {.body = "ok\n"};
  HttpReply reply{.status = 503, .body = ""};
  for (const std::string& problem : problems) reply.body += problem + "\n";
  return reply;
}

NodeFacts Monitor::node_facts(Nanos max_age) {
  const Nanos asked_at = services_.lane.now();
  const std::lock_guard lock(collecting_);
  if (collected_at_ != never && asked_at < collected_at_ + max_age) return latest_;
  NodeFacts facts{.uuid = services_.cluster.state().node.text(),
                  .has_majority = services_.pool.has_majority()};
  for (const Pool::Node& node : services_.pool.others())
    facts.peers.push_back({.name = node.name(), .is_connected = node.is_connected});
  collect_volumes(facts);
  // Each of these may wait for a timeout, so they run in parallel.
  Nursery steps;
  steps.spawn([&] { collect_disks(facts); });
  steps.spawn([&] { ask_for_traffic(facts); });
  for (const std::unique_ptr<Feature>& feature : services_.features)
    steps.spawn([&] { feature->collect(services_, facts); });
  steps.join();
  latest_ = std::move(facts);
  collected_at_ = services_.lane.now();
  return latest_;
}

void Monitor::collect_volumes(NodeFacts& facts) {
  std::vector<Volume> volumes;
  for (const auto& [name, record] : services_.cluster.state().volumes)
    volumes.push_back(record.volume);
  for (const Volume& volume : volumes) {
    const std::vector<Brick> here = services_.bricks.local_bricks(volume);
    const bool is_started = volume.status == VolumeStatus::started;
    VolumeFacts& one = facts.volumes.emplace_back(VolumeFacts{.name = volume.name,
                                                              .type = type_text(volume),
                                                              .is_started = is_started,
                                                              .bricks = volume.bricks.size()});
    if (const std::optional<RebalanceTask> task = services_.rebalances.find(volume.name))
      one.rebalance = VolumeFacts::Rebalance{.is_running = task->is_running(),
                                             .files = task->total().files,
                                             .bytes = task->total().bytes,
                                             .failures = task->total().failures};
    if (!is_started || here.empty()) continue;
    for (const Brick& brick : here) {
      const std::shared_ptr<BrickProcess> process = services_.bricks.find(volume.name, brick);
      facts.bricks.push_back({.volume = volume.name,
                              .name = brick_name(brick),
                              .path = brick.path,
                              .is_up = process != nullptr && process->is_online(),
                              .is_held = !services_.quorum.allows(volume),
                              .restarts = services_.bricks.restart_facts(volume, brick)});
    }
    if (is_self_heal_compatible(volume))
      one.is_self_heal_up = services_.self_heal.facts_of(volume.name).is_online;
  }
}

void Monitor::collect_disks(NodeFacts& facts) {
  std::vector<DiskWatch::Query> queries;
  queries.reserve(facts.bricks.size());
  for (const BrickFacts& brick : facts.bricks) {
    const auto probe = [this, brick] {
      // A brick that is down cannot probe its disk.
      const Result<Json> probed =
          ask_brick(services_, brick, msg::xlator_info, {{"action", "monitor"}, {"what", "disk"}},
                    probe_timeout);
      return probed || (probed.error() != Errno::io && probed.error() != Errno::timedout);
    };
    const VolumeRecord* record = services_.cluster.state().find(brick.volume);
    const Brick* found = record == nullptr ? nullptr : find_brick(record->volume, brick.name);
    queries.push_back({brick.path, probe,
                       found != nullptr && geometry_of(record->volume, *found).is_redundant()});
  }
  const std::vector<std::optional<DiskFacts>> disks = disks_.collect(queries, disk_timeout);
  for (std::size_t i = 0; i < disks.size(); ++i) {
    BrickFacts& brick = facts.bricks[i];
    brick.disk = disks[i];
    const VolumeRecord* record = services_.cluster.state().find(brick.volume);
    if (!brick.disk || record == nullptr) continue;
    const FileSystemFacts& space = brick.disk->space;
    brick.is_out_of_space =
        is_out_of_space(record->volume, space.bytes_total, space.bytes_free, space.bytes_unusable);
    brick.is_out_of_inodes = space.inodes_total > 0 && space.inodes_free == 0;
  }
}

void Monitor::ask_for_traffic(NodeFacts& facts) {
  parallel(facts.bricks, [this](BrickFacts& brick) {
    const Result<Json> answer =
        ask_brick(services_, brick, msg::xlator_info, {{"action", "monitor"}, {"what", "traffic"}},
                  disk_timeout);
    brick.is_responsive = answer || answer.error() != Errno::timedout;
    // A brick of another release may lack the counters, or have them in another form.
    if (Result<Traffic> traffic = value_of_json<Traffic>(answer.value_or(Json()), brick.name))
      brick.traffic = *std::move(traffic);
    if (brick.is_responsive) ask_for_arbiter_links(services_, brick);
    if (brick.is_responsive) ask_for_name_records(services_, brick);
    if (brick.is_responsive) ask_for_refusals(services_, brick);
    if (brick.is_responsive) ask_for_lead(services_, brick);
    return Void{};
  });
}

}  // namespace ashlar::glusterd
