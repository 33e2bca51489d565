#pragma once

#include <optional>
#include <vector>

#include "core/fops.h"
#include "xlators/cluster/distribute/layout/layout.h"
#include "xlators/cluster/distribute/xattr_names.h"
#include "xlators/cluster/distribute/directory/read_ahead.h"
#include "xlators/cluster/distribute/directory/listed_names.h"

namespace ashlar::distribute {

using Child = std::size_t;  ///< Index of a subvolume.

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
    bool are_all_away = true, has_unseen = false;
    for (Child child = 0; child < layout->size(); ++child) {
      const Presence presence = (*layout)[child].presence;
      if (presence != Presence::down && presence != Presence::failed) continue;
      has_unseen = true;
      are_all_away &= !is_up[child];
    }
    return !has_unseen || !are_all_away;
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
  ShownNames shown;
  /// Why entries are missing from what was listed since the last start from the beginning.
  std::optional<Error> missed;

  bool is_absent_on(Child child) const { return child < absent.size() && absent[child]; }
};

/// What the subvolumes hold under one name.
struct Place {
  Child hashed = 0;
  std::optional<Child> cached;    ///< Where the data, or the directory, is; none: no such name.
  bool has_linkto = false;        ///< `hashed` holds the linkto file that the name needs.
  bool is_settled = true;         ///< False: something must be mended under the namespace lock.
  bool is_misled = false;         ///< The layout that led to `hashed` was out of date.
  bool is_unconfirmed = false;    ///< No such name: said by all subvolumes, one after the other,
  bool is_partial = false;        ///< but for one that did not answer.
  std::optional<Child> stray_at;  ///< What is left under the name there could not be removed.
  Iatt stat, postparent;
  Dict xdata;

  bool exists() const { return cached.has_value(); }
  bool is_dir() const { return exists() && stat.is_dir(); }
  /// Is that which `child` has under the name only one more name of another file? A rename that
  /// stopped half way leaves it.
  bool is_stray(Child child, const Iatt& found) const {
    return exists() && child != cached && child != hashed && !stat.is_dir() && !found.is_dir() &&
           found.nlink > 1 && found.gfid != stat.gfid;
  }
  /// Is it the one that the place was made from, by a mover that died before it could remove it? Files with data tell
  /// this by their modes.
  bool is_origin(Child child, const Iatt& found) const {
    return exists() && child != cached && found.gfid == stat.gfid && !stat.is_regular() &&
           !stat.is_dir() && found.nlink == 1;
  }
};

/// What a subvolume has of a file that moves, or seems to (docs/internals/migration.md).
struct Moving {
  enum class Role : std::uint8_t {
    foreign,  ///< Not of Ashlar's rebalance.
    source,
    target,  ///< Complete, and about to take the source's place.
  };

  Iatt stat;
  std::optional<Child> peer;  ///< Where its linkto xattr points.
  Role role = Role::foreign;
  std::uint32_t mode = 0;  ///< The permission bits that the file has when it does not move.
  std::optional<std::uint64_t> size;  ///< Targets: that of the source when it was copied.

  /// The bits of a move in its mode are not its own. The other end may be unknown all the same: subvolumes get other names
  /// when one leaves.
  bool is_marked() const { return peer || role == Role::source; }
  /// What the xattr XattrNames::move says. "s 0644" or "t 0644 SIZE"
  void read_mark(std::string_view text);
  static std::string mark_source(std::uint32_t mode);
  static std::string mark_target(std::uint32_t mode, std::uint64_t size);
  /// The same xattr on a linkto file whose data does not count: it is incomplete, or out of date.
  static constexpr std::string_view disposable_mark = "x";
};

/// Bytes of a file.
struct Extent {
  std::uint64_t offset = 0, size = 0;
};

/// What has become of a change to a file that moves.
enum class Kept : std::uint8_t {
  done,     ///< Wherever the file will be, it has the change.
  moved,    ///< The file has gone elsewhere, perhaps without it.
  dropped,  ///< It was made at a target that the file did not come to.
};

/// An append that a subvolume carried out, and where it put the data. When the file has moved since, the new place has
/// these bytes, though perhaps not yet what is in them: the file moves only when it is as long as it was copied.
struct Landing {
  Child child;
  Extent extent;
  bool was_file;  ///< False: it had only a linkto file by then.
};

/// Who copies from where to where. The fds may be anonymous.
struct Copying {
  InodePtr inode;
  Child source = 0, target = 0;
  FdPtr from, to;
};

/// Replies of all subvolumes, by child.
template <class F>
using Answers = std::vector<Result<typename F::Reply>>;

/// One directory as all subvolumes show it.
struct DirectoryView {
  Iatt stat;
  Dict xdata;
  Layout layout;
  std::optional<Child> mds;
  std::int32_t mds_value = 0;
  bool attributes_differ = false;
  explicit DirectoryView(std::size_t subvolumes) : layout(subvolumes) {}

  bool is_on(Child child) const {
    const Presence presence = layout[child].presence;
    return presence == Presence::present || presence == Presence::no_range;
  }
  /// The copy that others are made by. At least one is there.
  Child model() const {
    if (mds) return *mds;
    Child child = 0;
    while (!is_on(child)) ++child;
    return child;
  }
};

}  // namespace ashlar::distribute
