// Collects the progress of heal from the self-heal daemons of a volume.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/fiber.h"
#include "protocol/monitoring/heal_progress.h"

namespace ashlar::glusterd {

class SelfHeal;
struct Services;

/// One element for each replica or disperse set, in volume order; empty if no daemon reported.
using VolumeHealProgress = std::vector<std::optional<HealProgress>>;

/// The daemons of a set list the same files, so their numbers do not add up. The rate and the time
/// are those of the daemon that is healing and has the most left.
HealProgress merged_heal_progress(const HealProgress& a, const HealProgress& b);

/// What this node's daemon reports. The result has no elements if the daemon is offline or does not
/// answer within `wait`. Suspends.
VolumeHealProgress local_heal_progress(SelfHeal& self_heal, const std::string& volume, Nanos wait);
/// The merged reports of all connected nodes that answer within `wait`. The result has no elements
/// if the volume does not exist, is stopped or has no redundancy. Suspends.
VolumeHealProgress pool_heal_progress(Services& services, const std::string& volume, Nanos wait);

}  // namespace ashlar::glusterd
