// Chooses the witnesses of replica 2 sets. See docs/internals/two-replicas.md.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "glusterd/state/state.h"
#include "rpc/witness/messages.h"
#include "volfiles/volfile.h"

namespace ashlar::glusterd {

/// Adds the option ashlar.witnesses to the volfile of a brick that has a partner.
void add_witnesses(Volfile& volfile, const ClusterState& state, const std::string& volume);

/// Returns the brick on whose server the set depends, because a pool of that many nodes has no
/// other witness for it. Returns null if there is none.
const Brick* brick_beside_only_witness(const Volume& volume, std::span<const Brick> set,
                                       std::size_t nodes);
/// Tells an administrator about that server. The text is empty if the volume has none.
std::string note_on_witness(const ClusterState& state, const Volume& volume);

/// See Witness::Admit.
Result<std::string> admit_to_witness(const ClusterState& state, const msg::WitnessRequest& request);

}  // namespace ashlar::glusterd
