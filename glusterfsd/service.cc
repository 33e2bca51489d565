// Startup, statedumps and shutdown of a glusterfs process.
#include "glusterfsd/service.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "client/implicit_xlators.h"
#include "client/places.h"
#include "client/unreachable_bricks.h"
#include "core/check.h"
#include "core/graph/graph_walk.h"
#include "core/process/exit_cause.h"
#include "glusterfsd/statedump_directory.h"
#include "protocol/mount/state_directory.h"
#include "protocol/recovery/checkpoints.h"
#include "rpc/rdma/module.h"
#include "xlators/mount/front/statedump.h"

namespace ashlar {
namespace {

constexpr Nanos unmount_grace = std::chrono::seconds(5);
/// How many unreferenced inodes stay cached. A mount needs few, because the kernel holds its
/// inodes.
constexpr std::size_t brick_lru_max = 16384, client_lru_max = 1024;

std::uint16_t listen_port_of(const GraphSpec& spec) {
  for (const XlatorSpec& one : spec) {
    if (one.type != "protocol/server") continue;
    for (const char* key : {"listen-port", "transport.socket.listen-port"})
      if (auto found = one.options.find(key); found != one.options.end())
        if (auto port = option_text::parse_int(found->second))
          return static_cast<std::uint16_t>(*port);
  }
  return 0;
}

bool is_from_mount_helper(const Arguments& arguments) {
  return arguments.process_name == "fuse" || arguments.process_name.starts_with("fuse.");
}

/// A set without a quorum answers a lookup of the root, but no stat. The mount helper would then
/// remove the mount, and could not name the cause. Suspends.
Result<Void> check_root(Graph& graph) {
  Call call;
  Stat stat{.loc = Loc::of(graph.inodes().root())};
  const Result<Stat::Reply> seen = graph.top().fop(call, stat);
  if (seen || seen.error() != Errno::notconn) return Void{};
  return std::unexpected(seen.error());
}

std::string statedump_prefix(const Arguments& arguments) {
  if (!arguments.is_brick()) return "glusterdump";
  std::string prefix = arguments.brick_name.substr(arguments.brick_name.starts_with('/') ? 1 : 0);
  std::ranges::replace(prefix, '/', '-');
  return prefix;
}

}  // namespace

Service::Service(RealLane& lane, const Arguments& arguments, Origin& origin, Report report)
    : lane_(lane),
      arguments_(arguments),
      origin_(origin),
      report_(std::move(report)),
      loader_(places::xlator_dir),
      source_(lane, arguments),
      follower_(lane, arguments, loader_,
                arguments.mount_point.empty() ? brick_lru_max : client_lru_max, hooks()) {}

Service::~Service() = default;

VolfileFollower::Hooks Service::hooks() {
  VolfileFollower::Hooks made;
  // A daemon's graph has no open files above it.
  if (!arguments_.mount_point.empty())
    made.move_files = [this](Graph& next) { return bridge_->switch_to(next); };
  made.event = [this](const Event& event) {
    if (bridge_) bridge_->notify(event);
  };
  made.reconfigured = [this] {
    follow_tracing();
    if (bridge_) bridge_->reconfigured();
  };
  made.hold_requests = [this](Nanos until) {
    if (bridge_) bridge_->hold_requests(until);
  };
  // glusterd replaces an outdated process of geo-replication, but not if it has missed a change
  // that was undone later. It does restart a process that has ended. The delay lets glusterd act
  // first, and ends while the bricks are still connected.
  made.outdated = [this] {
    if (arguments_.process_name != "georep" || nursery_.is_closing()) return;
    nursery_.spawn([this] {
      if (this_fiber::sleep_for(generation::grace / 2) != Wake::canceled)
        end("the volume's bricks have changed");
    });
  };
  return made;
}

int Service::run() {
  log_.info("started, version {}", places::version);
  for (const std::string& option : arguments_.without_effect)
    log_.info("without effect here: {}", option);
  listen_to_signals();
  const Result<Void> up = bring_up();
  if (!up) log_.error("cannot start: {}", describe(up.error()));
  report_(up);
  if (up) ended_.wait_until([this] { return ending_; });
  shut_down();
  log_.info("ended");
  return up ? 0 : 1;
}

Result<Void> Service::bring_up() {
  TRY(std::string volfile, source_.first());
  TRY_VOID(follower_.start(std::move(volfile), source_.pinned_id()));
  path_healer_.attach(follower_.graph()->top(), arguments_);
  follow_tracing();
  if (!arguments_.socket_file.empty()) {
    BrickOps::Process process{.brick = arguments_.brick_name,
                              .graph = [this] { return follower_.graph(); },
                              .terminate = [this] { end("requested by glusterd"); },
                              .dump = [this] { dump(); }};
    brick_ops_ = std::make_unique<BrickOps>(lane_, std::move(process));
    TRY_VOID(brick_ops_->listen(arguments_.socket_file));
  }
  if (!arguments_.mount_point.empty()) TRY_VOID(mount());
  if (arguments_.is_brick()) sign_in(follower_.graph()->spec());
  follower_.follow(source_);
  source_.on_statedump([this] { dump(); });
  return Void{};
}

/// Registers this brick's ports with glusterd. The RDMA port is omitted if RDMA is unusable on this
/// host.
void Service::sign_in(const GraphSpec& spec) {
  std::uint16_t port = arguments_.brick_port, rdma_port = arguments_.brick_rdma_port;
  if (port == 0 && rdma_port == 0) port = listen_port_of(spec);
  if (rdma_port != 0 && !rdma::check_usable()) rdma_port = 0;
  source_.sign_in(port, rdma_port);
}

Result<Void> Service::mount() {
  // A mount continues without bricks that do not answer in time, as GlusterFS does.
  // A successor has its own rule for missing bricks.
  TRY_VOID(origin_.succession ? follower_.connect(source_, Nanos(0)) : follower_.connect(source_));
  Graph& graph = *follower_.graph();
  MountOptions options = arguments_.mount;
  if (options.source == MountOptions{}.source && !arguments_.volfile_servers.empty())
    options.source = arguments_.volfile_servers.front() + ":" + arguments_.volfile_id;
  // Remote bricks export the subdirectory as the root.
  if (find_type(graph.spec(), "protocol/client")) options.subdir.clear();
  if (arguments_.no_root_squash && !options.client_pid) options.client_pid = pids::no_root_squash;
  std::optional<Succession>& succession = origin_.succession;
  if (succession) TRY_VOID(succession->await_bricks(graph));
  bridge_ = std::make_unique<FuseBridge>(lane_, options);
  Result<Void> usable = bridge_->use(graph);
  if (usable && !succession && is_from_mount_helper(arguments_)) usable = check_root(graph);
  if (!usable) return std::unexpected(with_unreachable_bricks(usable.error(), graph));
  if (succession) {
    TRY(StateFiles files, succession->take_over(*bridge_, [this] { return ending_; }));
    log_.info("this process has taken over {}", origin_.description.mount_point);
    accept_successors(std::move(files));
  } else {
    TRY_VOID(bridge_->mount(arguments_.mount_point));
    accept_successors(create_state_files());
  }
  nursery_.spawn([this] {
    bridge_->wait_unmounted();
    unmounted_ = true;
    end("unmounted");
  });
  return Void{};
}

Result<StateFiles> Service::create_state_files() {
  MountDescription& description = origin_.description;
  description.volume_id = source_.pinned_id();
  description.handshake = bridge_->handshake();
  return offload([&]() -> Result<StateFiles> {
    TRY(const std::string mount_id, mount_control::find_mount(description.mount_point));
    TRY(StateFiles files, StateFiles::create(mount_id));
    TRY_VOID(write_description(files.directory(), description));
    return files;
  });
}

/// A mount works without its state directory, as it must for a user who cannot create one.
void Service::accept_successors(Result<StateFiles> files) {
  const Result<Void> announced =
      files ? offload([&] { return files->announce(); }) : std::unexpected(files.error());
  if (!announced)
    return log_.warning("this mount cannot be restarted: {}", describe(announced.error()));
  control_ = std::make_unique<ControlServer>(
      *bridge_, *std::move(files),
      ControlServer::Process{.graph = [this]() -> const Graph& { return *follower_.graph(); },
                             .end = [this](const char* why) { end(why); },
                             .restartable = check_restartable(arguments_)});
}

void Service::follow_tracing() {
  if (!arguments_.is_brick()) return;
  if (const Result<Void> followed = spans_.follow(*follower_.graph(), loader_); !followed)
    log_.error("this brick is not traced: {}", describe(followed.error()));
}

// --- Signals and shutdown ------------------------------------------------------------------------

void Service::listen_to_signals() {
  ::signal(SIGPIPE, SIG_IGN);
  auto on = [this](int signal, std::function<void()> handler) {
    check(lane_.on_signal(signal, std::move(handler)).has_value(), "a signal has one handler");
  };
  on(SIGTERM, [this] { end("SIGTERM"); });
  on(SIGINT, [this] { end("SIGINT"); });
  on(SIGHUP, [] { log_sink::reopen(); });
  on(SIGUSR1, [this] { dump(); });
}

void Service::dump() {
  Graph* graph = follower_.graph();
  if (!graph) return;
  const auto dump_bridge = [this](StateDump& out) {
    if (bridge_) bridge_->dump(out);
  };
  const Result<Void> written = front::write_statedump(
      statedump_directory(graph->spec()), statedump_prefix(arguments_), *graph, dump_bridge);
  if (!written) log_.error("{}", describe(written.error()));
}

void Service::end(const char* why) {
  if (ending_) return;
  exit_cause::record(nullptr);
  log_.info("ending: {}", why);
  ending_ = true;
  ended_.notify_all();
}

/// The brick syncs again when it has closed its connections, but cannot tell its clients of that.
/// They would take their last changes for unsynced. Suspends.
static void announce_last_checkpoint(Graph& graph) {
  for (Xlator* xlator : translators_of(graph))
    if (auto* const source = dynamic_cast<checkpoints::Source*>(xlator))
      (void)source->take_checkpoint();                  // it logs a failure, and tells the clients
  this_fiber::sleep_for(std::chrono::milliseconds(1));  // the connections send the notices
}

void Service::shut_down() {
  Shield shield;
  if (arguments_.is_brick()) source_.sign_out();
  if (control_) control_->stop();
  source_.stop();
  if (bridge_) {
    bridge_->hold_requests(Nanos(0));
    if (!unmounted_) bridge_->unmount(unmount_grace);
    bridge_->close();
  }
  nursery_.close();
  path_healer_.stop();
  if (brick_ops_) brick_ops_->stop();
  if (arguments_.is_brick() && follower_.graph()) announce_last_checkpoint(*follower_.graph());
  follower_.stop();
}

}  // namespace ashlar
