// Startup, graph switches, statedumps and shutdown of a glusterfs process.
#include "glusterfsd/service.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "client/places.h"
#include "core/check.h"
#include "glusterfsd/statedump_directory.h"
#include "rpc/rdma/module.h"
#include "xlators/mount/front/statedump.h"

namespace ashlar {
namespace {

/// A mount waits this long for its bricks and then continues without them, as GlusterFS does.
constexpr Nanos bricks_wait = std::chrono::seconds(20);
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

std::string statedump_prefix(const Arguments& arguments) {
  if (!arguments.is_brick()) return "glusterdump";
  std::string prefix = arguments.brick_name.substr(arguments.brick_name.starts_with('/') ? 1 : 0);
  std::ranges::replace(prefix, '/', '-');
  return prefix;
}

bool has_remote_bricks(const Graph& graph) {
  return std::ranges::any_of(graph.xlators(),
                             [](const auto& one) { return one->type() == "protocol/client"; });
}

bool has_brick(const GraphSpec& spec, const XlatorSpec& wanted) {
  const auto same = [&](const XlatorSpec& one, std::string_view option) {
    const auto a = one.options.find(option), b = wanted.options.find(option);
    return a != one.options.end() && b != wanted.options.end() && a->second == b->second;
  };
  return std::ranges::any_of(spec, [&](const XlatorSpec& one) {
    return same(one, "remote-host") && same(one, "remote-subvolume");
  });
}

/// Waits for newly added bricks, which may still be starting, so that applications do not see them
/// as down. A brick that is not up within `wait_max` is treated like any offline brick. Suspends.
void await_new_bricks(const GraphSpec& before, Graph& next) {
  constexpr Nanos wait_max = std::chrono::seconds(10), pause = std::chrono::milliseconds(50);
  const Nanos end = next.lane().now() + wait_max;
  for (const XlatorSpec& one : next.spec()) {
    if (one.type != "protocol/client" || has_brick(before, one)) continue;
    while (next.lane().now() < end) {
      Call call{.deadline = end};
      Lookup lookup{.loc = Loc::of(next.inodes().root())};
      const auto found = next.find(one.name)->fop(call, lookup);
      if (found || found.error() != Errno::notconn) break;
      if (this_fiber::sleep_for(pause) == Wake::canceled) return;
    }
  }
}

/// Logs the changed options. Both graphs have the same translators.
void log_changes(const Log& log, const GraphSpec& before, const GraphSpec& after) {
  for (std::size_t i = 0; i < after.size(); ++i) {
    for (const auto& [key, value] : after[i].options) {
      const auto old = before[i].options.find(key);
      if (old == before[i].options.end() || old->second != value)
        log.debug("{}: option {} is {} now", after[i].name, key, value);
    }
  }
}

}  // namespace

Service::Service(RealLane& lane, const Arguments& arguments, Daemon& daemon)
    : lane_(lane),
      arguments_(arguments),
      daemon_(daemon),
      loader_(places::xlator_dir),
      source_(lane, arguments) {}

Service::~Service() = default;

int Service::run() {
  log_.info("started, version {}", places::version);
  for (const std::string& option : arguments_.without_effect)
    log_.info("without effect here: {}", option);
  listen_to_signals();
  const Result<Void> up = bring_up();
  if (up) {
    daemon_.ready();
    ended_.wait_until([this] { return ending_; });
  } else {
    log_.error("cannot start: {}", describe(up.error()));
    daemon_.failed(describe(up.error()));
  }
  shut_down();
  log_.info("ended");
  return up ? 0 : 1;
}

Result<Void> Service::bring_up() {
  TRY(const std::string text, source_.first());
  TRY(const GraphSpec spec,
      graph_spec(text, arguments_.volfile_id.empty() ? arguments_.volfile : arguments_.volfile_id,
                 arguments_, source_.pinned_id()));
  TRY(graph_, make_graph(spec));
  follow_tracing();
  if (!arguments_.socket_file.empty()) {
    BrickOps::Process process{.brick = arguments_.brick_name,
                              .graph = [this] { return graph_.get(); },
                              .terminate = [this] { end("requested by glusterd"); },
                              .dump = [this] { dump(); }};
    brick_ops_ = std::make_unique<BrickOps>(lane_, std::move(process));
    TRY_VOID(brick_ops_->listen(arguments_.socket_file));
  }
  if (!arguments_.mount_point.empty()) TRY_VOID(mount());
  if (arguments_.is_brick()) sign_in(spec);
  source_.watch([this](const std::string& changed) { on_new_volfile(changed); });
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

Result<std::unique_ptr<Graph>> Service::make_graph(const GraphSpec& spec) {
  const std::size_t lru_max = arguments_.mount_point.empty() ? brick_lru_max : client_lru_max;
  TRY(std::unique_ptr<Graph> graph, Graph::build(spec, loader_, lane_, graphs_made_++, lru_max));
  listen_to_events(*graph);
  bricks_ = Bricks::unknown;
  TRY_VOID(graph->start());
  return graph;
}

void Service::listen_to_events(Graph& graph) {
  graph.on_event([this, &graph](const Event& event) {
    if (std::holds_alternative<ChildUp>(event)) bricks_ = Bricks::up;
    if (std::holds_alternative<ChildDown>(event) && bricks_ != Bricks::refused)
      bricks_ = Bricks::down;
    if (const auto* refused = std::get_if<AuthFailed>(&event)) {
      bricks_ = Bricks::refused;
      refusal_ = refused->reason;
    }
    bricks_changed_.notify_all();
    if (bridge_ && &graph == graph_.get()) bridge_->notify(event);
  });
}

Result<Void> Service::wait_for_bricks(Graph& graph) {
  if (!has_remote_bricks(graph)) return Void{};
  bricks_changed_.wait_until([this] { return bricks_ != Bricks::unknown; },
                             lane_.now() + bricks_wait);
  if (bricks_ != Bricks::refused) return Void{};
  return fail(Errno::acces, "glusterfs", "the volume's servers refuse this client: " + refusal_);
}

Result<Void> Service::mount() {
  TRY_VOID(wait_for_bricks(*graph_));
  MountOptions options = arguments_.mount;
  if (options.source == MountOptions{}.source && !arguments_.volfile_servers.empty())
    options.source = arguments_.volfile_servers.front() + ":" + arguments_.volfile_id;
  if (has_remote_bricks(*graph_)) options.subdir.clear();  // the bricks export it as the root
  if (arguments_.no_root_squash && !options.client_pid) options.client_pid = pids::no_root_squash;
  bridge_ = std::make_unique<FuseBridge>(lane_, options);
  TRY_VOID(bridge_->use(*graph_));
  TRY_VOID(bridge_->mount(arguments_.mount_point));
  nursery_.spawn([this] {
    bridge_->wait_unmounted();
    unmounted_ = true;
    end("unmounted");
  });
  return Void{};
}

// --- Changes ------------------------------------------------------------------------------------

/// Applies a new volfile. Bricks may be unreachable at this moment, for example while a restarted
/// glusterd does not know their ports yet. The old graph then stays in use, and the switch is
/// retried until it succeeds or a newer volfile arrives.
void Service::on_new_volfile(const std::string& text) {
  constexpr Nanos pause_first = std::chrono::milliseconds(100),
                  pause_max = std::chrono::seconds(10);
  newest_volfile_ = text;
  changing_.lock();
  for (Nanos pause = pause_first; newest_volfile_ == text; pause = std::min(pause * 2, pause_max)) {
    const Result<Void> changed = use_volfile(text);
    if (changed) break;
    log_.error("the new volfile is not in force, the old one stays: {}", describe(changed.error()));
    const bool may_pass = changed.error() == Errno::notconn || changed.error() == Errno::io;
    if (!may_pass || this_fiber::sleep_for(pause) == Wake::canceled) break;
  }
  changing_.unlock();
}

Result<Void> Service::use_volfile(const std::string& text) {
  const GraphSpec before = graph_->spec();
  TRY(const GraphSpec spec,
      graph_spec(text, arguments_.volfile_id, arguments_, source_.pinned_id()));
  TRY(const bool is_in_place, graph_->reconfigure(spec));
  if (is_in_place) {
    log_.info("the volfile's new options are in force");
    log_changes(log_, before, graph_->spec());
    follow_tracing();
    if (bridge_) bridge_->forget_attributes();
    return Void{};
  }
  if (bridge_) return switch_graph(spec);
  if (!arguments_.is_brick()) return replace_graph(spec);
  log_.info("the volfile has another structure now; it comes into force with the next start");
  return Void{};
}

void Service::follow_tracing() {
  if (!arguments_.is_brick()) return;
  if (const Result<Void> followed = spans_.follow(*graph_, loader_); !followed)
    log_.error("this brick is not traced: {}", describe(followed.error()));
}

Result<Void> Service::switch_graph(const GraphSpec& spec) {
  TRY(std::unique_ptr<Graph> next, make_graph(spec));
  Result<Void> switched = wait_for_bricks(*next);
  if (switched) await_new_bricks(graph_->spec(), *next);
  if (switched) switched = bridge_->switch_to(*next);
  if (switched) std::swap(graph_, next);
  next->stop();
  if (switched) log_.info("switched to graph {}", graph_->id());
  return switched;
}

// A daemon's graph has no open files above it, so it can simply be replaced.
Result<Void> Service::replace_graph(const GraphSpec& spec) {
  TRY(std::unique_ptr<Graph> next, make_graph(spec));
  std::swap(graph_, next);
  next->stop();
  retired_.push_back(std::move(next));
  log_.info("replaced by graph {}", graph_->id());
  return Void{};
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
  if (!graph_) return;
  const auto dump_bridge = [this](StateDump& out) {
    if (bridge_) bridge_->dump(out);
  };
  const Result<Void> written = front::write_statedump(
      statedump_directory(graph_->spec()), statedump_prefix(arguments_), *graph_, dump_bridge);
  if (!written) log_.error("{}", describe(written.error()));
}

void Service::end(const char* why) {
  if (ending_) return;
  log_.info("ending: {}", why);
  ending_ = true;
  ended_.notify_all();
}

void Service::shut_down() {
  Shield shield;
  if (arguments_.is_brick()) source_.sign_out();
  source_.stop();
  if (bridge_) {
    if (!unmounted_) bridge_->unmount(unmount_grace);
    bridge_->close();
  }
  nursery_.close();
  if (brick_ops_) brick_ops_->stop();
  if (graph_) graph_->stop();
}

}  // namespace ashlar
