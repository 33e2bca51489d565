// Runs histories of a geo-replication session, one for each seed:  georep_sim FIRST LAST
//
// Applications change the primary while the worker, the receiver and bricks are killed, disks lose
// power, and the link is cut. Then the worker must catch up by itself, and what it reports as synced
// must survive a power loss of the whole secondary. It must also catch up while one brick of a
// redundant site stays down. Half of the histories go on with a fail-back. In the end the secondary
// is promoted at arbitrary moments, and must have whole files.
// With ASHLAR_VERBOSE set, the faults and the logs go to the standard error output.
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "core/log.h"
#include "protocol/georep.h"
#include "tests/lib/places.h"
#include "tests/sim/georep/publisher.h"
#include "tests/sim/georep/simulated_site.h"
#include "tests/sim/georep/tree.h"
#include "tests/sim/streams.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

class GeorepHistory {
 public:
  GeorepHistory(SimLane& lane, Streams& streams, XlatorLoader& loader)
      : lane_(lane), streams_(streams), network_(lane, streams.network) {
    const bool is_sharded = streams.options.one_in(4);
    for (const char* name : {"a", "b"}) {
      const char* kinds[] = {"distribute", "2x3", "replica3", "disperse3", "arbiter"};
      Shape shape = parse_shape(kinds[streams.options.below(5)]).value();
      shape.is_sharded = is_sharded;
      primary_.swap(secondary_);
      secondary_ = std::make_unique<SimulatedSite>(name, shape, lane, network_, loader,
                                                   streams.disks.fork());
    }
  }

  bool can_run() const { return primary_->can_run(); }

  /// Suspends.
  Result<Void> run() {
    primary_->start();
    secondary_->start();
    work(30);
    Result<Void> outcome = replicate();
    if (outcome && streams_.phases.one_in(2)) {
      log_.info("fail-over; both sites change, and the session is reversed");
      work(15);
      primary_.swap(secondary_);
      work(15);
      outcome = replicate();
    }
    if (outcome) outcome = with_session([this] { return check_promotions(); });
    if (!outcome)
      outcome.error().detail.insert(
          0, fmt::format("{} to {}{}: ", primary_->shape().name, secondary_->shape().name,
                         primary_->shape().is_sharded ? ", sharded" : ""));
    primary_->stop();
    secondary_->stop();
    return outcome;
  }

 private:
  /// Runs `body` while the secondary is read-only, and glusterd renews the worker's lease.
  template <class Body>
  Result<Void> with_session(Body body) {
    secondary_->set_read_only(true);
    restart_receiver();
    restart_worker();
    Nursery glusterd;
    glusterd.spawn([this] {
      do {
        status();
        if (lane_.now() - last_change_ < 10min) continue;
        fmt::print(stderr, "{}", primary_->dump_bricks());
        check(false, "the history goes on; the primary's locks are listed above");
      } while (this_fiber::sleep_for(1s) != Wake::canceled);
    });
    Result<Void> outcome = body();
    glusterd.close();
    stop_worker();
    if (receiver_) secondary_->kill(receiver_name_, receiver_);
    secondary_->set_read_only(false);
    return outcome;
  }

  Result<Void> replicate() {
    return with_session([this]() -> Result<Void> {
      Nursery faults;
      for (int fault = 0; fault < 8; ++fault) {
        faults.spawn([this] { strike(streams_.faults); });
        work(15);
        faults.join();
      }
      this_fiber::sleep_for(30s);  // for self-heal
      TRY_VOID(converge());
      TRY_VOID(check_progress_without_a_brick(*secondary_));
      TRY_VOID(check_progress_without_a_brick(*primary_));
      return check_durability();
    });
  }

  Result<Void> check_progress_without_a_brick(SimulatedSite& site) {
    if (!site.shape().has_redundancy()) return Void{};
    const std::size_t brick = streams_.faults.below(site.brick_count());
    log_.info("brick {} of site {} stays down", brick, site.name());
    Nursery fault;
    fault.spawn([&] {
      wait_for_an_arbitrary_moment(false);
      site.kill_brick(brick);
      if (&site == secondary_.get()) restart_receiver();  // it ran on the same node
    });
    work(25);
    fault.join();
    if (streams_.faults.one_in(2)) restart_worker();
    Result<Void> outcome = converge();
    if (!outcome)
      outcome.error().detail.insert(0,
                                    fmt::format("without brick {} of the {}, ", brick,
                                                &site == primary_.get() ? "primary" : "secondary"));
    site.start_brick(brick);
    work(10);
    this_fiber::sleep_for(30s);  // for self-heal
    return outcome;
  }

