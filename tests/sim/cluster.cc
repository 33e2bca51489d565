#include "tests/sim/cluster.h"

#include <filesystem>

#include "protocol/recovery_keys.h"
#include "tests/sim/tap.h"
#include "tests/unit/sim/sim_graph.h"

namespace ashlar::sim {

using namespace std::chrono_literals;

Cluster::Cluster(SimLane& lane, const Shape& shape, Streams& streams, Trace& trace,
                 XlatorLoader& loader)
    : network(lane, streams.network),
      progress(lane),
      journal(lane, trace),
      lane_(lane),
      streams_(streams),
      trace_(trace),
      loader_(loader),
      volume_(shape, streams.options) {
  static const XlatorModule tap = {xlator_abi_hash(), "test/tap", &XlatorFactory<Tap>::make,
                                   &XlatorFactory<Tap>::options};
  static const XlatorModule disk = {xlator_abi_hash(), "test/disk", &XlatorFactory<Disk>::make,
                                    &XlatorFactory<Disk>::options};
  static const XlatorModule audit = {xlator_abi_hash(), "test/delegation-audit",
                                     &XlatorFactory<DelegationAudit>::make,
                                     &XlatorFactory<DelegationAudit>::options};
  static const XlatorModule journal_tap = {xlator_abi_hash(), "test/journal-tap",
                                           &XlatorFactory<JournalTap>::make,
                                           &XlatorFactory<JournalTap>::options};
  loader_.add(journal_tap);
  loader_.add(audit);
  loader_.add(tap);
  loader_.add(disk);
  for (std::size_t i = 0; i < volume_.bricks().size(); ++i)
    bricks_.push_back(std::make_unique<Brick>());
}

bool Cluster::start() {
  start_new_bricks(0, 01777);
  for (std::size_t i = 0; i < clients; ++i)
    clients_.push_back(start_process("c" + std::to_string(i), Volume::User::client));
  daemon_ = start_process("shd", Volume::User::healer);
  this_fiber::sleep_for(2s);
  return trace_.problems().empty();
}

void Cluster::stop() {
  end(clients_);
  end(*daemon_);
  for (const auto& brick : bricks_) brick->file_system.reset();
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) kill_brick(brick);
}

/// `is_up` becomes true when the graph has reached what is below it.
std::unique_ptr<Graph> Cluster::start_graph(const GraphSpec& spec, bool* is_up) {
  auto built = Graph::build(spec, loader_, lane_, 0, 1024);
  if (!built) {
    trace_.wrong("{}", describe(built.error()));
    return nullptr;
  }
  if (is_up)
    (*built)->on_event(
        [is_up](const Event& event) { *is_up |= std::holds_alternative<ChildUp>(event); });
  if (Result<Void> up = (*built)->start(); !up) {
    trace_.wrong("{}", describe(up.error()));
    return nullptr;
  }
  return *std::move(built);
}

// --- Bricks -------------------------------------------------------------------------------------

void Cluster::start_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  if (!one.graph) {
    const std::string boot_id = "boot-" + std::to_string(one.boot);
    booting_.lock();
    lane_.set_boot_id(boot_id);
    one.graph = start_graph(volume_.brick_graph(brick, path(brick), boot_id));
    booting_.unlock();
    if (one.graph && !shape().delegations.empty()) audit(one);
  }
  if (one.graph) static_cast<Disk&>(*one.graph->find("disk")).faults = &one.disk;
  one.directory.forget_times();
  one.changing.unlock();
}

void Cluster::audit(Brick& brick) {
  if (!brick.ledger) brick.ledger = std::make_unique<DelegationLedger>(lane_, trace_, is_calm);
  brick.ledger->restarted();
  auto& above = static_cast<DelegationAudit&>(*brick.graph->find("/brick"));
  above.is_above = true;
  above.ledger = static_cast<DelegationAudit&>(*brick.graph->find("audit")).ledger =
      brick.ledger.get();
}

