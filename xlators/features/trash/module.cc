// Exports features/trash as a loadable module.
#include "trash.h"

ASHLAR_XLATOR(ashlar::Trash, "features/trash")
