// Counts the changes that are under way.
#include "activity.h"

namespace ashlar::delegation {

Tick Activity::begin(const Touched& touched, Kind kind) {
  const Tick began = advance();
  for (const Key key : touched) {
    Running& running = running_[key];
    ++(kind == Kind::direct ? running.direct : running.logged);
    if (kind == Kind::direct) running.last_direct = began;
  }
  return began;
}

void Activity::end(const Touched& touched, Kind kind) {
  for (const Key key : touched) {
    outdate(key);
    Running& running = running_.at(key);
    --(kind == Kind::direct ? running.direct : running.logged);
    if (kind == Kind::direct) running.last_direct = clock_;
    if (running.direct == 0 && running.logged == 0) running_.erase(key);
  }
}

bool Activity::is_changing(Key key) const {
  const auto found = running_.find(key);
  return found != running_.end() && found->second.direct > 0;
}

bool Activity::is_alone(Key key, Tick began) const {
  const auto found = running_.find(key);
  return found != running_.end() && found->second.direct == 1 && found->second.last_direct == began;
}

}  // namespace ashlar::delegation
