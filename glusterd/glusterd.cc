// Constructs and connects glusterd's components, and orders their startup and shutdown.
#include "glusterd/glusterd.h"

#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "core/check.h"
#include "core/log/log_settings.h"
#include "core/process/daemon.h"
#include "glusterd/console/listener.h"
#include "glusterd/container.h"
#include "glusterd/health/health.h"
#include "glusterd/health/report_metrics.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/notifications/notifications.h"
#include "glusterd/services/witness/witnesses.h"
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
      portmap_program_(
          services_.portmap,
          [this](const std::string& path, std::uint16_t port) { record_port(path, port); },
          [this](const std::string& path) { return is_brick_starting(path); }),
      witness_(settings.working_directory + "/pool/votes",
               [this](const msg::WitnessRequest& request) {
                 return admit_to_witness(services_.cluster.state(), request);
               }),
      listener_(
          lane, services_.access, services_.hosts, transport_options(settings),
          settings.working_directory, remote_connections_max(),
          [this](Transport& transport, PendingConnections::TicketPtr ticket) {
            cli_.serve(transport, std::move(ticket));
          },
          [this](std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket) {
            services_.pool.serve(std::move(transport), std::move(ticket));
          },
          [this](std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket) {
            provisioners_.serve(std::move(transport), std::move(ticket));
          }) {
  services_.run_command = [this](const cli_protocol::Request& request) {
    return cli_.answer(request);
  };
  add_features(services_);
}

void Glusterd::wake_components() {
  // The rules of admission are in all volfiles, as the peers are.
  if (services_.access.take_change()) services_.handshake.announce_change({.peers = true});
  for (Component* component : services_.components()) component->wake();
  pool_changed_.notify_all();
}

Result<Void> Glusterd::run(const std::function<void()>& ready) {
  const Result<Void> up = bring_up();
  if (up) {
    ready();
    if (!settings_.upgrades_only) {
      nursery_.spawn([this] {
        services_.bricks.bring_up();
        has_started_bricks_ = true;
        portmap_program_.wake();
        for (Component* component : services_.components())
          nursery_.spawn([component] { component->supervise(); });
      });
      nursery_.spawn([this] {
        services_.pool.run(
            [this](const cli_protocol::Request& request) { return cli_.answer_node(request); });
      });
      Fiber& watcher = nursery_.spawn([this] { watch_for_events(services_, pool_changed_); });
      nursery_.spawn(return_free_memory);
      ended_.wait_until([this] { return is_ending_; });
      watcher.request_cancel();  // closing the connections must not cause events
    }
  }
  const Shield shield;
  services_.pool.close();
  listener_.stop();
  if (is_ending_) request_last_checkpoints(services_);
  services_.feature<Monitor>().stop_serving();
  services_.feature<ConsoleListener>().close();
  services_.feature<Health>().close();
  services_.close();
  services_.feature<Monitor>().close();
  nursery_.close();
  services_.hooks.stop();
  services_.bricks.close();  // a fiber of the nursery may have connected to a brick again
  services_.pool.close_channels();
  if (is_ending_) stop_processes_of_container(settings_);
  return up;
}

Result<Void> Glusterd::bring_up() {
  TRY_VOID(services_.cluster.load());
  TRY_VOID(services_.pool.load());
  services_.orphan_rollback.recover();
  if (settings_.upgrades_only) return services_.cluster.rewrite_volfiles();
  if (const Result<Void> upgraded = services_.cluster.upgrade_volfiles(ASHLAR_VERSION); !upgraded)
    log_.error("cannot regenerate the volfiles: {}; glusterd tries again at its next start",
               describe(upgraded.error()));
  services_.rebalances.load();
  forget_votes_of_deleted_volumes();
  choose_log_time(settings_, services_.cluster.state());
  services_.cluster.on_change([this](const Change& change) {
    choose_log_time(settings_, services_.cluster.state());
    portmap_program_.expect_new_bricks();
    services_.bricks.record_leaving(change.volumes);
    services_.handshake.announce_change(change);
    services_.webhooks.follow_settings();
    services_.feature<ConsoleListener>().wake();
    wake_components();
    if (change.is_from_pool && !is_ending_)
      nursery_.spawn([this, volumes = change.volumes] { services_.bricks.follow(volumes); });
  });
  services_.pool.on_peer_change([this] { wake_components(); });
  services_.bricks.set_gate(
      [this](const Volume& volume) { return services_.quorum.may_start(volume); });
  services_.events.on_post([this](const NodeEvent& event) { services_.webhooks.deliver(event); });
  services_.feature<Monitor>().set_pool_metrics([this](MetricsText& out) {
    add_report_metrics(out, services_.feature<Health>().pool(Health::Age::recent));
  });
  forward_hooks();
  listen_to_signals();
  return listen();
}

