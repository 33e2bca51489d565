// Exports features/locks as a loadable module.
#include "xlators/features/locks/locks.h"

ASHLAR_XLATOR(ashlar::locks::Locks, "features/locks")
