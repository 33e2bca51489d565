#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::sim {

/// The guarantee that a history tests.
enum class Guarantee : std::uint8_t {
  /// Processes and the network fail. Nothing that was acknowledged is lost.
  crashes,
  /// Disks lose power or return errors, in each group no more than its redundancy. Nothing that was
  /// acknowledged is lost, whether it was synced or not.
  redundancy,
  /// Any number of disks lose power or return errors. What a sync has acknowledged is not lost.
  durability,
  /// Whole servers lose power, reboot or stay away. The others serve what a sync, a checkpoint or a
  /// clean stop has covered, and renames stay atomic.
  outages,
};

/// The configuration of a history. shape.cc has the names of the layouts and features.
struct Shape {
  std::string name;  ///< LAYOUT[+GUARANTEE][,FEATURE...], as in "2x3+redundancy,read,bin,bitrot".

  // The layout.
  std::size_t groups = 1;   ///< When the volume is created.
  std::size_t replica = 1;  ///< Bricks of a group.
  bool has_arbiter = false;
  bool has_thin_arbiter = false;
  std::size_t redundancy = 0;  ///< Of a dispersed group.
  /// Each brick of a group has a piece of a file. A failure can leave a change of several pieces on
  /// some only, which the model does not cover, so applications make those only without faults.
  bool is_striped = false;
  /// Groups with odd numbers are the class "cold", and only they are dispersed. Its rules change.
  bool has_classes = false;

  Guarantee guarantee = Guarantee::crashes;

  // Features of the volume.
  bool is_sharded = false;
  bool has_caches = false;  ///< Clients have write-behind and the other performance translators.
  bool has_read_delegations = false;
  bool has_write_delegations = false;
  bool has_bin = false;      ///< Clients keep what they delete in the recycle bin.
  bool has_trash = false;    ///< Bricks keep deleted and truncated files in the trash.
  bool has_quota = false;    ///< Bricks account for usage. There are no limits.
  bool has_journal = false;  ///< Bricks keep the change journal, and a reader follows it.
  bool has_bitrot = false;   ///< Otherwise checksums are off, unless the options are the defaults.
  bool has_streams = false;  ///< Writes that extend a file are pipelined, and all are relayed.
  bool is_non_atomic = false;      ///< debug.name-records is off.
  bool needs_first_brick = false;  ///< Two replicas have cluster.quorum-type auto.
  /// The bricks store their xattrs in the user form, and applications make no symbolic links.
  bool has_user_xattrs = false;
  /// Bricks take a checkpoint when changes pause, as real ones do. Power losses then lose less.
  bool has_idle_checkpoints = false;
  bool has_default_options = false;  ///< Otherwise the seed draws volume options.

  // What applications and administrators do.
  bool grows = false;            ///< Groups join and leave, and files migrate meanwhile.
  bool has_shares = false;       ///< Several processes migrate files at once.
  bool has_links = false;        ///< Files get further names.
  bool has_clones = false;       ///< Applications copy ranges with copy_file_range.
  bool has_check = false;        ///< `volume check repair` runs beside the clients, and at the end.
  bool has_races = false;        ///< Applications use the same names and files at the same time.
  bool has_shared_file = false;  ///< Both clients keep writing to one file, and take turns.
  /// Deleted files stay open while one brick after another restarts or gets a new disk.
  bool has_deleted_files = false;
  bool has_surviving_writers = false;  ///< They outlive power losses, and never call fsync.
  bool is_unprivileged = false;        ///< Applications do not run as root. The root is as /tmp.

  // Further faults.
  bool has_wrong_addresses = false;  ///< Two servers get each other's address for a while.
  bool has_delays = false;  ///< Processes pause, and links and disks are slow. No call may fail.
  bool has_slow_member = false;  ///< One disk or client stays slow, and shares names with others.
  bool has_crowds = false;       ///< Hundreds of requests are in flight, beyond the bricks' limit.
  bool has_read_only_sessions = false;  ///< A client becomes read-only while it changes names.
  bool has_bad_disks = false;  ///< Disks become full or slow or are replaced, and clocks jump.
  /// Connections break and processes are killed although the guarantee is about disks.
  bool has_network_faults = false;
  /// Power fails right after a sync, when a step that depends on the sync has just begun.
  bool fails_after_sync = false;
  bool dies_within_fops = false;  ///< Bricks also die between two system calls.
  bool has_rot = false;           ///< Disks change the bytes of files, and report no error.
  bool lacks_space = false;       ///< System calls that add names, xattrs or data get ENOSPC.

  // What happens besides power losses, with the guarantee `outages`.
  bool has_absences = false;          ///< Servers stay away, and later return or get new disks.
  bool has_shared_hosts = false;      ///< A client dies together with bricks.
  bool interrupts_recovery = false;   ///< A power loss or a reboot comes during recovery.
  bool has_wrong_clocks = false;      ///< The servers boot a month behind or hours ahead.
  bool has_small_appends = false;     ///< A checkpoint falls between two appends to a stripe.
  bool has_reverts = false;           ///< Disks return to an earlier state.
  bool has_full_disks = false;        ///< Bricks start, sync and stop on full disks.
  bool has_killed_bricks = false;     ///< Their servers may reboot cleanly afterwards.
  bool has_split_names = false;       ///< The disks keep different changes of names.
  bool has_batteries = false;         ///< Servers lose power minutes apart.
  bool has_emptied_bricks = false;    ///< Empty directories with the volume's ID start as bricks.
  bool lacks_mount_identity = false;  ///< As on ZFS before Linux 6.8.

  std::uint32_t user() const { return is_unprivileged ? 1000 : 0; }
  bool has_delegations() const { return has_read_delegations || has_write_delegations; }
  bool has_disk_faults() const { return guarantee != Guarantee::crashes; }
  bool has_redundancy() const { return replica > 1 && !is_striped; }
  /// Applications can go on whichever brick of a group is lost.
  bool spares_any_brick() const { return has_redundancy() && !needs_first_brick; }
  /// One of two replicas serves alone if it has the vote of a thin arbiter, or the lead.
  bool has_vote() const { return replica == 2 && spares_any_brick(); }
  bool has_lead() const { return has_vote() && !has_thin_arbiter; }
  bool has_atomic_names() const { return has_redundancy() && !is_non_atomic; }
  /// Whether a quorum of each set keeps its records of changed names.
  bool keeps_name_records() const {
    return has_atomic_names() && guarantee != Guarantee::durability;
  }
  /// An interrupted rename can leave both names in a set.
  bool may_keep_both_names() const { return has_redundancy() && !keeps_name_records(); }
  /// The first outcome of a change of names that a client sees stays. A logged change may be lost.
  bool has_final_names() const { return keeps_name_records() && !has_write_delegations; }
  bool is_dispersed() const { return redundancy > 0; }
  bool is_cold(std::size_t group) const { return has_classes && group % 2 == 1; }
  bool is_dispersed(std::size_t group) const {
    return has_classes ? is_cold(group) : is_dispersed();
  }
  bool has_replicas() const { return has_redundancy() && (has_classes || !is_dispersed()); }
  bool is_arbiter(std::size_t brick) const { return has_arbiter && brick % replica == replica - 1; }
};

std::vector<std::string> layout_names();

/// errors  inval: an unknown word, or features that cannot be combined
Result<Shape> parse_shape(std::string_view name);

/// Draws the guarantee and the features from the seed, and the layout too unless one is given.
/// errors  inval: there is no such layout
Result<Shape> draw_shape(std::uint64_t seed, std::optional<std::string_view> layout = {});

}  // namespace ashlar::sim
