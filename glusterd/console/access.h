// Dashboard: serves the web page in glusterd/dashboard and its JSON API, and guards both.
//
// A request over TCP needs the token, unless glusterd listens on a loopback address and the request
// names a loopback host. The second condition keeps out web pages that point their own host name at
// 127.0.0.1 (DNS rebinding).
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "core/log.h"
#include "core/result.h"
#include "glusterd/monitor/http_server.h"
#include "glusterd/settings.h"

namespace ashlar::glusterd {

class Dashboard {
 public:
  /// `settings` must outlive this object. `report` returns the health report as JSON, and may
  /// suspend.
  Dashboard(const Settings& settings, std::function<std::string()> report)
      : settings_(settings), report_(std::move(report)) {}

  /// Creates the token file if there is a TCP port and no such file. A failure is logged, and then
  /// no request that needs the token succeeds. Suspends.
  void create_token() const;
  /// Suspends.
  HttpReply answer(const HttpRequest& request) const;

 private:
  std::string token_path() const { return settings_.working_directory + "/dashboard.token"; }
  Result<std::string> read_token() const;

  const Settings& settings_;
  const std::function<std::string()> report_;
  const Log log_{"management"};
};

}  // namespace ashlar::glusterd
