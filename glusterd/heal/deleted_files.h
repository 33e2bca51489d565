// Finds the files that are deleted but still open, and that a set would lose with some bricks.
//
// A brick discards such a file when it loses its clients, and heal cannot restore a file without a
// name. The file therefore has one copy less after each restart or replacement of a brick.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "glusterd/heal/set_survey.h"
#include "glusterd/services/bricks.h"

namespace ashlar::glusterd {

inline constexpr const char* deleted_files_remedy =
    "Wait until self-heal has restored these files, or restart the programs that have them open; "
    "'lsof +L1' on the clients lists them";

/// Names the first few of the files that have a quorum only with the leaving bricks, or returns an
/// empty text. Suspends.
/// ask   must report a brick that is offline as unreachable, because its files are leftovers
/// next  the volume with a new replica count, if the set grows or its leaving bricks do not return
/// cost  up to 3 requests to each brick; twice that and a pause if a file seems to be at risk
std::string deleted_files_at_risk(const Volume& volume, std::span<const Brick> set,
                                  const std::function<bool(const Brick&)>& is_leaving,
                                  const AskCopy& ask, const Volume* next = nullptr);

/// Refuses if programs would lose such files with the brick. Suspends.
Outcome<Void> check_deleted_files(Bricks& bricks, const Volume& volume, const Brick& old);

/// Refuses if such files would have no quorum once the volume has the replica count of `next`.
/// Suspends.
Outcome<Void> check_deleted_files(Bricks& bricks, const Volume& volume, const Volume& next);

}  // namespace ashlar::glusterd
