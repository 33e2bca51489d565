#include "tests/sim/cluster.h"

#include <filesystem>
#include <mutex>
#include <ranges>

#include "core/runtime/reached.h"
#include "protocol/recovery/unknown_brick.h"
#include "tests/sim/tap.h"

namespace ashlar::sim {

using namespace std::chrono_literals;

Cluster::Cluster(SimLane& lane, const Shape& shape, Streams& streams, Selection& selection,
                 Trace& trace, XlatorLoader& loader)
    : network(lane, streams.network),
      progress(lane),
      journal(lane, trace),
      lock_model(trace),
      lane_(lane),
      streams_(streams),
      selection_(selection),
      trace_(trace),
      loader_(loader),
      volume_(shape, streams.options),
      xattr_form_(shape.has_user_xattrs ? XattrForm::user : XattrForm::trusted) {
  check(static_cast<bool>(xattr_form_), "no brick of an earlier history is left");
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
  static const XlatorModule cache_audit = {xlator_abi_hash(), "test/cache-audit",
                                           &XlatorFactory<CacheAudit>::make,
                                           &XlatorFactory<CacheAudit>::options};
  loader_.add(cache_audit);
  CacheAudit::on_cached_name = std::bind_front(&Cluster::audit_cached_name, this);
  loader_.add(journal_tap);
  loader_.add(audit);
  loader_.add(tap);
  loader_.add(disk);
  Tap::connect = [this](Tap& one) { connect(one); };
  JournalTap::check = &journal;
  for (std::size_t i = 0; i < volume_.bricks().size(); ++i)
    bricks_.push_back(std::make_unique<Brick>());
}

bool Cluster::start() {
  if (shape().has_thin_arbiter) {
    thin_arbiter_ = std::make_unique<ThinArbiterHost>(*this, loader_);
    thin_arbiter_->start();
  }
  if (shape().has_lead()) witnesses_ = std::make_unique<Witnesses>(*this);
  for (std::size_t i = 0; witnesses_ && i < Witnesses::count; ++i) witnesses_->start(i);
  start_new_bricks(0, 01777);
  for (std::size_t i = 0; i < clients; ++i)
    clients_.push_back(start_process("c" + std::to_string(i), Volume::User::client));
  if (shape().has_redundancy()) daemon_ = start_process("shd", Volume::User::healer);
  this_fiber::sleep_for(2s);
  return trace_.problems().empty();
}

void Cluster::stop() {
  end(clients_);
  if (daemon_) daemon_->end();
  if (thin_arbiter_) thin_arbiter_->stop();
  for (const auto& brick : bricks_) brick->file_system.reset();
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) kill_brick(brick);
  for (std::size_t i = 0; witnesses_ && i < Witnesses::count; ++i) witnesses_->stop(i);
}

// --- Bricks -------------------------------------------------------------------------------------

GraphSpec Cluster::brick_spec(std::size_t brick) const {
  GraphSpec spec =
      volume_.brick_graph(brick, path(brick), "boot-" + std::to_string(bricks_[brick]->boot));
  if (witnesses_)
    std::ranges::find(spec, "vol-server", &XlatorSpec::name)->options["ashlar.witnesses"] =
        Witnesses::option();
  if (!shape().has_delegations()) return spec;
  insert_above(spec, "vol-index", {.name = "audit-below", .type = "test/delegation-audit"});
  insert_above(spec, "vol-delegations", {.name = "audit-above", .type = "test/delegation-audit"});
  return spec;
}

