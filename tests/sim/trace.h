#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/runtime/sim_lane.h"

namespace ashlar::sim {

/// What happened last in a simulated cluster, and what was wrong with it.
class Trace {
 public:
  enum Kind : std::size_t { message, operation, fault, kinds };

  /// is_detailed  keeps the messages too, and everything from the beginning
  Trace(const SimLane& lane, bool is_detailed) : lane_(lane), is_detailed_(is_detailed) {}

  bool is_detailed() const { return is_detailed_; }
  template <class... Args>
  void add(Kind kind, fmt::format_string<Args...> format, Args&&... args) {
    const std::size_t kept = is_detailed_ ? 200'000 : 40;
    std::deque<Line>& lines = lines_[kind];
    lines.push_back({++count_, lane_.now(), fmt::format(format, std::forward<Args>(args)...)});
    if (lines.size() > kept) lines.pop_front();
  }
  /// Notes what should not be, with the way there of the first such thing.
  template <class... Args>
  void wrong(fmt::format_string<Args...> format, Args&&... args) {
    if (problems_.empty()) way_there_ = last();
    if (problems_.size() < 20)
      problems_.push_back(fmt::format(format, std::forward<Args>(args)...));
  }
  std::map<std::string, std::size_t> requests;  ///< To the bricks, by the kind of process.
  /// How often each mark was reached; see core/runtime/reached.h.
  std::map<std::string, std::size_t, std::less<>> marks;
  const std::vector<std::string>& problems() const { return problems_; }
  std::string report() const {
    return fmt::format("{}{}\n", way_there_, fmt::join(problems_, "\n"));
  }
  /// The last messages, operations and faults, in their order.
  std::string last() const {
    std::vector<const Line*> all;
    for (const auto& lines : lines_)
      for (const Line& line : lines) all.push_back(&line);
    std::ranges::sort(all, {}, &Line::number);
    std::string text;
    for (const Line* line : all)
      text +=
          fmt::format("  {:.6f} {}\n", std::chrono::duration<double>(line->at).count(), line->text);
    return text;
  }

 private:
  struct Line {
    std::uint64_t number;
    Nanos at;
    std::string text;
  };
  const SimLane& lane_;
  const bool is_detailed_;
  std::array<std::deque<Line>, kinds> lines_;
  std::uint64_t count_ = 0;
  std::string way_there_;
  std::vector<std::string> problems_;
};

}  // namespace ashlar::sim
