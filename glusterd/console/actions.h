// The actions of the console's operator role. Each becomes a request of the CLI protocol, so that
// it has the checks, the events and the history of the equivalent command. None destroys data.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "glusterd/state/command_error.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

struct Services;

bool is_console_action(std::string_view name);

/// Returns the request for an action. Its `command` is the equivalent command line. Suspends.
/// errors  EINVAL: a member of `body` is missing, unknown or invalid · others: the action would be
///         unsafe or impossible in the pool's present state
Outcome<cli_protocol::Request> request_of_action(Services& services, std::string_view name,
                                                 const nlohmann::json& body);

/// Returns the result of an action whose request has succeeded with `data`. It waits a while for a
/// snapshot to complete. Suspends.
/// errors  the action has not had its effect after all
Outcome<nlohmann::json> result_of_action(Services& services, const cli_protocol::Request& request,
                                         const nlohmann::json& data);

}  // namespace ashlar::glusterd