void Cluster::start_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  booting_.lock();
  if (!one.graph && volume_.has_brick(brick)) {
    if (const StopOutcome last = std::exchange(one.last_stop, StopOutcome::unproven);
        last != StopOutcome::unproven)
      as_glusterd(brick, [&](const DeadBrick& dead) {
        if (!record_loss_since_stop(dead, last)) trace_.wrong("brick {} may not start", brick);
      });
    if (shape().has_redundancy() && !distrust_if_unknown(path(brick)))
      trace_.wrong("brick {} may not start", brick);
    lane_.set_boot_id("boot-" + std::to_string(one.boot));
    Result<std::unique_ptr<Graph>> graph = Graph::build(brick_spec(brick), loader_, lane_, 0, 1024);
    const Result<Void> started = graph ? (*graph)->start() : std::unexpected(graph.error());
    if (started)
      one.graph = *std::move(graph);
    else
      trace_.wrong("brick {} does not start: {}", brick, describe(started.error()));
    if (one.graph && shape().has_delegations()) audit(one);
  }
  booting_.unlock();
  if (one.graph) static_cast<Disk&>(*one.graph->find("disk")).faults = &one.disk;
  if (!one.halt) {
    one.is_serving = false;  // The next call is not the brick's, so no fault may strike it.
    one.directory.forget_times();
    one.is_serving = one.graph != nullptr;
  }
  one.changing.unlock();
}

void Cluster::audit(Brick& brick) {
  if (!brick.ledger)
    brick.ledger = std::make_unique<DelegationLedger>(lane_, trace_, are_recalls_prompt);
  brick.ledger->restarted();
  auto& above = static_cast<DelegationAudit&>(*brick.graph->find("audit-above"));
  above.is_above = true;
  above.ledger = static_cast<DelegationAudit&>(*brick.graph->find("audit-below")).ledger =
      brick.ledger.get();
}

/// In each group, the bricks that would not recall the delegation must be too few for a change.
void Cluster::audit_cached_name(const Xlator& cache, const Gfid& directory) {
  const std::size_t size = shape().replica;
  std::map<std::size_t, std::size_t> unprotected;  // by group
  for (const Xlator* child : cache.children() | std::views::drop(1)) {
    const auto& tap = static_cast<const Tap&>(*child);
    const auto& ledger = bricks_[tap.brick]->ledger;
    if (ledger && ledger->protects(tap.holder_name(), directory)) continue;
    const std::size_t group = tap.brick / size;
    const std::size_t spare = shape().is_dispersed(group) ? shape().redundancy : (size - 1) / 2;
    if (++unprotected[group] == spare + 1)
      trace_.wrong("{} answers from its cache of {}, which too few bricks of group {} protect",
                   tap.holder_name(), directory.text().substr(0, 8), group);
  }
  if (shape().is_sharded) reached("the cache of a sharded volume answers");
  if (keeps_brick_unverified) reached("a cache answers while a brick is unverified");
  if (unprotected.empty()) return;
  reached("a cache answers while a brick is away");
  if (are_clients_apart) reached("a cache answers while the clients reach different bricks");
}

/// The mode of the root matters only where bricks check permissions.
void Cluster::set_volume_id(std::size_t brick) {
  const Gfid id = volume_.id();
  const int set = BrickXattrs::of_served_brick().set(path(brick), "trusted.glusterfs.volume-id",
                                                     id.bytes.data(), id.bytes.size());
  check(set == 0, "a brick gets the volume's id");
}

void Cluster::claim_directory(std::size_t brick) {
  set_volume_id(brick);
  check(record_new_brick(path(brick)) == Errno::ok, "a brick is recorded as new");
}

void Cluster::prepare_disk(std::size_t brick, unsigned root_mode) {
  Brick& one = *bricks_[brick];
  if (shape().is_unprivileged)
    std::filesystem::permissions(path(brick), static_cast<std::filesystem::perms>(root_mode));
  if (!shape().has_disk_faults()) return;
  one.file_system = std::make_unique<FileSystem>(path(brick), streams_.disks.fork());
  one.file_system->has_mount_identity = !shape().lacks_mount_identity;
}

/// All from `first` on.
void Cluster::start_new_bricks(std::size_t first, unsigned root_mode) {
  for (std::size_t brick = first; brick < bricks_.size(); ++brick) {
    claim_directory(brick);
    prepare_disk(brick, root_mode);
  }
  // A start suspends, and a fault may then strike any of the disks.
  for (std::size_t brick = first; brick < bricks_.size(); ++brick) start_brick(brick);
}

