#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::distribute {

/// What a subvolume keeps of a directory's layout, in the xattr of 16 bytes.
/// source  `spec/cluster.md` §2.3
struct Range {
  /// No agreed commit hash: names that are missed are looked for everywhere.
  static constexpr std::uint32_t no_commit = 1;
  /// The same, and the directory had other ranges before, by which its names were placed.
  static constexpr std::uint32_t changed = 2;

  std::uint32_t commit = no_commit;
  std::uint32_t type = 0;  ///< 1: set by the operator, never rewritten.
  std::uint32_t start = 0;
  std::uint32_t stop = 0;  ///< Inclusive; equal to start: no name lies here.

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

/// How a directory stands on one subvolume.
enum class Presence : std::uint8_t {
  present,   ///< With a range.
  no_range,  ///< It is there but has no range.
  missing,   ///< The subvolume answers that there is none.
  down,      ///< Nobody knows.
  failed,    ///< It answers with another error.
  no_space,  ///< As no_range, on a subvolume that is full.
  excluded,  ///< As no_range, on a subvolume that is being taken out of the volume.
};

/// What is wrong with a layout. source  `spec/cluster.md` §2.5
struct Anomalies {
  int holes = 0, overlaps = 0, missing = 0, down = 0, failed = 0;
  bool needs_ranges() const { return holes > 0 || overlaps > 0; }
  /// Healing could take for missing what is only out of sight.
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
  /// Does any subvolume stand so?
  bool has(Presence presence) const;
  /// All zero ranges, and nothing kept of the old ones but who is there.
  void drop_ranges();
  bool same_ranges(const Layout& other) const { return entries_ == other.entries_; }

 private:
  std::vector<Entry> entries_;
};

using LayoutPtr = std::shared_ptr<const Layout>;

/// How a new layout shall be.
struct Assignment {
  std::vector<std::string> names;      ///< Of the subvolumes, by child.
  std::vector<std::uint32_t> weights;  ///< By child; empty: all equal.
  std::size_t spread = 0;              ///< Subvolumes to use; 0: all that may be used.
  std::uint32_t start = 0;             ///< hash(key).
  std::uint32_t commit = Range::no_commit;
};

/// Gives every usable subvolume of `layout` its range: those that are no_range or missing (which
/// heal will make), or if there are none, the full ones. Others get 0–0.
/// source  `spec/cluster.md` §2.4
void assign_ranges(Layout& layout, const Assignment& how);

/// Swaps ranges of `fresh` so that they lie where most of their names lie by `old` already.
/// order  the children by name
/// source  `spec/cluster.md` §2.15
void keep_in_place(Layout& fresh, const Layout& old, const std::vector<std::size_t>& order);

/// Size of a subvolume in chunks of 1 MiB, as ranges are weighted; 0: unknown.
std::uint32_t weight_of(std::uint64_t block_bytes, std::uint64_t blocks);

}  // namespace ashlar::distribute
