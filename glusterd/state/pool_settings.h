// PoolSettings: the replicated configuration that has no place in GlusterFS's files, and the
// commands that change it.
//
// The member names are JSON field names in journals and in pool/settings.json. Do not rename them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/access/access.h"
#include "protocol/s3/access_key.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

struct NodeSettings {
  std::string rack = {};  ///< Empty if the node has no such label.
  std::string zone = {};
  bool is_in_maintenance = false;
  std::uint64_t catch_ups = 0;  ///< How often the node has committed CatchUp.

  friend bool operator==(const NodeSettings&, const NodeSettings&) = default;
};

struct Webhook {
  std::string url;
  std::string token = {};   ///< Sent as it is, unless there is a secret.
  std::string secret = {};  ///< Signs a JSON Web Token.

  friend bool operator==(const Webhook&, const Webhook&) = default;
};
/// Each webhook can occupy a thread.
inline constexpr std::size_t webhooks_max = 16;

/// The S3 settings of one volume. The keys stay while the gateway is disabled.
struct S3Gateway {
  static constexpr std::size_t keys_max = 1000;

  std::uint16_t port = 0;  ///< 0 while the gateway is disabled.
  std::vector<s3::AccessKey> keys = {};

  bool is_enabled() const { return port != 0; }
  friend bool operator==(const S3Gateway&, const S3Gateway&) = default;
};

/// A caller that may set quota limits below `directory` and take snapshots of its volume.
struct Provisioner {
  std::string name;
  std::string directory = {};
  std::string token = {};

  friend bool operator==(const Provisioner&, const Provisioner&) = default;
};
/// A login computes one digest for each provisioner of the volume.
inline constexpr std::size_t provisioners_max = 64;

/// A token of the console. The pool keeps only its digest.
struct ConsoleToken {
  std::string name;
  std::string digest = {};
  bool is_operator = false;

  friend bool operator==(const ConsoleToken&, const ConsoleToken&) = default;
};

/// The tokens stay while the console is disabled.
struct ConsoleSettings {
  static constexpr std::size_t tokens_max = 200;

  std::uint16_t port = 0;  ///< 0 while the console is disabled.
  std::vector<ConsoleToken> tokens = {};

  bool is_enabled() const { return port != 0; }
  friend bool operator==(const ConsoleSettings&, const ConsoleSettings&) = default;
};

/// Silences the problems that have this code.
struct Mute {
  std::string code;
  std::string volume = {};   ///< Empty for all problems of that code.
  std::int64_t until_s = 0;  ///< Seconds since 1970.

  friend bool operator==(const Mute&, const Mute&) = default;
};

struct PoolSettings {
  std::map<std::string, NodeSettings> nodes;         ///< By UUID.
  std::map<std::string, std::vector<Brick>> spares;  ///< By volume, in the order of use.
  std::vector<Webhook> webhooks;
  std::map<std::string, std::string> event_options;   ///< Those that were set.
  std::map<std::string, S3Gateway> s3_gateways = {};  ///< By volume.
  /// By volume.
  std::map<std::string, std::vector<Provisioner>> provisioners = {};
  ConsoleSettings console = {};
  std::vector<Mute> mutes = {};  ///< Some may have expired.
  AccessSettings access = {};

  /// The defaults for a node that has no entry.
  NodeSettings of_node(const Gfid& node) const {
    const auto found = nodes.find(node.text());
    return found == nodes.end() ? NodeSettings{} : found->second;
  }
  std::vector<Brick> spares_of(const std::string& volume) const {
    const auto found = spares.find(volume);
    return found == spares.end() ? std::vector<Brick>{} : found->second;
  }
  S3Gateway s3_gateway_of(const std::string& volume) const {
    const auto found = s3_gateways.find(volume);
    return found == s3_gateways.end() ? S3Gateway{} : found->second;
  }
  std::vector<Provisioner> provisioners_of(const std::string& volume) const {
    const auto found = provisioners.find(volume);
    return found == provisioners.end() ? std::vector<Provisioner>{} : found->second;
  }
  friend bool operator==(const PoolSettings&, const PoolSettings&) = default;
};

/// labels  values by "rack" or "zone"; an empty value removes the label
struct LabelNode {
  Gfid node;
  std::map<std::string, std::string> labels;
};

struct SetMaintenance {
  Gfid node;
  bool is_on = false;
};

/// Drops the labels and the spares of a node that has left the pool.
struct ForgetNode {
  Gfid node;
};

/// brick, node_names  as in CreateVolume
struct AddSpare {
  std::string volume;
  Brick brick = {};
  std::vector<std::string> node_names;
};

struct RemoveSpare {
  std::string volume;
  std::string brick;  // "HOST:/path"
};

/// action  "add", "modify" or "delete"; a modification changes only what `sets_*` says
struct ChangeWebhook {
  std::string action;
  Webhook webhook = {};
  bool sets_token = false;
  bool sets_secret = false;
};

/// value  empty: the default; `name` may then be "all"
struct SetEventOption {
  std::string name;
  std::string value;
};

/// port  0 for the default port; another port moves a gateway that is already enabled
struct SwitchS3 {
  std::string volume;
  bool is_on = false;
  std::uint16_t port = 0;
};

struct AddS3Key {
  std::string volume;
  s3::AccessKey key = {};
};

struct RemoveS3Key {
  std::string volume;
  std::string name;
};

/// Replaces a provisioner of the same name.
struct AddProvisioner {
  std::string volume;
  Provisioner provisioner = {};
};

struct RemoveProvisioner {
  std::string volume;
  std::string name;
};

/// port          0 disables the console
/// first_tokens  are added only if the console has no token
struct SwitchConsole {
  std::uint16_t port = 0;
  std::vector<ConsoleToken> first_tokens = {};
};

struct AddConsoleToken {
  ConsoleToken token = {};
};

struct RemoveConsoleToken {
  std::string name;
};

/// Replaces the mute of the same code and volume, or removes it if `mute.until_s` is 0. It also
/// drops the mutes that have expired at `now_s`.
struct SetMute {
  Mute mute = {};
  std::int64_t now_s = 0;
};

/// A node commits this before it starts bricks that may have been replaced in its absence. It has
/// then applied all earlier commands.
struct CatchUp {
  Gfid node;
};

}  // namespace ashlar::glusterd
