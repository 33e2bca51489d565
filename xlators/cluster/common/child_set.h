// A bit set of the children of a cluster translator.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>

namespace ashlar::cluster {

/// The largest number of children in a group, which is that of a disperse set.
inline constexpr std::size_t children_max = 31;

/// A set of child indices. Iteration is in ascending order.
class ChildSet {
 public:
  class Iterator {
   public:
    explicit Iterator(std::uint32_t rest) : rest_(rest) {}
    std::size_t operator*() const { return static_cast<std::size_t>(std::countr_zero(rest_)); }
    Iterator& operator++() {
      rest_ &= rest_ - 1;
      return *this;
    }
    bool operator==(const Iterator&) const = default;

   private:
    std::uint32_t rest_;
  };

  constexpr ChildSet() = default;
  /// Children 0 to count - 1.
  static constexpr ChildSet first_of(std::size_t count) { return ChildSet((1u << count) - 1); }
  static constexpr ChildSet of(std::size_t child) { return ChildSet(1u << child); }
  /// Bit i for child i.
  static constexpr ChildSet from_bits(std::uint32_t bits) { return ChildSet(bits); }
  constexpr std::uint32_t bits() const { return bits_; }

  constexpr bool contains(std::size_t child) const { return (bits_ >> child & 1) != 0; }
  constexpr bool contains(ChildSet other) const { return (other.bits_ & ~bits_) == 0; }
  constexpr void add(std::size_t child) { bits_ |= 1u << child; }
  constexpr void remove(std::size_t child) { bits_ &= ~(1u << child); }
  constexpr bool empty() const { return bits_ == 0; }
  constexpr std::size_t size() const { return static_cast<std::size_t>(std::popcount(bits_)); }
  /// The lowest index. The set must not be empty.
  constexpr std::size_t front() const { return static_cast<std::size_t>(std::countr_zero(bits_)); }
  /// The children for which `is_wanted(child)` is true, which is called in ascending order.
  template <class Predicate>
  ChildSet where(Predicate is_wanted) const {
    ChildSet wanted;
    for (const std::size_t child : *this)
      if (is_wanted(child)) wanted.add(child);
    return wanted;
  }

  friend constexpr ChildSet operator&(ChildSet a, ChildSet b) {
    return ChildSet(a.bits_ & b.bits_);
  }
  friend constexpr ChildSet operator|(ChildSet a, ChildSet b) {
    return ChildSet(a.bits_ | b.bits_);
  }
  /// The children of `a` that are not in `b`.
  friend constexpr ChildSet operator-(ChildSet a, ChildSet b) {
    return ChildSet(a.bits_ & ~b.bits_);
  }
  ChildSet& operator&=(ChildSet other) { return *this = *this & other; }
  ChildSet& operator|=(ChildSet other) { return *this = *this | other; }
  ChildSet& operator-=(ChildSet other) { return *this = *this - other; }
  friend constexpr bool operator==(ChildSet, ChildSet) = default;

  Iterator begin() const { return Iterator(bits_); }
  Iterator end() const { return Iterator(0); }

 private:
  explicit constexpr ChildSet(std::uint32_t bits) : bits_(bits) {}
  std::uint32_t bits_ = 0;
};

}  // namespace ashlar::cluster
