// Collects the state of this node's volumes, bricks and peers for the HTTP endpoints.
#include "glusterd/monitor/monitor.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <mutex>

#include "glusterd/monitor/brick_space.h"
#include "glusterd/state/json_text.h"
#include "protocol/monitoring/traffic_json.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;
using std::chrono::seconds;

constexpr Nanos disk_timeout = seconds(2);
// A hung disk gets no further probe until this time has passed.
constexpr Nanos probe_timeout = std::chrono::hours(1);
constexpr Nanos brick_timeout = seconds(1);
constexpr Nanos listen_retry_interval = seconds(3);

ProfileFacts profile_of(const Json& answer) {
  const Json stats = object_in(answer, "cumulative");
  ProfileFacts profile{.read_bytes = number_in(stats, "total_read"),
                       .written_bytes = number_in(stats, "total_write"),
                       .fops = {}};
  for (const Json& fop : list_in(stats, "fops")) {
    const std::uint64_t calls = number_in(fop, "hits");
    const auto average = fop.find("avg_ns");
    const double average_ns =
        average != fop.end() && average->is_number() ? average->get<double>() : 0;
    profile.fops.push_back({.name = text_in(fop, "name"),
                            .calls = calls,
                            .seconds = average_ns * static_cast<double>(calls) / 1e9});
  }
  return profile;
}

}  // namespace

Monitor::Monitor(Lane& lane, const Settings& settings, Cluster& cluster, Pool& pool, Bricks& bricks,
                 SelfHeal& self_heal, Rebalances& rebalances, ServerQuorum& quorum,
                 const Quotas& quotas, const GeorepSupervisor& georep)
    : lane_(lane),
      settings_(settings),
      cluster_(cluster),
      pool_(pool),
      bricks_(bricks),
      self_heal_(self_heal),
      rebalances_(rebalances),
      quorum_(quorum),
      quotas_(quotas),
      georep_(georep),
      disks_(lane),
      server_(lane, [this](const HttpRequest& request) { return answer(request); }) {}

