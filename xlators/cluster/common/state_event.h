// Posts an event when a group loses something, such as its quorum, and another when it regains it.
#pragma once

#include <cstdint>

#include "core/reports/report.h"
#include "core/xlator.h"

namespace ashlar::cluster {

class StateEvent {
 public:
  StateEvent(const char* lost, const char* regained) : lost_(lost), regained_(regained) {}

  /// Posts nothing while the group starts, that is, until `holds` is true for the first time.
  void update(const Xlator& group, bool holds) {
    if (state_ == (holds ? State::lost : State::held))
      post_event(group.lane(), holds ? regained_ : lost_, {{"subvol", group.name()}});
    if (holds || state_ != State::starting) state_ = holds ? State::held : State::lost;
  }

 private:
  enum class State : std::uint8_t { starting, held, lost };

  const char* lost_;
  const char* regained_;
  State state_ = State::starting;
};

}  // namespace ashlar::cluster
