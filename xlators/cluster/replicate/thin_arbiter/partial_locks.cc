// Records which bricks have a client's POSIX locks, and repeats them on a brick that lacks them.
#include "xlators/cluster/replicate/thin_arbiter/partial_locks.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "core/keys.h"
#include "core/reached.h"
#include "protocol/lock_keys.h"

namespace ashlar::replicate {

using cluster::ChildSet;

std::vector<PartialLocks::Held> PartialLocks::files_of(const Gfid& gfid) {
  std::vector<Held> found;
  for (auto [one, end] = files_.equal_range(gfid); one != end; ++one)
    if (const FilePtr file = one->second.lock())
      found.push_back({.fd = FdPtr(file->fd), .file = file});
  return found;
}

Result<Lk::Reply> PartialLocks::pass(const Call& call, const Lk& op,
                                     const std::function<Result<Lk::Reply>()>& send,
                                     const std::function<ChildSet()>& alone) {
  const FdPtr fd = op.fd;
  cluster::OpenFd* open = fd ? group_.open_fd(*fd) : nullptr;
  if (open != nullptr) confirm(*fd);
  if (open == nullptr || op.cmd == LockCmd::getlk || op.xdata.contains(lock_keys::probe))
    return send();
  const bool is_unlock = op.flock.type == Flock::unlock;
  const bool is_mandatory = op.xdata.get_int(keys::lock_mode).value_or(0) != 0;
  const auto record = [&](File& file, const Flock& range) {
    file.locks.record(call.lk_owner, call.pid, range, is_mandatory);
    ++file.changes;
  };
  const std::vector<Held> before = files_of(fd->gfid());
  if (is_unlock)
    for (const auto& [other, file] : before) {
      const std::lock_guard turn(file->repeating);
      record(*file, op.flock);
    }
  const cluster::Sessions sessions = group_.sessions();
  Result<Lk::Reply> reply = send();
  const std::vector<Held> after = files_of(fd->gfid());
  // With client.strict-locks, `send` has set a rule that the end of the vote would break.
  open->lock_holders = nullptr;
  const auto found = std::ranges::find(after, fd, &Held::fd);
  FilePtr own = found == after.end() ? nullptr : found->file;
  if (reply && !is_unlock) {
    const ChildSet leader = alone();
    if (!own) {
      own = std::make_shared<File>();
      own->fd = fd.get();
      files_.emplace(fd->gfid(), own);
      if (!std::exchange(is_repeating_, true)) nursery_.spawn([this] { repeat_while_needed(); });
    }
    if (own->locks.empty()) {
      own->holders = group_.all();
      own->sessions = sessions;
      own->is_in_doubt = false;
    }
    record(*own, op.flock);
    if (own->holders == group_.all()) own->term = group_.thin_arbiter()->term();
    if (!leader.empty()) own->holders &= leader;
  }
  if (own && !own->locks.empty())
    open->lock_holders = [own, &group = group_] {
      if (own->locks.empty()) return group.all();
      const bool has_lost_vote =
          own->holders != group.all() && own->term != group.thin_arbiter()->term();
      return own->is_in_doubt || has_lost_vote ? ChildSet() : own->holders & group.up();
    };
  return reply;
}

void PartialLocks::confirm(const Fd& fd) {
  for (const auto& [open, file] : files_of(fd.gfid()))
    if (open.get() == &fd) confirm(*file);
}

/// A brick that is recorded as stale grants nothing by itself, and one that accepts the reclaim has
/// not granted the lock to another client.
void PartialLocks::confirm(File& file) {
  const auto kept = [&] { return group_.same_session(group_.all(), file.sessions); };
  const auto is_settled = [&] {
    return file.holders != group_.all() || kept() == group_.all() || file.locks.empty();
  };
  if (is_settled()) return;
  const std::lock_guard turn(file.repeating);
  if (is_settled()) return;
  const cluster::Sessions sessions = group_.sessions();
  Call call;
  Lk probe{.fd = FdPtr(file.fd), .cmd = LockCmd::getlk};
  probe.xdata.set_int(lock_keys::probe, 1);
  const auto has_locks = [&](std::size_t child) {
    return group_.wind(child, call, probe).has_value();
  };
  if (group_.up() == group_.all() && has_locks(0) && has_locks(1)) {
    file.sessions = sessions;
    file.is_in_doubt = false;
  } else if (const ChildSet left = kept();
             !file.is_in_doubt && left.size() == 1 && group_.seek_quorum(left)) {
    file.holders = left;
    file.term = group_.thin_arbiter()->term();
  } else {
    reached("replicate: a lock is in doubt until both bricks have confirmed it");
    file.is_in_doubt = true;
  }
}

void PartialLocks::release(const Call& call, const Fd& fd) {
  for (const auto& [open, file] : files_of(fd.gfid())) {
    const std::lock_guard turn(file->repeating);
    file->locks.record(call.lk_owner, call.pid, {.type = Flock::unlock});
    ++file->changes;
  }
}

void PartialLocks::repeat_while_needed() {
  // This is well within the time for which the self-heal daemon waits before it clears the vote.
  constexpr Nanos pause = std::chrono::milliseconds(500);
  while (!files_.empty() && this_fiber::sleep_for(pause) != Wake::canceled) {
    std::erase_if(files_, [](const auto& one) { return one.second.expired(); });
    std::vector<Held> due;
    for (const auto& [gfid, weak] : files_)
      if (const FilePtr file = weak.lock(); !file->locks.empty())
        due.push_back({.fd = FdPtr(file->fd), .file = file});
    for (const auto& [fd, file] : due) {
      confirm(*file);
      if (group_.up() == group_.all()) repeat(*file);
      // The daemon clears the record if it reaches both bricks, even if this client does not.
      if (file->holders.size() == 1 && file->holders == group_.up() &&
          file->term == group_.thin_arbiter()->term())
        group_.seek_quorum(file->holders);
    }
  }
  is_repeating_ = false;
}

/// After a failure other than a refusal, the next round tries again. Heal may have to create the
/// file first.
void PartialLocks::repeat(File& file) {
  const std::lock_guard turn(file.repeating);
  if (file.holders.size() != 1) return;
  const std::size_t child = (group_.all() - file.holders).front();
  const std::uint64_t changes = file.changes;
  const cluster::Sessions sessions = group_.sessions();
  const FdPtr fd(file.fd);
  for (const client::HeldLocks::Held& lock : std::vector(file.locks.all())) {
    Call owner{.pid = lock.pid, .lk_owner = lock.owner};
    Lk request{.fd = fd, .cmd = LockCmd::setlk, .flock = lock.range};
    request.xdata.set_int(keys::lock_reclaim, 1);
    if (lock.is_mandatory) request.xdata.set_uint(keys::lock_mode, 1);
    const Result<Lk::Reply> taken = group_.wind(child, owner, request);
    if (taken) continue;
    if (const Errno code = taken.error().code; code != Errno::again) {
      if (std::exchange(file.last_failure, code) != code)
        group_.log().warning(
            "a lock on <gfid:{}> cannot be repeated on {} yet; the client retries: {}",
            fd->gfid().text(), group_[child].xlator->name(), describe(taken.error()));
      return;
    }
    group_.log().warning(
        "another client has locked <gfid:{}> on {}; the fd that had the lock now fails with EBADFD",
        fd->gfid().text(), group_[child].xlator->name());
    file.holders = {};
    return;
  }
  if (changes != file.changes) return;
  reached("replicate: a lock that one brick had granted is repeated on the other");
  file.holders = group_.all();
  file.sessions = sessions;
}

}  // namespace ashlar::replicate