void Glusterd::forget_votes_of_deleted_volumes() {
  std::set<std::string> ids;
  for (const auto& [name, record] : services_.cluster.state().volumes)
    ids.insert(record.volume.id.text());
  if (const Result<Void> removed = offload([&] { return witness_.keep_only(ids); }); !removed)
    log_.warning("cannot remove the votes of deleted volumes: {}", describe(removed.error()));
}

Result<Void> Glusterd::listen() {
  listener_.add(portmap_program_);
  listener_.add(services_.handshake);
  listener_.add(services_.reports);
  listener_.add(witness_);
  TRY_VOID(listener_.listen(Endpoint::tcp(settings_.bind_address, settings_.listen_port)));
  // Remove the socket of a killed glusterd. Binding the TCP port above proved that none is running.
  offload_brief([&] { ::unlink(settings_.socket_path.c_str()); });
  TRY_VOID(listener_.listen(Endpoint::unix_socket(settings_.socket_path)));
  console_.create_node_token();
  const auto pages = [this](const HttpRequest& request) { return console_.answer(request); };
  services_.feature<Monitor>().set_pages(pages);
  services_.feature<ConsoleListener>().start(pages);
  services_.feature<Health>().history.start();
  return services_.feature<Monitor>().listen();
}

// Hook scripts are local to a host, so every connected node runs its own around each operation.
void Glusterd::forward_hooks() {
  services_.hooks.set_others([this](const std::string& phase, const std::string& event,
                                    const std::vector<std::string>& arguments) {
    const cli_protocol::Request request{
        .op = std::string(pool_op::hooks),
        .args = {{"phase", phase}, {"event", event}, {"arguments", arguments}},
        .command = ""};
    parallel(services_.pool.others(), [&](const Pool::Node& node) {
      if (!node.is_connected) return Void{};
      if (const auto ran = services_.pool.instruct(node, request); !ran)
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
  for (Component* component : services_.components()) component->begin_closing();
  ended_.notify_all();
}

// A brick that has outlived the previous glusterd runs for some seconds before it signs in again.
bool Glusterd::is_brick_starting(const std::string& path) {
  for (const auto& [name, record] : services_.cluster.state().volumes)
    for (const Brick& brick : record.volume.bricks)
      if (brick.path == path && services_.bricks.is_local(brick))
        return record.volume.status == VolumeStatus::started &&
               (!has_started_bricks_ || services_.bricks.is_online(name, brick));
  return false;
}

// A brick signs in with its path only, which is unique among this node's bricks.
void Glusterd::record_port(const std::string& path, std::uint16_t port) {
  std::vector<std::pair<std::string, Brick>> named;
  for (const auto& [name, record] : services_.cluster.state().volumes)
    for (const Brick& brick : record.volume.bricks)
      if ((brick.path == path || rdma_name(brick.path) == path) && services_.bricks.is_local(brick))
        named.emplace_back(name, brick);
  for (const auto& [name, brick] : named)
    if (brick.path == path) services_.cluster.record_sign_in(name, brick, port);
  if (is_ending_) return;
  for (const auto& [name, brick] : named)
    nursery_.spawn([this, name, brick] { services_.bricks.on_sign_in(name, brick); });
}

}  // namespace ashlar::glusterd
