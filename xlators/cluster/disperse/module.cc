// The module's exported symbol. It has its own file so that tests can link the rest.
#include "xlators/cluster/disperse/disperse.h"

using ashlar::disperse::Disperse;
ASHLAR_XLATOR(Disperse, "cluster/disperse")
