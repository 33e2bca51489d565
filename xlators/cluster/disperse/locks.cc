// Passes the locks that applications and higher translators request to all bricks.
#include "xlators/cluster/common/lock/caller_locks.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

/// The range of an inodelk is converted to fragment offsets, as in GlusterFS.
template <class F>
Result<typename F::Reply> Disperse::pass_lock(Call& call, F& op) {
  if constexpr (AnyOf<F, Inodelk, Finodelk>) {
    const auto start = static_cast<std::uint64_t>(op.flock.start);
    const std::uint64_t first = group_.align_down(start);
    if (op.flock.len > 0) {
      const std::uint64_t end = group_.align_up(start + static_cast<std::uint64_t>(op.flock.len));
      op.flock.len = static_cast<std::int64_t>(group_.in_fragment(end - first));
    }
    op.flock.start = static_cast<std::int64_t>(group_.in_fragment(first));
  }
  return cluster::pass_lock(group_, call, op,
                            [this](ChildSet holders) { return group_.is_enough(holders); });
}

Result<Inodelk::Reply> Disperse::fop(Call& call, Inodelk& op) { return pass_lock(call, op); }
Result<Finodelk::Reply> Disperse::fop(Call& call, Finodelk& op) { return pass_lock(call, op); }
Result<Entrylk::Reply> Disperse::fop(Call& call, Entrylk& op) { return pass_lock(call, op); }
Result<Fentrylk::Reply> Disperse::fop(Call& call, Fentrylk& op) { return pass_lock(call, op); }
Result<Lk::Reply> Disperse::fop(Call& call, Lk& op) {
  if (op.xdata.get_int(ashlar::keys::lock_mode).value_or(0) != 0)
    return raise(Errno::opnotsupp, "dispersed volumes have no mandatory locks");
  return posix_locks_.serve(call, op);
}
Result<Lease::Reply> Disperse::fop(Call& call, Lease& op) { return pass_lock(call, op); }

}  // namespace ashlar::disperse
