// The parser of `volume create`, whose grammar is large enough for a file of its own.
#pragma once

#include "cli/commands/command.h"
#include "core/manual.h"

namespace ashlar::cli {

Parsed parse_volume_create(Session& session, Args args);
/// The words after `volume add-brick VOLNAME class`, which give a geometry as in `volume create`.
Parsed parse_add_class_bricks(Session& session, const std::string& volume, Args args);

/// Asked before a volume gets two replicas and no arbiter.
inline constexpr char replica_2_question[] =
    "In a pool of only two nodes, a replica 2 volume waits while the server of its first brick has "
    "no power. See: " ASHLAR_DOC_DIR
    "docs/guide/two-replicas.md.\nDo you still want to continue?\n";

}  // namespace ashlar::cli
