// Probes the disk while requests are overdue, and sends the notices of protocol/cluster/lag.h.
#include "xlators/protocol/server/stall_watch.h"

#include "protocol/cluster/lag.h"
#include "rpc/client.h"
#include "rpc/codec/messages.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {
namespace {

constexpr Nanos round_time = std::chrono::milliseconds(250);
/// A probe that has succeeded is evidence for this long.
constexpr Nanos probe_interval = std::chrono::milliseconds(500);
constexpr Nanos alert_interval = std::chrono::seconds(1);
constexpr Nanos heal_delay = std::chrono::seconds(1);
constexpr Nanos check_wait_max = std::chrono::seconds(lag::default_timeout_s);
/// If no request of a full connection ends for this long, the client's timeouts apply.
constexpr Nanos reassurance_max = std::chrono::seconds(40);

Dict with_flag(KeyName key) {
  Dict dict;
  dict.set_int(key, 1);
  return dict;
}

}  // namespace

StallWatch::Request::Request(StallWatch& watch) : watch_(watch), round_(watch.round_) {
  ++watch_.recent_;
  if (std::exchange(watch_.is_idle_, false)) watch_.wanted_.notify_one();
}

void StallWatch::start() {
  nursery_.spawn([this] { run(); });
}

/// Requests are counted by rounds, so that none of them has to read the clock.
void StallWatch::run() {
  for (;;) {
    is_idle_ = recent_ + overdue_ == 0 && !probe_began_;
    if (is_idle_ && wanted_.wait() == Wake::canceled) return;
    overdue_ += std::exchange(recent_, 0);
    ++round_;
    const Nanos due = server_.lane().now() + round_time;
    if (this_fiber::sleep_until(due) == Wake::canceled || !rpc_) return;
    // If this process was suspended, the probe has had no chance to end.
    if (probe_began_ && server_.lane().now() - due > 4 * round_time)
      probe_began_ = server_.lane().now();
    if (overdue_ > 0) reassure_unread_clients();
    if (overdue_ > 0 && timeout_ > Nanos(0)) start_probe();
    judge_probe();
  }
}

void StallWatch::start_probe() {
  if (probe_began_ || server_.lane().now() < probe_after_) return;
  probe_began_ = server_.lane().now();
  has_alerted_ = false;
  nursery_.spawn([this] {
    Call call{.pid = pids::translator};
    Ipc probe{.op = lag::probe_disk_ipc};
    // A disk that fails is not stalled. Its errors reach the clients with their own requests.
    if (const auto probed = server_.next(call, probe); !probed)
      log_.debug("the probe of the disk has failed: {}", describe(probed.error()));
    probe_began_.reset();
    probe_after_ = server_.lane().now() + probe_interval;
    set_stalled(false);
    probe_ended_.notify_all();
  });
}

void StallWatch::judge_probe() {
  if (!probe_began_ || timeout_ == Nanos(0)) return set_stalled(false);
  const Nanos age = server_.lane().now() - *probe_began_;
  if (age >= timeout_ / 10 && !std::exchange(has_alerted_, true)) alert_clients();
  if (age >= timeout_) set_stalled(true);
}

void StallWatch::set_stalled(bool is_stalled) {
  if (std::exchange(is_stalled_, is_stalled) == is_stalled || !rpc_) return;
  if (is_stalled)
    log_.warning(
        "the disk has completed no write for {} s (network.lag-timeout), so clients continue "
        "without this brick if they can; see dmesg, and whether the file system is frozen",
        timeout_ / std::chrono::seconds(1));
  else
    log_.info("the brick no longer counts as stalled");
  notify_all();
}

void StallWatch::await_recovery() {
  probe_ended_.wait_until([&] { return !is_stalled_; },
                          server_.lane().now() + RpcClient::retry_max * 5 / 4);
}

void StallWatch::alert_clients() {
  if (server_.lane().now() < alert_after_ || !rpc_) return;
  alert_after_ = server_.lane().now() + alert_interval;
  notify_all(with_flag(lag::alert));
}

void StallWatch::wake_heal_daemons() {
  if (nursery_.is_closing() || std::exchange(is_waking_, true)) return;
  nursery_.spawn([this] {
    const Wake wake = this_fiber::sleep_for(heal_delay);
    is_waking_ = false;
    if (wake == Wake::canceled || !rpc_) return;
    notify_all(with_flag(lag::heal_due));
  });
}

void StallWatch::request_decision() {
  if (server_.lane().now() < request_after_ || !rpc_) return;
  request_after_ = server_.lane().now() + round_time;
  rpc_->for_each([&](Connection& connection) {
    if (const auto* session = connection.state<Session>(); session && session->repeats_its_work)
      send_notice(connection, with_flag(name_votes::decision_due_key));
  });
}

void StallWatch::announce_departure(std::string_view brick, std::int64_t session) const {
  Dict content;
  content.set_text(lag::left_brick, std::string(brick));
  content.set_int(lag::session, session);
  notify_all(content);
}

void StallWatch::notify_all(const Dict& content) const {
  if (rpc_) rpc_->for_each([&](Connection& connection) { send_notice(connection, content); });
}

void StallWatch::send_notice(Connection& connection, const Dict& content) const {
  const auto* session = connection.state<Session>();
  if (!session || session->is_lost || !session->accepts_lag_notices) return;
  msg::SetvolumeRequest notice;
  notice.dict.dict = content;
  if (is_stalled_) notice.dict.dict.set_int(lag::is_stalled, 1);
  connection.post_message(msg::programs::callback, lag::notice_procedure, notice);
}

/// A connection that has reached its limit of requests is not read, so its pings get no answer.
void StallWatch::reassure_unread_clients() {
  const Nanos now = server_.lane().now();
  rpc_->for_each([&](Connection& connection) {
    if (connection.is_full() && now - connection.last_heard() < reassurance_max)
      send_notice(connection);
  });
}

Result<Ipc::Reply> StallWatch::check(Call& call, Ipc& op) {
  if (op.xdata.contains(lag::alert)) alert_clients();
  start_probe();
  const Wake wake =
      probe_ended_.wait_until([&] { return !probe_began_; }, server_.lane().now() + check_wait_max);
  if (wake != Wake::signaled)
    return fail(Errno::timedout, server_.name(), "the disk has completed no write");
  if (!op.xdata.contains(lag::pending)) return Ipc::Reply{};
  return server_.next(call, op);
}

}  // namespace ashlar::server
