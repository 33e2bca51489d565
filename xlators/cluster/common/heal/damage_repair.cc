// The self-heal daemon's repair of the blocks in which bricks have found a wrong checksum.
#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "core/runtime/reached.h"
#include "protocol/bitrot.h"
#include "xlators/cluster/common/heal/heal_daemon.h"

namespace ashlar::cluster {
namespace {

constexpr Nanos damage_poll_interval = std::chrono::seconds(5);

struct RepairRetry {
  Nanos delay = damage_poll_interval, due{0};
};

}  // namespace

void HealDaemon::repair_when_damaged(std::size_t child) {
  work_on_list(child, bitrot::damage_key, &HealDaemon::repair_file, "bad blocks are not repaired");
}

/// This has its own fiber, so that a repair never waits for the comparison of many files.
void HealDaemon::confirm_when_listed(std::size_t child) {
  work_on_list(child, bitrot::unconfirmed_key, &HealDaemon::confirm_listed,
               "checksums are not confirmed");
}

/// A file that stays on the brick's list is tried less and less often, until a brick comes up or an
/// operator starts a heal.
void HealDaemon::work_on_list(std::size_t child, KeyName list, ListedWork work,
                              std::string_view failure) {
  std::map<Gfid, RepairRetry> retries;
  std::uint64_t seen_wakes = wakes_;
  while (this_fiber::sleep_for(damage_poll_interval) != Wake::canceled) {
    if (!work_.heal_policy().repairs_damage || !may_run(child) || !is_local(child)) continue;
    if (std::exchange(seen_wakes, wakes_) != wakes_) retries.clear();
    Call call = daemon_call();
    const auto listed = group_.wind(child, call, bitrot::request(bitrot::Request::list_damage));
    if (!listed) continue;  // the brick has just disconnected, or its release has no checksums
    const bitrot::Damage damage = bitrot::decode_damage(listed->xdata.get_bytes(list).value_or(""));
    std::erase_if(retries, [&](const auto& retry) { return !damage.contains(retry.first); });
    for (const auto& [gfid, ranges] : damage) {
      RepairRetry& retry = retries[gfid];
      if (group_.lane().now() < retry.due || !may_run(child) || this_fiber::stopping()) continue;
      const Result<Void> done = (this->*work)(child, gfid, ranges);
      // The log already says that a brick is down, and the list can have thousands of files.
      if (!done && done.error() != Errno::notconn)
        group_.log().warning("<gfid:{}> on {}: its {}: {}", gfid.text(),
                             group_[child].xlator->name(), failure, describe(done.error()));
      retry.due = group_.lane().now() + retry.delay;
      retry.delay =
          std::min<Nanos>(retry.delay * 2, std::chrono::seconds(work_.heal_policy().timeout_s));
    }
  }
}

Result<Void> HealDaemon::repair_file(std::size_t child, const Gfid& gfid,
                                     const std::vector<bitrot::Blocks>& ranges) {
  constexpr std::uint64_t blocks_at_once = 256;
  const Call call = daemon_call();
  const InodePtr inode = group_.inodes().intern(gfid, S_IFREG);
  Result<Void> outcome = Void{};
  for (const bitrot::Blocks range : ranges) {
    if (range.overlaps(bitrot::name_block)) continue;  // see lost_names.cc
    for (std::uint64_t first = range.first; first < range.end; first += blocks_at_once) {
      if (this_fiber::stopping()) return group_.raise(Errno::canceled);
      const std::uint64_t bytes = std::min(range.end - first, blocks_at_once) * bitrot::block_bytes;
      Result<Void> repaired = work_.repair_range(call, inode, child, first * bitrot::block_bytes,
                                                 static_cast<std::uint32_t>(bytes));
      if (!repaired && repaired.error() != Errno::io) return repaired;
      if (!repaired) outcome = std::move(repaired);
    }
  }
  TRY_VOID(outcome);
  reached("heal daemon: blocks with a wrong checksum are repaired");
  // The child may be behind, or a reader that met the damage has listed the file for heal.
  TRY_VOID(work_.heal_object(call, inode));
  return Void{};
}

}  // namespace ashlar::cluster
