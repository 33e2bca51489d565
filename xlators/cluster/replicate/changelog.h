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

/// One counter: three words, one a ChangeType, big-endian on disk. source  `spec/cluster.md` §3.1
struct Counter {
  static constexpr std::size_t bytes = 12;
  std::array<std::uint32_t, 3> words{};

  static Counter of(ChangeType type, std::uint32_t value) {
    Counter counter;
    counter[type] = value;
    return counter;
  }
  /// What is absent or too short counts as zero.
  static Counter decode(std::string_view bytes);
  std::string encode() const;

  std::uint32_t& operator[](ChangeType type) { return words[static_cast<std::size_t>(type)]; }
  std::uint32_t operator[](ChangeType type) const { return words[static_cast<std::size_t>(type)]; }
  /// What xattrop must add to make it zero.
  Counter negated() const;
  bool is_zero() const { return words == std::array<std::uint32_t, 3>{}; }
  friend bool operator==(const Counter&, const Counter&) = default;
};

/// The xattrs of a group: one pending counter for each child, and one for what is under way.
struct CounterNames {
  std::vector<std::string> pending;
  std::string dirty;

  /// Asks a brick's lookup for all of them.
  void request(Dict& xdata) const;
  /// An xattrop that changes nothing, and so tells the values.
  Dict zeros() const;
  void set_pending(Dict& dict, std::size_t child, const Counter& counter) const;
  void set_dirty(Dict& dict, const Counter& counter) const;
};

/// What one child's xattrs say of the object.
struct Witness {
  std::array<Counter, children_max> pending{};
  Counter dirty;
  Counter
      faults;  ///< The part of the dirty xattr that counts multiples of `fault_unit`, see faults.h.
  static constexpr std::uint32_t fault_unit = 1u << 24;
  static Witness read(const CounterNames& names, const Dict& xattrs);
  /// Some counter is not zero.
  bool has_any() const {
    return !dirty.is_zero() || !faults.is_zero() ||
           !std::ranges::all_of(pending, &Counter::is_zero);
  }
};
/// By child; empty where there was no valid answer.
using Witnesses = std::vector<std::optional<Witness>>;

/// Children whom anybody, themselves included, blames in the word `type`.
ChildSet accused(const Witnesses& witnesses, ChangeType type);
/// Children that blame themselves in the word `type`: heal has made their copies, or is copying.
ChildSet self_accused(const Witnesses& witnesses, ChangeType type);
/// Children that have a say in it.
ChildSet present_in(const Witnesses& witnesses);
/// True when some counter, pending or dirty, is not zero.
bool has_pending(const Witnesses& witnesses, ChangeType type);
bool has_dirty(const Witnesses& witnesses, ChangeType type);
/// One of `whom` is blamed, or something was under way.
bool is_due(const Witnesses& witnesses, ChangeType type, ChildSet whom);

/// Who is right. source  `spec/cluster.md` §3.5
struct Direction {
  ChildSet sources;
  ChildSet sinks;
  /// Operations that a child saw begin and that nobody saw end.
  std::array<std::uint64_t, children_max> witness{};
  bool is_split_brain() const { return sources.empty(); }
  bool has_witness(ChildSet among) const;
};

/// Empty when a child's answer is missing. `without_data`: arbiters, from which no data can be healed.
std::optional<Direction> find_direction(const Witnesses& witnesses, ChangeType type,
                                        ChildSet locked, const Quorum& quorum,
                                        ChildSet without_data = {});

/// The same by the word of `present` alone, while others are away. What one of those knows may speak
/// against any of these, so each blame counts, be it of a child that accuses itself or of a minority.
/// Empty when an answer is missing, or nobody is sure to be right: heal waits for the others then.
std::optional<Direction> find_direction_among(ChildSet present, const Witnesses& witnesses,
                                              ChangeType type, ChildSet without_data = {});

}  // namespace ashlar::replicate