/// All from `first` on. The mode of their roots matters only where they check permissions.
void Cluster::start_new_bricks(std::size_t first, unsigned root_mode) {
  for (std::size_t brick = first; brick < bricks_.size(); ++brick) {
    if (shape().user != 0)
      std::filesystem::permissions(path(brick), static_cast<std::filesystem::perms>(root_mode));
    if (shape().has_disk_faults())
      bricks_[brick]->file_system =
          std::make_unique<FileSystem>(path(brick), streams_.disks.fork());
    start_brick(brick);
  }
}

/// The caller holds the brick's mutex.
void Cluster::stop_graph(std::size_t brick) {
  Brick& one = *bricks_[brick];
  if (!one.graph) return;
  static_cast<Disk&>(*one.graph->find("disk")).is_killed = true;
  network.refuse(host(brick), true);
  network.cut(host(brick));
  if (one.file_system) one.file_system->is_brick_killed = true;
  one.graph->stop();
  one.graph.reset();
  // A brick that is killed does not save its ledger.
  if (shape().has_quota) std::filesystem::remove(path(brick) + "/.glusterfs/quota");
  if (one.file_system) one.file_system->is_brick_killed = false;
  network.refuse(host(brick), false);
}

void Cluster::kill_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  stop_graph(brick);
  one.changing.unlock();
}

void Cluster::cut_power(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  one.file_system->cut_power();
  stop_graph(brick);
  one.file_system->restore_power();
  ++one.boot;
  // Bricks honor the leases of an earlier process only within one boot. A reboot outlasts them.
  if (!shape().delegations.empty()) this_fiber::sleep_for(delegation::lease_time);
  one.changing.unlock();
}

void Cluster::with_running_brick(std::size_t brick, const std::function<void(Graph&)>& use) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  if (one.graph) use(*one.graph);
  one.changing.unlock();
}

bool Cluster::is_unverified(std::size_t brick) {
  Brick& one = *bricks_[brick];
  bool is_unverified = false;
  one.changing.lock();
  if (one.graph) {
    Call call{.pid = pids::self_heal};
    Getxattr ask{.loc = Loc::of(one.graph->inodes().root()),
                 .name_ = std::string(recovery_keys::unverified_since.text)};
    is_unverified = one.graph->find("/brick")->fop(call, ask).has_value();
  }
  one.changing.unlock();
  return is_unverified;
}

/// The others of a replica blame the new brick only when it is there already, as with GlusterFS's glusterd. Ours has them do
/// so before. A dispersed brick needs no blame: it has no version.
bool Cluster::renew_brick(std::size_t brick) {
  kill_brick(brick);
  // The root's xattrs are lost with a disk, and stay where somebody removed what was in the directory.
  if (streams_.phases.one_in(2)) {
    std::filesystem::remove_all(path(brick));
    std::filesystem::create_directory(path(brick));
  }
  for (const auto& entry : std::filesystem::directory_iterator(path(brick)))
    std::filesystem::remove_all(entry.path());
  start_brick(brick);
  if (shape().is_dispersed()) return true;
  const Using process(clients_.front());
  constexpr int attempts_max = 20;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    this_fiber::sleep_for(1s);
    Call call{.pid = pids::add_replica_mount};
    Setxattr mark{.loc = Loc::of(process->graph->inodes().root())};
    mark.dict.set_text(DictKey("trusted.replace-brick"), Volume::child(brick));
    if (process->graph->top().fop(call, mark)) return true;
  }
  return false;
}

std::size_t Cluster::locks(std::size_t brick) const {
  return locks_of(*bricks_[brick]->graph->find("locks"));
}

std::size_t Cluster::open_fds(std::size_t brick) const {
  std::size_t count = 0;
  bricks_[brick]->graph->inodes().for_each([&](Inode& inode) { count += inode.open_fds(); });
  return count;
}

// --- Clients and daemons ------------------------------------------------------------------------

