// Keeps undecided changes of names out of a snapshot, which has no records to decide them.
#pragma once

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <ranges>
#include <string>

#include "protocol/snapshot.h"
#include "xlators/features/name-records/record_table.h"

namespace ashlar::name_votes {

class SnapshotHold {
 public:
  /// `request_decision` has the self-heal daemon decide the stranded changes.
  SnapshotHold(RecordTable& table, std::function<void()> request_decision)
      : table_(table), request_decision_(std::move(request_decision)) {}

  bool holds(ChangeId change) const {
    return Lane::current().now() < held_until_ && !admitted_.contains(fmt::format(" {} ", change));
  }
  /// Waits while the change is held back.
  void await_release(ChangeId change) {
    const Shield shield;
    table_.changed.wait_until([&] { return !holds(change); }, held_until_);
  }

  /// Receives each request of a capture, and returns the fields to add to its reply. May suspend.
  Dict answer(const Dict& question) {
    namespace requests = capture::requests;
    constexpr Nanos finish_time = std::chrono::milliseconds(750);
    const std::string_view request = question.get_text(capture::fields::request).value_or("");
    const Nanos now = Lane::current().now();
    Dict reply;
    if (request == requests::hold_names) {
      held_until_ = now + capture::paused_max;
      admitted_.clear();
      reply.set_text(capture::fields::changes,
                     fmt::format("{}", fmt::join(table_.pending() | std::views::keys, " ")));
    } else if (request == requests::finish_names) {
      admitted_ = fmt::format(" {} ", question.get_text(capture::fields::changes).value_or(""));
      table_.changed.notify_all();
      const auto is_stranded = [this](const auto& one) { return table_.is_stranded(*one.second); };
      if (std::ranges::any_of(table_.pending(), is_stranded)) request_decision_();
      table_.changed.wait_until([this] { return table_.pending().empty(); }, now + finish_time);
    } else if (request == requests::pause) {
      has_undecided_ = !table_.pending().empty();
    } else if (request == requests::status && has_undecided_) {
      reply.set_text(capture::fields::warning,
                     "a client had not finished a change of names, so a file may have both names "
                     "of a rename in the snapshot; take another snapshot");
    } else if (request == requests::resume || request == requests::abort ||
               request == requests::release_names) {
      held_until_ = now;
      table_.changed.notify_all();
    }
    return reply;
  }

 private:
  RecordTable& table_;
  const std::function<void()> request_decision_;
  Nanos held_until_ = Nanos::min();
  std::string admitted_;        ///< IDs, each between blanks.
  bool has_undecided_ = false;  ///< At the pause of the last capture.
};

}  // namespace ashlar::name_votes