/// The connections that the brick makes to its partner and to the witnesses.
std::vector<std::string> Cluster::outgoing_links(std::size_t brick) const {
  if (!witnesses_) return {};
  std::vector<std::string> links = Witnesses::links_of(brick);
  links.push_back(link_to_partner(brick));
  return links;
}

void Cluster::disconnect(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.is_serving = false;
  static_cast<Disk&>(*one.graph->find("disk")).is_killed = true;
  network.refuse(host(brick), true);
  network.cut(host(brick));
  for (const std::string& link : outgoing_links(brick)) {
    network.refuse(link, true);
    network.cut(link);
  }
}

void Cluster::halt_brick(std::size_t brick) {
  if (!is_serving(brick)) return;
  disconnect(brick);
  bricks_[brick]->halt.emplace(path(brick), [](const DiskChange&) { return EIO; });
}

/// The caller holds the brick's mutex.
void Cluster::stop_graph(std::size_t brick) {
  Brick& one = *bricks_[brick];
  if (!one.graph) return;
  disconnect(brick);
  if (one.file_system) one.file_system->is_brick_killed = true;
  one.graph->stop();
  one.graph.reset();
  one.halt.reset();
  // A brick that is killed does not save its ledger.
  if (shape().has_quota) std::filesystem::remove(path(brick) + "/.glusterfs/quota");
  if (one.file_system) one.file_system->is_brick_killed = false;
  network.refuse(host(brick), false);
  for (const std::string& link : outgoing_links(brick)) network.refuse(link, false);
  if (witnesses_ && !shape().has_disk_faults()) witnesses_->check_single_leader();
}

void Cluster::kill_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  stop_graph(brick);
  one.changing.unlock();
}

void Cluster::as_glusterd(std::size_t brick, const std::function<void(const DeadBrick&)>& action) {
  const Descriptor index(::open((path(brick) + "/.glusterfs/indices").c_str(), O_RDONLY));
  const GraphSpec spec = brick_spec(brick);
  action({.xattrs = BrickXattrs::of_served_brick(),
          .directory = index.get(),
          .mount = std::ranges::find(spec, "vol-index", &XlatorSpec::name)->options.at("mount-id"),
          .was_held_open = true});
}

void Cluster::complete_stop(std::size_t brick) {
  as_glusterd(brick, [&](const DeadBrick& dead) {
    bricks_[brick]->last_stop = record_stop_of_dead_brick(dead);
  });
}

void Cluster::cut_power(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.changing.lock();
  one.file_system->cut_power();
  stop_graph(brick);
  one.file_system->restore_power();
  begin_boot(one);
  one.changing.unlock();
}

void Cluster::begin_boot(Brick& brick) {
  ++brick.boot;
  brick.last_stop = StopOutcome::unproven;
  // Bricks honor the leases of an earlier process only within one boot. A reboot outlasts them.
  if (shape().has_delegations()) this_fiber::sleep_for(delegation::lease_time);
}

void Cluster::stop_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  const std::lock_guard turn(one.changing);
  if (!one.graph) return;
  GraphSpec spec = one.graph->spec();
  std::ranges::find(spec, "vol-index", &XlatorSpec::name)->options["record-clean-stop"] = "on";
  check(one.graph->reconfigure(spec).value_or(false), "a brick accepts record-clean-stop");
  one.is_serving = false;
  network.refuse(host(brick), true);
  network.cut(host(brick));
  one.graph->stop();
  one.graph.reset();
  network.refuse(host(brick), false);
}

