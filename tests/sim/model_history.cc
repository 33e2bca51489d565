// A history whose faults stay within what the volume tolerates, so that a model can judge it.
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "core/runtime/reached.h"
#include "tests/sim/busy_names.h"
#include "tests/sim/check.h"
#include "tests/sim/copies.h"
#include "tests/sim/delays.h"
#include "tests/sim/deleted_files.h"
#include "tests/sim/faults.h"
#include "tests/sim/history.h"
#include "tests/sim/idle_writer.h"
#include "tests/sim/lister.h"
#include "tests/sim/lock_users.h"
#include "tests/sim/old_files.h"
#include "tests/sim/operator.h"
#include "tests/sim/partitions.h"
#include "tests/sim/quota_audit.h"
#include "tests/sim/racers.h"
#include "tests/sim/shared_file.h"
#include "tests/sim/volume_checker.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

/// Bursts of each worker in a phase.
constexpr int bursts = 5, few_bursts = 2;

class ModelHistory {
 public:
  explicit ModelHistory(Cluster& cluster)
      : cluster_(cluster),
        shape_(cluster.shape()),
        trace_(cluster.trace()),
        domains_(trace_, shape_.has_races ? 1 : 3, shape_.has_races),
        racers_(cluster),
        lister_(cluster),
        idle_writer_(cluster) {
    for (std::size_t i = 0; i < (shape_.has_races ? 3U : 4U); ++i)
      workers_.emplace_back(cluster_, i % Cluster::clients, i + 1, domains_);
  }

  void run() {
    if (shape_.has_races) racers_.prepare();
    if (shape_.grows) lister_.prepare();
    if (shape_.has_slow_member || shape_.has_crowds || shape_.has_read_only_sessions)
      use_busy_names(cluster_);
    if (shape_.has_shared_file) write_to_shared_file(cluster_);
    if (shape_.has_delays) work_with_delays();
    if (shape_.has_disk_faults() && shape_.has_redundancy() && !shape_.grows && draw(4) == 0)
      old_files_ = lose_changes_of_old_files(cluster_);
    old_files_.merge(perhaps_lock_through_failures(cluster_));
    if (shape_.has_deleted_files) keep_deleted_files_open(cluster_);
    Nursery recounts;
    if (shape_.has_quota) recounts.spawn([this] { recount_at_random(cluster_); });
    if (draw(3) == 0) in_calm([this] { work(few_bursts); });
    if (shape_.has_delegations() && !shape_.has_disk_faults() && draw(6) == 0) outlast_leases();
    const bool may_work_apart =
        (shape_.has_delegations() && shape_.replica > 2) || shape_.has_vote();
    if (may_work_apart && !shape_.has_disk_faults() && draw(3) == 0) work_apart();
    if (shape_.has_vote() && !shape_.has_disk_faults() && draw(3) == 0) boot_in_any_order();
    if (shape_.has_delegations() && shape_.has_disk_faults() && shape_.replica > 2 && draw(2) == 0)
      work_unverified();
    if (shape_.has_wrong_addresses) exchange_addresses();
    VolumeChecker checker(cluster_);
    if (shape_.has_check) {
      if (!cluster_.may_be_behind) checker.check_in_calm([this] { work(few_bursts); });
      checker.plant();
      checker.begin();
    }
    suffer();
    recounts.close();
    checker.end();
    if (shape_.has_bad_disks && draw(2) == 0) renew_a_disk();
    if (shape_.has_lead() && !shape_.has_disk_faults() && !shape_.grows) {
      Partitions(cluster_).run([this] { work(1); });
      if (draw(4) == 0) return_after_isolation();
    }
    if (!shape_.grows) perhaps_stay_degraded();
    close_files();
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
    if (!shape_.grows) end_interrupted_overflows();
    if (shape_.has_check) checker.check_at_end([this] { settle(cluster_); }, [this] { look(); });
    const std::set<std::string> seen = look();
    // No client has read the files in the recycle bin.
    await_checkpoints_of_damaged_disks(cluster_);
    // Clients release their eager locks, and remove the shards of deleted files. A brick keeps such
    // a file for ten minutes, and so does another on which heal restores it at the end of that time.
    for (Nanos pause = 3s; pause < 800s; pause *= 2) {
      this_fiber::sleep_for(pause);
      if (is_quiet(cluster_) && !is_heal_due(cluster_)) break;
    }
    // The shards of a file that was open are removed late, and the daemon tidies the index after it.
    if (is_heal_due(cluster_) && !settle(cluster_)) trace_.wrong("recovery does not finish");
    check_bricks(cluster_, seen);
    if (shape_.has_quota) check_ledgers(cluster_);
  }

