#pragma once

#include <functional>
#include <string_view>

#include "core/xlator.h"
#include "protocol/cluster/lag.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/recovery/requests.h"

namespace ashlar::sim {

/// What is wrong with a brick's disk.
struct DiskFaults {
  bool is_full = false;
  Nanos delay{0};
  Nanos name_delay{0};  ///< For changes of names only, so that the disk does not count as stalled.
  bool is_frozen = false;           ///< Changes and syncs wait.
  bool is_hung = false;             ///< Every request waits.
  mutable std::size_t waiting = 0;  ///< The requests that wait, and will go on in any order.
  std::function<void(const Call&, std::string_view fop)> on_request;  ///< Must not suspend.
};

/// What a brick's disk does. A killed brick's last change is whatever passed here before. Its size
/// does not depend on the machine that simulates.
class Disk final : public EveryFopXlator<Disk> {
 public:
  using EveryFopXlator<Disk>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (faults && (faults->is_hung || (faults->is_frozen && writes(op)))) await_recovery();
    // Only a simulated brick goes on after a kill, and it asserts that this request succeeds.
    if constexpr (std::same_as<F, Ipc>)
      if (op.op == recovery_keys::set_epochs_ipc) return next(call, op);
    if (is_killed) return raise(Errno::notconn, "the process was killed");
    if (faults && faults->on_request) faults->on_request(call, F::name);
    if (EntryWriteOrPut<F> && faults && faults->name_delay > Nanos(0))
      this_fiber::sleep_for(faults->name_delay);
    if (faults && faults->delay > Nanos(0)) this_fiber::sleep_for(faults->delay);
    if constexpr (AnyOf<F, Write, Create, Mknod, Mkdir, Symlink, Fallocate, CopyFileRange>)
      if (faults && faults->is_full) return raise(Errno::nospc);
    Result<typename F::Reply> reply = answer(call, op);
    if (is_killed) return raise(Errno::notconn, "the process was killed");
    if constexpr (std::same_as<F, Statfs>)
      if (reply) reply->statfs = space();
    if (reply && reply->xdata.contains(quota_keys::disk_room))
      reply->xdata.set_int(quota_keys::disk_room,
                           static_cast<std::int64_t>(space().bavail * space().bsize));
    return reply;
  }

  bool is_killed = false;
  const DiskFaults* faults = nullptr;

 private:
  template <class F>
  static bool writes(const F& op) {
    if constexpr (std::same_as<F, Ipc>) return op.op == lag::probe_disk_ipc;
    return InodeWrite<F> || EntryWriteOrPut<F> || AnyOf<F, Xattrop, Fxattrop, Fsync, Fsyncdir>;
  }
  /// Like a system call, this cannot be interrupted.
  void await_recovery() const {
    const Shield shield;
    ++faults->waiting;
    while ((faults->is_hung || faults->is_frozen) && !is_killed)
      this_fiber::sleep_for(std::chrono::milliseconds(200));
    --faults->waiting;
  }
  template <class F>
  Result<typename F::Reply> answer(Call& call, F& op) {
    // The count of files is for the bar of progress alone, and took a tenth of the time of a history.
    if constexpr (std::same_as<F, Getxattr>)
      if (op.name_ == inventory_keys::count) {
        Getxattr::Reply reply;
        reply.dict.set_text(DictKey(op.name_), offload([] { return std::string("9"); }));
        return reply;
      }
    return next(call, op);
  }
  Statvfs space() const {
    // Not near a whole per cent: rebalance compares these.
    constexpr std::uint64_t blocks = 1 << 20, half = blocks / 200 * 101;
    const std::uint64_t free = faults && faults->is_full ? 0 : half;
    return {.bsize = 4096,
            .frsize = 4096,
            .blocks = blocks,
            .bfree = free,
            .bavail = free,
            .files = 1 << 20,
            .ffree = 1 << 19,
            .favail = 1 << 19,
            .namemax = 255};
  }
};

}  // namespace ashlar::sim
