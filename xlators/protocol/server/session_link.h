// Gives the translators of a brick access to the connection of a session.
#pragma once

#include <chrono>
#include <memory>

#include "protocol/brick/client_link.h"
#include "rpc/connection.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

class SessionLink final : public ClientLink {
 public:
  SessionLink(Connection& connection, Session& session)
      : connection_(connection), session_(session) {}

  /// Gives the session and its client their link.
  static void attach(Connection& connection, Session& session) {
    session.link =
        &session.client->slots().put(slot, std::make_unique<SessionLink>(connection, session));
  }

  Nanos probe() override {
    constexpr Nanos ping_interval = std::chrono::milliseconds(500);
    const Nanos quiet = connection_.lane().now() - connection_.last_heard();
    if (!connection_.is_open()) return quiet;
    if (quiet >= ping_interval) connection_.ping();
    return connection_.silence();
  }
  Nanos time_waited(const Fiber& fiber) const override {
    const CallInProgress* call = call_on(fiber);
    const bool is_waiting = call != nullptr && call->waiting_since != never;
    return is_waiting ? connection_.lane().now() - call->waiting_since : Nanos(0);
  }

 private:
  bool begin_wait() override {
    CallInProgress* call = call_on(this_fiber::get());
    if (call == nullptr) return true;
    if (call->waiting_since == never) call->waiting_since = connection_.lane().now();
    return call->exempt();
  }
  void end_wait() override {
    if (CallInProgress* call = call_on(this_fiber::get())) call->waiting_since = never;
  }
  CallInProgress* call_on(const Fiber& fiber) const {
    CallInProgress* call = session_.calls;
    while (call != nullptr && !call->runs_on(fiber)) call = call->next();
    return call;
  }

  Connection& connection_;
  Session& session_;
};

}  // namespace ashlar::server
