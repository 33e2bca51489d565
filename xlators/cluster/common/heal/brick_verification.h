// The self-heal daemon's verification of bricks that may have lost unsynced changes.
#pragma once

#include <set>

#include "xlators/cluster/common/heal/heal_daemon.h"

namespace ashlar::cluster {

/// The work of the self-heal daemon to end the unverified state of a group's bricks
/// (protocol/keys/recovery.inc). Every brick lists the objects that changed since the oldest
/// checkpoint, HealWork::verify_object() turns the suspicion into ordinary heal work for each of
/// them, and the bricks sync those records before they are declared verified. An attempt
/// continues where the last one ended, unless a brick has lost more meanwhile.
class BrickVerification {
 public:
  BrickVerification(ChildGroup& group, HealWork& work) : group_(group), work_(work) {}

  /// Returns the children that are up and unverified. cost  1 round trip. Suspends.
  /// errors  a child's
  Result<ChildSet> find_unverified();
  /// Verifies the children that find_unverified() returned, and returns the number of objects that
  /// it compared. Suspends.
  /// errors  notconn: a child was down at some point · again: an object could not be compared, or a
  ///         brick lost more · canceled · a child's
  Result<std::size_t> run();

  /// Tells the bricks that all of them are verified (recovery_keys::trim_recent_ipc), which also
  /// renews their peer_counts. Suspends.
  void trim_recent_changes();

 private:
  /// The objects that one child has listed, and that are not compared yet.
  struct Listing {
    std::vector<Gfid> gfids;
    std::uint32_t end = 0;  ///< The child has listed all objects before this position.
  };

  Result<Void> list_more(std::size_t child, Listing& listing);
  Result<Void> compare_next(std::vector<Listing>& listings);
  Result<Void> compare(const std::set<Gfid>& gfids, const Call& call);
  Result<Void> check_undisturbed() const;
  Result<Void> send_command(ChildSet children, KeyName command, const Dict& more = {});
  Result<Void> store_progress(std::int64_t seconds_left);

  ChildGroup& group_;
  HealWork& work_;
  Call call_{.pid = pids::self_heal, .priority = Priority::least};
  std::uint32_t generation_ = 0;
  ChildSet unverified_;
  std::array<std::int64_t, children_max> tokens_{};
  std::int64_t since_s_ = 0;
  std::int64_t age_s_ = 0;  ///< Of the oldest checkpoint, at the time `asked_at_`.
  Nanos asked_at_{0};
  /// All objects before this position (see HandleWalk) are compared, except those in `failed_`.
  std::uint32_t position_ = 0;
  std::set<Gfid> failed_;
  std::size_t compared_ = 0;
};

}  // namespace ashlar::cluster
