// A history in which whole servers fail, stay away and return, often before the volume has
// recovered from the previous event. See docs/internals/simulator.md.
#include <fmt/ranges.h>

#include "core/runtime/reached.h"
#include "tests/sim/check.h"
#include "tests/sim/history.h"
#include "tests/sim/outages/rack.h"
#include "tests/sim/outages/tree_user.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

class OutageHistory {
 public:
  explicit OutageHistory(Cluster& cluster)
      : cluster_(cluster), shape_(cluster.shape()), rack_(cluster), user_(cluster, tree_) {}

  void run() {
    RandomStream& plan = cluster_.streams().phases;
    user_.prepare();
    cluster_.fault_phases = 1;
    const std::uint64_t events = 2 + plan.below(3);
    for (std::uint64_t event = 1; event <= events && !has_failed(); ++event) {
      random_ = plan.fork();
      if (!cluster_.selection().admits(fmt::format("fault{}.1", event))) continue;
      mix_ = draw_mix();
      (this->*draw_event())();
      follow_event();
    }
    // After a failure, this shows whether the damage is permanent.
    if (!is_healed_) heal();
    if (!has_failed()) check_copies(cluster_);
  }

 private:
  using Servers = Rack::Servers;
  using Mix = TreeUser::Mix;
  using Event = void (OutageHistory::*)();

  /// Clients connect to a brick that has returned, and the leases of dead clients end.
  static constexpr Nanos reconnect_time = 6s;
  /// A self-heal daemon has the bricks raise their counts within this time after a change.
  static constexpr Nanos revert_notice_time = 41s;

  bool has_failed() const { return !cluster_.trace().problems().empty(); }
  std::size_t redundancy() const { return shape_.is_dispersed() ? shape_.redundancy : 1; }

  // --- Drawing ---

  Event draw_event() {
    std::vector<Event> events(2, &OutageHistory::lose_power);
    if (shape_.has_wrong_clocks) events.push_back(&OutageHistory::reboot_rack);
    if (shape_.has_killed_bricks) events.push_back(&OutageHistory::kill_bricks);
    if (shape_.has_small_appends) events.insert(events.end(), 2, &OutageHistory::lose_appends);
    if (shape_.has_small_appends) events.push_back(&OutageHistory::interrupt_appends);
    if (shape_.has_small_appends) events.push_back(&OutageHistory::interrupt_reading_writer);
    // A brick that is not healed counts as failed, so the other events need a healthy volume.
    if (is_healed_) {
      if (shape_.has_absences) events.insert(events.end(), 2, &OutageHistory::lose_servers);
      if (shape_.has_shared_hosts) events.insert(events.end(), 2, &OutageHistory::lose_host);
      if (shape_.has_shared_hosts && shape_.is_dispersed())
        events.push_back(&OutageHistory::alternate_servers);
      if (shape_.has_reverts) events.insert(events.end(), 2, &OutageHistory::revert_servers);
      if (shape_.has_full_disks) events.push_back(&OutageHistory::run_on_full_disks);
      if (shape_.has_full_disks) events.push_back(&OutageHistory::fail_checkpoints);
      if (shape_.has_full_disks && shape_.is_dispersed())
        events.push_back(&OutageHistory::sync_on_full_disk);
      if (shape_.has_split_names) add_events_for_names(events);
      if (shape_.has_batteries) events.insert(events.end(), 3, &OutageHistory::drain_batteries);
      if (shape_.has_emptied_bricks) events.insert(events.end(), 2, &OutageHistory::empty_bricks);
    }
    return events[random_.below(events.size())];
  }
  void add_events_for_names(std::vector<Event>& events) const {
    events.insert(events.end(), 2, &OutageHistory::split_rename);
    if (!shape_.is_dispersed()) events.push_back(&OutageHistory::spare_stale_server);
    if (!shape_.has_absences) return;
    events.push_back(&OutageHistory::return_stale_servers);
    if (!shape_.is_dispersed()) events.push_back(&OutageHistory::interrupt_heal_of_rename);
    if (shape_.is_dispersed() && shape_.has_full_disks)
      events.push_back(&OutageHistory::recover_on_full_disks);
  }
  Mix draw_mix() {
    if (shape_.has_split_names && random_.one_in(2))
      return random_.one_in(3) ? Mix::moves : Mix::reuse;
    return static_cast<Mix>(random_.below(TreeUser::mixes));
  }
  /// Short times are as likely as long ones. The longest is 2 to the power of `bits` milliseconds.
  Nanos draw_time(std::uint64_t bits) {
    return Nanos(random_.below(std::uint64_t{1'000'000} << random_.below(bits + 1)));
  }
  Servers draw_servers(std::size_t count) {
    Servers servers = rack_.running();
    while (servers.size() > count) servers.erase(random_.below(shape_.replica));
    return servers;
  }
  Servers any_servers() { return draw_servers(1 + random_.below(shape_.replica - 1)); }
  Servers spare_servers() { return draw_servers(random_.one_in(3) ? 1 : redundancy()); }
  Servers servers_to_leave_off() {
    return is_healed_ && shape_.has_absences && random_.one_in(2) ? spare_servers() : Servers();
  }