 private:
  std::uint64_t draw(std::uint64_t bound) { return cluster_.streams().phases.below(bound); }

  /// The phases with faults.
  void suffer() {
    if (shape_.has_disk_faults()) perhaps_let_changes_age(cluster_);
    if (shape_.has_disk_faults() && shape_.grows) {
      change([&] { fail_redundant_disks(bursts); });
    } else if (shape_.has_disk_faults()) {
      fail_redundant_disks(few_bursts + 1);
      // Other disks may fail only after these have recovered.
      await_checkpoints_of_damaged_disks(cluster_);
      if (!settle(cluster_)) return;
      perhaps_let_changes_age(cluster_);
      fail_redundant_disks(few_bursts + 1);
    } else if (shape_.grows) {
      change([&] { disturb(bursts, {}); });
    } else if (shape_.spares_any_brick() && draw(3) == 0) {
      take_turns();
    } else {
      disturb(bursts, {});
      disturb(few_bursts, {});
    }
  }

  /// Nothing fails meanwhile, so applications must hear of no failure.
  void in_calm(const std::function<void()>& meanwhile, bool has_lag = false) {
    trace_.add(Trace::fault, "* all is calm");
    cluster_.is_calm = true;
    cluster_.are_recalls_prompt = !has_lag;
    meanwhile();
    if (shape_.has_write_delegations) this_fiber::sleep_for(2s);  // for the logged changes
    // A client leaves a brick that lags, and heal then removes what that brick has missed.
    has_lagged_ |= cluster_.may_be_behind || has_lag;
    if (cluster_.fault_phases == 0 && !has_lagged_) check_no_salvage(cluster_);
    cluster_.is_calm = cluster_.are_recalls_prompt = false;
  }