Result<Void> Monitor::listen() {
  const std::string path = settings_.run_directory + "/monitor.socket";
  TRY_VOID(offload([&]() -> Result<Void> {
    std::error_code error;
    std::filesystem::create_directories(settings_.run_directory, error);
    if (error)
      return fail(static_cast<Errno>(error.value()), "glusterd",
                  "cannot make " + settings_.run_directory);
    ::unlink(path.c_str());  // left by a glusterd that was killed
    return Void{};
  }));
  std::vector<Endpoint> endpoints = {Endpoint::unix_socket(path)};
  if (settings_.monitoring_port != 0)
    for (const std::string& address : settings_.monitoring_addresses)
      endpoints.push_back(Endpoint::tcp(address, settings_.monitoring_port));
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

std::vector<std::string> Monitor::listen_failures() const {
  std::vector<std::string> failures;
  failures.reserve(listen_failures_.size());
  for (const auto& [name, failure] : listen_failures_) failures.push_back(failure);
  return failures;
}

void Monitor::stop_serving() {
  listen_retries_.close();
  server_.stop();
}

void Monitor::close() {
  stop_serving();
  disks_.close();
}

std::string Monitor::metrics() {
  MetricsText more;
  Nursery beside;
  if (more_metrics_) beside.spawn([&] { more_metrics_(more); });
  const std::string of_node = metrics_of(collect());
  beside.join();
  return std::move(more).take() + of_node;
}

HttpReply Monitor::answer(const HttpRequest& request) {
  const std::string_view path = request.path;
  if (path != "/metrics" && path != "/healthz")
    return pages_ ? pages_(request) : HttpReply{.status = 404};
  if (request.is_post()) return method_not_allowed("GET, HEAD");
  if (path == "/metrics")
    return {.type = "text/plain; version=0.0.4; charset=utf-8", .body = metrics()};
  const std::vector<std::string> problems = problems_of(collect());
  if (problems.empty()) return {.body = "ok\n"};
  HttpReply reply{.status = 503, .body = ""};
  for (const std::string& problem : problems) reply.body += problem + "\n";
  return reply;
}

NodeFacts Monitor::collect(Nanos max_age) {
  const Nanos asked_at = lane_.now();
  const std::lock_guard lock(collecting_);
  if (collected_at_ != never && asked_at < collected_at_ + max_age) return latest_;
  NodeFacts facts{.uuid = cluster_.state().node.text(), .has_majority = pool_.has_majority()};
  for (const Pool::Node& node : pool_.others())
    facts.peers.push_back({.name = node.name(), .is_connected = node.is_connected});
  collect_volumes(facts);
  // Each of these may wait for a timeout, so they run in parallel.
  Nursery steps;
  steps.spawn([&] { collect_disks(facts); });
  steps.spawn([&] { ask_for_traffic(facts); });
  steps.spawn([&] { ask_for_profiles(facts); });
  steps.spawn([&] { ask_for_checksums(facts); });
  steps.spawn([&] { ask_for_journals(facts); });
  steps.spawn([&] { ask_for_heals(facts); });
  steps.spawn([&] { facts.qos = collect_qos_facts(cluster_, bricks_, brick_timeout); });
  if (recycle_daemons_ != nullptr)
    steps.spawn([&] { facts.recycle_bins = collect_recycle_facts(*recycle_daemons_); });
  if (s3_gateways_ != nullptr)
    steps.spawn([&] { facts.s3_gateways = collect_s3_facts(cluster_.state(), *s3_gateways_); });
  steps.join();
  for (const auto& [volume, survey] : quotas_.latest()) facts.quotas.push_back(survey);
  facts.snapshots = snapshot_facts(cluster_.state());
  facts.georep_workers = georep_.workers();
  latest_ = std::move(facts);
  collected_at_ = lane_.now();
  return latest_;
}

void Monitor::collect_volumes(NodeFacts& facts) {
  std::vector<Volume> volumes;
  for (const auto& [name, record] : cluster_.state().volumes) volumes.push_back(record.volume);
  for (const Volume& volume : volumes) {
    const std::vector<Brick> here = bricks_.local_bricks(volume);
    const bool is_started = volume.status == VolumeStatus::started;
    VolumeFacts& one = facts.volumes.emplace_back(VolumeFacts{.name = volume.name,
                                                              .type = type_text(volume),
                                                              .is_started = is_started,
                                                              .bricks = volume.bricks.size()});
    if (const std::optional<RebalanceTask> task = rebalances_.find(volume.name))
      one.rebalance = VolumeFacts::Rebalance{.is_running = task->is_running(),
                                             .files = task->total().files,
                                             .bytes = task->total().bytes,
                                             .failures = task->total().failures};
    if (!is_started || here.empty()) continue;
    for (const Brick& brick : here) {
      const BrickProcess* process = bricks_.find(volume.name, brick);
      facts.bricks.push_back({.volume = volume.name,
                              .name = brick_name(brick),
                              .path = brick.path,
                              .is_up = process != nullptr && process->is_online(),
                              .is_held = !quorum_.allows(volume),
                              .restarts = bricks_.restart_facts(volume, brick)});
    }
    if (is_self_heal_compatible(volume))
      one.is_self_heal_up = self_heal_.facts_of(volume.name).is_online;
  }
}

bool Monitor::has_option(const BrickFacts& brick, std::string_view key) const {
  const VolumeRecord* record = cluster_.state().find(brick.volume);
  return record != nullptr && is_enabled(record->volume, key);
}

Result<Json> Monitor::ask_brick(const BrickFacts& brick, msg::BrickOpProc procedure,
                                const Json& question, Nanos wait) {
  const VolumeRecord* record = cluster_.state().find(brick.volume);
  const Brick* found = record == nullptr ? nullptr : find_brick(record->volume, brick.name);
  BrickProcess* process = found == nullptr ? nullptr : bricks_.find(brick.volume, *found);
  if (process == nullptr) return fail(Errno::notconn, "glusterd");
  if (procedure == msg::node_bitrot && is_arbiter(record->volume, *found))
    return fail(Errno::nodata, "glusterd");  // an arbiter has no checksums
  return process->ask(procedure, question, wait);
}

void Monitor::collect_disks(NodeFacts& facts) {
  std::vector<DiskWatch::Query> queries;
  queries.reserve(facts.bricks.size());
  for (const BrickFacts& brick : facts.bricks) {
    const auto probe = [this, brick] {
      // A brick that is down or of an older release cannot probe its disk.
      const Result<Json> probed = ask_brick(
          brick, msg::xlator_info, {{"action", "monitor"}, {"what", "disk"}}, probe_timeout);
      return probed || (probed.error() != Errno::io && probed.error() != Errno::timedout);
    };
    const VolumeRecord* record = cluster_.state().find(brick.volume);
    const Brick* found = record == nullptr ? nullptr : find_brick(record->volume, brick.name);
    queries.push_back({brick.path, probe,
                       found != nullptr && geometry_of(record->volume, *found).is_redundant()});
  }
  const std::vector<std::optional<DiskFacts>> disks = disks_.collect(queries, disk_timeout);
  for (std::size_t i = 0; i < disks.size(); ++i) {
    BrickFacts& brick = facts.bricks[i];
    brick.disk = disks[i];
    const VolumeRecord* record = cluster_.state().find(brick.volume);
    if (!brick.disk || record == nullptr) continue;
    const FileSystemFacts& space = brick.disk->space;
    brick.is_out_of_space =
        is_out_of_space(record->volume, space.bytes_total, space.bytes_free, space.bytes_unusable);
    brick.is_out_of_inodes = space.inodes_total > 0 && space.inodes_free == 0;
  }
}

void Monitor::ask_for_traffic(NodeFacts& facts) {
  parallel(facts.bricks, [this](BrickFacts& brick) {
    const Result<Json> answer = ask_brick(
        brick, msg::xlator_info, {{"action", "monitor"}, {"what", "traffic"}}, disk_timeout);
    brick.is_responsive = answer || answer.error() != Errno::timedout;
    // A brick of another release may lack the counters, or have them in another form.
    if (Result<Traffic> traffic = value_of_json<Traffic>(answer.value_or(Json()), brick.name))
      brick.traffic = *std::move(traffic);
    return Void{};
  });
}

void Monitor::ask_for_heals(NodeFacts& facts) {
  for (const VolumeFacts& volume : facts.volumes)
    if (volume.is_self_heal_up.value_or(false)) facts.heals.push_back({volume.name, {}});
  parallel(facts.heals, [this](HealFacts& heal) {
    heal.sets = local_heal_progress(self_heal_, heal.volume, brick_timeout);
    return Void{};
  });
}

void Monitor::ask_for_journals(NodeFacts& facts) {
  parallel(facts.bricks, [this](BrickFacts& brick) {
    if (!has_option(brick, "changelog.changelog")) return Void{};
    const Result<Json> status =
        ask_brick(brick, msg::brick_status, {{"what", "journal"}}, brick_timeout);
    if (!status) return Void{};
    brick.journal = {.is_failing = number_in(*status, "failing") != 0,
                     .records = number_in(*status, "records"),
                     .gaps = number_in(*status, "gaps"),
                     .bytes = number_in(*status, "bytes"),
                     .bytes_max = number_in(*status, "bytes_max"),
                     .age_s = number_in(*status, "age_s")};
    return Void{};
  });
}

void Monitor::ask_for_checksums(NodeFacts& facts) {
  parallel(facts.bricks, [this](BrickFacts& brick) {
    if (!has_option(brick, "features.bitrot")) return Void{};
    const Result<Json> status =
        ask_brick(brick, msg::node_bitrot, {{"action", "status"}}, brick_timeout);
    if (!status) return Void{};
    brick.checksums = {.is_enabled = number_in(*status, "enabled") != 0,
                       .is_paused = number_in(*status, "paused") != 0,
                       .is_renewing = number_in(*status, "renewing") != 0,
                       .is_overdue = number_in(*status, "overdue") != 0,
                       .damaged_files = number_in(*status, "damaged_files"),
                       .unprotected_files = number_in(*status, "unprotected_files"),
                       .found_blocks = number_in(*status, "found_blocks"),
                       .repaired_blocks = number_in(*status, "repaired_blocks"),
                       .last_scrub_s = number_in(*status, "last_end_s")};
    return Void{};
  });
}

// Bricks count fops only while profiling is on, because counting costs time.
void Monitor::ask_for_profiles(NodeFacts& facts) {
  const auto ask = [this](BrickFacts& brick) {
    if (!has_option(brick, "diagnostics.latency-measurement") ||
        !has_option(brick, "diagnostics.count-fop-hits"))
      return Void{};
    const Result<Json> answer = ask_brick(
        brick, msg::xlator_info, {{"action", "profile"}, {"info", "cumulative"}}, brick_timeout);
    if (answer) brick.profile = profile_of(*answer);
    return Void{};
  };
  parallel(facts.bricks, ask);
}

}  // namespace ashlar::glusterd
