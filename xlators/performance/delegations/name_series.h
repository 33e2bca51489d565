// Recognizes names that differ only in a number, such as frame-08.png, frame-09.png, frame-10.png.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ashlar::delegation {

/// Follows the names that a program uses, and predicts the next ones while the number in them grows
/// by equal steps.
class NameSeries {
 public:
  void add(std::string_view name);
  /// How many equal steps in a row have led to the last name.
  std::size_t steps() const { return steps_; }
  /// The name that comes `ahead` steps after the last one. Requires that steps() is not zero.
  std::string predict(std::size_t ahead) const;

 private:
  std::string last_;
  std::size_t begin_ = 0, digits_ = 0;  ///< The place of the number in `last_`.
  std::uint64_t number_ = 0, step_ = 0;
  std::size_t steps_ = 0;
};

}  // namespace ashlar::delegation
