// The module's exported symbol.
#include "xlators/cluster/disperse/disperse.h"

using ashlar::disperse::Disperse;
ASHLAR_XLATOR(Disperse, "cluster/disperse")
