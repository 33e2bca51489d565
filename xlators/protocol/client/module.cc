// The module's exported symbol. It has its own file so that a test can link client and server.
#include "xlators/protocol/client/client.h"

using ashlar::client::ProtocolClient;
ASHLAR_XLATOR(ProtocolClient, "protocol/client")
