// The module's exported symbol. It has its own file so that tests can link the rest.
#include "xlators/cluster/replicate/replicate.h"

using ashlar::replicate::Replicate;
ASHLAR_XLATOR(Replicate, "cluster/replicate")
