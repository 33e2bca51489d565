// Includes libfuse's low-level API.
#pragma once

// The only place that selects the version of the API.
#define FUSE_USE_VERSION 314
#include <fuse3/fuse_lowlevel.h>
