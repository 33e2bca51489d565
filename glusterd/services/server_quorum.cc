// Evaluates server quorum, and pauses, stops or starts the local bricks accordingly.
#include "glusterd/services/server_quorum.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "core/text/units.h"
#include "glusterd/pool/longest_pause.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

// The time that nodes get to connect after glusterd starts. Running bricks are left alone during
// it, so that a restart of glusterd does not stop them.
constexpr Nanos startup_grace = std::chrono::seconds(10);
// How long the bricks of a volume without spares wait for the pool's configuration at startup.
constexpr Nanos configuration_wait = std::chrono::seconds(5);

/// The bricks stay paused for as long as their clients wait for them, but must have stopped before
/// a spare can replace them.
Nanos pause_limit_of(const Volume& volume) {
  constexpr std::chrono::seconds time_to_notice_and_stop(10);
  const std::chrono::seconds ping_timeout(static_cast<std::int64_t>(
      parse_time_s(effective_value(volume, "network.ping-timeout")).value_or(0)));
  const std::chrono::seconds limit = std::max(longest_pause, ping_timeout);
  if (spare_after(volume).count() == 0) return limit;
  return std::min(limit, spare_after(volume) - time_to_notice_and_stop);
}

}  // namespace

bool is_quorum(std::size_t reached, std::size_t nodes, const std::string* ratio) {
  if (ratio == nullptr) return 2 * reached > nodes;
  const double percent = units::parse_percent(*ratio).value_or(0);
  return static_cast<double>(reached) >= std::ceil(static_cast<double>(nodes) * percent / 100);
}

bool ServerQuorum::is_wanted(const Volume& volume) {
  return effective_value(volume, "cluster.server-quorum-type") == "server" ||
         spare_after(volume).count() > 0;
}

bool ServerQuorum::is_met() const {
  const std::vector<Pool::Node> others = pool_.others();
  const auto reached = std::ranges::count_if(others, &Pool::Node::is_connected);
  return others.empty() ||
         is_quorum(static_cast<std::size_t>(reached) + 1, others.size() + 1,
                   find_value(cluster_.state().options, "cluster.server-quorum-ratio"));
}

bool ServerQuorum::may_be_met() const {
  const std::vector<Pool::Node> others = pool_.others();
  const auto possible = std::ranges::count_if(
      others, [](const Pool::Node& node) { return node.is_connected || node.silent_since; });
  return is_quorum(static_cast<std::size_t>(possible) + 1, others.size() + 1,
                   find_value(cluster_.state().options, "cluster.server-quorum-ratio"));
}

bool ServerQuorum::may_start(const Volume& volume) {
  if (allows(volume) && !may_be_outdated(volume)) return true;
  if (held_.insert(volume.name).second && !allows(volume))
    log_.warning(
        "server quorum is not met: the bricks of volume {} start on this node when enough peers "
        "are connected",
        volume.name);
  wake();
  return false;
}

bool ServerQuorum::may_be_outdated(const Volume& volume) const {
  if (is_current_ || pool_.others().empty()) return false;
  return spare_after(volume).count() > 0 || (is_starting_ && has_redundant_sets(volume));
}

// Returns false if it must be repeated. See docs/internals/spares.md.
bool ServerQuorum::catch_up() {
  if (!is_met()) is_current_ = false;
  const auto is_due = [this](const auto& entry) { return may_be_outdated(entry.second.volume); };
  if (!is_met() || std::ranges::none_of(cluster_.state().volumes, is_due)) return true;
  is_current_ = pool_.has_majority() && cluster_.commit(CatchUp{cluster_.state().node}).has_value();
  return is_current_;
}

// Bricks must also start on a node that stays alone, so this wait ends.
void ServerQuorum::release_at_startup() {
  const Nanos deadline = lane_.now() + configuration_wait;
  while (!held_.empty() && !is_current_ && lane_.now() < deadline) {
    catch_up();
    woken_.wait_until([this] { return is_current_ || is_closing_; },
                      lane_.now() + std::chrono::milliseconds(50));
    if (is_closing_) return;
  }
  is_starting_ = false;
  for (const Volume& volume : started_volumes())
    if (allows(volume)) apply(volume);
}

std::vector<Volume> ServerQuorum::started_volumes() const {
  std::vector<Volume> volumes;
  for (const auto& [name, record] : cluster_.state().volumes)
    if (record.volume.status == VolumeStatus::started) volumes.push_back(record.volume);
  return volumes;
}

void ServerQuorum::supervise() {
  const Nanos grace_end = lane_.now() + startup_grace;
  // The previous glusterd may have left the bricks paused.
  for (const Volume& volume : started_volumes())
    if (is_wanted(volume)) paused_until_[volume.name] = grace_end + pause_limit_of(volume);
  release_at_startup();
  woken_.wait_until([this] { return is_closing_ || is_met(); }, grace_end);
  while (!is_closing_) {
    const bool has_caught_up = catch_up();
    const std::vector<Volume> volumes = started_volumes();
    std::erase_if(paused_until_, [&](const auto& entry) {
      return std::ranges::count(volumes, entry.first, &Volume::name) == 0;
    });
    for (const Volume& volume : volumes) apply(volume);
    await_wake(has_caught_up && paused_until_.empty() ? never
                                                      : lane_.now() + std::chrono::seconds(1));
  }
}

void ServerQuorum::apply(const Volume& volume) {
  const std::vector<Brick> here = bricks_.local_bricks(volume);
  if (here.empty()) {
    paused_until_.erase(volume.name);
    return;
  }
  if (!allows(volume)) return withdraw(volume, here);
  if (may_be_outdated(volume)) return;
  if (paused_until_.erase(volume.name) > 0) bricks_.set_paused(volume, false);
  if (held_.erase(volume.name) == 0) return;
  log_.info("{}: starting this node's bricks of volume {}",
            is_wanted(volume) ? "server quorum is regained" : "the wait for the pool has ended",
            volume.name);
  bricks_.keep_starting(volume, here);
}

void ServerQuorum::withdraw(const Volume& volume, const std::vector<Brick>& here) {
  // A restart that is in progress has already passed may_start().
  const bool is_running = std::ranges::any_of(here, [&](const Brick& brick) {
    return bricks_.restart_facts(volume, brick).is_restarting ||
           bricks_.facts_of(volume.name, brick).is_online;
  });
  const bool is_new_loss = held_.insert(volume.name).second;
  const Nanos until =
      paused_until_.try_emplace(volume.name, lane_.now() + pause_limit_of(volume)).first->second;
  if (is_running && may_be_met() && lane_.now() < until) {
    if (is_new_loss)
      log_.warning("server quorum is in doubt: pausing this node's bricks of volume {}",
                   volume.name);
    return bricks_.set_paused(volume, true);
  }
  paused_until_.erase(volume.name);
  if (!is_running) return;
  log_.error("server quorum is lost: stopping this node's bricks of volume {}", volume.name);
  bricks_.stop_local(volume, here);
}

}  // namespace ashlar::glusterd
