// The AFR changelog (the pending and dirty xattrs), and the heal direction that follows from it.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "xlators/cluster/common/change_type.h"
#include "xlators/cluster/common/child_set.h"
#include "xlators/cluster/replicate/quorum.h"

namespace ashlar::replicate {

using namespace cluster;

/// The value of a changelog xattr: one word for each ChangeType, big-endian on disk. See
/// docs/internals/replication.md.
struct Counter {
  static constexpr std::size_t bytes = 12;
  std::array<std::uint32_t, 3> words{};

  static Counter of(ChangeType type, std::uint32_t value) {
    Counter counter;
    counter[type] = value;
    return counter;
  }
  /// A value that is missing or too short counts as zero.
  static Counter decode(std::string_view bytes);
  std::string encode() const;

  std::uint32_t& operator[](ChangeType type) { return words[static_cast<std::size_t>(type)]; }
  std::uint32_t operator[](ChangeType type) const { return words[static_cast<std::size_t>(type)]; }
  /// The amount that an xattrop must add to make the counter zero.
  Counter negated() const;
  bool is_zero() const { return words == std::array<std::uint32_t, 3>{}; }
  friend bool operator==(const Counter&, const Counter&) = default;
};

/// The names of a replica set's changelog xattrs: a pending xattr for each child, and the dirty
/// xattr.
struct CounterNames {
  std::vector<std::string> pending;
  std::string dirty;

  /// Adds the request for these xattrs to a lookup's xdata.
  void request(Dict& xdata) const;
  /// The dict of an xattrop that adds zero, and so reads the values.
  Dict zeros() const;
  void set_pending(Dict& dict, std::size_t child, const Counter& counter) const;
  void set_dirty(Dict& dict, const Counter& counter) const;
};

/// The changelog of an object on one child.
struct Witness {
  std::array<Counter, children_max> pending{};
  Counter dirty;
  /// The part of the dirty xattr that counts multiples of `fault_unit`, see faults.h.
  Counter faults;
  static constexpr std::uint32_t fault_unit = 1u << 24;
  static Witness read(const CounterNames& names, const Dict& xattrs);
  /// Some counter is not zero.
  bool has_any() const {
    return !dirty.is_zero() || !faults.is_zero() ||
           !std::ranges::all_of(pending, &Counter::is_zero);
  }
};
/// Indexed by child; empty if the child gave no valid answer.
using Witnesses = std::vector<std::optional<Witness>>;

/// The children that any child, including themselves, blames in the word `type`.
ChildSet accused(const Witnesses& witnesses, ChangeType type);
/// The children that blame themselves in the word `type`: heal has created their replica, or is
/// filling it.
ChildSet self_accused(const Witnesses& witnesses, ChangeType type);
/// The children whose changelog is known.
ChildSet present_in(const Witnesses& witnesses);
/// Whether any pending counter, or any dirty counter, is not zero in the word `type`.
bool has_pending(const Witnesses& witnesses, ChangeType type);
bool has_dirty(const Witnesses& witnesses, ChangeType type);
/// Whether one of `whom` is blamed, or a child is dirty.
bool is_due(const Witnesses& witnesses, ChangeType type, ChildSet whom);

/// The sources and sinks of a heal. docs/internals/self-heal.md has the rules.
struct Direction {
  ChildSet sources;
  ChildSet sinks;
  /// For each child, the number of operations that began there and are not known to have ended.
  std::array<std::uint64_t, children_max> witness{};
  bool is_split_brain() const { return sources.empty(); }
  bool has_witness(ChildSet among) const;
};

/// Returns nothing if a child's changelog is missing. `without_data` are the arbiters, which cannot
/// be a source of data.
std::optional<Direction> find_direction(const Witnesses& witnesses, ChangeType type,
                                        ChildSet locked, const Quorum& quorum,
                                        ChildSet without_data = {});

/// As find_direction(), while the children outside `present` are down. Their changelogs could count
/// against any present child, so every blame counts, even that of a minority or of a child that
/// blames itself. Returns nothing if a changelog is missing or no child is certainly good; heal
/// then waits for the others.
std::optional<Direction> find_direction_among(ChildSet present, const Witnesses& witnesses,
                                              ChangeType type, ChildSet without_data = {});

}  // namespace ashlar::replicate
