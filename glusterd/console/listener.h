// ConsoleListener: serves HTTPS on the console's port while the pool has the console enabled.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/commands/services.h"
#include "glusterd/monitor/http_server.h"

namespace ashlar::glusterd {

class ConsoleListener final : public Feature {
 public:
  /// `services` must outlive this object. The constructor does not use it.
  explicit ConsoleListener(Services& services) : services_(services) {}

  OperationGroups operations() const override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;

  /// Follows the pool's settings in the background, and retries after a failure.
  void start(HttpServer::Answer answer);
  /// Reports that the settings may have changed.
  void wake();
  /// Suspends.
  void close() { nursery_.close(); }

  /// The port at which it listens, or 0.
  std::uint16_t port() const { return port_; }
  /// Why browsers cannot connect although the console is enabled. It is empty if they can.
  const std::string& failure() const { return failure_; }

 private:
  Result<Void> follow_settings();
  Result<Void> create_certificate() const;
  void stop_server();

  Services& services_;
  const Log log_{"management"};
  HttpServer::Answer answer_;
  std::shared_ptr<TlsCredentials> credentials_;
  std::unique_ptr<HttpServer> server_;
  std::uint16_t port_ = 0;
  std::string failure_;
  bool is_woken_ = false;
  Condition woken_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
