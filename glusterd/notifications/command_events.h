// The events that commands cause. The node that receives a command posts them, so each is posted
// once in a pool.
#pragma once

#include "glusterd/events/event_log.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// Posts the event for the success or the failure of a request, if there is one.
void post_command_event(EventLog& events, const cli_protocol::Request& request,
                        const cli_protocol::Reply& reply);

}  // namespace ashlar::glusterd
