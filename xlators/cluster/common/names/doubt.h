// Says why heal is in doubt about a name. The reason selects the procedure that decides the name,
// in replicate and in disperse. See docs/internals/self-heal.md.
#pragma once

#include <cstdint>

#include "core/runtime/invariant.h"

namespace ashlar::cluster {

/// What heal's survey has found out about the history of a name.
struct NameEvidence {
  /// Too few verified bricks are up to date to decide, and NameRecovery has yet to run.
  bool awaits_recovery = false;
  bool is_alike_everywhere = false;  ///< The name leads to the same object on all bricks, or none.
  bool has_unverified = false;       ///< A brick may have lost changes, and their records.
  /// A brick may have an unhealed change without a record, such as a move into the trash.
  bool may_lack_records = false;
  /// Each side has changes that the other lacks, as after both of two bricks have led.
  bool have_worked_apart = false;
  /// Bricks that count as up to date differ. A recorded change never causes that, so it shows a
  /// change of which no brick knows, such as one by hand or under GlusterFS.
  bool do_current_differ = false;

  bool is_atomic_and_verified() const {
    return !has_unverified && !may_lack_records && !do_current_differ;
  }
};

enum class NameDoubt : std::uint8_t {
  none,               ///< Every change has had an outcome, which the blame or the versions show.
  power_loss,         ///< The bricks have lost different changes, and the state of each is valid.
  unrecorded_change,  ///< A change may be half done, and no record decides it.
  worked_apart,       ///< Both sides may have acknowledged changes.
};

inline NameDoubt find_doubt(const NameEvidence& evidence) {
  if (evidence.awaits_recovery) return NameDoubt::power_loss;
  if (evidence.is_alike_everywhere) return NameDoubt::none;
  if (evidence.has_unverified || evidence.may_lack_records) return NameDoubt::unrecorded_change;
  if (evidence.have_worked_apart) return NameDoubt::worked_apart;
  return evidence.do_current_differ ? NameDoubt::unrecorded_change : NameDoubt::none;
}

/// The rules in the `non-atomic` directories begin with this. They choose between outcomes that
/// were never acknowledged, and could otherwise overrule one that was.
inline void assert_may_be_interrupted(const NameEvidence& evidence) {
  invariant(!evidence.is_atomic_and_verified(),
            "an atomic, verified set without the trash never reaches the rules for interrupted "
            "changes");
}

}  // namespace ashlar::cluster
