// Detects a silent or stalled brick, and leaves and rejoins it.
#include "xlators/protocol/client/lag.h"

#include <algorithm>

#include "core/graph/graph_walk.h"
#include "core/reports/report.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

constexpr Nanos lag_report_interval = std::chrono::milliseconds(250);

}  // namespace

Nanos LagWatch::timeout() const {
  return client_.is_redundant_ ? std::chrono::seconds(client_.options_.lag_timeout.count)
                               : Nanos(0);
}

/// An administrator's own ping timeout decides about a silent brick, unless both options are set.
bool LagWatch::watches_silence() const {
  return timeout() > Nanos(0) &&
         (client_.options_.ping_timeout.count == lag::default_ping_timeout_s ||
          client_.raw_options_.contains(lag::timeout_option));
}

void LagWatch::offer_keys(Dict& request) {
  const std::int64_t ping_timeout = client_.options_.ping_timeout.count;
  request.set_int(lag::ping_timeout, ping_timeout);
  const bool is_patient = ping_timeout == 0 || ping_timeout > lag::default_ping_timeout_s;
  if (lag::repeats_its_work(request.get_text("process-name").value_or("")) &&
      (!is_patient || client_.raw_options_.contains(lag::timeout_option)))
    request.set_int(lag::answers_pings, 1);
  if (client_.is_redundant_) {
    request.set_int(lag::notices, 1);
    session_ = static_cast<std::int64_t>(client_.lane().random() >> 1);
    request.set_int(lag::session, session_);
  }
  if (client_.is_redundant_ && client_.reported_down_) request.set_int(lag::heal_due, 1);
  if (timeout() > Nanos(0) && !is_needed_) request.set_int(lag::may_refuse, 1);
}

bool LagWatch::has_notices() const { return client_.is_redundant_ && is_ashlar(client_.peer_); }

void LagWatch::handshake_refused(const Dict& reply) {
  if (reply.contains(lag::is_stalled)) report_state(lag::State::away);
}

void LagWatch::watch(Connection& connection) {
  constexpr int checks_per_timeout = 20;
  if (!has_notices() || !watches_silence()) return connection.watch_silence({}, {});
  connection.watch_silence(std::min(timeout() / checks_per_timeout, lag_report_interval),
                           [this](Nanos silence) {
                             const Nanos suspicious = timeout() / 10;
                             if (silence >= timeout())
                               report_state(lag::State::silent);
                             else if (silence >= suspicious && silence < 3 * suspicious)
                               check_all_bricks(true);
                           });
}

void LagWatch::handle_notice(const Dict& notice) {
  if (notice.contains(lag::alert)) check_all_bricks(false);
  if (const auto left = notice.get_text(lag::left_brick)) {
    Dict request;
    request.set_int(lag::session, notice.get_int(lag::session).value_or(0));
    for (ProtocolClient* brick : client_.all_bricks())
      if (brick->name() == *left) brick->lag_.send_check(request);
  }
  for (const KeyName due : {lag::heal_due, name_votes::decision_due_key}) {
    if (!notice.contains(due)) continue;
    CacheInvalidation report;
    report.xdata.set_int(due, 1);
    client_.notify_parents(report);
  }
  is_stalled_ = notice.contains(lag::is_stalled);
  if (!is_stalled_ || std::exchange(reports_stall_, true)) return;
  client_.nursery_.spawn([this] {
    while (is_stalled_ && !this_fiber::stopping()) {
      if (client_.rpc_->connection() && timeout() > Nanos(0)) report_state(lag::State::stalled);
      this_fiber::sleep_for(lag_report_interval);
    }
    reports_stall_ = false;
  });
}

void LagWatch::report_state(lag::State state) {
  CacheInvalidation report;
  report.xdata.set_int(lag::state, static_cast<std::int64_t>(state));
  report.xdata.set_int(lag::timeout, client_.options_.lag_timeout.count);
  client_.notify_parents(report);
}

