// Console: answers the requests for the pages in glusterd/console/web and for their JSON API, on
// the console's port, the monitoring port and the unix socket alike.
#pragma once

#include <string>
#include <string_view>

#include "glusterd/console/access.h"
#include "glusterd/monitor/http_message.h"
#include "glusterd/server/cli_server.h"

namespace ashlar::glusterd {

class Console {
 public:
  /// The arguments must outlive this object.
  Console(Services& services, CliServer& cli, History& history)
      : services_(services),
        cli_(cli),
        history_(history),
        access_(services.lane, services.settings, services.cluster.state().settings.console) {}

  /// As ConsoleAccess::create_node_token. Suspends.
  void create_node_token() const { access_.create_node_token(); }
  /// Suspends.
  HttpReply answer(const HttpRequest& request);

 private:
  HttpReply route(const HttpRequest& request);
  HttpReply challenge(const HttpRequest& request, bool has_tried) const;
  HttpReply web_file(std::string_view name) const;
  HttpReply read(std::string_view resource, const HttpRequest& request, const ConsoleUser& user);
  HttpReply act(std::string_view action, const HttpRequest& request, const ConsoleUser& user);

  Services& services_;
  CliServer& cli_;
  History& history_;
  ConsoleAccess access_;
};

}  // namespace ashlar::glusterd
