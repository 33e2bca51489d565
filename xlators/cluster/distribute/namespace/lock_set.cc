// Takes and releases inode and entry locks on subvolumes.
#include "xlators/cluster/distribute/namespace/lock_set.h"

#include <algorithm>

#include "core/runtime/invariant.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {
namespace {

Xlator& subvolume(const Context& context, Child child) { return *context.xlator.children()[child]; }

}  // namespace

LockSet::LockSet(Context& context, const Call& call) : context_(&context), call_(as_root(call)) {
  call_.lk_owner = LkOwner::from_number(context.xlator.lane().random());
  if (const std::shared_ptr<const LockGuard> outer = context.guard_of(call))
    guard_ = *outer;
  else
    guard_ = {.since = context.xlator.lane().now(),
              .connection_changes = context.connection_changes,
              .connections = {}};
}

/// The call gets the set's lock owner, by which Component::at finds the guard.
Call LockSet::guard(Call call) {
  if (held_.empty()) return call;
  LockGuard whole = guard_;
  for (const Held& lock : held_) whole.connections.emplace_back(lock.child, lock.connection);
  context_->guards[std::string(call_.lk_owner.view())] =
      std::make_shared<LockGuard>(std::move(whole));
  call.lk_owner = call_.lk_owner;
  return call;
}

Result<Void> LockSet::lock_inode(Child child, const InodePtr& inode, const char* domain,
                                 std::uint32_t type, Wait wait) {
  Inodelk op{.loc = Loc::of(inode),
             .volume = domain,
             .cmd = wait == Wait::yes ? LockCmd::setlkw : LockCmd::setlk,
             .flock = {.type = type, .lk_owner = call_.lk_owner}};
  const std::uint64_t connection = context_->connections[child];
  TRY_VOID(subvolume(*context_, child).fop(call_, op));
  held_.push_back({child, inode, domain, {}, type, false, connection});
  return Void{};
}

Result<Void> LockSet::lock_entry(Child child, const InodePtr& parent, const std::string& name,
                                 Wait wait) {
  Entrylk op{.loc = Loc::of(parent),
             .volume = dht_keys::entry_domain,
             .basename = name,
             .cmd = wait == Wait::yes ? EntrylkCmd::lock : EntrylkCmd::lock_nb,
             .type = EntrylkType::write};
  const LocalNames::Name local(child, parent->gfid(), name);
  if (wait == Wait::no && context_->names_in_use.is_taken(local))
    return fail(Errno::again, context_->xlator.name());
  context_->names_in_use.take(local);
  const std::uint64_t connection = context_->connections[child];
  if (auto locked = subvolume(*context_, child).fop(call_, op); !locked) {
    context_->names_in_use.free(local);
    return std::unexpected(std::move(locked).error());
  }
  held_.push_back({child, parent, dht_keys::entry_domain, name, 0, true, connection});
  return Void{};
}

bool LockSet::is_lost() const {
  return std::ranges::any_of(
      held_, [&](const Held& one) { return one.connection != context_->connections[one.child]; });
}

void LockSet::release() {
  if (!held_.empty()) context_->guards.erase(std::string(call_.lk_owner.view()));
  for (auto held = held_.rbegin(); held != held_.rend(); ++held) {
    const LocalNames::Name local(held->child, held->inode->gfid(), held->name);
    const bool is_entry = held->is_entry;
    invariant(!is_entry || context_->names_in_use.is_taken(local),
              "a locked name is also reserved within the client");
    context_->nursery.spawn([context = context_, call = call_, lock = std::move(*held)]() mutable {
      Shield shield;  // a leaked lock would block all clients
      Errno outcome = Errno::ok;
      if (lock.is_entry) {
        Entrylk op{.loc = Loc::of(lock.inode),
                   .volume = lock.domain,
                   .basename = lock.name,
                   .cmd = EntrylkCmd::unlock,
                   .type = EntrylkType::write};
        if (auto done = subvolume(*context, lock.child).fop(call, op); !done)
          outcome = done.error().code;
      } else {
        Inodelk op{.loc = Loc::of(lock.inode),
                   .volume = lock.domain,
                   .cmd = LockCmd::setlk,
                   .flock = {.type = Flock::unlock, .lk_owner = call.lk_owner}};
        if (auto done = subvolume(*context, lock.child).fop(call, op); !done)
          outcome = done.error().code;
      }
      // A brick drops a lock by itself when the connection or the directory goes.
      if (outcome != Errno::ok && outcome != Errno::notconn && !is_absent(outcome))
        context->log.warning("{}: cannot release a lock in {} on <gfid:{}>: {}",
                             subvolume(*context, lock.child).name(), lock.domain,
                             lock.inode->gfid().text(), describe(outcome));
    });
    // Only after the unlock is queued, so that a local waiter's request follows it.
    if (is_entry) context_->names_in_use.free(local);
  }
  held_.clear();
}

}  // namespace ashlar::distribute
