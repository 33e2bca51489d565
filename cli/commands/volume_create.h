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
    "Replica 2 volumes are prone to split-brain. Use Arbiter or Replica 3 to avoid this. "
    "See: " ASHLAR_DOC_DIR "docs/guide/heal-and-split-brain.md.\nDo you still want to continue?\n";

}  // namespace ashlar::cli