  // --- The application ---

  void work(std::uint64_t sync_percent, const std::function<void()>& after_each = {}) {
    if (random_.one_in(3)) mix_ = draw_mix();
    for (std::uint64_t left = 1 + random_.below(4); left > 0; --left) {
      user_.act(mix_, random_.below(100) < sync_percent);
      if (random_.one_in(3)) this_fiber::sleep_for(draw_time(12));
      if (after_each) after_each();
    }
  }

  /// Leaves changes that are synced, covered by a checkpoint, or neither.
  void work_for_a_while() {
    const bool has_checkpoint = random_.one_in(2);
    if (has_checkpoint && random_.one_in(2)) {
      reached("changes closely precede a checkpoint");
      await_checkpoints();
      this_fiber::sleep_for(40s + 1s * random_.below(18));
    }
    work(random_.one_in(2) ? 0 : 70);
    if (!has_checkpoint) return;
    await_checkpoints();
    if (random_.one_in(4)) this_fiber::sleep_for(aging_time);
  }

  void await_checkpoints() {
    rack_.await_checkpoints();
    reached("a checkpoint covers files that were never synced");
    tree_.make_durable("a checkpoint had covered");
  }

  /// Calls `fault` when a change has reached only some servers, or else after the work. The fault
  /// must kill the application's client.
  void interrupt_work(const std::function<void()>& fault) {
    const std::shared_ptr<Process> client = cluster_.client(user_.client);
    const Servers reached_servers = any_servers();
    const bool aims_at_write = random_.one_in(2);
    if (aims_at_write) mix_ = Mix::data;
    const std::uint64_t passed = random_.below(aims_at_write ? 2 : 6);
    const Nanos delay = draw_time(4);
    std::map<std::size_t, std::uint64_t> requests;
    bool is_due = false;
    Condition changed;
    cluster_.before_change = [&](Process& process, std::size_t brick, std::string_view fop) {
      if (&process != client.get() || (aims_at_write && fop != Write::name) ||
          ++requests[brick] <= passed || reached_servers.contains(brick % shape_.replica))
        return;
      reached("servers fail when a change has reached only some of them");
      is_due = true;
      changed.notify_all();
      const Shield shield;
      while (!process.is_killed) this_fiber::sleep_for(1ms);
    };
    Nursery application;
    application.spawn([&] {
      work(30);
      is_due = true;
      changed.notify_all();
    });
    changed.wait_until([&] { return is_due; });
    this_fiber::sleep_for(delay);
    cluster_.before_change = {};
    fault();
    client->end();
    application.join();
  }

  // --- Events ---

  void note_event(std::string_view event) {
    if (std::exchange(is_healed_, false)) events_.clear();
    events_.push_back(event);
    describe_occasion();
  }
  void describe_occasion() {
    user_.occasion = fmt::format("after {}; ", fmt::join(events_, ", "));
    user_.occasion += is_healed_      ? "healed"
                      : away_.empty() ? "before heal"
                                      : fmt::format("without servers {}", fmt::join(away_, ", "));
  }

