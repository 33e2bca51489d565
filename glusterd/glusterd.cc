// Constructs and connects glusterd's components, and orders their startup and shutdown.
#include "glusterd/glusterd.h"

#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "core/check.h"
#include "core/daemon.h"
#include "core/log_settings.h"
#include "glusterd/health/report_metrics.h"
#include "glusterd/notifications/state_events.h"
#include "glusterd/server/pool_metrics.h"
#include "volfiles/option_value.h"

namespace ashlar::glusterd {
namespace {

TransportOptions transport_options(const Settings& settings) {
  TransportOptions options;
  options.family = settings.family;
  options.identifies_tcp_peers = true;  // bricks and daemons connect over TCP
  return options;
}

// A client connection costs about 50 KiB. A quarter of the file descriptors is reserved for bricks,
// peers and the CLI.
std::size_t remote_connections_max() {
  return std::min<std::size_t>(raise_descriptor_limit() / 4 * 3, 20'000);
}

void choose_log_time(const Settings& settings, const ClusterState& state) {
  const std::string* value = find_value(state.options, "cluster.localtime-logging");
  log_sink::set_uses_local_time(settings.logs_local_time ||
                                (value != nullptr && parse_boolean(*value) == true));
}

// The C library would keep the memory of a large reply, such as that of `heal info`, for good.
void return_free_memory() {
  while (this_fiber::sleep_for(std::chrono::seconds(10)) != Wake::canceled) ::malloc_trim(0);
}

}  // namespace

Glusterd::Glusterd(RealLane& lane, const Settings& settings)
    : lane_(lane),
      settings_(settings),
      store_(disk_, settings.working_directory),
      cluster_(store_),
      events_(lane),
      webhooks_(lane, cluster_, settings.webhook_http),
      reports_(lane, cluster_, events_, settings.trace_http),
      journal_(disk_, settings.working_directory),
      node_(settings.bind_address),
      pool_(lane, settings, cluster_, disk_, node_),
      bricks_(lane, settings, cluster_, portmap_, pool_),
      orphan_rollback_(cluster_, pool_, bricks_, journal_),
      quorum_(lane, cluster_, pool_, bricks_),
      self_heal_(lane, settings, cluster_),
      rebalances_(lane, settings, cluster_, pool_, disk_),
      snapshots_(lane, settings, cluster_, pool_, bricks_, self_heal_, rebalances_),
      georep_(lane, settings, cluster_, pool_, portmap_),
      quotas_(lane, cluster_, pool_, bricks_, events_),
      monitor_(lane, settings, cluster_, pool_, bricks_, self_heal_, rebalances_, quorum_, quotas_,
               georep_),
      hooks_(settings.working_directory + "/hooks/1", ASHLAR_HOOKS_DIR),
      graph_check_(lane, settings),
      portmap_program_(
          portmap_,
          [this](const std::string& path, std::uint16_t port) { record_port(path, port); },
          [this](const std::string& path) { return is_brick_starting(path); }),
      handshake_(settings, cluster_),
      history_(settings.log_directory + "/cmd_history.log"),
      services_{.lane = lane,
                .settings = settings,
                .cluster = cluster_,
                .events = events_,
                .webhooks = webhooks_,
                .reports = reports_,
                .pool = pool_,
                .journal = journal_,
                .orphan_rollback = orphan_rollback_,
                .bricks = bricks_,
                .quorum = quorum_,
                .self_heal = self_heal_,
                .rebalances = rebalances_,
                .snapshots = snapshots_,
                .georep = georep_,
                .quotas = quotas_,
                .spares = spares_,
                .monitor = monitor_,
                .health = health_,
                .console = console_listener_,
                .portmap = portmap_,
                .handshake = handshake_,
                .hooks = hooks_,
                .graph_check = graph_check_,
                .node = node_},
      cli_(services_, history_),
      listener_(
          lane, transport_options(settings), settings.working_directory, remote_connections_max(),
          [this](Transport& transport, PendingConnections::TicketPtr ticket) {
            cli_.serve(transport, std::move(ticket));
          },
          [this](std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket) {
            pool_.serve(std::move(transport), std::move(ticket));
          },
          [this](std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket) {
            provisioners_.serve(std::move(transport), std::move(ticket));
          }) {}

// In the order in which they close: a component comes before those that it starts processes with.
std::vector<Component*> Glusterd::components() {
  return {&snapshots_,
          &snapshots_.processes,
          &quorum_,
          &recycle_daemons_,
          &snapshot_daemons_,
          &s3_gateways_,
          &self_heal_,
          &rebalances_,
          &rebalances_.class_runs,
          &georep_,
          &quotas_,
          &bricks_};
}

void Glusterd::wake_components() {
  for (Component* component : components()) component->wake();
  pool_changed_.notify_all();
}

Result<Void> Glusterd::run(const std::function<void()>& ready) {
  const Result<Void> up = bring_up();
  if (up) {
    ready();
    if (!settings_.upgrades_only) {
      nursery_.spawn([this] {
        bricks_.bring_up();
        has_started_bricks_ = true;
        portmap_program_.wake();
        for (Component* component : components())
          nursery_.spawn([component] { component->supervise(); });
        if (!is_ending_)
          spares_.start(services_, [this](const cli_protocol::Request& request) {
            return cli_.answer(request, false);
          });
      });
      nursery_.spawn([this] {
        pool_.run(
            [this](const cli_protocol::Request& request) { return cli_.answer_node(request); });
      });
      Fiber& watcher = nursery_.spawn([this] { watch_for_events(services_, pool_changed_); });
      nursery_.spawn(return_free_memory);
      ended_.wait_until([this] { return is_ending_; });
      watcher.request_cancel();  // closing the connections must not cause events
    }
  }
  const Shield shield;
  pool_.close();
  listener_.stop();
  monitor_.stop_serving();
  console_listener_.close();
  health_.close();
  spares_.close();
  webhooks_.close();
  reports_.close();
  monitor_.close();
  orphan_rollback_.close();
  for (Component* component : components()) component->close();
  nursery_.close();
  hooks_.stop();
  bricks_.close();  // a fiber of the nursery may have connected to a brick again
  return up;
}

Result<Void> Glusterd::bring_up() {
  TRY_VOID(cluster_.load());
  TRY_VOID(pool_.load());
  orphan_rollback_.recover();
  if (settings_.upgrades_only) return cluster_.rewrite_volfiles();
  if (const Result<Void> upgraded = cluster_.upgrade_volfiles(ASHLAR_VERSION); !upgraded)
    log_.error("cannot regenerate the volfiles: {}; glusterd tries again at its next start",
               describe(upgraded.error()));
  rebalances_.load();
  choose_log_time(settings_, cluster_.state());
  cluster_.on_change([this](const Change& change) {
    choose_log_time(settings_, cluster_.state());
    portmap_program_.expect_new_bricks();
    handshake_.announce_change();
    webhooks_.follow_settings();
    console_listener_.wake();
    wake_components();
    if (change.is_from_pool && !is_ending_)
      nursery_.spawn([this, volumes = change.volumes] { bricks_.follow(volumes); });
  });
  monitor_.watch_recycle(recycle_daemons_);
  monitor_.watch_s3(s3_gateways_);
  pool_.on_peer_change([this] { wake_components(); });
  bricks_.set_gate([this](const Volume& volume) { return quorum_.may_start(volume); });
  events_.on_post([this](const NodeEvent& event) { webhooks_.deliver(event); });
  monitor_.add_metrics([this](MetricsText& out) {
    add_report_metrics(out, health_.pool(Health::Age::recent));
    add_pool_metrics(out, services_);
  });
  forward_hooks();
  listen_to_signals();
  return listen();
}

Result<Void> Glusterd::listen() {
  listener_.add(portmap_program_);
  listener_.add(handshake_);
  listener_.add(reports_);
  TRY_VOID(listener_.listen(Endpoint::tcp(settings_.bind_address, settings_.listen_port)));
  // Remove the socket of a killed glusterd. Binding the TCP port above proved that none is running.
  offload_brief([&] { ::unlink(settings_.socket_path.c_str()); });
  TRY_VOID(listener_.listen(Endpoint::unix_socket(settings_.socket_path)));
  console_.create_node_token();
  const auto pages = [this](const HttpRequest& request) { return console_.answer(request); };
  monitor_.set_pages(pages);
  console_listener_.start(pages);
  health_.history.start();
  return monitor_.listen();
}

// Hook scripts are local to a host, so every connected node runs its own around each operation.
void Glusterd::forward_hooks() {
  hooks_.set_others([this](const std::string& phase, const std::string& event,
                           const std::vector<std::string>& arguments) {
    const cli_protocol::Request request{
        .op = std::string(pool_op::hooks),
        .args = {{"phase", phase}, {"event", event}, {"arguments", arguments}},
        .command = ""};
    parallel(pool_.others(), [&](const Pool::Node& node) {
      if (!node.is_connected) return Void{};
      if (const auto ran = pool_.ask(node, request); !ran)
        log_.warning("cannot run the {} hooks on {}: {}", event, node.name(),
                     describe(ran.error()));
      return Void{};
    });
  });
}

void Glusterd::listen_to_signals() {
  ::signal(SIGPIPE, SIG_IGN);
  const auto on = [this](int signal, std::function<void()> handler) {
    check(lane_.on_signal(signal, std::move(handler)).has_value(), "a signal has one handler");
  };
  on(SIGTERM, [this] { end("SIGTERM"); });
  on(SIGINT, [this] { end("SIGINT"); });
  on(SIGHUP, [] { log_sink::reopen(); });
}

void Glusterd::end(const char* why) {
  if (is_ending_) return;
  log_.info("ending: {}", why);
  is_ending_ = true;
  // Closing takes a while, and a process that ends meanwhile must not be restarted.
  for (Component* component : components()) component->begin_closing();
  ended_.notify_all();
}

// A brick that has outlived the previous glusterd runs for some seconds before it signs in again.
bool Glusterd::is_brick_starting(const std::string& path) {
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& brick : record.volume.bricks)
      if (brick.path == path && bricks_.is_local(brick))
        return record.volume.status == VolumeStatus::started &&
               (!has_started_bricks_ || bricks_.is_online(name, brick));
  return false;
}

// A brick signs in with its path only, which is unique among this node's bricks.
void Glusterd::record_port(const std::string& path, std::uint16_t port) {
  std::vector<std::pair<std::string, Brick>> named;
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& brick : record.volume.bricks)
      if ((brick.path == path || rdma_name(brick.path) == path) && bricks_.is_local(brick))
        named.emplace_back(name, brick);
  for (const auto& [name, brick] : named)
    if (brick.path == path) cluster_.save_port(name, brick, port);
  if (is_ending_) return;
  for (const auto& [name, brick] : named)
    nursery_.spawn([this, name, brick] { bricks_.on_sign_in(name, brick); });
}

}  // namespace ashlar::glusterd
