// Starts and stops the brick processes and self-heal daemons of snapshots.
#include "glusterd/snapshots/processes.h"

#include <algorithm>
#include <mutex>
#include <vector>

#include "glusterd/services/brick_directory.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/store/file_ops.h"
#include "protocol/heal.h"
#include "protocol/recovery/record.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos snapshot_restart_interval = std::chrono::seconds(10);

/// Whether the brick's heal index has an entry, or the brick is unverified. Blocks.
bool has_heal_work(const std::string& brick) {
  const std::string indices = brick + "/.glusterfs/indices/";
  for (const char* index : {"xattrop", "dirty"}) {
    const Result<std::vector<std::string>> names = list_directory(indices + index);
    if (!names) return true;
    if (std::ranges::any_of(*names, [](const auto& name) { return Gfid::parse(name).has_value(); }))
      return true;
  }
  const auto record = read_recovery_record(AT_FDCWD, (indices + RecoveryRecord::file_name).c_str());
  return record && record->is_unverified;
}

/// Whether the daemon's last sweep of that brick's index has ended without healing anything.
/// Suspends.
bool has_swept_in_vain(ServiceProcess& healer, std::size_t set, std::size_t member) {
  const Result<nlohmann::json> answer =
      healer.ask(msg::xlator_op, {{"action", "heal"}, {"op", static_cast<int>(HealOp::statistics)}},
                 std::chrono::seconds(2));
  const std::vector<nlohmann::json> sets = list_in(answer.value_or(nullptr), "groups");
  if (set >= sets.size() || !sets[set].is_array() || member >= sets[set].size()) return false;
  const std::vector<nlohmann::json> crawls = list_in(sets[set][member], "crawls");
  return !crawls.empty() && !flag_in(crawls.back(), "in_progress") &&
         number_in(crawls.back(), "healed") == 0;
}

}  // namespace

SnapshotProcesses::Served& SnapshotProcesses::served_of(const Snapshot& snapshot) {
  Served& served = served_[snapshot.id];
  if (served.healer != nullptr) return served;
  served.volume = snapshot_volume(cluster_.state(), snapshot);
  served.healer_name = snapshot_volume_name(snapshot);
  served.healer =
      std::make_unique<ServiceProcess>(lane_, names_of_healer(settings_, served.healer_name));
  const auto has_copy = [&](const Brick& brick) { return has_captured(snapshot, brick); };
  for (std::size_t i = 0; i < served.volume.bricks.size(); ++i) {
    const Brick &own = snapshot.origin.bricks[i], &brick = served.volume.bricks[i];
    if (!bricks_.is_local(own) || !has_copy(own)) continue;
    served.bricks[brick.path] = {
        .brick = brick,
        .process = std::make_shared<BrickProcess>(lane_, settings_, served.volume, brick),
        .place = i,
        .copies = static_cast<std::size_t>(
            std::ranges::count_if(set_containing(snapshot.origin, own), has_copy))};
  }
  return served;
}

void SnapshotProcesses::reconcile() {
  const std::lock_guard lock(changing_);
  for (const Snapshot* snapshot : cluster_.state().snapshot_catalog.of("")) served_of(*snapshot);
  for (auto one = served_.begin(); one != served_.end() && !is_closing_;) {
    const Snapshot* snapshot = cluster_.state().snapshot_catalog.find(one->first);
    const bool is_gone = snapshot == nullptr;
    Served& served = one->second;
    if (is_gone || !is_active(cluster_.state(), *snapshot)) {
      stop_all(served);
    } else if (!served.bricks.empty()) {
      served.is_stopped = false;
      parallel(served.bricks, [&](auto& brick) {
        start_brick(served, brick.second);
        return Void{};
      });
      tend_healer(served);
    }
    one = is_gone ? served_.erase(one) : std::next(one);
  }
}

void SnapshotProcesses::start_brick(Served& served, ServedBrick& brick) {
  if (brick.process->is_online() || lane_.now() < brick.next_start) return;
  const auto start = [&]() -> Outcome<Void> {
    if (brick.process->adopt()) return Void{};
    TRY_VOID(offload([&] { return check_brick_start(served.volume, brick.brick, false); }));
    return bricks_.launch(*brick.process, served.volume.transport);
  };
  const Outcome<Void> started = start();
  if (started) served.is_healed = false;
  const std::string failure = started ? "" : started.error().text;
  if (!started && failure != brick.failure)
    log_.error("snapshot {}: {}", served.volume.snapshot, failure);
  brick.failure = failure;
  brick.next_start = lane_.now() + snapshot_restart_interval;
}

// A snapshot contains operations that had reached only some bricks. Nothing else changes it, so
// the daemon is not needed once those are healed.
void SnapshotProcesses::tend_healer(Served& served) {
  if (served.is_healed) return;
  const bool has_work = is_self_heal_compatible(served.volume) &&
                        std::ranges::any_of(served.bricks, [&](const auto& brick) {
                          return needs_healer(served, brick.second);
                        });
  if (!has_work) {
    served.healer->stop();
    served.is_healed = true;
    return;
  }
  if (served.healer->is_online() || lane_.now() < served.next_healer_start) return;
  served.next_healer_start = lane_.now() + snapshot_restart_interval;
  if (served.healer->adopt()) return;
  const Result<Void> started = served.healer->run(self_heal_command_line(
      settings_, served.healer->service(), served.healer_name, cluster_.state().node));
  if (!started) log_.error("snapshot {}: {}", served.volume.snapshot, started.error().detail);
}

// In a set that lacks a copy, the index lists for ever what that brick has missed.
bool SnapshotProcesses::needs_healer(const Served& served, const ServedBrick& brick) {
  if (!offload([&] { return has_heal_work(brick.brick.path); })) return false;
  const std::size_t size = set_size(served.volume);
  if (brick.copies == size) return true;
  const std::size_t sources =
      served.volume.type == VolumeType::disperse ? size - served.volume.redundancy : 1;
  return brick.copies > sources &&
         !has_swept_in_vain(*served.healer, brick.place / size, brick.place % size);
}

void SnapshotProcesses::stop_all(Served& served) {
  if (served.is_stopped) return;
  served.healer->stop();
  parallel(served.bricks, [](auto& brick) {
    brick.second.process->stop();
    brick.second.failure.clear();
    brick.second.next_start = {};
    return Void{};
  });
  served.next_healer_start = {};
  served.is_healed = false;
  served.is_stopped = true;
}

void SnapshotProcesses::stop(const Snapshot& snapshot) {
  const std::lock_guard lock(changing_);
  stop_all(served_of(snapshot));
}

void SnapshotProcesses::close() {
  is_closing_ = true;
  const std::lock_guard lock(changing_);
  for (auto& [id, served] : served_) {
    served.healer->disconnect();
    for (auto& [path, brick] : served.bricks) brick.process->disconnect();
  }
}

SnapshotProcesses::Status SnapshotProcesses::status(const Snapshot& snapshot,
                                                    const Brick& brick) const {
  const auto served = served_.find(snapshot.id);
  if (served == served_.end()) return {};
  const auto found = served->second.bricks.find(snapshot_directory(snapshot, brick));
  if (found == served->second.bricks.end()) return {};
  const bool is_online = found->second.process->is_online();
  return {.process = is_online ? found->second.process : nullptr,
          .failure = found->second.failure,
          .is_healing = is_online && !served->second.is_healed};
}

}  // namespace ashlar::glusterd
