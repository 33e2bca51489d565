// Reports a lagging brick to the parent, and leaves it behind if the parent decides so
// (docs/internals/lagging-bricks.md).
#include <algorithm>

#include "core/reached.h"
#include "core/report.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

constexpr Nanos lag_report_interval = std::chrono::milliseconds(250);

}  // namespace

/// Returns 0 if the brick is never left behind.
Nanos ProtocolClient::lag_timeout() const {
  return is_redundant_ ? std::chrono::seconds(options_.lag_timeout.count) : Nanos(0);
}

/// An administrator's own ping timeout decides about a silent brick, unless both options are set.
bool ProtocolClient::watches_silence() const {
  return lag_timeout() > Nanos(0) && (options_.ping_timeout.count == lag::default_ping_timeout_s ||
                                      raw_options_.contains(lag::timeout_option));
}

void ProtocolClient::offer_lag_keys(Dict& request) {
  const std::int64_t ping_timeout = options_.ping_timeout.count;
  request.set_int(lag::ping_timeout, ping_timeout);
  const bool is_patient = ping_timeout == 0 || ping_timeout > lag::default_ping_timeout_s;
  if (lag::repeats_its_work(request.get_text("process-name").value_or("")) &&
      (!is_patient || raw_options_.contains(lag::timeout_option)))
    request.set_int(lag::answers_pings, 1);
  if (is_redundant_) {
    request.set_int(lag::notices, 1);
    lag_.session = static_cast<std::int64_t>(lane().random() >> 1);
    request.set_int(lag::session, lag_.session);
  }
  if (is_redundant_ && reported_down_) request.set_int(lag::heal_due, 1);
  if (lag_timeout() > Nanos(0) && !lag_.is_needed) request.set_int(lag::may_refuse, 1);
}

void ProtocolClient::watch_for_lag(Connection& connection) {
  constexpr int checks_per_timeout = 20;
  if (!lag_.has_notices || !watches_silence()) return connection.watch_silence({}, {});
  connection.watch_silence(std::min(lag_timeout() / checks_per_timeout, lag_report_interval),
                           [this](Nanos silence) {
                             const Nanos suspicious = lag_timeout() / 10;
                             if (silence >= lag_timeout())
                               report_lag(lag::State::silent);
                             else if (silence >= suspicious && silence < 3 * suspicious)
                               check_all_bricks(true);
                           });
}

void ProtocolClient::handle_lag_notice(const Dict& notice) {
  if (notice.contains(lag::alert)) check_all_bricks(false);
  if (const auto left = notice.get_text(lag::left_brick)) {
    Dict request;
    request.set_int(lag::session, notice.get_int(lag::session).value_or(0));
    for (ProtocolClient* brick : all_bricks())
      if (brick->name() == *left) brick->send_check(request);
  }
  if (notice.contains(lag::heal_due)) {
    CacheInvalidation report;
    report.xdata.set_int(lag::heal_due, 1);
    notify_parents(report);
  }
  lag_.is_stalled = notice.contains(lag::is_stalled);
  if (!lag_.is_stalled || std::exchange(lag_.reports_stall, true)) return;
  nursery_.spawn([this] {
    while (lag_.is_stalled && !this_fiber::stopping()) {
      if (rpc_->connection() && lag_timeout() > Nanos(0)) report_lag(lag::State::stalled);
      this_fiber::sleep_for(lag_report_interval);
    }
    lag_.reports_stall = false;
  });
}

void ProtocolClient::report_lag(lag::State state) {
  CacheInvalidation report;
  report.xdata.set_int(lag::state, static_cast<std::int64_t>(state));
  report.xdata.set_int(lag::timeout, options_.lag_timeout.count);
  notify_parents(report);
}

/// A server or a disk may have several bricks of the volume. This starts all their timeouts now, so
/// that a call does not wait for one after the other. With `alerts_others`, the bricks' other
/// clients do the same: one that began to wait later would meanwhile hold its locks.
void ProtocolClient::check_all_bricks(bool alerts_others) {
  for (ProtocolClient* brick : all_bricks()) brick->check_brick(alerts_others);
}

