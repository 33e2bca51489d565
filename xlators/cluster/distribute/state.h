// What distribute caches for each inode and for each open file or directory.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/fops.h"
#include "core/sync.h"
#include "xlators/cluster/distribute/child.h"
#include "xlators/cluster/distribute/directory/listed_names.h"
#include "xlators/cluster/distribute/directory/read_ahead.h"
#include "xlators/cluster/distribute/layout/layout.h"

namespace ashlar::distribute {

struct OpenFile;

/// Cached facts about an inode. They can be out of date; code that finds them wrong reads them
/// again.
struct InodeState final : Slot {
  std::optional<Child> cached;  ///< Files: where the data is.
  LayoutPtr layout;             ///< Directories.
  std::optional<Child> mds;     ///< Directories: the copy with the authoritative attributes.
  /// Directories: the volume's commit hash was read after this layout. An older commit hash may
  /// predate the rebalance that wrote the layout, and then says nothing about the layout.
  bool has_later_commit = false;
  bool has_all_subdirectories = false;  ///< Checked since the ranges last changed.
  bool is_in_trash = false;             ///< Directories: see TrashDirectories.
  bool is_unsynced = false;  ///< Directories: this client made it, and has not synced all copies.
  bool is_durable = false;   ///< Directories: this client has synced the copies that were up.
  Gfid unsynced_parent;      ///< Files: the directory that it was made in, if that was unsynced.
  /// Files: the subvolumes that have this client's unsynced writes (migration/unsynced_writes.h).
  struct Writes {
    Child child = 0;
    Nanos last_at{0};
    bool has_left = false;            ///< The client has seen the file elsewhere since.
    std::optional<Nanos> doubted_at;  ///< The end of an outage of the subvolume before that.
  };
  std::vector<Writes> writes;
  Mutex overflowing;  ///< Files: held while this client migrates it off a full subvolume.
  std::optional<std::uint64_t> size_after_append;  ///< Files: as of this client's last append.

  void learn(const Layout& seen) {
    if (!layout || !layout->same_ranges(seen)) has_later_commit = has_all_subdirectories = false;
    layout = std::make_shared<const Layout>(seen);
    is_incomplete_ = seen.anomalies().needs_ranges();
  }
  /// The directory is to be healed before it is used, though its layout has no holes.
  void await_heal() { is_incomplete_ = true; }
  /// Whether to read the layout again. An incomplete layout is read again unless all subvolumes
  /// that it lacks are still down.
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
  std::optional<Child> first;      ///< The subvolume that created the fd itself.
  std::vector<FdPtr> others;       ///< By child; null where it is not open, and for `first`.
  std::shared_ptr<OpenFile> file;  ///< See migration/open_files.h.
  /// The file that `first` opened migrated off and came back; `others` has the new fd.
  bool is_first_old = false;
  bool has_locks = false;  ///< POSIX locks, which opening the file again would not bring back.
  Child locked_on = 0;     ///< The subvolume that has granted them.
  ReadAhead ahead;         ///< Directories.
  /// The layout and the status of each subvolume when the listing began. They decide which
  /// subvolume lists a subdirectory. Empty if the directory was never read from offset 0.
  LayoutPtr listed_by;
  std::vector<bool> was_up;
  ListedNames shown;
  bool is_second_pass = false;  ///< Opened to complete another listing (directory/moved_files.cc).
  /// The copies of the directory, as the lookups that were attached to the listing have found them.
  std::map<Child, Lookup::Reply> copies;
  /// Why entries are missing from what was listed since the last start from the beginning.
  std::optional<Error> missed;
};

}  // namespace ashlar::distribute