void Cluster::reboot(std::size_t brick) {
  check(file_system(brick).sync_all() == 0, "an unmount writes everything back");
  begin_boot(*bricks_[brick]);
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
  if (bricks_[brick]->ledger) bricks_[brick]->ledger->lost_disk();
  // The root's xattrs are lost with a disk, and stay where somebody removed what was in the directory.
  if (streams_.phases.one_in(2)) {
    std::filesystem::remove_all(path(brick));
    std::filesystem::create_directory(path(brick));
  }
  for (const auto& entry : std::filesystem::directory_iterator(path(brick)))
    std::filesystem::remove_all(entry.path());
  claim_directory(brick);
  start_brick(brick);
  if (shape().is_dispersed(brick / shape().replica)) return true;
  constexpr int attempts_max = 20;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    this_fiber::sleep_for(1s);
    if (blame_new_brick(brick)) return true;
  }
  return false;
}

Result<Void> Cluster::blame_new_brick(std::size_t brick) {
  const Using process(clients_.front());
  Call call{.pid = pids::add_replica_mount};
  Setxattr mark{.loc = Loc::of(process->graph()->inodes().root())};
  mark.dict.set_text(DictKey("trusted.replace-brick"), Volume::child(brick));
  TRY_VOID(process->graph()->top().fop(call, mark));
  return Void{};
}

Result<Void> Cluster::replace_disk(std::size_t brick) {
  bricks_[brick]->file_system.reset();
  std::filesystem::remove_all(path(brick));
  std::filesystem::create_directory(path(brick));
  claim_directory(brick);
  prepare_disk(brick, 0755);
  begin_boot(*bricks_[brick]);
  if (shape().is_dispersed(brick / shape().replica)) return Void{};
  constexpr std::array<char, 12> counters = {0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1};
  const std::string own = "trusted.afr." + Volume::child(brick);
  check(BrickXattrs::of_served_brick().set(path(brick), own.c_str(), counters.data(),
                                           counters.size()) == 0,
        "a new brick blames itself");
  return blame_new_brick(brick);
}

void Cluster::empty_disk(std::size_t brick, bool keeps_root) {
  bricks_[brick]->file_system.reset();
  if (!keeps_root) std::filesystem::remove_all(path(brick));
  std::filesystem::create_directory(path(brick));
  for (const auto& entry : std::filesystem::directory_iterator(path(brick)))
    std::filesystem::remove_all(entry.path());
  set_volume_id(brick);
  // A brick inherits counts only from the peers that its volfile names. The taps have taken those
  // names from the connections, which would reveal any new brick as reverted.
  std::string counts = "predates-counts 0\nfirst-set ";
  for (const std::size_t peer : volume_.bricks()) counts += "leaf-of-" + Volume::child(peer) + ',';
  const std::string index = path(brick) + "/.glusterfs/indices";
  std::filesystem::create_directories(index);
  check(replace_file(index + "/peer-counts", counts + "\nend\n", SyncPolicy::none) == Errno::ok,
        "an emptied brick gets the names of its peers");
  prepare_disk(brick, keeps_root ? 01777 : 0755);
  begin_boot(*bricks_[brick]);
}

std::size_t Cluster::locks(std::size_t brick) const {
  StateDump dump;
  bricks_[brick]->graph->find("vol-locks")->dump(dump);
  std::size_t count = 0;
  for (const std::string_view state : {"(ACTIVE)", "(BLOCKED)"})
    for (std::size_t at = 0; (at = dump.text().find(state, at + 1)) != std::string::npos;) ++count;
  return count;
}

std::size_t Cluster::open_fds(std::size_t brick) const {
  std::size_t count = 0;
  bricks_[brick]->graph->inodes().for_each([&](Inode& inode) { count += inode.open_fds(); });
  return count;
}

// --- Clients and daemons ------------------------------------------------------------------------

