#pragma once

#include <optional>
#include <vector>

#include "core/fops.h"
#include "xlators/cluster/distribute/child.h"
#include "xlators/cluster/distribute/directory/listed_names.h"
#include "xlators/cluster/distribute/directory/read_ahead.h"
#include "xlators/cluster/distribute/layout/layout.h"

namespace ashlar::distribute {

/// What is known of an inode. Guesses of the past: who finds them wrong asks again.
struct InodeState final : Slot {
  std::optional<Child> cached;  ///< Files: where the data is.
  LayoutPtr layout;             ///< Directories.
  std::optional<Child> mds;     ///< Directories: who keeps the attributes that count.
  /// Directories: the volume's commit hash was read after this layout. One that is older may belong
  /// to the time before a rebalance that wrote the layout, and then says nothing of it.
  bool has_later_commit = false;
  bool has_all_subdirectories = false;  ///< On all subvolumes, since it has these ranges.
  bool is_unsynced = false;  ///< Directories: this client made it, and has not synced all copies.
  Gfid unsynced_parent;      ///< Files: the directory that it was made in, if that was unsynced.

  void learn(const Layout& seen) {
    if (!layout || !layout->same_ranges(seen)) has_later_commit = has_all_subdirectories = false;
    layout = std::make_shared<const Layout>(seen);
    is_incomplete_ = seen.anomalies().needs_ranges();
  }
  /// The directory is to be healed before it is used, though its layout has no holes.
  void await_heal() { is_incomplete_ = true; }
  /// What is incomplete is looked at again, but not for subvolumes that are still away.
  bool may_be_old(const std::vector<bool>& is_up) const {
    if (!is_incomplete_) return false;
    bool are_all_down = true, has_unseen = false;
    for (Child child = 0; child < layout->size(); ++child) {
      const Presence presence = (*layout)[child].presence;
      if (presence != Presence::down && presence != Presence::failed) continue;
      has_unseen = true;
      are_all_down &= !is_up[child];
    }
    return !has_unseen || !are_all_down;
  }

 private:
  bool is_incomplete_ = false;
};

/// An open file or directory on the subvolumes that it is open on.
struct FdState final : Slot {
  std::optional<Child> first;  ///< Who made the fd itself.
  std::vector<FdPtr> others;   ///< By child; null where it is not open, and for `first`.
  bool is_first_old =
      false;        ///< What `first` had open has left it: `others` has what came back there.
  ReadAhead ahead;  ///< Directories.
  std::vector<bool> absent;  ///< By child: the directory was not there when it was opened.
  /// Whose copy shows a directory is decided by what was known when the listing began: the layout, and by child whether it
  /// could be reached. Empty: nobody has listed it from the beginning.
  LayoutPtr listed_by;
  std::vector<bool> was_up;
  ListedNames shown;
  /// Why entries are missing from what was listed since the last start from the beginning.
  std::optional<Error> missed;

  bool is_absent_on(Child child) const { return child < absent.size() && absent[child]; }
};

}  // namespace ashlar::distribute
