// Requests that glusterd sends to a receiver. Each runs a short-lived graph in glusterd's process.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// If `error` says that the secondary's glusterd has answered but runs no receiver, returns the
/// possible reasons.
std::optional<std::string> explain_missing_receiver(const GeorepTarget& target,
                                                    std::string_view error);

/// Returns the path of this node's credential for the secondary; empty if it has none. Suspends.
std::string find_secondary_credential(const GeorepTarget& target);
/// Makes the links to the secondary use that credential, unless the path is empty.
void set_secondary_credential(Volfile& volfile, const GeorepTarget& target,
                              const std::string& path);

struct ProbedSecondary {
  Gfid id;
  std::string hosts;  ///< Of its receivers, separated by commas.
};

/// Connects to the secondary as a worker would. Suspends.
/// errors  it cannot be reached, or would refuse this primary
Outcome<ProbedSecondary> probe_secondary(const Settings& settings, const Volume& primary,
                                         const GeorepTarget& target);

/// Makes all receivers of the volume refuse their workers. Suspends.
Outcome<Void> close_secondary(const Services& services, const VolumeRecord& secondary);

/// After close_secondary(), moves what the worker has left unfinished to /georep-lost+found.
/// Returns a line for each kind of finding, each of which begins with a newline. Suspends.
Outcome<std::string> salvage_secondary(const Services& services, const VolumeRecord& secondary);

}  // namespace ashlar::glusterd