  void lose_power() {
    work_for_a_while();
    const Servers servers = rack_.running(), left_off = servers_to_leave_off();
    rack_.commit_journals(servers);
    if (random_.one_in(3)) {
      interrupt_work([&] { cut_all_power(); });
    } else {
      work(10, [&] {
        if (cluster_.volume().bricks().size() > shape_.replica && random_.one_in(2)) {
          reached("sets commit their journals at different times");
          return rack_.commit_journals_of_a_set();
        }
        if (random_.one_in(2)) return;
        reached("disks commit their journals at different times");
        rack_.commit_journals(any_servers());
      });
      cut_all_power();
    }
    restore_power(servers, left_off);
  }

  /// The other servers run on until they have made a checkpoint, and one of them may run longer yet.
  void drain_batteries() {
    work_for_a_while();
    const Servers servers = rack_.running();
    const bool has_three_copies = !shape_.is_dispersed() && !shape_.has_arbiter;
    const Servers first = has_three_copies ? any_servers() : spare_servers();
    rack_.commit_journals(first);
    work(10);
    rack_.cut_power(first);
    if (random_.one_in(2)) outlive();
    if (random_.one_in(3) && first.size() <= redundancy()) {
      this_fiber::sleep_for(reconnect_time);
      work(10);
    }
    outlive();
    if (random_.one_in(3)) {
      rack_.cut_power(draw_servers(1));
      if (!rack_.running().empty()) outlive();
    }
    cut_all_power();
    reached("servers lose power minutes apart");
    note_event("an early power loss of some servers");
    if (random_.one_in(3) && first.size() <= redundancy()) boot_without_survivor(servers, first);
    restore_power(servers, {});
  }

  /// A client reports an absence after a second. This awaits the checkpoint that the report causes,
  /// or a later one.
  void outlive() {
    this_fiber::sleep_for(random_.one_in(3) ? 2000ms : 990ms);
    await_checkpoints();
  }

  /// Clients may get errors meanwhile, but must not undo what only the absent server can complete.
  void boot_without_survivor(Servers servers, const Servers& first) {
    std::size_t survivor = random_.below(shape_.replica);
    while (first.contains(survivor)) survivor = (survivor + 1) % shape_.replica;
    servers.erase(survivor);
    reached("servers that were outlived boot before one that has outlived them");
    note_event("a boot without one that ran longer");
    start_without_daemon(servers);
    user_.browse();
    if (random_.one_in(2)) rack_.start_daemon();
    this_fiber::sleep_for(reconnect_time);
  }

  /// A client would heal what it reads, so none does while one server after another is emptied.
  void empty_bricks() {
    work_for_a_while();
    reached("an emptied brick starts with the ID of its volume");
    note_event("emptied bricks");
    if (random_.one_in(2)) return empty(spare_servers());
    rack_.start_daemon();
    for (const std::size_t server : rack_.running()) {
      if (!settle(cluster_, 1)) return cluster_.trace().wrong("recovery does not finish");
      empty({server});
      this_fiber::sleep_for(reconnect_time);
    }
    restart_clients();
  }
  void empty(const Servers& servers) {
    this_fiber::sleep_for(2s);
    rack_.stop_bricks(servers);
    rack_.empty_disks(servers);
    rack_.start_bricks(servers);
  }

  /// The second append changes a stripe in place, which a disk can write back without its journal.
  void lose_appends() {
    const Servers servers = rack_.running(), left_off = servers_to_leave_off();
    await_checkpoints();
    this_fiber::sleep_for(30s + 1s * random_.below(28));
    const Mix mix = random_.one_in(2) ? Mix::copies : Mix::data;
    user_.act(mix, random_.one_in(3));
    user_.append_more();
    await_checkpoints();
    rack_.commit_journals(servers);
    reached("a checkpoint falls between two small appends");
    user_.append_more();
    this_fiber::sleep_for(draw_time(12));
    cut_all_power();
    restore_power(servers, left_off);
  }

