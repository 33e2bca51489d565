// Finds out when the brick's disk is stalled, and tells the clients
// (docs/internals/lagging-bricks.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/keys.h"
#include "core/xlator.h"
#include "rpc/server.h"

namespace ashlar::server {

/// A request can take long for many reasons, such as a recall or a snapshot. So a slow request only
/// starts a probe of the disk, and the brick is stalled if that probe does not end.
class StallWatch {
 public:
  /// Counts a request as in progress for as long as it exists.
  class Request {
   public:
    explicit Request(StallWatch& watch);
    ~Request() { --(round_ == watch_.round_ ? watch_.recent_ : watch_.overdue_); }
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;

   private:
    StallWatch& watch_;
    const std::uint64_t round_;
  };

  /// `rpc` is null while the server does not run.
  StallWatch(Xlator& server, Nursery& nursery, const std::unique_ptr<RpcServer>& rpc)
      : server_(server), log_(server.name()), nursery_(nursery), rpc_(rpc) {}

  void start();
  /// With a timeout of 0 the brick never counts as stalled.
  void set_timeout(Nanos timeout) { timeout_ = timeout; }
  bool is_stalled() const { return is_stalled_; }
  /// Waits for the end of a stall, for at most the interval at which clients try to connect. A
  /// client that has left the brick thus returns as soon as the disk works. Suspends.
  void await_recovery();
  /// Tells a new client if the disk is stalled.
  void greet(Connection& connection) const {
    if (is_stalled_) send_notice(connection);
  }
  /// Sends lag::heal_due a moment later, when the brick has flagged what a lost session has left.
  void wake_heal_daemons();
  /// Sends name_votes::decision_due_key to the daemons, unless it has just done so.
  void request_decision();
  /// Sends lag::left_brick and lag::session to all clients.
  void announce_departure(std::string_view brick, std::int64_t session) const;
  /// Serves lag::check_ipc. Suspends. errors  timedout: the disk has completed no write
  Result<Ipc::Reply> check(Call& call, Ipc& op);

 private:
  void run();
  void start_probe();
  void judge_probe();
  void set_stalled(bool is_stalled);
  void alert_clients();
  void send_notice(Connection& connection, const Dict& content = {}) const;
  void notify_all(const Dict& content = {}) const;
  void reassure_unread_clients();

  Xlator& server_;
  const Log log_;
  Nursery& nursery_;
  const std::unique_ptr<RpcServer>& rpc_;
  Nanos timeout_{0};
  std::uint64_t round_ = 0;
  std::size_t recent_ = 0;   ///< The requests that began in this round.
  std::size_t overdue_ = 0;  ///< Those that began earlier.
  std::optional<Nanos> probe_began_;
  Nanos probe_after_{0}, alert_after_{0}, request_after_{0};
  bool is_idle_ = false, is_stalled_ = false, has_alerted_ = false, is_waking_ = false;
  Condition wanted_, probe_ended_;
};

}  // namespace ashlar::server