  /// This precedes all faults, so that none of the model's tolerances applies.
  void work_with_delays() {
    cluster_.may_be_behind = cluster_.is_delayed = true;
    in_calm([this] { Delays(cluster_).run([this] { work(1); }); }, true);
    cluster_.is_delayed = false;
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// All bricks restart while a client that has delegations is cut off.
  void outlast_leases() {
    this_fiber::sleep_for(1min);
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    const std::vector<std::size_t> bricks = cluster_.volume().bricks();
    const Using holder(cluster_.client(0)), other(cluster_.client(1));
    Session looking(cluster_, *holder, 100, true), changing(cluster_, *other, 101, true);
    if (!looking.list(looking.root())) trace_.wrong("the root cannot be listed");
    trace_.add(Trace::fault, "* client 0 is cut off silently, and all bricks restart");
    for (const std::size_t brick : bricks) cluster_.part(Cluster::link(*holder, brick), true);
    for (const std::size_t brick : bricks) cluster_.kill_brick(brick);
    for (const std::size_t brick : bricks) cluster_.start_brick(brick);
    this_fiber::sleep_for(2s);
    // Only the bricks' audits judge this change.
    std::ignore = changing.send(Setattr{.loc = Loc::of(changing.root())});
    for (const std::size_t brick : bricks) cluster_.reunite(Cluster::link(*holder, brick));
    this_fiber::sleep_for(5s);
  }

  /// Each client misses another brick of each group, so that they have as few bricks in common as
  /// their quorums allow. Only those bricks can recall one client's delegations for the other.
  void work_apart() {
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    const std::size_t first = draw(shape_.replica);
    const std::size_t spare = shape_.has_classes ? 1 : std::max<std::size_t>(shape_.redundancy, 1);
    std::vector<std::string> links;
    for (const std::size_t group : cluster_.volume().groups())
      for (std::size_t i = 0; i < spare * Cluster::clients; ++i)
        links.push_back(Cluster::link(*cluster_.client(i / spare),
                                      group * shape_.replica + (first + i) % shape_.replica));
    trace_.add(Trace::fault, "* these links are down: {}", fmt::join(links, ", "));
    for (const std::string& link : links) cluster_.part(link, false);
    cluster_.are_clients_apart = true;
    work(bursts);
    cluster_.are_clients_apart = false;
    trace_.add(Trace::fault, "* the links are up again");
    for (const std::string& link : links) cluster_.reunite(link);
    // The daemon has lost no connection, so it would heal only after its timeout.
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.network.cut(Cluster::link(*cluster_.daemon(), brick));
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// The two servers are shut down one after the other, with changes in between. If the one that
  /// has those boots first, it must serve at once. The other one must not serve old data.
  void boot_in_any_order() {
    if (!settle(cluster_)) return;
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    const std::size_t outdated = draw(2), first = draw(2);
    const auto on_server = [this](std::size_t server, void (Cluster::*action)(std::size_t)) {
      for (const std::size_t group : cluster_.volume().groups())
        (cluster_.*action)(group * 2 + server);
    };
    trace_.add(Trace::fault, "* server {} is shut down", outdated);
    on_server(outdated, &Cluster::stop_brick);
    work(few_bursts);
    close_files();
    trace_.add(Trace::fault, "* the other server is shut down, and server {} boots", first);
    on_server(1 - outdated, &Cluster::stop_brick);
    on_server(first, &Cluster::start_brick);
    this_fiber::sleep_for(10s);
    if (first == outdated) {
      reached("the outdated server boots first");
      work(few_bursts);
    } else {
      reached("the current server boots first");
      in_calm([this] { work(few_bursts); });
    }
    trace_.add(Trace::fault, "* server {} boots", 1 - first);
    on_server(1 - first, &Cluster::start_brick);
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// Two servers get each other's address, or one client resolves their names the wrong way round.
  void exchange_addresses() {
    work(few_bursts);
    if (!settle(cluster_)) return;
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    const std::vector<std::size_t> bricks = cluster_.volume().bricks();
    const std::size_t first = draw(bricks.size());
    const std::array pair = {bricks[first],
                             bricks[(first + 1 + draw(bricks.size() - 1)) % bricks.size()]};
    const std::string whom = draw(2) == 0 ? "@" + cluster_.client(0)->name : "";
    const auto lead_to = [&](std::size_t meant, const std::string& host) {
      cluster_.network.misdirect(Cluster::host(meant) + whom, host);
      cluster_.network.cut(Cluster::host(meant) + whom);
    };
    trace_.add(Trace::fault, "* servers {} have each other's address{}", fmt::join(pair, " and "),
               whom);
    lead_to(pair[0], Cluster::host(pair[1]));
    lead_to(pair[1], Cluster::host(pair[0]));
    this_fiber::sleep_for(5s);
    work(few_bursts);
    trace_.add(Trace::fault, "* the addresses are right again");
    for (const std::size_t brick : pair) lead_to(brick, "");
    this_fiber::sleep_for(5s);
    // The daemon may have lost no connection, and would then heal only after its timeout.
    for (const std::size_t brick : bricks)
      cluster_.network.cut(Cluster::link(*cluster_.daemon(), brick));
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// One server runs without its link while the clients use the other. That one then dies, and the
  /// link returns. Only the witness knows that the first server is outdated.
  void return_after_isolation() {
    if (!settle(cluster_)) return;
    close_files();
    if (!settle(cluster_)) return;  // a flush that fails on one brick gives the other the lead
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    const std::size_t isolated = draw(2), leader = 1 - isolated;
    std::vector<std::string> links = Witnesses::links_of(isolated);
    links.append_range(std::array{Cluster::host(isolated), Cluster::link_to_partner(isolated)});
    trace_.add(Trace::fault, "* server {} loses its link", isolated);
    for (const std::string& link : links) cluster_.part(link, true);
    this_fiber::sleep_for(1min);
    for (std::size_t number = 0; number < Cluster::clients; ++number) {
      const Using client(cluster_.client(number));
      Session session(cluster_, *client, 100 + number, true);
      if (!session.send(Setattr{.loc = Loc::of(session.root())}))
        trace_.wrong("a client cannot use the server that it reaches");
    }
    work(few_bursts);
    close_files();
    trace_.add(Trace::fault, "* server {} dies, and the link returns", leader);
    cluster_.kill_brick(leader);
    for (const std::string& link : links) cluster_.reunite(link);
    this_fiber::sleep_for(10s);
    work(few_bursts);
    trace_.add(Trace::fault, "* server {} boots", leader);
    cluster_.start_brick(leader);
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// One brick of each group loses power, and stays unverified because the daemon cannot reach it.
  void work_unverified() {
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    const std::size_t member = draw(shape_.replica);
    std::vector<std::size_t> bricks;
    for (const std::size_t group : cluster_.volume().groups())
      bricks.push_back(group * shape_.replica + member);
    for (const std::size_t brick : bricks) cluster_.file_system(brick).expect_power_loss(0);
    work(1);
    trace_.add(Trace::fault, "* bricks {} lose power and stay unverified", fmt::join(bricks, ", "));
    for (const std::size_t brick : bricks) {
      cluster_.part(Cluster::link(*cluster_.daemon(), brick), false);
      cluster_.cut_power(brick);
      cluster_.start_brick(brick);
    }
    this_fiber::sleep_for(5s);  // the clients connect again
    cluster_.keeps_brick_unverified = cluster_.is_unverified(bricks.front());
    work(few_bursts + 1);
    cluster_.keeps_brick_unverified = false;
    trace_.add(Trace::fault, "* the daemon reaches all bricks again");
    for (const std::size_t brick : bricks)
      cluster_.reunite(Cluster::link(*cluster_.daemon(), brick));
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// In each group, as many disks fail as the group can spare, while applications work.
  void fail_redundant_disks(int bursts_of_each) {
    FailingDisks disks{.pattern = std::vector<bool>(shape_.replica), .lose_power = draw(2) == 0};
    for (std::size_t i = 0; i < std::max<std::size_t>(shape_.redundancy, 1); ++i)
      disks.pattern[draw(shape_.replica)] = true;
    cluster_.must_serve_reads = !disks.lose_power && !shape_.has_network_faults;
    cluster_.may_refuse_writes = !shape_.spares_any_brick() && disks.includes(0);
    Faults faults(cluster_, std::move(disks));
    faults.begin(2 + draw(3), fault_spacing);
    work(bursts_of_each);
    faults.end();
    cluster_.must_serve_reads = false;
  }

  std::vector<std::size_t> kill_one_of_each_group() {
    std::vector<std::size_t> away;
    const std::size_t member = draw(shape_.replica);
    for (const std::size_t group : cluster_.volume().groups())
      away.push_back(group * shape_.replica + member);
    trace_.add(Trace::fault, "* brick {} of each group goes for long", member);
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    for (const std::size_t brick : away) cluster_.kill_brick(brick);
    return away;
  }
  void bring_back(const std::vector<std::size_t>& away) {
    trace_.add(Trace::fault, "* bricks {} are back", fmt::join(away, ", "));
    for (const std::size_t brick : away) cluster_.start_brick(brick);
  }

  /// One brick of each group after the other stays away, long enough for heal to work on those that
  /// are there. The next one may go before anything is healed on the one that comes back.
  void take_turns() {
    for (std::uint64_t turns = 2 + draw(2); turns > 0; --turns) {
      const std::vector<std::size_t> away = kill_one_of_each_group();
      const bool aims_at_heal = draw(2) == 0 && shape_.replica > 2;
      disturb(few_bursts, away, aims_at_heal);
      this_fiber::sleep_for(std::chrono::seconds(draw(30)));
      bring_back(away);
      if (aims_at_heal) Faults(cluster_).interrupt_heal(away);
      this_fiber::sleep_for(std::chrono::seconds(draw(2) * draw(10)));
    }
  }

  /// Availability: with one brick of each group down for good, every operation must succeed.
  void perhaps_stay_degraded() {
    if (!shape_.spares_any_brick() || draw(2) > 0) return;
    close_files();
    if (!settle(cluster_)) return;
    if (draw(2) == 0) return draw(4) == 0 ? stall_together() : lag_for_long();
    const std::vector<std::size_t> away = kill_one_of_each_group();
    this_fiber::sleep_for(5s);
    reached("applications work while a brick stays down");
    in_calm([this] { work(few_bursts); });
    bring_back(away);
  }

  /// Runs `fault` at a random point of the work. Every operation must succeed.
  void work_through(const std::function<void()>& fault) {
    this_fiber::sleep_for(5min);  // clients return to the bricks that they have left
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    Nursery nursery;
    nursery.spawn([&, delay = Nanos(draw(1ULL << (22 + draw(8))))] {
      this_fiber::sleep_for(delay);
      fault();
    });
    in_calm([this] { work(few_bursts); }, true);
    nursery.join();
  }

  /// The brick stalls. Its partner reaches neither it nor a witness, and so refuses the lead.
  void refuse_the_lead(std::size_t stalled) {
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    cluster_.lock_model.expect_losses();
    trace_.add(Trace::fault, "* brick {} stalls while its partner can get no vote", stalled);
    std::vector<std::string> links = Witnesses::links_of(1 - stalled);
    links.append_range(std::array{Cluster::link_to_partner(0), Cluster::link_to_partner(1)});
    links.append_range(Witnesses::links_of(stalled));
    for (const std::string& link : links) cluster_.part(link, true);
    cluster_.begin_lag(stalled, Cluster::Lag::frozen);
    Nursery nursery;
    nursery.spawn([&] {
      this_fiber::sleep_for(15s);
      cluster_.end_lag(stalled, Cluster::Lag::frozen);
      this_fiber::sleep_for(1min);
      for (const std::string& link : links) cluster_.reunite(link);
    });
    for (std::size_t number = 0; number < Cluster::clients; ++number)
      nursery.spawn([this, number] {
        const Using client(cluster_.client(number));
        Session session(cluster_, *client, 100 + number, true);
        if (!session.send(Setattr{.loc = Loc::of(session.root())}))
          trace_.wrong("a client does not wait for a stalled brick that it needs");
      });
    nursery.join();
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

  /// One brick of each group falls silent or stalls, and no call may take more than 8 seconds.
  void lag_for_long() {
    const auto kind = static_cast<Cluster::Lag>(draw(Cluster::kinds_of_lag));
    std::vector<std::size_t> lagging;
    const std::size_t member = draw(shape_.replica);
    for (const std::size_t group : cluster_.volume().groups())
      lagging.push_back(group * shape_.replica + member);
    if (shape_.has_lead() && lagging.size() == 1 && draw(2) == 0) refuse_the_lead(member);
    reached("applications work while a brick lags");
    cluster_.call_time_max = 8s;
    work_through([&] {
      for (const std::size_t brick : lagging) cluster_.begin_lag(brick, kind);
    });
    cluster_.call_time_max = never;
    for (const std::size_t brick : lagging) cluster_.end_lag(brick, kind);
  }

  /// The other bricks have no quorum, so the clients must wait.
  void stall_together() {
    std::vector<std::size_t> stalled = cluster_.volume().bricks();
    if (draw(2) == 0)
      stalled.erase(stalled.begin() + static_cast<std::ptrdiff_t>(draw(stalled.size())));
    reached("applications work while a quorum stalls");
    work_through([&] {
      for (const std::size_t brick : stalled) cluster_.begin_lag(brick, Cluster::Lag::frozen);
      this_fiber::sleep_for(9s);
      for (const std::size_t brick : stalled) cluster_.end_lag(brick, Cluster::Lag::frozen);
    });
  }

  /// The volume grows and shrinks, and files move, while `meanwhile` runs.
  void change(const std::function<void()>& meanwhile) {
    Operator keeper(cluster_, domains_);
    Nursery nursery;
    nursery.spawn([&] { keeper.work(); });
    meanwhile();
    keeper.end();
    nursery.join();
    if (draw(2) == 0 && settle(cluster_)) in_calm([&] { change_in_calm(keeper); });
    perhaps_stay_degraded();
    close_files();  // a file with a lock does not migrate
    keeper.finish();
    if (is_heal_due(cluster_)) {
      // Heal brings back a linkto file whose removal was cut short, and the next rebalance removes it.
      settle(cluster_);
      keeper.finish();
    }
  }
  /// Descriptors stay open while their files migrate, perhaps away and back.
  void change_in_calm(Operator& keeper) {
    for (int round = 0; round < 2; ++round) {
      Nursery nursery;
      bool is_over = false;
      nursery.spawn([&] {
        keeper.act();
        is_over = true;
      });
      nursery.spawn([&] { lister_.run(is_over); });
      work(1);
      nursery.join();
    }
    if (cluster_.volume().groups().size() > 1 && (shape_.is_dispersed() || draw(3) == 0))
      idle_writer_.run(keeper);
  }

  /// A client that is interrupted while it migrates a file off a full disk can leave two complete
  /// ends. As after any interrupted migration, the next rebalance must remove one of them.
  void end_interrupted_overflows() {
    if (!shape_.has_bad_disks || cluster_.volume().groups().size() < 2) return;
    bool is_due = false;
    for (const std::size_t brick : cluster_.volume().bricks())
      for (const auto& [path, copy] : copies_on(cluster_.path(brick)))
        is_due |= copy.is_complete_target;
    if (!is_due) return;
    reached("a rebalance ends an interrupted migration off a full disk");
    Operator(cluster_, domains_).finish();
    settle(cluster_);
  }

  /// One brick is lost with all it had, and applications go on.
  void renew_a_disk() {
    if (!settle(cluster_)) return;
    const std::size_t brick = draw(shape_.replica);
    trace_.add(Trace::fault, "* brick {} gets a new disk", brick);
    if (!cluster_.renew_brick(brick)) trace_.wrong("brick {} cannot be made new", brick);
    disturb(few_bursts, {});
  }

  /// `away`: bricks that are neither there nor to return yet.
  void disturb(int bursts_of_each, const std::vector<std::size_t>& away,
               bool splits_renames = false) {
    Faults faults(cluster_);
    if (splits_renames)
      faults.split_renames((away.front() + 1 + draw(shape_.replica - 1)) % shape_.replica);
    for (const std::size_t brick : away) faults.leave_alone(brick);
    faults.begin(1 + draw(4), fault_spacing);
    work(bursts_of_each);
    faults.end();
  }

  void work(int bursts_of_each) {
    Nursery nursery;
    for (Worker& worker : workers_)
      nursery.spawn([&worker, bursts_of_each] { worker.run(bursts_of_each); });
    if (shape_.has_races) racers_.run(2 * bursts_of_each);
    nursery.join();
  }
  void close_files() {
    for (Worker& worker : workers_) worker.finish();
  }

  /// What each client sees must be possible, and the same.
  std::set<std::string> look() {
    std::set<std::string> seen = lister_.paths();
    seen.insert(old_files_.begin(), old_files_.end());
    seen.insert(idle_writer_.paths().begin(), idle_writer_.paths().end());
    for (std::size_t i = 0; i < Cluster::clients; ++i) {
      if (shape_.has_races) racers_.verify(i, seen);
      const Using process(cluster_.client(i));
      Session session(cluster_, *process, 100 + i, true);
      for (Domain& domain : domains_.all()) {
        const Result<State> found = session.look_at_all(domain.name);
        if (!found) {
          trace_.wrong("in the end {} cannot look at {}: {}", process->name, domain.name,
                       describe(found.error()));
          continue;
        }
        domain.settled(*found, process->name);
        for (const auto& [path, gfid] : found->names) seen.insert(path);
      }
    }
    return seen;
  }

  Cluster& cluster_;
  const Shape& shape_;
  Trace& trace_;
  Domains domains_;
  std::deque<Worker> workers_;
  Racers racers_;
  Lister lister_;
  IdleWriter idle_writer_;
  std::set<std::string> old_files_;
  bool has_lagged_ = false;
};

}  // namespace

void test_against_model(Cluster& cluster) { ModelHistory(cluster).run(); }

}  // namespace ashlar::sim
