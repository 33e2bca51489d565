// The events that commands cause. The node that receives a command posts them, so each is posted
// once in a pool.
#pragma once

#include "glusterd/events/event_log.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// Posts the event of a request that has succeeded, if it has one.
void post_command_event(EventLog& events, const cli_protocol::Request& request);

}  // namespace ashlar::glusterd
