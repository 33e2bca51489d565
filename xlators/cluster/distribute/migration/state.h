// The migration state of a file on one subvolume, and its encoding on disk.
//
// The state is stored in the file's mode and in two xattrs (docs/internals/migration.md):
//
//   state                    mode    linkto xattr    move xattr
//   ordinary file            own     -               -
//   linkto file              1000    data            -
//   incomplete target        1000    source          "x"
//   source                   S+T     target          "s MODE"
//   source of GlusterFS      S+T     target          -
//   complete target          S+T     source          "t MODE SIZE"
//   retired source           1000    target          "s MODE", then "x"
//   replaced by a rename     own     new file        "r GFID"
//
// S+T is the file's own mode with the set-group-id and sticky bits added. Only this file and
// state.cc interpret the mode and the xattrs.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/xlator.h"
#include "xlators/cluster/distribute/child.h"
#include "xlators/cluster/distribute/xattr_names.h"

namespace ashlar::distribute {

/// The permission bits of a linkto file.
inline constexpr std::uint32_t linkto_bits = S_ISVTX;
/// S+T: the bits that both ends of a migration add to the file's mode.
inline constexpr std::uint32_t migration_bits = S_ISVTX | S_ISGID;

/// The part of the state that the mode shows, and therefore every reply with attributes. An
/// application can give a file the same mode, so only the xattrs make it certain.
enum class Phase : std::uint8_t {
  normal,     ///< Also everything that is not a regular file.
  linkto,     ///< The data is on another subvolume.
  migrating,  ///< A change must reach both ends. GlusterFS calls this "phase 1".
};

constexpr bool has_migration_bits(std::uint32_t mode) {
  return (mode & migration_bits) == migration_bits;
}

inline Phase phase_of(const Iatt& stat) {
  if (!stat.is_regular()) return Phase::normal;
  if ((stat.mode & 07777) == linkto_bits) return Phase::linkto;
  return has_migration_bits(stat.mode) ? Phase::migrating : Phase::normal;
}

/// Removes S+T from attributes that an application is about to see.
inline void hide_migration(Iatt& stat) {
  if (phase_of(stat) == Phase::migrating) stat.mode &= ~migration_bits;
}

/// If `mode` has S+T, replaces those two bits with `own_bits`, the file's own values for them.
constexpr std::uint32_t restore_own_bits(std::uint32_t mode, std::uint32_t own_bits) {
  return has_migration_bits(mode) ? (mode & ~migration_bits) | own_bits : mode;
}

/// What one subvolume holds of a file, as one reply shows it.
struct MigrationState {
  /// What the move xattr says. GlusterFS neither writes nor reads that xattr.
  enum class Role : std::uint8_t {
    none,
    source,
    target,      ///< Complete, and about to replace the source.
    disposable,  ///< The data in this linkto file is incomplete or out of date.
    replaced,    ///< A rename replaces this file with one on the subvolume `peer`.
  };

  Iatt stat;
  Phase phase = Phase::normal;
  Role role = Role::none;
  bool has_linkto_xattr = false, has_move_xattr = false;
  /// The subvolume that the linkto xattr names. Empty also if this graph has no such subvolume:
  /// subvolumes are renamed when one is removed from the volume.
  std::optional<Child> peer;
  std::uint32_t mode = 0;             ///< The file's own permission bits.
  std::optional<std::uint64_t> size;  ///< Targets: the size of the source when it was copied.
  Gfid replaced_by;                   ///< For Role::replaced.

  /// xattrs      from a request that asked for the linkto and move xattrs
  /// distribute  the translator whose children the linkto xattr names
  static MigrationState decode(const Iatt& stat, const Dict& xattrs, const XattrNames& names,
                               const Xlator& distribute);

  /// Values of the move xattr.
  static std::string encode_source(std::uint32_t own_mode);
  static std::string encode_target(std::uint32_t own_mode, std::uint64_t source_bytes);
  static std::string encode_disposable();
  static std::string encode_replaced(const Gfid& by);

  bool is_ordinary() const {
    return phase == Phase::normal && !has_linkto_xattr && !has_move_xattr;
  }
  bool is_linkto() const { return phase == Phase::linkto && has_linkto_xattr; }
  /// Where a linkto file points; empty for other files.
  std::optional<Child> linkto_target() const {
    return phase == Phase::linkto ? peer : std::nullopt;
  }
  /// Whether Ashlar's migrator, and not GlusterFS's, made this the source or the target.
  bool is_ashlar_migration() const { return role == Role::source || role == Role::target; }
  bool is_active_source() const { return phase == Phase::migrating && role == Role::source; }
  bool is_complete_target() const { return phase == Phase::migrating && role == Role::target; }
  /// Whether S+T, if it is set, comes from a migration and not from the application.
  bool has_migration_xattrs() const { return peer || role == Role::source; }
  /// Whether this is a linkto file that may hold a complete copy (namespace/last_copy.cc).
  bool may_be_last_copy() const;
};

}  // namespace ashlar::distribute
