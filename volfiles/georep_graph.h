// The graphs of geo-replication: the worker on the primary, and the receiver on the secondary.
#pragma once

#include <cstdint>
#include <string>

#include "volfiles/volfile.h"
#include "volfiles/volume.h"

namespace ashlar {

/// A secondary volume as the primary knows it. The member names are JSON field names.
struct GeorepTarget {
  std::string host, volume;
  Gfid id = {};  ///< Null if it was not verified.
  friend bool operator==(const GeorepTarget&, const GeorepTarget&) = default;
};

/// A volume's consent to be a secondary. The member names are JSON field names.
struct GeorepAcceptance {
  std::string names = {};  ///< The certificates that are admitted; empty: it is no secondary.
  Gfid id = {};            ///< Progress that was stored under another id is void.
  bool is_forced = false;  ///< The volume need not be empty.
  friend bool operator==(const GeorepAcceptance&, const GeorepAcceptance&) = default;
};

/// The name under which the receiver of a volume is in the portmap.
inline std::string georep_receiver_name(const std::string& volume) { return "georep/" + volume; }

/// Only the protocol/client that connects to the receiver.
Volfile georep_link_volfile(const Volume& primary, const GeorepTarget& target);

/// generation, checkpoint_s  the options of features/georep
Volfile georep_worker_volfile(const Volume& primary, const GeorepTarget& target,
                              const Gfid& generation, std::int64_t checkpoint_s);

/// The last block is protocol/server, and the one before it features/georep-receiver.
Volfile georep_receiver_volfile(const Volume& secondary, const GeorepAcceptance& acceptance);

}  // namespace ashlar
