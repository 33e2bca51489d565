// The entry point of the loadable module.
#include "xlators/cluster/distribute/distribute.h"

ASHLAR_XLATOR(ashlar::distribute::Distribute, "cluster/distribute")