  /// The writer keeps its lock across a checkpoint, and the power fails during its next write.
  void interrupt_appends() {
    const Servers servers = rack_.running(), left_off = servers_to_leave_off();
    await_checkpoints();
    const Nanos next_checkpoint = cluster_.file_system(*servers.begin()).synced_at() + 1min;
    this_fiber::sleep_for(std::max<Nanos>(next_checkpoint - cluster_.lane().now() - 300ms, 0s));
    user_.act(Mix::copies, false);
    rack_.commit_journals(servers);
    bool is_due = false;
    Condition changed;
    const auto wake = [&] {
      is_due = true;
      changed.notify_all();
    };
    Nursery application;
    application.spawn([&] {
      user_.append_twice([&] {
        this_fiber::sleep_for(600ms);
        reached("a writer keeps its lock across a checkpoint");
        wake();
      });
      wake();
    });
    changed.wait_until([&] { return is_due; });
    this_fiber::sleep_for(draw_time(0));
    cut_all_power();
    application.join();
    restore_power(servers, left_off);
  }

  /// As above, but the checkpoints are complete before the second write, and so cover the first.
  void interrupt_reading_writer() {
    const Servers servers = rack_.running(), left_off = servers_to_leave_off();
    await_checkpoints();
    this_fiber::sleep_for(50s);
    bool is_due = false;
    Condition changed;
    const auto wake = [&] {
      is_due = true;
      changed.notify_all();
    };
    const auto cover_first_write = [&] {
      await_checkpoints();
      rack_.commit_journals(servers);
      reached("a checkpoint covers a write whose lock is still held");
    };
    Nursery application;
    application.spawn([&] {
      user_.append_while_reading(cover_first_write, wake);
      wake();
    });
    changed.wait_until([&] { return is_due; });
    this_fiber::sleep_for(draw_time(1));
    cut_all_power();
    application.join();
    restore_power(servers, left_off);
  }

  /// No data is lost, so no acknowledged change may be undone.
  void fail_checkpoints() {
    work(0);
    rack_.fail_checkpoints(random_.one_in(3) ? any_servers() : rack_.running());
    reached("checkpoints fail because of a file that belongs to no brick");
    note_event("failed checkpoints");
  }

  void restore_power(Servers servers, const Servers& left_off) {
    tree_.lose_unsynced();
    if (!away_.empty()) reached("the power fails while a server is away");
    if (!left_off.empty()) reached("a server stays away after a power loss");
    for (const std::size_t server : left_off) away_.insert(servers.extract(server));
    note_event("a power loss");
    if (left_off.empty() && random_.one_in(3)) servers.merge(away_);
    if (shape_.interrupts_recovery && random_.one_in(2)) interrupt_recovery(servers);
    boot(servers);
  }

  void cut_all_power() {
    rack_.kill_processes();
    rack_.cut_power(rack_.running());
  }

  void interrupt_recovery(const Servers& servers) {
    const bool is_clean = random_.one_in(3);
    if (!is_clean) rack_.commit_journals(servers);
    boot(servers);
    Nursery reader;
    if (random_.one_in(2)) reader.spawn([&] { user_.browse(); });
    const std::uint64_t passed = random_.below(10 * shape_.replica);
    std::uint64_t repairs = 0;
    Condition changed;
    cluster_.before_change = [&](Process&, std::size_t, std::string_view) {
      if (++repairs > passed) changed.notify_all();
    };
    changed.wait_until([&] { return repairs > passed; }, cluster_.lane().now() + 10s);
    cluster_.before_change = {};
    this_fiber::sleep_for(draw_time(1));
    if (is_clean) {
      reached("the servers reboot during recovery");
      rack_.kill_processes();
      rack_.stop_bricks(servers);
      rack_.reboot(servers);
    } else {
      reached("the power fails again during recovery");
      if (random_.one_in(2)) rack_.commit_journals(any_servers());
      cut_all_power();
    }
    note_event(is_clean ? "a reboot during recovery" : "a power loss during recovery");
    reader.join();
  }

  /// Returns the servers that were running.
  Servers stop_volume() {
    Servers servers = rack_.running();
    this_fiber::sleep_for(2s);  // clients release their locks, as they do at an unmount
    rack_.kill_processes();
    rack_.stop_bricks(servers);
    return servers;
  }

