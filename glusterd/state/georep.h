// The configuration of geo-replication, and the command that changes it. The member names are JSON
// field names in journals. Do not rename them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "volfiles/georep_graph.h"

namespace ashlar::glusterd {

struct GeorepSession {
  GeorepTarget secondary;
  std::string state = "Created";  ///< Or Started, Paused or Stopped.
  std::map<std::string, std::string> config = {};
  std::int64_t checkpoint_s = 0;

  /// HOST::VOLUME.
  std::string url() const { return secondary.host + "::" + secondary.volume; }
  friend bool operator==(const GeorepSession&, const GeorepSession&) = default;
};

struct Georep {
  std::vector<GeorepSession> sessions;
  /// By the name of a secondary volume: a new value makes the worker compare everything. It
  /// outlives the session, as the progress on the secondary does.
  std::map<std::string, Gfid> generations;
  GeorepAcceptance acceptance;
  /// Changes whenever the volume loses files with a brick. A worker does not continue from
  /// progress that was stored under another value.
  Gfid last_loss;

  bool is_secondary() const { return !acceptance.names.empty(); }
  friend bool operator==(const Georep&, const Georep&) = default;
};

/// The verb of ChangeGeorep that sets Georep::last_loss to the token.
inline constexpr std::string_view georep_loss_verb = "record-loss";

/// verb   a verb of `volume geo-replication` other than status, or georep_loss_verb
/// key    of config. An empty value removes it; that of "checkpoint" is in seconds since 1970.
/// value  of config, or the names of accept
/// token  a new generation or acceptance id, for the verbs that need one
/// force  for delete: reset-sync-time
struct ChangeGeorep {
  std::string volume, verb;
  GeorepTarget secondary = {};
  std::string key = {}, value = {};
  Gfid token = {};
  bool force = false;
};

/// The sessions that GlusterFS has recorded among the volume's options, by their keys.
std::map<std::string, GeorepSession> classic_georep_sessions(const Volume& volume);

}  // namespace ashlar::glusterd
