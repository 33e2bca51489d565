// Decides from the state of heal whether copies may be given up. Every operation that removes,
// replaces or empties a brick of a set asks here. See docs/internals/pool-commands.md.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "glusterd/commands/new_bricks.h"
#include "glusterd/services/bricks.h"
#include "glusterd/state/snapshot_bricks.h"

namespace ashlar::glusterd {

/// Why copies are to be given up, which decides how much the other copies must have.
enum class Occasion : std::uint8_t {
  /// An administrator gives up bricks. Each file must keep enough good copies, unless the bricks
  /// cannot be read; see check_loss_is_accepted().
  command,
  /// A spare replaces a brick without anyone looking, so all others must be current and sound.
  spare,
  /// A snapshot is taken without the bricks, so all others must be current.
  capture,
  /// A snapshot is restored without its copies on the bricks. Each file must have good copies.
  restore,
};

/// What the administrator must be told about bricks that are given up and cannot be read.
struct LossWarning {
  std::string text = {};  ///< Empty if the other bricks certainly have every change.
  /// The other bricks show which files are at risk. Otherwise they merely cannot rule a loss out.
  bool is_evident = false;
  /// The bricks may have the only current copy of a file, and may still return.
  bool needs_consent = false;
};

/// Every command that gives up bricks calls this with the result of check_may_give_up().
/// errors  the warning, and the ways to go on
Outcome<Void> check_loss_is_accepted(const LossWarning& loss, LossConsent consent);

/// Checks each set of `volume` that has a leaving brick. Suspends; for a command, up to 45 s for a
/// set, and as long again for a node that has just fallen silent.
/// snapshot  for a restore; `volume` is then its origin
/// errors    the files and bricks at risk, and what the administrator can do
Outcome<LossWarning> check_may_give_up(Bricks& bricks, const Volume& volume,
                                       const BrickFilter& is_leaving, Occasion occasion,
                                       const Snapshot* snapshot = nullptr);

/// Checks that neither brick of any set is offline or needs heal, so that the thin arbiter's record
/// is not needed. The thin arbiter is not asked, because it may be lost. Suspends.
/// errors  the bricks that are in the way, and what the administrator can do
Outcome<Void> check_may_give_up_thin_arbiter(Bricks& bricks, const Volume& volume);

/// The state of the brick's directory. Suspends.
CopyState state_of_brick(Bricks& bricks, const Brick& brick);

/// Returns the bricks whose copies of the snapshot await heal. While a copy cannot be read, those
/// of its set stay as `snapshot.stale_bricks` has them. Suspends.
std::set<std::string> find_stale_copies(Bricks& bricks, const Snapshot& snapshot);

}  // namespace ashlar::glusterd
