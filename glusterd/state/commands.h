// The commands that change the cluster's configuration. A command carries every value that is
// random or specific to a host (ids, credentials, properties of brick directories), so it has the
// same effect on every node.
//
// The member names are JSON field names in journals and peer messages (see state_text.cc). Do not
// rename them.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/georep.h"
#include "glusterd/state/pool_settings.h"
#include "glusterd/state/quota_limit.h"
#include "glusterd/state/snapshot.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// volume      name, id, credentials, type, counts, transport, and the bricks with their node, real
///             path, mount directory and fsid
/// node_names  the host names in the command that belong to this node or to a connected peer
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

/// nodes  the reachable nodes of the pool; empty on a standalone node
struct DeleteVolume {
  std::string volume;
  std::vector<Gfid> nodes = {};
};

/// volume  a name, or "all" for cluster-wide keys
struct SetOptions {
  std::string volume;
  std::vector<std::pair<std::string, std::string>> options;
};

/// key           empty: every option
/// keeps_guards  a reset of every option keeps those that control access or protect files
struct ResetOptions {
  std::string volume;
  std::string key;
  bool force = false;
  bool keeps_guards = false;
};

/// Adds whole subvolumes, or, with a higher replica count, adds replicas to every replica set.
/// bricks   filled in as in CreateVolume
/// replica  0 if not given; the same holds for `arbiter`
/// class_name  empty if not given. With a class, `geometry` takes the place of the two counts.
struct AddBricks {
  std::string volume;
  std::vector<Brick> bricks;
  std::uint32_t replica = 0;
  std::uint32_t arbiter = 0;
  std::vector<std::string> node_names;
  bool force = false;
  std::string class_name = {};
  std::optional<Geometry> geometry = {};
};

/// Removes bricks at once, without migrating data: whole subvolumes, or, with a lower replica
/// count, replicas from every replica set.
struct RemoveBricks {
  std::string volume;
  std::vector<std::string> bricks;         // "HOST:/path"
  std::uint32_t replica = 0;               // 0: not given
  std::vector<std::string> partners = {};  // see partners_of()
};

/// Sets or clears the decommissioned flag of bricks. A decommissioned brick receives no new files,
/// because remove-brick is migrating its data to other bricks.
struct Decommission {
  std::string volume;
  std::vector<std::string> bricks;  // "HOST:/path"
  bool is_on = false;
};

/// Replaces a brick with an empty one.
/// source  "HOST:/path"
/// target  filled in as in CreateVolume; the same brick as `source` for reset-brick
struct ReplaceBrick {
  std::string volume;
  std::string source;
  Brick target;
  std::vector<std::string> node_names;
  std::vector<std::string> partners = {};  // see partners_of()
};

/// Changes the host name in a node's bricks, in its spares, and in the records of snapshots.
/// path  if it is not empty, only the brick with this directory gets the new name
struct RenameHost {
  Gfid node;
  std::string from;
  std::string to;
  std::string path = {};
};

/// Replaces a brick with a spare.
/// volume_version  the version for which the leader has checked that this is safe
/// catch_ups       those of the old brick's node before that check
struct UseSpare {
  ReplaceBrick replace;
  std::uint64_t volume_version = 0;
  std::uint64_t catch_ups = 0;
};

/// Turns a volume with a thin arbiter into a plain replica 2.
struct RemoveThinArbiter {
  std::string volume;
};

/// Deletes the record of a snapshot that GlusterFS took of the volume.
/// name  empty: forget the volume's remaining snapshots, whose names the proposer does not know
struct DeleteSnapshot {
  std::string volume;
  std::string name;
};

struct ProfileVolume {
  std::string volume;
  bool start = false;
};

/// Turns granular entry heal on or off; with it, clients record each changed name. It is a separate
/// command because it must not be enabled while heals are pending.
struct SwitchGranularHeal {
  std::string volume;
  bool is_on = false;
};

/// verb, value  the words of `volume bitrot` after the volume's name
struct SetBitrot {
  std::string volume;
  std::string verb;
  std::string value;
};

/// words  those of `volume qos` after "set" or "remove"
struct SetQosRule {
  std::string volume;
  std::vector<std::string> words;
  bool is_removal = false;
};

/// verb       "label", "set", "unset", "rule add" or "rule remove"
/// words      the bricks of a label, or the words after "rule add" or "rule remove"
/// directory  the one that `path`, or the condition `path` of the rule, has led to
struct ChangeClasses {
  std::string volume;
  std::string verb;
  std::string class_name = {};
  std::vector<std::string> words = {};
  std::string path = {};
  Gfid directory = {};
};

struct BarrierVolume {
  std::string volume;
  std::string value;
};

/// Disabling removes all limits.
struct SwitchQuota {
  std::string volume;
  bool is_on = false;
};

/// Adds or replaces limits. A limit whose `hard` is 0 is removed.
/// is_import  these are the limits that GlusterFS has set; only the first import counts
struct SetQuotaLimits {
  std::string volume;
  std::uint32_t quota_version = 0;
  std::vector<QuotaLimit> limits;
  bool is_import = false;
};

struct ResetUuid {
  Gfid uuid;
};

using Command = std::variant<
    CreateVolume, StartVolume, StopVolume, DeleteVolume, AddBricks, RemoveBricks, Decommission,
    ReplaceBrick, RemoveThinArbiter, DeleteSnapshot, BeginSnapshot, FinishSnapshot, FinishClone,
    EndCapture, DropSnapshot, ActivateSnapshot, RestoreSnapshot, FinishSnapshotBricks,
    ConfigureSnapshots, ScheduleSnapshots, SetOptions, ResetOptions, ProfileVolume,
    SwitchGranularHeal, BarrierVolume, ResetUuid, SetBitrot, ChangeGeorep, SwitchQuota,
    SetQuotaLimits, LabelNode, SetMaintenance, ForgetNode, AddSpare, RemoveSpare, UseSpare, CatchUp,
    ChangeWebhook, SetEventOption, SetQosRule, SwitchS3, AddS3Key, RemoveS3Key, AddProvisioner,
    RemoveProvisioner, ChangeClasses, SwitchConsole, AddConsoleToken, RemoveConsoleToken, SetMute,
    RenameHost, CreateAuthority, SetAccessMode, AddGrant, RemoveGrant>;

}  // namespace ashlar::glusterd