std::shared_ptr<Process> Cluster::start_process(const std::string& name, Volume::User user) {
  auto process = std::make_shared<Process>();
  process->name = name + "." + std::to_string(++processes_);
  process->bricks = volume_.bricks();
  process->graph = start_graph(volume_.graph_for(user, process->name), &process->is_up);
  if (!process->graph) return process;
  if (Xlator* tap = process->graph->find("journal-tap"))
    static_cast<JournalTap*>(tap)->check = &journal;
  for (const std::size_t brick : process->bricks) {
    auto& tap = static_cast<Tap&>(*process->graph->find(Volume::child(brick)));
    tap.trace = &trace_;
    tap.label = process->name + ">b" + std::to_string(brick);
  }
  return process;
}

void Cluster::kill(Process& process) {
  if (!process.graph || std::exchange(process.is_killed, true)) return;
  for (const std::size_t brick : process.bricks) {
    const std::string link = host(brick) + "@" + process.name;
    static_cast<Tap&>(*process.graph->find(Volume::child(brick))).is_killed = true;
    network.refuse(link, true);
    network.cut(link);
  }
}

void Cluster::end(Process& process) {
  if (!process.graph) return;
  process.is_killed = true;
  process.idle.wait_until([&] { return process.users == 0; });
  process.graph->stop();
  process.graph.reset();
}

void Cluster::end(const Processes& processes) {
  for (const auto& process : processes) end(*process);
}

void Cluster::replace_client(std::size_t number) {
  renewing_.lock();
  const std::shared_ptr<Process> old = clients_[number];
  clients_[number] = start_process("c" + std::to_string(number), Volume::User::client);
  has_lost_client_ = true;
  renewing_.unlock();
  kill(*old);
  end(*old);
}

void Cluster::replace_daemon() {
  renewing_.lock();
  const std::shared_ptr<Process> old = daemon_;
  daemon_ = start_process("shd", Volume::User::healer);
  renewing_.unlock();
  kill(*old);
  end(*old);
}

// --- A volume that grows and shrinks ------------------------------------------------------------

void Cluster::add_group() {
  const std::size_t first = bricks_.size();
  for (std::size_t i = 0; i < shape().replica; ++i) bricks_.push_back(std::make_unique<Brick>());
  start_new_bricks(first, 0755);
  volume_.add(first / shape().replica);
}

void Cluster::let_leave(std::size_t group) {
  volume_.let_leave(group);
  tell_options();
}

void Cluster::let_stay() {
  volume_.let_stay();
  tell_options();
}

/// Clients get the volume's new options into the graphs that they have.
void Cluster::tell_options() {
  renewing_.lock();
  for (const auto& client : clients_) {
    if (!client->graph) continue;
    const auto told =
        client->graph->reconfigure(volume_.graph_for(Volume::User::client, client->name));
    if (!told || !*told) trace_.wrong("{} does not take the volume's options", client->name);
  }
  renewing_.unlock();
}

Cluster::Processes Cluster::renew() {
  renewing_.lock();
  Processes old = clients_, fresh;
  old.push_back(daemon_);
  for (std::size_t i = 0; i < clients; ++i)
    fresh.push_back(start_process("c" + std::to_string(i), Volume::User::client));
  daemon_ = start_process("shd", Volume::User::healer);
  for (int i = 0; i < 30 && !std::ranges::all_of(fresh, &Process::is_up); ++i)
    this_fiber::sleep_for(100ms);
  clients_ = std::move(fresh);
  renewing_.unlock();
  return old;
}

std::shared_ptr<Process> Cluster::start_mover(Volume::User user) {
  return start_process(user == Volume::User::mover       ? "mover"
                       : user == Volume::User::class_run ? "run"
                                                         : "share",
                       user);
}

// --- The net ------------------------------------------------------------------------------------

std::string Cluster::link(std::size_t number, std::size_t brick) const {
  return host(brick) + "@" + clients_[number]->name;
}

void Cluster::part(const std::string& link, bool is_silent) {
  network.refuse(link, true);
  had_silent_cut |= is_silent;
  if (is_silent)
    network.black_hole(link, true);
  else
    network.cut(link);
}

void Cluster::reunite(const std::string& link) {
  network.refuse(link, false);
  network.cut(link);  // what was swallowed is missing from the stream
}

}  // namespace ashlar::sim
