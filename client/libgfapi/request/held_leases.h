// Orders the requests of one lease owner after the write-back of another in the same instance.
#pragma once

#include <fcntl.h>

#include <map>
#include <string>

#include "core/fops/lease.h"
#include "core/xlator.h"
#include "protocol/fops/effects.h"

namespace ashlar::gfapi {

/// The read-write leases that the program may still hold. Their owners can have cached writes.
///
/// Promise  a request waits for such a lease before it enters the graph. A request that waited on
///          the bricks would hold queues and locks that the lease's owner needs to write back.
class HeldLeases {
 public:
  /// Records a LEASE request that has succeeded.
  void record(const Gfid& file, const LeaseData& lease) {
    const bool is_set = lease.cmd == lease_cmd::set;
    if (is_set && is_held_by_other(file, lease.lease_id)) forget(file);  // it has been revoked
    if (lease.lease_type != lease_type::read_write || is_held_by_other(file, lease.lease_id))
      return;
    if (is_set) owners_.emplace(file, lease.lease_id);
    if (lease.cmd == lease_cmd::unlock) owners_.extract(file);
  }
  /// The last close of a file ends its leases.
  void forget(const Gfid& file) { owners_.erase(file); }

  /// Waits for another owner's lease on the file that `op` reads or changes. Suspends.
  /// errors  again: an open with O_NONBLOCK would have to wait
  template <class F>
  Result<Void> await_other(Xlator& top, Call& call, const LeaseId& owner, const F& op) const {
    const Effects effects = effects_of(op);
    Inode* file = effects.data || effects.attributes ? effects.object : nullptr;
    if constexpr (AnyOf<F, Read, Seek, Link>) file = target_inode(op);
    if (file == nullptr || !is_held_by_other(file->gfid(), owner)) return Void{};
    // An open recalls a lease and waits for it, but holds nothing meanwhile.
    Open open{.loc = Loc::of(InodePtr(file)), .flags = AnyOf<F, Read, Seek> ? O_RDONLY : O_WRONLY};
    if constexpr (std::same_as<F, Open>) open.flags |= op.flags & O_NONBLOCK;
    open.xdata.set_bytes(lease_id_key, std::string(owner.begin(), owner.end()));
    const Result<Open::Reply> opened = top.fop(call, open);
    if (!opened && opened.error() == Errno::again) return std::unexpected(opened.error());
    // The request may be allowed although the open is not, for example a chmod. It gets its own
    // error otherwise. The bricks check permissions only after they have waited for the lease.
    return Void{};
  }

 private:
  bool is_held_by_other(const Gfid& file, const LeaseId& owner) const {
    const auto held = owners_.find(file);
    return held != owners_.end() && held->second != owner;
  }

  /// A file has one owner, with an entry for each time that it has taken the lease.
  std::multimap<Gfid, LeaseId> owners_;
};

}  // namespace ashlar::gfapi
