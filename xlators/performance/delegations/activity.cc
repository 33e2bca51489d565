// Counts the changes that are under way.
#include "activity.h"

#include <tuple>

namespace ashlar::delegation {

Tick Activity::begin(const Touched& touched, Kind kind) {
  const Tick began = advance();
  for (const Key key : touched) {
    Running& running = running_[key];
    if (running.first_began == 0) running.first_began = began;
    ++running.unmerged;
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

/// Replies arrive in any order, but the times of a file only advance with its writes.
std::optional<Iatt> Activity::merge_write(const Iatt& stat, Tick since) {
  const auto found = running_.find(object_key(stat.gfid));
  if (found == running_.end()) return std::nullopt;
  Running& running = found->second;
  Iatt& known = running.written;
  if (!known.is_valid()) known = stat;
  if (known.gfid != stat.gfid || known.size != stat.size || known.blocks != stat.blocks)
    return std::nullopt;
  if (std::tie(stat.ctime, stat.mtime) > std::tie(known.ctime, known.mtime)) known = stat;
  if (--running.unmerged > 0 || running.first_began <= since) return std::nullopt;
  return known;
}

}  // namespace ashlar::delegation
