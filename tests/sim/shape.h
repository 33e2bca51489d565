#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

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
};

/// A kind of volume.
struct Shape {
  std::string name;
  std::size_t groups = 1;   ///< When it is made.
  std::size_t replica = 1;  ///< Bricks of a group.
  bool has_arbiter = false;
  std::size_t redundancy = 0;  ///< So many of them may be lost where they have fragments.
  bool grows = false;          ///< Groups join and leave, and files move meanwhile.
  bool is_sharded = false;
  bool has_bin = false;        ///< Clients keep what they delete in the recycle bin.
  bool has_bad_disks = false;  ///< And clocks.
  bool has_quota = false;      ///< Bricks account for usage. There are no limits.
  bool has_links = false;      ///< Files of replicas get further names.
  bool has_shares = false;     ///< Several processes move files at once.
  /// optimistic-change-log is on, as by default, also where clients are killed.
  bool is_optimistic = false;
  /// Each brick of a group has a piece of a file. A failure can leave a change of several pieces on some only, which the model does
  /// not know of: applications make those in calm times.
  bool is_striped = false;
  /// Whose applications they are. Unless that is root, bricks check permissions, and the root directory is as /tmp.
  std::uint32_t user = 0;
  /// Power fails right after a sync, when a step that depends on the sync has just begun.
  bool fails_after_sync = false;
  Guarantee guarantee = Guarantee::crashes;
  /// The clients' performance.delegations. Empty: the graphs lack these translators.
  std::string delegations = {};
  bool has_journal = false;  ///< Bricks keep the change journal, and a reader follows it.
  bool has_streams =
      false;               ///< Writes that extend a file are pipelined, and all writes are relayed.
  bool has_check = false;  ///< `volume check repair` runs beside the clients, and at the end.
  bool has_clones = false;  ///< Applications copy ranges with copy_file_range.

  /// Groups with odd numbers are the class "cold", and only they are dispersed. Its rules change.
  bool has_classes = false;

  bool has_disk_faults() const { return guarantee != Guarantee::crashes; }
  bool allows_hard_links() const { return has_links || !has_redundancy(); }
  bool has_redundancy() const { return replica > 1 && !is_striped; }
  bool is_dispersed() const { return redundancy > 0; }
  bool is_cold(std::size_t group) const { return has_classes && group % 2 == 1; }
  bool is_dispersed(std::size_t group) const {
    return has_classes ? is_cold(group) : is_dispersed();
  }
  bool has_replicas() const { return replica > 1 && (has_classes || !is_dispersed()); }
  bool is_arbiter(std::size_t brick) const { return has_arbiter && brick % replica == replica - 1; }
};
/// All kinds. Those with disk faults are named KIND+redundancy and KIND+durability.
const std::vector<Shape>& shapes();

}  // namespace ashlar::sim
