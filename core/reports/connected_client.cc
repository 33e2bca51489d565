// Anchors the type information of ClientSource.
#include "core/connected_client.h"

namespace ashlar {

// Defined here, so that all modules share one type identity and dynamic_cast works between them.
ClientSource::~ClientSource() = default;

}  // namespace ashlar
