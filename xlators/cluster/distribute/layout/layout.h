// The layout of a directory: which range of hash values each subvolume holds.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/encoding/layout_commit.h"

namespace ashlar::distribute {

/// One subvolume's part of a layout, as stored in the 16-byte xattr
/// (docs/internals/distribution.md).
struct Range {
  static constexpr std::uint32_t no_commit = layout_commit::none, changed = layout_commit::changed;

  std::uint32_t commit = no_commit;
  std::uint32_t type = 0;  ///< 1: set by the operator, never rewritten.
  std::uint32_t start = 0;
  std::uint32_t stop = 0;  ///< Inclusive. If equal to `start`, the range is empty.

  static std::optional<Range> parse(std::string_view bytes);
  std::string bytes() const;
  bool takes_part() const { return start != stop; }
  bool has_bounds_of(const Range& other) const {
    return start == other.start && stop == other.stop;
  }
  bool contains(std::uint32_t place) const {
    return takes_part() && start <= place && place <= stop;
  }
  friend bool operator==(const Range&, const Range&) = default;
};

/// The state of a directory on one subvolume.
enum class Presence : std::uint8_t {
  present,   ///< With a range.
  no_range,  ///< It is there but has no range.
  missing,   ///< The subvolume answers that there is none.
  down,      ///< The subvolume is unreachable.
  failed,    ///< It answers with another error.
  no_space,  ///< As no_range, on a subvolume that is full.
  excluded,  ///< As no_range, on a subvolume that is being taken out of the volume.
};

/// The defects of a layout.
struct Anomalies {
  int holes = 0, overlaps = 0, missing = 0, down = 0, failed = 0;
  bool needs_ranges() const { return holes > 0 || overlaps > 0; }
  /// Heal could mistake an unreachable copy for a missing one.
  bool forbids_heal() const { return down > 0 || failed > 0; }
};

/// Which names of a directory lie on which subvolume. Immutable once shared: readers keep theirs
/// across suspensions.
class Layout {
 public:
  struct Entry {
    Presence presence = Presence::missing;
    Range range;
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  explicit Layout(std::size_t subvolumes) : entries_(subvolumes) {}

  std::size_t size() const { return entries_.size(); }
  Entry& operator[](std::size_t child) { return entries_[child]; }
  const Entry& operator[](std::size_t child) const { return entries_[child]; }

  /// The child whose range has this place; nothing when it lies in a hole.
  std::optional<std::size_t> child_at(std::uint32_t place) const;
  /// The common commit hash, or Range::no_commit when the entries differ.
  std::uint32_t commit() const;
  Anomalies anomalies() const;
  /// Whether any subvolume is in this state.
  bool has(Presence presence) const;
  /// Clears all ranges, and keeps only which subvolumes have the directory.
  void drop_ranges();
  bool same_ranges(const Layout& other) const { return entries_ == other.entries_; }

 private:
  std::vector<Entry> entries_;
};

using LayoutPtr = std::shared_ptr<const Layout>;

/// The parameters of a new layout.
struct Assignment {
  std::vector<std::string> names;      ///< Of the subvolumes, by child.
  std::vector<std::uint32_t> weights;  ///< By child; empty: all equal.
  std::size_t spread = 0;              ///< Subvolumes to use; 0: all that may be used.
  std::uint32_t start = 0;             ///< hash(key).
  std::uint32_t commit = Range::no_commit;
  /// `start` also selects the order of the ranges, which otherwise follow the names. A subvolume
  /// then has other neighbors in each directory, so that all share its files if it leaves.
  bool is_shuffled = false;
};

/// Gives a range to every usable subvolume: those that have the directory and those on which heal
/// will create it. Full subvolumes are used only if there are no others. The rest get 0–0.
void assign_ranges(Layout& layout, const Assignment& how);

/// Swaps the ranges of `fresh` so that they overlap those of `old` as much as possible.
/// order  the children, sorted by name
void keep_in_place(Layout& fresh, const Layout& old, const std::vector<std::size_t>& order);

/// Size of a subvolume in chunks of 1 MiB, as ranges are weighted; 0: unknown.
std::uint32_t weight_of(std::uint64_t block_bytes, std::uint64_t blocks);

}  // namespace ashlar::distribute
