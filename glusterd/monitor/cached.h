// Cached: the last result of a query that may be slow or may never return.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "core/lane.h"
#include "core/sync.h"

namespace ashlar::glusterd {

/// At most one query runs at a time. Copies share their state, and the query may outlive them all.
template <class T>
class Cached {
 public:
  /// Starts `query` in `nursery`, unless one runs or the value is younger than `max_age`. Then
  /// waits until the query ends or has run for `wait`, so a hung query delays only its first
  /// callers. Returns the newest value, which may be from an earlier query. Suspends.
  std::optional<T> get(Nursery& nursery, Nanos max_age, Nanos wait,
                       std::function<T()> query) const {
    const std::shared_ptr<State> state = state_;
    if (!state->is_running && age() >= max_age) {
      state->is_running = true;
      state->started = Lane::current().now();
      nursery.spawn([state, run = std::move(query)] {
        state->value.emplace(run());
        state->ended = Lane::current().now();
        state->is_running = false;
        state->changed.notify_all();
      });
    }
    state->changed.wait_until([&] { return !state->is_running; }, state->started + wait);
    return state->value;
  }
  /// The time since the value arrived; `never` if there is none.
  Nanos age() const { return state_->value ? Lane::current().now() - state_->ended : never; }

 private:
  struct State {
    std::optional<T> value;
    bool is_running = false;
    Nanos started{}, ended{};
    Condition changed;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace ashlar::glusterd