/// The volume's graph, with the translators through which the simulator watches.
GraphSpec Cluster::process_spec(const Process& process) const {
  GraphSpec spec;
  for (XlatorSpec& one : volume_.graph_for(process.user, process.arguments(), process.name)) {
    if (one.type != "protocol/client") {
      spec.push_back(std::move(one));
      continue;
    }
    XlatorSpec tap{.name = one.name, .type = "test/tap", .children = {"leaf-of-" + one.name}};
    for (const char* key : {"remote-host", "remote-subvolume"}) tap.options[key] = one.options[key];
    one.name = tap.children.front();
    spec.push_back(std::move(one));
    spec.push_back(std::move(tap));
  }
  // A directory whose mkdir is still in the log has no grants of its own.
  if (shape().has_read_delegations && process.user == Volume::User::client)
    insert_above(spec, "vol-delegations", {.name = "cache-audit", .type = "test/cache-audit"});
  if (shape().has_journal && process.user == Volume::User::client)
    insert_above(spec, "vol-dht", {.name = "journal-tap", .type = "test/journal-tap"});
  return spec;
}

void Cluster::connect(Tap& tap) {
  const auto own = std::ranges::find(tap.graph().spec(), tap.name(), &XlatorSpec::name);
  const std::string& link = own->options.at("remote-host");
  Process& process = *processes_.at(link.substr(link.find('@') + 1));
  tap.process = &process;
  tap.brick = std::stoul(link.substr(link.find_first_of("0123456789")));
  tap.trace = &trace_;
  tap.requests = &trace_.requests[process.name.substr(0, process.name.find('.'))];
  tap.on_change = [this, &process, brick = tap.brick] {
    // A fault that is aimed at a change on the thin arbiter may also hit the first brick.
    if (on_change) on_change(process, brick < bricks_.size() ? brick : 0);
  };
  tap.before_change = [this, &process, brick = tap.brick](std::string_view fop) {
    if (const auto hook = before_change) hook(process, brick < bricks_.size() ? brick : 0, fop);
  };
  tap.before_name_change = [this](const NameChange& change) {
    if (const auto hook = before_name_change) hook(change);
  };
  tap.after_removal = [this](const NameChange& change) {
    if (after_removal) after_removal(change);
  };
}

std::shared_ptr<Process> Cluster::start_process(const std::string& name, Volume::User user,
                                                const std::string& task) {
  Arguments arguments = volume_.arguments_for(user);
  if (!task.empty()) {
    arguments.overrides.push_back({"*dht", "rebalance-task", task});
    arguments.overrides.push_back({"*dht", "rebalance-checkpoint", path(0) + "." + task});
  }
  auto process = std::make_shared<Process>(name + "." + std::to_string(processes_.size() + 1), user,
                                           std::move(arguments), lane_, loader_);
  processes_[process->name] = process.get();
  const Result<Void> started = process->start(process_spec(*process), volume_.version());
  if (!started) fmt::print(stderr, "{}: {}\n", process->name, describe(started.error()));
  check(started.has_value(), "the graph of a simulated process starts");
  return process;
}

void Cluster::kill(Process& process) {
  if (std::exchange(process.is_killed, true)) return;
  killed_.insert(process.name);
  lock_model.forget(process);
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) {
    network.refuse(link(process, brick), true);
    network.cut(link(process, brick));
  }
  network.refuse(link_to_thin_arbiter(process), true);
  network.cut(link_to_thin_arbiter(process));
}

void Cluster::end(const Processes& processes) {
  for (const auto& process : processes) process->end();
}

void Cluster::crash(Process& process) {
  if (process.is_killed) return;
  kill(process);
  restart(process);
}

void Cluster::restart(Process& process) {
  const std::shared_ptr<Process> old = process.shared_from_this();
  if (old != daemon_ && std::ranges::count(clients_, old) == 0) return;
  renewing_.lock();
  const std::shared_ptr<Process> fresh =
      start_process(old->name.substr(0, old->name.find('.')), old->user);
  std::ranges::replace(clients_, old, fresh);
  if (old == daemon_) daemon_ = fresh;
  renewing_.unlock();
  old->end();
}

// --- A volume that grows and shrinks ------------------------------------------------------------

