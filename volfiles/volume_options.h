// The options of `volume set`: lookup, defaults and validation. The table is volume_options.tsv;
// docs/reference/options.md lists it for administrators.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/result.h"
#include "volfiles/volume.h"

namespace ashlar {

/// The volume that cluster.enable-shared-storage creates. Only the pool's nodes may mount it.
inline constexpr std::string_view shared_storage_volume = "gluster_shared_storage";

enum class OptionType {
  boolean,
  integer,  // also 0x…, 0…
  size,     // bytes, with KB … PB
  percent,
  percent_or_size,
  time,  // seconds, with s m h d w
  string,
  enumeration,  // one of `values`
  path,         // absolute
  addresses,    // host names, addresses with wildcards, /subdir(address|…)
  priorities,   // PATTERN:NUMBER,…
  xlator,       // name of a volume of the volfile
  xlator_key,   // short name of an xlator, or client
  throttle,     // one of `values`, or a number of threads
  dot_name,     // name of a hidden directory
  transport,    // tcp, rdma or both
  any,
  command,    // cannot be set; another command, named in `values`, does it
  read_only,  // cannot be set
};

enum class OptionScope { volume, cluster, command };

/// The effect column of the table; see option_support.h.
enum class OptionSupport {
  works,
  unnecessary,  // accepted and stored, with a note
  not_built,    // switching it on is refused
};

/// The clone column of the table: which of its origin's values a snapshot clone gets.
enum class CloneValue { current, recorded, no };

inline constexpr std::int64_t option_no_minimum = std::numeric_limits<std::int64_t>::min();
inline constexpr std::int64_t option_no_maximum = std::numeric_limits<std::int64_t>::max();

/// One row of volume_options.tsv.
struct VolumeOption {
  std::string_view key;
  std::optional<std::string_view> default_value;  // none: shown as "(null)"
  OptionType type;
  std::string_view values;  // comma list, of an enumeration
  std::int64_t minimum;
  std::int64_t maximum;
  std::string_view only_type;  // "replicate", "disperse", "distribute", or empty for all volumes
  std::uint32_t op_version;    // lowest cluster version that knows it
  std::string_view xlators;    // comma list of types whose blocks carry it
  std::string_view xlator_option;
  bool is_special;  // not copied into blocks as it is: the generator or glusterd acts on it
  OptionScope scope;
  bool is_for_clients;  // clients, too, must have `op_version`
  bool is_in_help;      // listed by `volume set help`
  bool is_in_get;       // listed by `volume get … all`
  bool is_written;      // volfiles carry the default too; `volume get` shows it without (DEFAULT)
  bool is_never_reset;
  bool reset_needs_force;
  bool is_kept_by_reset;
  bool protects_files;
  std::string_view help;
  OptionSupport support;
  std::string_view reason;          // why it has no effect, or the alternative; empty if it works
  bool blocks_start;                // a volume that has this unbuilt feature on must not be served
  std::string_view list_separator;  // empty unless the value is a list
  std::uint32_t pool_version;
  CloneValue clone_value;
  std::string_view deletes;       // what a value that retains less deletes, or empty
  std::string_view switches_off;  // comma list of features
  bool guards_data;               // it controls access to the files, or protects them
};

/// Every option, in the order in which commands list them. Static.
std::span<const VolumeOption> volume_options();

/// The option called `key`. The part before the first dot may be omitted if the rest is unique.
/// Returns nullptr if `key` is unknown or ambiguous. Linear in the table.
const VolumeOption* find_option(std::string_view key);

/// "Did you mean X?" or "Did you mean X or ...y?" for an unknown key.
std::string suggest_option(std::string_view key);

/// user.* keys take any value and are only stored in the volume's configuration.
inline bool is_user_key(std::string_view key) { return key.starts_with("user."); }

/// The value of the option with the full name `key`: as set, else the default, else empty.
std::string effective_value(const Volume& volume, std::string_view key);

/// As effective_value, for a switch; a value that is not a boolean counts as the default.
bool is_enabled(const Volume& volume, std::string_view key);

/// Whether an administrator has enabled bitrot detection. Checksums are on without that, but only
/// then does the volume have the settings and the daemons of GlusterFS's bitrot detection.
bool has_explicit_bitrot(const Volume& volume);

/// Whether `value` is the option's default. An option without one counts as off.
bool is_default(const VolumeOption& option, std::string_view value);

/// The options that decide who may use the volume and that it does not store, with their defaults.
/// A new volume stores them, because GlusterFS and the previous release have other defaults.
std::vector<std::pair<std::string, std::string>> unstored_access_options(const Volume& volume);

/// Checks `value` against the option's type and limits. Returns the form to store (stored_form).
/// errors  inval, in GlusterFS's wording
Result<std::string> validate_option(const VolumeOption& option, std::string_view value);

/// A validated setting: the full key and the value.
struct OptionSetting {
  std::string key;
  std::string value;
};

/// Checks one pair of `volume set VOLUME KEY VALUE`: the key is known and applies to a volume of
/// this type, and the value is valid. The caller makes the checks that depend on the state of the
/// pool (op-version, running bricks, other options).
/// errors  inval, in GlusterFS's words, without "volume set: failed: "
Result<OptionSetting> validate_volume_setting(const Volume& volume, std::string_view key,
                                              std::string_view value);

/// The same for `volume set all KEY VALUE`.
Result<OptionSetting> validate_cluster_setting(std::string_view key, std::string_view value);

}  // namespace ashlar