/// A server or a disk may have several bricks of the volume. This starts all their timeouts now, so
/// that a call does not wait for one after the other. With `alerts_others`, the bricks' other
/// clients do the same: one that began to wait later would meanwhile hold its locks.
void LagWatch::check_all_bricks(bool alerts_others) {
  for (ProtocolClient* brick : client_.all_bricks()) brick->lag_.check_brick(alerts_others);
}

/// Does nothing without a connection, and does not wait for the reply.
void LagWatch::send_check(Dict xdata) {
  if (!client_.rpc_ || !client_.rpc_->connection() || !has_notices() || client_.is_stopping_)
    return;
  client_.nursery_.spawn(
      [this, check = Ipc{.op = lag::check_ipc, .xdata = std::move(xdata)}]() mutable {
        Call call;
        if (const auto checked = client_.fop(call, check); !checked)
          client_.log_.debug("the check of the brick has failed: {}", describe(checked.error()));
      });
}

/// A silent brick does not learn that the connection is closed, and would keep this client's locks.
/// If only the link has failed, other clients can tell it.
void LagWatch::announce_departure() {
  Dict request;
  request.set_text(lag::left_brick, client_.name());
  request.set_int(lag::session, session_);
  for (ProtocolClient* brick : client_.all_bricks())
    if (brick != &client_ && parents_of(*brick) == parents_of(client_))
      brick->lag_.send_check(request);
}

void LagWatch::check_brick(bool alerts_others) {
  if (!client_.rpc_ || !client_.rpc_->connection() || !has_notices() || timeout() == Nanos(0))
    return;
  if (is_checking_ || client_.lane().now() < check_after_ || client_.is_stopping_) return;
  is_checking_ = true;
  check_after_ = client_.lane().now() + timeout() / 5;
  client_.rpc_->connection()->ping();
  client_.nursery_.spawn([this, alerts_others] {
    Call call;
    Ipc check{.op = lag::check_ipc};
    if (alerts_others) check.xdata.set_int(lag::alert, 1);
    if (const auto checked = client_.fop(call, check); !checked)
      client_.log_.debug("the check of the brick has failed: {}", describe(checked.error()));
    is_checking_ = false;
  });
}

Result<Ipc::Reply> LagWatch::leave_brick() {
  const ConnectionPtr connection = client_.rpc_->connection();
  if (!connection || timeout() == Nanos(0)) return client_.raise(Errno::again);
  if (!is_stalled_ && connection->silence() < timeout()) return client_.raise(Errno::again);
  const char* cause = is_stalled_ ? "its disk is stalled" : "it does not answer";
  if (is_stalled_) {
    reached("a client leaves a stalled brick");
  } else {
    reached("a client leaves a silent brick");
    announce_departure();
  }
  is_left_ = true;
  const std::string brick = client_.options_.remote_host + ":" + client_.options_.remote_subvolume;
  client_.log_.warning(
      "continuing without brick {}, because {} (network.lag-timeout is {} s) and the other bricks "
      "of its set have a quorum. The client returns when the brick works, and heal then repairs it",
      brick, cause, client_.options_.lag_timeout.count);
  post_event(client_.lane(), "BRICK_LAGGING",
             {{"subvol", client_.name()}, {"brick", brick}, {"reason", cause}});
  connection->close(
      Error(Errno::notconn, client_.name(), std::string("left behind, because ") + cause));
  return Ipc::Reply{};
}

Result<Ipc::Reply> LagWatch::return_to_brick() {
  if (!client_.rpc_->connection() && !std::exchange(is_needed_, true)) client_.rpc_->retry_now();
  return Ipc::Reply{};
}

void LagWatch::record_return() {
  is_needed_ = false;
  if (!std::exchange(is_left_, false)) return;
  post_event(client_.lane(), "BRICK_REJOINED",
             {{"subvol", client_.name()},
              {"brick", client_.options_.remote_host + ":" + client_.options_.remote_subvolume}});
}

}  // namespace ashlar::client
