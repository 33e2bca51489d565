// Starts a client, or a program that starts one.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "core/result.h"

namespace ashlar::mount_control {

/// Starts the program `words[0]`, which is searched for in PATH unless it contains a slash, and
/// returns its process id. The child has no blocked signals. The caller must reap it.
/// first      the number that the child gives to the first of `inherited`; the others follow it
/// inherited  the child also keeps the descriptors below `first`, and no others
Result<pid_t> spawn_with_descriptors(std::vector<std::string> words, int first,
                                     const std::vector<int>& inherited);

}  // namespace ashlar::mount_control