  void reboot_rack() {
    work_for_a_while();
    const Servers servers = stop_volume();
    reached("a clean stop covers files that were never synced");
    tree_.make_durable("a clean stop had covered");
    rack_.reboot(servers);
    note_event("a clean reboot");
    boot(servers);
  }

  void boot(const Servers& servers) {
    if (shape_.has_wrong_clocks && !random_.one_in(3)) {
      reached("the servers boot with another time");
      const std::chrono::hours error = random_.one_in(2) ? 8h : -30 * 24h;
      rack_.set_clock_error(rack_.has_wrong_clocks() ? 0h : error);
      note_event("a change of the clocks");
    }
    start_volume(servers);
  }

  /// Without the daemon, a client is the first to meet the damage.
  void start_volume(const Servers& servers) {
    rack_.start_bricks(servers);
    rack_.start_clients();
    if (random_.one_in(2)) rack_.start_daemon();
  }

  void kill_bricks() {
    work_for_a_while();
    const Servers servers = random_.one_in(3) ? any_servers() : rack_.running();
    this_fiber::sleep_for(draw_time(13));
    rack_.kill_processes();
    rack_.kill_bricks(servers);
    note_event("killed bricks");
    if (random_.one_in(2)) {
      reached("servers reboot cleanly after their bricks were killed");
      rack_.reboot(servers);
      note_event("a clean reboot");
    } else if (shape_.lacks_mount_identity) {
      reached("bricks are killed on a file system without a mount identity");
    }
    start_volume(servers);
  }

  void lose_servers() {
    const Servers servers = spare_servers();
    const bool is_planned = random_.one_in(2);
    if (!is_planned) rack_.commit_journals(servers);
    work(30);
    if (is_planned) {
      rack_.stop_bricks(servers);
      rack_.reboot(servers);
    } else {
      rack_.cut_power(servers);
    }
    away_ = servers;
    note_event(is_planned ? "a shutdown of servers" : "the death of servers");
  }

  void lose_host() {
    work_for_a_while();
    const Servers servers = spare_servers();
    rack_.commit_journals(servers);
    interrupt_work([&] {
      reached("a client dies together with bricks");
      cluster_.kill(*cluster_.client(user_.client));
      rack_.cut_power(servers);
    });
    away_ = servers;
    note_event("the death of a client's host");
    rack_.start_clients();
  }

  /// A client dies in a write that some servers miss, and another one reads the file without them.
  /// What it has seen must stay, although they return when others are away.
  void alternate_servers() {
    const Servers first = draw_servers(redundancy());
    const std::shared_ptr<Process> client = cluster_.client(user_.client);
    cluster_.before_change = [&](Process& process, std::size_t brick, std::string_view fop) {
      if (&process != client.get() || fop != Write::name || !first.contains(brick % shape_.replica))
        return;
      const Shield shield;
      while (!process.is_killed) this_fiber::sleep_for(1ms);
    };
    Nursery application;
    application.spawn([&] { user_.act(Mix::copies, false); });
    this_fiber::sleep_for(200ms);
    cluster_.before_change = {};
    rack_.kill_processes();
    application.join();
    rack_.stop_bricks(first);
    note_event("an interrupted write");
    rack_.start_clients();
    this_fiber::sleep_for(reconnect_time);
    user_.inspect(true);
    const Servers second = draw_servers(redundancy());
    rack_.stop_bricks(second);
    rack_.start_bricks(first);
    reached("servers that have missed a write return while others are away");
    note_event("an exchange of servers");
    this_fiber::sleep_for(reconnect_time);
    user_.browse();
    rack_.start_bricks(second);
  }

