// cluster/nufa is distribute with another rule for new files, see Placement::place_new_file.
#include "xlators/cluster/distribute/distribute.h"

ASHLAR_XLATOR(ashlar::distribute::Distribute, "cluster/nufa")