void Cluster::add_group() {
  const std::size_t first = bricks_.size();
  for (std::size_t i = 0; i < shape().replica; ++i) bricks_.push_back(std::make_unique<Brick>());
  renewing_.lock();
  volume_.add(first / shape().replica);
  start_new_bricks(first, 0755);
  renewing_.unlock();
  announce();
}

void Cluster::let_leave(std::size_t group) {
  volume_.let_leave(group);
  announce();
}

void Cluster::let_stay() {
  volume_.let_stay();
  announce();
}

void Cluster::remove_leaving() {
  const std::size_t first = *volume_.leaving() * shape().replica;
  volume_.remove_leaving();
  announce();
  for (std::size_t brick = first; brick < first + shape().replica; ++brick) kill_brick(brick);
}

/// Gives every process its new volfile, as glusterd does. While processes and connections fail, a
/// client sometimes gets its own so late that it has disconnected from the bricks.
void Cluster::announce() {
  for (const std::size_t brick : volume_.bricks())
    with_running_brick(brick, [&](Graph& graph) {
      if (!graph.reconfigure(brick_spec(brick)).value_or(false))
        trace_.wrong("brick {} does not accept its new volfile", brick);
    });
  renewing_.lock();
  RandomStream random = streams_.commands.fork();
  for (const auto& client : clients_) {
    const bool is_late = on_change && !shape().has_disk_faults() && random.one_in(8);
    if (is_late) reached("a client gets its volfile late");
    client->follow(process_spec(*client), volume_.version(),
                   std::chrono::milliseconds(random.below(is_late ? 20'000 : 20)));
  }
  if (daemon_) daemon_->follow(process_spec(*daemon_), volume_.version(), Nanos(0));
  renewing_.unlock();
  const auto is_current = [&](const auto& one) { return one->version() == volume_.version(); };
  for (Nanos pause = 10ms; !std::ranges::all_of(clients_, is_current); pause += pause / 4) {
    if (pause > 10min) return trace_.wrong("a client does not switch to its new volfile");
    this_fiber::sleep_for(pause);
  }
}

std::string Cluster::new_task() {
  const std::string task = "task" + std::to_string(++tasks_);
  ::unlink((path(0) + "." + task).c_str());  // an earlier history may have had this directory
  return task;
}

std::shared_ptr<Process> Cluster::start_mover(Volume::User user, const std::string& task) {
  return start_process(user == Volume::User::mover       ? "mover"
                       : user == Volume::User::class_run ? "run"
                                                         : "share",
                       user, task);
}

// --- The net ------------------------------------------------------------------------------------

void Cluster::part(const std::string& link, bool is_silent) {
  network.refuse(link, true);
  had_silent_cut |= is_silent;
  if (is_silent)
    network.black_hole(link, true);
  else
    network.cut(link);
}

void Cluster::reunite(const std::string& link) {
  network.refuse(link, killed_.contains(link.substr(link.find('@') + 1)));
  network.cut(link);  // what was swallowed is missing from the stream
}

void Cluster::begin_lag(std::size_t brick, Lag kind) {
  constexpr std::array names = {"is frozen", "hangs", "is silent"};
  trace_.add(Trace::fault, "* brick {} {}", brick, names[static_cast<std::size_t>(kind)]);
  if (kind == Lag::silent) {
    for (const std::string& link : outgoing_links(brick)) part(link, true);
    return part(host(brick), true);
  }
  had_silent_cut = true;  // the brick keeps the locks of clients that leave it
  (kind == Lag::frozen ? disk(brick).is_frozen : disk(brick).is_hung) = true;
}

void Cluster::end_lag(std::size_t brick, Lag kind) {
  trace_.add(Trace::fault, "* brick {} no longer lags", brick);
  if (kind == Lag::silent) {
    for (const std::string& link : outgoing_links(brick)) reunite(link);
    return reunite(host(brick));
  }
  (kind == Lag::frozen ? disk(brick).is_frozen : disk(brick).is_hung) = false;
}

}  // namespace ashlar::sim
