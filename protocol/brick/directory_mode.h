// The mode of the directories in which a brick keeps its own records, such as its indices.
#pragma once

#include <sys/types.h>
#include <unistd.h>

namespace ashlar {

/// GlusterFS gives these directories the mode 0600, with which only root can search them.
inline mode_t record_directory_mode() { return ::geteuid() == 0 ? 0600 : 0700; }

}  // namespace ashlar
