// features/locks: start, stop, options, and the cleanup after a client disconnects.
#include "xlators/features/locks/locks.h"

#include "core/runtime/invariant.h"

namespace ashlar::locks {

InodeLocks* Locks::find_locks(Inode& inode) const { return inode.slots().get<InodeLocks>(index()); }

InodeLocks& Locks::locks_of(Inode& inode) {
  if (InodeLocks* locks = find_locks(inode)) return *locks;
  return inode.slots().put(index(), std::make_unique<InodeLocks>(inode, range_lock_counts_));
}

void Locks::list(InodeLocks& locks) {
  record_ended_locks(locks);
  const bool has_locks = !locks.drop_empty_domains();
  if (has_locks == locks.is_listed) return;
  locks.is_listed = has_locks;
  if (has_locks) {
    locks.place = locked_.insert(locked_.end(), InodePtr(&locks.inode));
  } else {
    const InodePtr last = std::move(*locks.place);
    invariant(last.get() == &locks.inode && locks.posix.empty(),
              "an inode stays listed while it has locks");
    locked_.erase(locks.place);
  }
}

Result<Void> Locks::init() {
  apply(Options(options_));
  return begin_grace();
}

Result<Void> Locks::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  apply(fresh);
  return Void{};
}

void Locks::apply(const Options& fresh) {
  options_ = fresh;
  mode_ = options_.mode();
  if (has_mandatory_locking())
    for (const InodePtr& inode : locked_inodes()) recall(*find_locks(*inode));
  if (!has_mandatory_locking())
    for (const InodePtr& inode : locked_inodes()) {
      InodeLocks& locks = *find_locks(*inode);
      locks.posix.drop_waiting(Errno::ok, [](const auto& request) { return request.is_io; });
      list(locks);
    }
  if (options_.revocation_age.count > 0 && !revoker_runs_) {
    revoker_runs_ = true;
    nursery_.spawn([this] { revoke_periodically(); });
  }
}

void Locks::client_gone(Client& client) {
  const ClientPtr gone(&client);
  std::vector<Xattrop> xattrops;
  for (const InodePtr& inode : locked_inodes()) {
    InodeLocks& locks = *find_locks(*inode);
    add_abandoned(locks, gone, xattrops);
    drop_of_client<RangeExtent>(locks, gone);
    drop_of_client<NameExtent>(locks, gone);
    record_lost_locks(locks, gone);
    keep_posix_locks(locks, gone);
    keep_delegation(locks, gone);
    const auto is_its_own = [&](const PosixLock& lock) {
      return !lock.is_kept() && is_same_client(lock.holder.client, gone);
    };
    locks.posix.drop_waiting(Errno::notconn,
                             [&](const auto& request) { return is_its_own(request.lock); });
    locks.posix.drop_granted(is_its_own);
    if (is_same_client(locks.migrator, gone)) {
      locks.migrator = {};
      locks.migration_ended.wake_all();
    }
    serve_waiting_posix(locks);
  }
  flag_abandoned(std::move(xattrops));
}

/// Drops all locks: the graph above has stopped, so no holder or waiter is left.
void Locks::fini() {
  const auto any = [](const auto&) { return true; };
  for (const InodePtr& inode : locked_inodes()) {
    InodeLocks& locks = *find_locks(*inode);
    const auto drop_all = [&](auto& part) {
      part.drop_waiting(Errno::canceled, any);
      part.drop_granted(any);
    };
    for (RangeDomain& domain : locks.range_domains) drop_all(domain);
    for (NameDomain& domain : locks.name_domains) drop_all(domain);
    drop_all(locks.posix);
    end_delegation(locks);
    locks.migrator = {};
    locks.migration_ended.wake_all();
    list(locks);
  }
}

}  // namespace ashlar::locks
