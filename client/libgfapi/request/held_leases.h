// Orders the requests of one lease owner after the write-back of another in the same instance.
#pragma once

#include <fcntl.h>

#include <algorithm>
#include <map>
#include <string>

#include "core/lease.h"
#include "core/xlator.h"
#include "protocol/fops/effects.h"

namespace ashlar::gfapi {

/// The leases that the program has taken and not released, including revoked ones.
///
/// Promise  a request waits for such a lease before it enters the graph. A request that waited on
///          the bricks would hold queues and locks that the lease's owner needs to write back.
class HeldLeases {
 public:
  /// Records a LEASE request that has succeeded.
  void record(const Gfid& file, const LeaseData& lease) {
    if (lease.cmd == lease_cmd::set) owners_.emplace(file, lease.lease_id);
    if (lease.cmd != lease_cmd::unlock) return;
    const auto [begin, end] = owners_.equal_range(file);
    const auto held = std::ranges::find(begin, end, lease.lease_id, &Owners::value_type::second);
    if (held != end) owners_.erase(held);
  }

  /// Waits for the other owners' leases that conflict with `op`. The bricks grant no such lease
  /// while the result, which may be null, is open. Suspends.
  /// errors  again: an open with O_NONBLOCK would have to wait
  template <class F>
  Result<FdPtr> await_others(Xlator& top, Call& call, const LeaseId& owner, const F& op) const {
    if constexpr (AnyOf<F, Read, Seek>) return open(top, call, owner, target_inode(op), O_RDONLY);
    if constexpr (AnyOf<F, Link, Rename, Unlink>)
      return open(top, call, owner, target_inode(op), O_WRONLY);
    const Effects effects = effects_of(op);
    if (!effects.data && !effects.attributes) return nullptr;
    int flags = O_WRONLY;
    if constexpr (std::same_as<F, Open>) flags |= op.flags & O_NONBLOCK;
    return open(top, call, owner, effects.object, flags);
  }

 private:
  using Owners = std::multimap<Gfid, LeaseId>;

  /// An open recalls a lease and waits for it, but holds nothing meanwhile.
  Result<FdPtr> open(Xlator& top, Call& call, const LeaseId& owner, Inode* file, int flags) const {
    if (file == nullptr) return nullptr;
    const auto [begin, end] = owners_.equal_range(file->gfid());
    if (std::all_of(begin, end, [&](const auto& held) { return held.second == owner; }))
      return nullptr;
    Open op{.loc = Loc::of(InodePtr(file)), .flags = flags};
    op.xdata.set_bytes(lease_id_key, std::string(owner.begin(), owner.end()));
    const Result<Open::Reply> opened = top.fop(call, op);
    if (opened) return opened->fd;
    if (opened.error() == Errno::again) return std::unexpected(opened.error());
    // The request may be allowed although the open is not, for example a chmod. It gets its own
    // error otherwise. The bricks check permissions only after they have waited for the lease.
    return nullptr;
  }

  Owners owners_;
};

}  // namespace ashlar::gfapi