  void revert_servers() {
    work(50);
    const Servers servers = spare_servers();
    const bool is_stopped = random_.one_in(2);
    if (is_stopped) rack_.stop_bricks(servers);
    const Rack::Snapshots snapshots = rack_.take_snapshots(servers);
    if (is_stopped) {
      rack_.start_bricks(servers);
      note_event("a stop for a snapshot");
      heal();
    }
    work_for_a_while();
    const bool loses_removal = shape_.has_split_names && random_.one_in(2);
    if (loses_removal) user_.act(Mix::moves, true);
    Servers stopped = servers;
    const std::uint64_t way = loses_removal ? 3 : random_.below(4);
    if (way == 0) stopped = stop_volume();
    if (way == 1) rack_.stop_bricks(servers);
    if (way == 2) rack_.cut_power(servers);
    if (way == 3) {
      reached("a disk is reverted after a power loss of all servers");
      // Nothing tells a more recent snapshot of a running brick from a power loss.
      if (!is_stopped) this_fiber::sleep_for(revert_notice_time);
      stopped = rack_.running();
      rack_.commit_journals(stopped);
      cut_all_power();
      tree_.lose_unsynced();
      note_event("a power loss");
    }
    rack_.revert(servers, snapshots);
    // A virtual machine boots, whereas a backup is restored into the mounted file system.
    const bool is_backup = random_.one_in(4);
    if (!is_backup) rack_.reboot(servers);
    if (is_stopped) reached("a disk returns to the state of a stopped brick");
    if (!is_stopped) reached("a disk returns to the state of a running brick");
    note_event(is_stopped ? "a snapshot of stopped bricks" : "a snapshot of running bricks");
    note_event(is_backup ? "its restore without a reboot" : "a revert to it");
    start_volume(stopped);
  }

  void run_on_full_disks() {
    work_for_a_while();
    const Servers full = random_.one_in(3) ? any_servers() : rack_.running();
    const auto shortage = random_.one_in(3) ? Rack::Shortage::everything : Rack::Shortage::data;
    const bool fills_while_running = random_.one_in(3);
    this_fiber::sleep_for(2s);
    if (fills_while_running) rack_.fill_disks(full, shortage);
    const Servers servers = stop_volume();
    if (!fills_while_running) {
      tree_.make_durable("a clean stop had covered");
      rack_.fill_disks(full, shortage);
    }
    reached("bricks start on full disks");
    note_event(shortage == Rack::Shortage::data ? "a start without room for data"
                                                : "a start without room for data or xattrs");
    start_volume(servers);
    if (random_.one_in(2)) user_.inspect(false);
    if (random_.one_in(2)) rack_.await_checkpoints();  // which the bricks cannot record
    const bool stops = !random_.one_in(3);
    if (stops) stop_volume();
    rack_.make_room();
    note_event(stops ? "a stop and new room" : "new room");
    if (stops && random_.one_in(2)) rack_.reboot(servers);
    if (stops) start_volume(servers);
  }

  void sync_on_full_disk() {
    work(50);
    this_fiber::sleep_for(2s);
    away_ = draw_servers(redundancy());
    rack_.stop_bricks(away_);
    note_event("a shutdown of servers");
    this_fiber::sleep_for(reconnect_time);
    if (random_.one_in(2)) work(0);
    rack_.fill_disks(draw_servers(1), Rack::Shortage::growth);
    note_event("a full disk");
    reached("files are synced while one brick is down and another is full");
    user_.sync_files();
    rack_.make_room();
  }

  // --- Events for names ---

  /// Only some disks keep a rename. The outcome that a client sees is final, and a file that it
  /// syncs keeps a name, even if the servers that return have more of the rename than the others.
  void split_rename() {
    await_checkpoints();
    Servers servers = rack_.running();
    const Servers left_off = shape_.has_absences ? spare_servers() : Servers();
    const bool exchanges = !left_off.empty() && random_.one_in(2);
    rack_.commit_journals_once(servers);
    user_.act(Mix::renames, false);
    Servers committing = left_off;
    while (!exchanges && committing == left_off) committing = any_servers();
    rack_.commit_journals_once(committing);
    cut_all_power();
    tree_.lose_unsynced();
    for (const std::size_t server : left_off) away_.insert(servers.extract(server));
    note_event("a power loss after a rename");
    start_without_daemon(servers);
    tree_.are_names_final = !exchanges;
    user_.inspect(false);
    tree_.are_names_final = false;
    if (!exchanges) {
      // Later changes would make the absent servers stale in any case.
      if (!random_.one_in(3)) rack_.start_bricks(std::exchange(away_, {}));
      return;
    }
    user_.sync_files();
    for (const auto& [path, gfid] : tree_.paths)
      if (PromisedObject& file = tree_.objects.at(gfid); !file.is_dir)
        file.links.rule_out(0, "was synced after the power loss");
    const Servers second = draw_servers(left_off.size());
    rack_.stop_bricks(second);
    rack_.start_bricks(std::exchange(away_, {}));
    reached("servers that have kept a rename return while others are away");
    note_event("an exchange of servers");
    this_fiber::sleep_for(reconnect_time);
    user_.browse();
    rack_.start_bricks(second);
  }

