// Further requests of a capture (protocol/snapshot.h), which features/name-records answers. They
// precede `pause`, so that the copies have no undecided change of names.
#pragma once

namespace ashlar::capture::requests {

/// Holds new changes of names back until `resume`, `abort` or `release-names`. The reply has the
/// IDs of the undecided ones in `changes`, separated by blanks.
inline constexpr const char* hold_names = "hold-names";
/// Admits the changes in `changes`, and waits briefly until none is undecided.
inline constexpr const char* finish_names = "finish-names";
inline constexpr const char* release_names = "release-names";

}  // namespace ashlar::capture::requests
