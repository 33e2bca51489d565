// ConsoleAccess: decides who has sent a request to the console, and keeps the browsers' sessions.
//
// channel      who is admitted
// unix socket  everybody who can open it, read-only
// plain TCP    the holder of the node's token, read-only
// TLS          the holder of that token or of a token of the pool, or of a session for one
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "core/lane.h"
#include "core/log.h"
#include "core/result.h"
#include "glusterd/monitor/http_message.h"
#include "glusterd/settings.h"
#include "glusterd/state/pool_settings.h"

namespace ashlar::glusterd {

struct ConsoleUser {
  std::string name;  // of the token
  bool is_operator = false;
};

inline const char* console_role_name(bool is_operator) {
  return is_operator ? "operator" : "read-only";
}

/// The value that ConsoleToken stores for a token.
std::string console_token_digest(std::string_view token);

/// Whether a browser has sent the request on behalf of a page of another origin.
bool is_cross_origin(const HttpRequest& request);

class ConsoleAccess {
 public:
  /// The arguments must outlive this object. `pool` is read again for each request.
  ConsoleAccess(Lane& lane, const Settings& settings, const ConsoleSettings& pool)
      : lane_(lane), settings_(settings), pool_(pool) {}

  /// Creates the node's token if there is a monitoring port and no token file. A failure is logged.
  /// Suspends.
  void create_node_token() const;

  /// Returns nothing if the request has no valid token or session. Suspends.
  /// errors  the request needs the node's token, whose file is missing or unsafe
  Result<std::optional<ConsoleUser>> identify(const HttpRequest& request) const;
  /// Begins a session if the posted form has a valid token, and returns the header line that sets
  /// its cookie. Suspends.
  std::optional<std::string> log_in(const HttpRequest& request);
  /// Ends the request's session, and returns the header line that removes its cookie.
  std::string log_out(const HttpRequest& request);

 private:
  struct Session {
    std::string id, token_digest;
    Nanos end;
  };

  std::string token_path() const { return settings_.working_directory + "/dashboard.token"; }
  Result<std::string> read_node_token() const;
  Result<std::optional<ConsoleUser>> holder_of(const std::string& digest,
                                               HttpChannel channel) const;

  Lane& lane_;
  const Settings& settings_;
  const ConsoleSettings& pool_;
  const Log log_{"management"};
  std::list<Session> sessions_;  // oldest first
};

}  // namespace ashlar::glusterd