  void start_without_daemon(const Servers& servers) {
    rack_.start_bricks(servers);
    rack_.start_clients();
    this_fiber::sleep_for(reconnect_time);
  }

  /// Stops some servers, and makes synced changes without them. The daemon stays down.
  Servers make_stale_servers(Mix mix, bool they_die = false) {
    await_checkpoints();
    const Servers stale = draw_servers(redundancy());
    cluster_.kill(*cluster_.daemon());
    if (they_die) rack_.commit_journals_once(stale);
    they_die ? rack_.cut_power(stale) : rack_.stop_bricks(stale);
    note_event(they_die ? "the death of servers" : "a shutdown of servers");
    this_fiber::sleep_for(reconnect_time);
    for (std::uint64_t left = 1 + random_.below(2); left > 0; --left) user_.act(mix, true);
    return stale;
  }

  /// Cuts the power. The stale servers boot, and as many others do not. Returns those others.
  Servers boot_stale_servers(const Servers& stale) {
    Servers servers = rack_.running();
    const Servers left_off = draw_servers(redundancy());
    cut_all_power();
    tree_.lose_unsynced();
    for (const std::size_t server : left_off) servers.erase(server);
    servers.insert(stale.begin(), stale.end());
    reached("stale servers take the place of others after a power loss");
    note_event("a power loss after which they replace others");
    start_without_daemon(servers);
    return left_off;
  }

  /// The stale servers have all data, so everything is readable, under the names that were synced.
  /// A replica that is the only one known to have lost power waits for the absent one, which may
  /// have kept its cache. Stale replicas therefore lose power too.
  void return_stale_servers() {
    const Servers stale =
        make_stale_servers(Mix::moves, !shape_.is_dispersed() || random_.one_in(2));
    rack_.commit_journals_once(rack_.running());
    const Servers left_off = boot_stale_servers(stale);
    // A replica that the arbiter has outlived waits too, for what the absent one has kept.
    const bool must_wait = shape_.has_arbiter && !shape_.is_arbiter(*stale.begin()) &&
                           !shape_.is_arbiter(*left_off.begin());
    must_wait ? user_.browse() : user_.inspect(false);
    rack_.start_bricks(left_off);
  }

  /// A file that the stale servers lack needs a rollback, which full disks prevent for a while.
  void recover_on_full_disks() {
    const Servers stale = make_stale_servers(Mix::copies);
    rack_.commit_journals_once(rack_.running());
    user_.append_more();
    rack_.commit_journals_once(draw_servers(redundancy()));
    const Servers left_off = boot_stale_servers(stale);
    user_.browse();
    rack_.start_bricks(left_off);
    rack_.fill_disks(rack_.running(), Rack::Shortage::data);
    reached("heal meets a file that it cannot roll back yet");
    note_event("a heal on full disks");
    rack_.start_daemon();
    this_fiber::sleep_for(2 * reconnect_time);
    user_.browse();
    rack_.make_room();
  }

  /// The only replica that keeps its power has missed earlier changes of names.
  void spare_stale_server() {
    const Servers stale = make_stale_servers(Mix::renames), others = rack_.running();
    rack_.start_bricks(stale);
    this_fiber::sleep_for(reconnect_time);
    await_checkpoints();
    rack_.commit_journals_once(others);
    user_.act(Mix::renames, false);
    rack_.kill_processes();
    rack_.cut_power(others);
    tree_.lose_unsynced();
    reached("only a stale server keeps its power");
    note_event("their return, and a power loss of the others");
    start_volume(others);
  }

