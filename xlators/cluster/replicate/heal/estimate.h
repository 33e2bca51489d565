// Judges what the heal of a replicated object involves, from the states of its replicas.
#pragma once

#include <cstddef>

#include "xlators/cluster/common/heal/backlog.h"
#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// Whether heal can copy the file with one write.
bool is_small_file(const Iatt& stat);

/// Prefers a local replica.
std::size_t choose_source(const Group& group, ChildSet candidates);

/// needs_data  the data of a child that is up needs heal
HealEstimate estimate_heal(const Group& group, const ReplicaStates& seen, bool needs_data);

}  // namespace ashlar::replicate
