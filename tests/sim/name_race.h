// NameRace: searches for a serial order of the changes that racing applications made to a few names.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ashlar::sim {

/// A change that succeeded took effect at one moment between its start and its end. One that is in
/// doubt took effect at most once, at any moment after its start. A refusal must be right at some
/// moment of the call.
class NameRace {
 public:
  static constexpr std::size_t names = 3, changes_max = 60, doubts_max = 5;
  /// The number of the file that each name leads to, or 0.
  using Directory = std::array<std::uint8_t, names>;

  enum class Outcome : std::uint8_t { in_doubt, done, refused, without_effect };
  struct Change {
    enum class Kind : std::uint8_t { create, unlink, rename, replace };
    Kind kind = Kind::create;
    std::size_t name = 0;
    std::size_t to = 0;     ///< Of a rename and a replace.
    std::uint8_t file = 0;  ///< That is created, or that a replace expects at `to`.
    Outcome outcome = Outcome::in_doubt;
    bool may_keep_both = true;  ///< An interrupted rename can leave both names.
  };

  /// Whether the search stays small with another change.
  bool has_room() const { return changes_.size() < changes_max && doubts_ < doubts_max; }
  std::size_t begin(const Change& change);
  void end(std::size_t change, Outcome outcome);
  /// Returns what no order explains, given the directory that was found in the end.
  std::optional<std::string> objection(const Directory& found) const;

 private:
  struct Event {
    std::size_t change = 0;
    bool is_end = false;
  };

  std::vector<Change> changes_;
  std::vector<Event> events_;
  std::size_t doubts_ = 0;
};

}  // namespace ashlar::sim