  Result<Void> check_promotions() {
    Publisher publisher(streams_.workload);
    for (int promotion = 0; promotion <= 4; ++promotion) {
      last_change_ = lane_.now();
      Graph& client = primary_->client();
      stop_worker();
      TRY_VOID(publisher.publish_directory(client));
      TRY_VOID(publisher.edit(client));
      const bool is_slow = streams_.workload.one_in(2);
      Result<Void> published = is_slow ? Void{} : publisher.publish_files(client, false);
      restart_worker();
      Nursery application;
      if (is_slow) application.spawn([&] { published = publisher.publish_files(client, true); });
      if (promotion > 0) wait_for_an_arbitrary_moment(is_slow);
      const Result<Void> checked = promotion > 0 ? check_promotion(publisher) : Void{};
      application.join();
      TRY_VOID(published);
      TRY_VOID(checked);
      TRY_VOID(converge());
    }
    return Void{};
  }

  void wait_for_an_arbitrary_moment(bool may_skip_rounds) {
    RandomStream& random = streams_.faults;
    if (may_skip_rounds) this_fiber::sleep_for(Nanos(random.below(4'000'000'000)));
    for (int i = 0; i < 5000 && status().get_int("entry") == 0 && status().get_int("data") == 0;
         ++i)
      this_fiber::sleep_for(1ms);
    this_fiber::sleep_for(Nanos(random.below(std::uint64_t{1} << (23 + random.below(6)))));
  }

  /// The primary falls silent. Afterwards the secondary accepts it again, as with `accept force`.
  Result<Void> check_promotion(const Publisher& publisher) {
    log_.info("promotion");
    stop_worker();
    Xlator& receiver = *receiver_->find("receiver");
    Call call{.pid = pids::gsyncd};
    Ipc promote{.op = georep::ipc::promote}, salvage{.op = georep::ipc::salvage};
    TRY_VOID(receiver.fop(call, promote));
    TRY(const Ipc::Reply found, receiver.fop(call, salvage));
    secondary_->renew_client();
    Graph& client = secondary_->client();
    Result<Void> outcome = publisher.check(client, found.xdata.get_int(georep::keys::salvaged) > 0);
    if (outcome && found.xdata.get_int(georep::keys::changing) == 0)
      outcome = Publisher::check_edited(client);
    if (!outcome) return fail(Errno::io, {}, "after a promotion, " + describe(outcome.error()));
    ++acceptance_;
    restart_receiver();
    restart_worker();
    return Void{};
  }

  void work(int changes) {
    for (int i = 0; i < changes; ++i) {
      change_tree(primary_->client(), streams_.workload);
      last_change_ = lane_.now();
      if (streams_.workload.one_in(6)) pause(streams_.workload);
    }
  }
  /// From a millisecond to four seconds, short pauses as likely as long ones.
  static void pause(RandomStream& random) {
    this_fiber::sleep_for(Nanos(random.below(std::uint64_t{1} << (26 + random.below(7)))));
  }

  void strike(RandomStream& random) {
    pause(random);
    // Most faults would otherwise meet an idle worker.
    for (int i = 0; i < 200 && status().get_int("entry") == 0 && status().get_int("data") == 0; ++i)
      this_fiber::sleep_for(5ms);
    this_fiber::sleep_for(Nanos(random.below(5'000'000)));
    SimulatedSite& site = random.one_in(2) ? *primary_ : *secondary_;
    const std::size_t brick = random.below(site.brick_count());
    const std::uint64_t kind = random.below(6);
    log_.info("fault {}; site {}, brick {}", kind, site.name(), brick);
    if (kind == 0) return restart_worker();
    if (kind == 1) return restart_receiver();
    if (kind == 2) return network_.cut("receiver");
    if (kind == 3) {
      site.kill_brick(brick);
    } else {
      site.expect_power_loss(brick, random.below(2) * random.below(30));
      pause(random);
      site.cut_power(brick);
    }
    pause(random);
    site.start_brick(brick);
    this_fiber::sleep_for(12s);  // the next brick fails after this one has recovered
  }

  /// Waits until the worker has synced all changes so far, and compares the sites.
  Result<Void> converge() {
    primary_->renew_client();
    // The first look lets the client repair what failed operations have left.
    TRY_VOID(describe_tree(primary_->client()));
    const std::int64_t checkpoint_s = lane_.wall_time().sec;
    for (int waited_s = 0; status().get_int("last_synced") <= checkpoint_s; ++waited_s) {
      if (waited_s == 120)
        return fail(Errno::timedout, {}, "the worker is stuck: " + status_text());
      this_fiber::sleep_for(1s);
    }
    return compare();
  }

  Result<Void> check_durability() {
    for (std::size_t brick = 0; brick < secondary_->brick_count(); ++brick)
      secondary_->expect_power_loss(brick, 0);
    work(20);
    this_fiber::sleep_for(3s);
    TRY_VOID(converge());
    log_.info("the whole secondary loses power");
    primary_->kill(worker_name_, worker_);
    secondary_->kill(receiver_name_, receiver_);
    for (std::size_t brick = 0; brick < secondary_->brick_count(); ++brick)
      secondary_->cut_power(brick);
    for (std::size_t brick = 0; brick < secondary_->brick_count(); ++brick)
      secondary_->start_brick(brick);
    this_fiber::sleep_for(20s);
    Result<Void> same = compare();
    if (!same) same.error().detail.insert(0, "after a power loss of the secondary, ");
    return same;
  }

  Result<Void> compare() {
    secondary_->renew_client();
    TRY(auto wanted, describe_tree(primary_->client()));
    TRY(auto found, describe_tree(secondary_->client()));
    for (const auto& entry : found) wanted.try_emplace(entry.first);
    std::string differences;
    for (const auto& [path, text] : wanted)
      if (found[path] != text)
        differences +=
            fmt::format("\n{}\n  primary:   {}\n  secondary: {}", path, text, found[path]);
    if (differences.empty()) return Void{};
    return fail(Errno::io, {}, "the sites differ: " + status_text() + differences.substr(0, 1000));
  }

  /// It also renews the worker's lease. Does not suspend.
  Dict status() {
    Call call;
    Ipc request{.op = georep::ipc::status};
    return worker_ ? worker_->top().fop(call, request).value_or(Ipc::Reply()).xdata : Dict();
  }
  std::string status_text() {
    const Dict all = status();
    return fmt::format("{} {}; {} names, {} parked; {}", all.get_text("state").value_or(""),
                       all.get_text("fault").value_or(""), all.get_int("entry").value_or(0),
                       all.get_int("parked").value_or(0), all.get_text("errors").value_or(""));
  }
  static std::string id_of(const SimulatedSite& site) {
    return Gfid::reserved(static_cast<std::uint8_t>(site.name()[0])).text();
  }

  void stop_worker() {
    network_.refuse("receiver@" + worker_name_, true);
    network_.cut("receiver@" + worker_name_);
    if (auto old = std::move(worker_)) primary_->kill(worker_name_, old);
  }

  void restart_worker() {
    stop_worker();
    worker_name_ = "worker" + std::to_string(++processes_);
    GraphSpec spec = primary_->cluster_spec(worker_name_);
    spec.push_back({"link",
                    "protocol/client",
                    {{"transport-type", "sim"},
                     {"remote-host", "receiver@" + worker_name_},
                     {"remote-subvolume", "receiver"},
                     {"ashlar.reconnect-wait", "0"}},
                    {}});
    spec.push_back({"worker",
                    "features/georep",
                    {{"primary-id", id_of(*primary_)},
                     {"sharded", primary_->shape().is_sharded ? "on" : "off"}},
                    {"vol-dht", "link"}});
    worker_ = primary_->start_graph(spec);
  }

  void restart_receiver() {
    if (receiver_) secondary_->kill(receiver_name_, receiver_);
    receiver_name_ = "receiver" + std::to_string(++processes_);
    GraphSpec spec = secondary_->cluster_spec(receiver_name_);
    spec.push_back({"utime", "features/utime", {}, {"vol-dht"}});
    spec.push_back({"receiver",
                    "features/georep-receiver",
                    {{"volume-id", id_of(*secondary_)},
                     {"acceptance", std::to_string(acceptance_)},
                     {"force", "on"},
                     {"sharded", secondary_->shape().is_sharded ? "on" : "off"}},
                    {"utime"}});
    for (std::size_t brick = 0; brick < secondary_->brick_count(); ++brick)
      spec.back().children.push_back(Volume::child(brick));
    spec.push_back({"server",
                    "protocol/server",
                    {{"transport-type", "sim"},
                     {"transport.sim.name", "receiver"},
                     {"auth.addr.receiver.allow", "*"}},
                    {"receiver"}});
    receiver_ = secondary_->start_graph(spec);
  }

  SimLane& lane_;
  Streams& streams_;
  SimNetwork network_;
  const Log log_{"history"};
  std::unique_ptr<SimulatedSite> primary_, secondary_;
  std::unique_ptr<Graph> worker_, receiver_;
  std::string worker_name_, receiver_name_;
  std::size_t processes_ = 0, acceptance_ = 1;
  Nanos last_change_{};
};

}  // namespace
}  // namespace ashlar::sim

int main(int count, char** words) {  // NOLINT(bugprone-exception-escape): it ends the test
  using namespace ashlar;
  constexpr int skipped = 77;  // as Meson understands it
  if (count != 3) {
    fmt::print(stderr, "usage: georep_sim FIRST-SEED LAST-SEED\n");
    return 2;
  }
  ::umask(0);
  log_sink::set_level(std::getenv("ASHLAR_VERBOSE") != nullptr ? LogLevel::debug : LogLevel::none);
  XlatorLoader loader(places::built_xlators());
  int runs = 0, failures = 0;
  for (std::uint64_t seed = std::stoull(words[1]); seed <= std::stoull(words[2]); ++seed, ++runs) {
    sim::Streams streams(seed);
    SimLane lane(streams.product, streams.scheduler);
    sim::GeorepHistory history(lane, streams, loader);
    if (!history.can_run()) return skipped;
    lane.spawn([&] {
      const Result<Void> outcome = history.run();
      if (!outcome) fmt::print("seed {}: {}\n", seed, outcome.error().detail);
      failures += outcome ? 0 : 1;
      std::fflush(stdout);
    });
    lane.run();
  }
  fmt::print("{} histories, {} failed\n", runs, failures);
  return failures == 0 && runs > 0 ? 0 : 1;
}