std::vector<ProtocolClient*> ProtocolClient::all_bricks() const {
  std::vector<ProtocolClient*> bricks;
  for (const std::unique_ptr<Xlator>& xlator : graph().xlators())
    // NOLINTNEXTLINE(*-static-cast-downcast): the type name identifies the class
    if (xlator->type() == type()) bricks.push_back(static_cast<ProtocolClient*>(xlator.get()));
  return bricks;
}

/// Does nothing without a connection, and does not wait for the reply.
void ProtocolClient::send_check(Dict xdata) {
  if (!rpc_ || !rpc_->connection() || !lag_.has_notices || is_stopping_) return;
  nursery_.spawn([this, check = Ipc{.op = lag::check_ipc, .xdata = std::move(xdata)}]() mutable {
    Call call;
    if (const auto checked = every(call, check); !checked)
      log_.debug("the check of the brick has failed: {}", describe(checked.error()));
  });
}

/// A silent brick does not learn that the connection is closed, and would keep this client's locks.
/// If only the link has failed, other clients can tell it.
void ProtocolClient::announce_departure() {
  Dict request;
  request.set_text(lag::left_brick, name());
  request.set_int(lag::session, lag_.session);
  for (ProtocolClient* brick : all_bricks())
    if (brick != this && std::ranges::equal(brick->parents(), parents()))
      brick->send_check(request);
}

void ProtocolClient::check_brick(bool alerts_others) {
  if (!rpc_ || !rpc_->connection() || !lag_.has_notices || lag_timeout() == Nanos(0)) return;
  if (lag_.is_checking || lane().now() < lag_.check_after || is_stopping_) return;
  lag_.is_checking = true;
  lag_.check_after = lane().now() + lag_timeout() / 5;
  rpc_->connection()->ping();
  nursery_.spawn([this, alerts_others] {
    Call call;
    Ipc check{.op = lag::check_ipc};
    if (alerts_others) check.xdata.set_int(lag::alert, 1);
    if (const auto checked = every(call, check); !checked)
      log_.debug("the check of the brick has failed: {}", describe(checked.error()));
    lag_.is_checking = false;
  });
}

Result<Ipc::Reply> ProtocolClient::leave_brick() {
  const ConnectionPtr connection = rpc_->connection();
  if (!connection || lag_timeout() == Nanos(0)) return raise(Errno::again);
  if (!lag_.is_stalled && connection->silence() < lag_timeout()) return raise(Errno::again);
  const char* cause = lag_.is_stalled ? "its disk is stalled" : "it does not answer";
  if (lag_.is_stalled) {
    reached("a client leaves a stalled brick");
  } else {
    reached("a client leaves a silent brick");
    announce_departure();
  }
  lag_.is_left = true;
  const std::string brick = options_.remote_host + ":" + options_.remote_subvolume;
  log_.warning(
      "continuing without brick {}, because {} (network.lag-timeout is {} s) and the other bricks "
      "of its set have a quorum. The client returns when the brick works, and heal then repairs it",
      brick, cause, options_.lag_timeout.count);
  post_event(lane(), "BRICK_LAGGING", {{"subvol", name()}, {"brick", brick}, {"reason", cause}});
  connection->close(Error(Errno::notconn, name(), std::string("left behind, because ") + cause));
  return Ipc::Reply{};
}

Result<Ipc::Reply> ProtocolClient::return_to_brick() {
  if (!rpc_->connection() && !std::exchange(lag_.is_needed, true)) rpc_->retry_now();
  return Ipc::Reply{};
}

void ProtocolClient::record_return() {
  lag_.is_needed = false;
  if (!std::exchange(lag_.is_left, false)) return;
  post_event(
      lane(), "BRICK_REJOINED",
      {{"subvol", name()}, {"brick", options_.remote_host + ":" + options_.remote_subvolume}});
}

}  // namespace ashlar::client
