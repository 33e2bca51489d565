// The module's exported symbol.
#include "xlators/cluster/replicate/replicate.h"

using ashlar::replicate::Replicate;
ASHLAR_XLATOR(Replicate, "cluster/replicate")
