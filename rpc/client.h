#pragma once

#include <functional>
#include <string>
#include <vector>

#include "rpc/connection.h"

namespace ashlar {

/// Makes a connection, runs `body(Connection&)` on it and closes it; gives the body's outcome.
/// Suspends. errors  as connect_transport, and the body's
Result<Void> with_connection(Lane& lane, const Endpoint& endpoint,
                             const TransportOptions& transport_options,
                             const ConnectionOptions& connection_options, const std::string& name,
                             const std::function<Result<Void>(Connection&)>& body);

/// Keeps one connection to a server that may come and go.
class RpcClient {
 public:
  /// Time from a failed attempt to the next, growing from the first value to GlusterFS's 3 s
  /// (`spec/wire.md` §1.10).
  static constexpr Nanos retry_first = std::chrono::milliseconds(100);
  static constexpr Nanos retry_max = std::chrono::seconds(3);

  struct Hooks {
    /// Where the server is now. May suspend.
    std::function<Result<Endpoint>()> find;
    /// Makes the new connection usable. May suspend. Empty: it is as it is.
    std::function<Result<Void>(Connection&)> greet;
    /// The connection is usable, or was and is no more. Do not suspend.
    std::function<void(Connection&)> up;
    std::function<void(const Error&)> down;
    /// An attempt failed. False: never try again. Does not suspend. Empty: try for ever.
    std::function<bool(const Error&)> failed;
  };

  RpcClient(Lane& lane, std::string name, Hooks hooks);

  /// Programs that the server may call on this client; before start().
  void add(Program& program) { programs_.push_back(&program); }
  void start(ConnectionOptions connection_options, TransportOptions transport_options);
  /// Closes the connection and waits for all that goes on. Suspends.
  void stop();

  /// The usable connection, or null.
  const ConnectionPtr& connection() const { return connection_; }
  /// Does not wait longer for the next attempt.
  void retry_now() { retry_.notify_all(); }
  /// True when no further attempt will be made.
  bool gave_up() const { return gave_up_; }
  /// Waits until the connection is usable. Suspends.
  /// errors  notconn: not by `deadline`, or it never will be · canceled
  Result<ConnectionPtr> wait_usable(Nanos deadline);
  /// For the connections to come.
  ConnectionOptions& connection_options() { return connection_options_; }
  TransportOptions& transport_options() { return transport_options_; }

 private:
  void keep_connected();
  Result<Void> connect_once();

  Lane& lane_;
  const std::string name_;
  const Hooks hooks_;
  std::vector<Program*> programs_;
  ConnectionOptions connection_options_;
  TransportOptions transport_options_;
  ConnectionPtr connection_;
  std::uint32_t next_xid_ = 2;
  bool was_usable_ = false;
  bool gave_up_ = false;
  Condition retry_;
  Condition changed_;
  Nursery nursery_;
};

}  // namespace ashlar
