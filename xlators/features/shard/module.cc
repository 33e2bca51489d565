// The module's entry point.
#include "xlators/features/shard/shard.h"

using ashlar::shard::Shard;
ASHLAR_XLATOR(Shard, "features/shard")
