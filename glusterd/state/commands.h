// The commands that change a cluster's configuration. Everything that chance or the machine decides
// (ids, credentials, facts about directories) is in the command, so that applying it is the same
// everywhere.
#pragma once

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/gfid.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// volume  name, id, credentials, type, counts, transport and bricks with their facts
/// node_names  host names and addresses that mean this node
struct CreateVolume {
  Volume volume;
  std::vector<std::string> node_names;
  bool force = false;
};

struct StartVolume {
  std::string volume;
  bool force = false;
};

struct StopVolume {
  std::string volume;
  bool force = false;
};

/// nodes  of the pool that can be reached; empty: this one is alone
struct DeleteVolume {
  std::string volume;
  std::vector<Gfid> nodes = {};
};

/// volume  a name, or "all" for cluster-wide keys
struct SetOptions {
  std::string volume;
  std::vector<std::pair<std::string, std::string>> options;
};

/// key  empty: every option
struct ResetOptions {
  std::string volume;
  std::string key;
  bool force = false;
};

/// More bricks: whole groups, or with another replica count more copies for every group.
/// bricks   with their facts, as in CreateVolume
/// replica, arbiter  0: not given
struct AddBricks {
  std::string volume;
  std::vector<Brick> bricks;
  std::uint32_t replica = 0;
  std::uint32_t arbiter = 0;
  std::vector<std::string> node_names;
  bool force = false;
};

/// Fewer bricks, at once and without moving data: whole groups, or with a lower replica count some
/// copies of every group.
struct RemoveBricks {
  std::string volume;
  std::vector<std::string> bricks;  // "HOST:/path"
  std::uint32_t replica = 0;        // 0: not given
};

/// Bricks that get no new names, since their data is moved away; or that get some again.
struct Decommission {
  std::string volume;
  std::vector<std::string> bricks;  // "HOST:/path"
  bool is_on = false;
};

/// An empty brick in the place of another copy.
/// source  "HOST:/path"      target  with its facts; the source itself when its directory is new
struct ReplaceBrick {
  std::string volume;
  std::string source;
  Brick target;
  std::vector<std::string> node_names;
};

struct ProfileVolume {
  std::string volume;
  bool start = false;
};

/// Whether clients note each changed name; its own command, as it must not change while heals wait.
struct SwitchGranularHeal {
  std::string volume;
  bool is_on = false;
};

struct BarrierVolume {
  std::string volume;
  std::string value;
};

struct ResetUuid {
  Gfid uuid;
};

using Command = std::variant<CreateVolume, StartVolume, StopVolume, DeleteVolume, AddBricks,
                             RemoveBricks, Decommission, ReplaceBrick, SetOptions, ResetOptions,
                             ProfileVolume, SwitchGranularHeal, BarrierVolume, ResetUuid>;

}  // namespace ashlar::glusterd
