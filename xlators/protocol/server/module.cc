// The module's exported symbol. It has its own file so that a test can link client and server.
#include "xlators/protocol/server/server.h"

using ashlar::server::Server;
ASHLAR_XLATOR(Server, "protocol/server")
