// The words of `volume create`, the one command with a grammar of its own (`spec/cli.md` §10).
#pragma once

#include "cli/commands/command.h"

namespace ashlar::cli {

Parsed parse_volume_create(Session& session, Args args);

/// The question before a volume of two copies without an arbiter is made.
inline constexpr char replica_2_question[] =
    "Replica 2 volumes are prone to split-brain. Use Arbiter or Replica 3 to avoid this. See: "
    "http://docs.gluster.org/en/latest/Administrator-Guide/"
    "Split-brain-and-ways-to-deal-with-it/.\nDo you still want to continue?\n";

}  // namespace ashlar::cli
