// What features/accounting shares about an unfinished count.
#pragma once

#include "core/keys.h"

namespace ashlar::quota {

/// In the reply to the request `report` while a count runs: its progress, as text.
inline constexpr KeyName count_permille{"permille"}, count_seconds_left{"seconds_left"};

/// The file that holds the count, in .glusterfs/unlink. storage/posix spares it when it starts.
inline constexpr const char* saved_count_name = "quota-count";

}  // namespace ashlar::quota