  /// A stale replica may become the last one, so heal must not leave a renamed file without a name
  /// there when it loses its source.
  void interrupt_heal_of_rename() {
    const std::map<std::string, Gfid> old_paths = tree_.paths;
    const Servers stale = make_stale_servers(Mix::renames), absent = draw_servers(1);
    const std::set<Gfid> named = rack_.named_objects(stale);
    rack_.kill_processes();
    rack_.stop_bricks(absent);
    const Servers source = rack_.running();
    start_without_daemon(stale);
    std::map<std::string, Gfid> left_paths;
    for (const auto& [path, gfid] : old_paths)
      if (!tree_.paths.contains(path)) left_paths[path] = gfid;
    Nursery reader;
    reader.spawn([&] { user_.browse(left_paths); });
    this_fiber::sleep_for(50us * random_.below(100));
    rack_.kill_bricks(source);
    reader.join();
    reached("the source of a heal of names fails while a server is away");
    note_event("an exchange of servers, and the death of the source during heal");
    const std::set<Gfid> still_named = rack_.named_objects(stale);
    for (const auto& [path, gfid] : tree_.paths)
      if (!tree_.objects.at(gfid).is_dir && named.contains(gfid) && !still_named.contains(gfid))
        cluster_.trace().wrong("heal has left /{} without a name on a stale replica ({})", path,
                               user_.occasion);
    rack_.start_bricks(source);
    rack_.start_bricks(absent);
  }

  // --- Recovery ---

  void follow_event() {
    describe_occasion();
    if (has_failed() || random_.one_in(away_.empty() ? 3 : 6)) return heal();
    this_fiber::sleep_for(reconnect_time);
    user_.client = random_.below(Cluster::clients);
    if (!away_.empty()) reached("everything is read while a server is away");
    user_.inspect(false);
    if (!random_.one_in(4)) rack_.start_daemon();
    if (!away_.empty()) {
      reached("files are written while a server is away");
      user_.act(Mix::copies, true);
    }
    if (random_.one_in(2)) work(50);
    if (rack_.has_wrong_clocks() && random_.one_in(4)) {
      reached("the clocks are corrected while the bricks run");
      rack_.set_clock_error(0s);
    }
    if (random_.one_in(away_.empty() ? 2 : 4)) heal();
  }

  /// Brings back or replaces the servers that are away, waits for heal, and reads everything.
  void heal() {
    if (!away_.empty() && random_.one_in(2)) {
      reached("a server that was away gets a new disk");
      this_fiber::sleep_for(reconnect_time);
      rack_.replace_disks(away_);
      note_event("a replacement");
    } else if (!away_.empty()) {
      reached("a server that was away returns");
      note_event("the return of servers");
    }
    rack_.start_bricks(std::exchange(away_, {}));
    rack_.start_daemon();
    this_fiber::sleep_for(reconnect_time);
    const bool has_finished = settle(cluster_, 1);
    is_healed_ = true;
    describe_occasion();
    restart_clients();
    user_.inspect(true);
    if (!has_finished) cluster_.trace().wrong("recovery does not finish ({})", user_.occasion);
    this_fiber::sleep_for(2s);
  }

  /// The next fsync of an old client may report the outage (docs/reference/durability.md).
  void restart_clients() {
    for (std::size_t client = 0; client < Cluster::clients; ++client)
      cluster_.crash(*cluster_.client(client));
  }

  Cluster& cluster_;
  const Shape& shape_;
  Rack rack_;
  PromisedTree tree_;
  TreeUser user_;
  RandomStream random_{0};  ///< Of the current event.
  Mix mix_ = Mix::any;
  Servers away_;
  bool is_healed_ = true;
  std::vector<std::string_view> events_;  ///< Since the volume was last healthy.
};

}  // namespace

void test_outages(Cluster& cluster) { OutageHistory(cluster).run(); }

}  // namespace ashlar::sim
