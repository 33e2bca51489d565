// Sends the inodelk and entrylk requests of a BrickLock, with their compound counter updates.
#include "xlators/cluster/common/lock/brick_lock.h"

#include "protocol/brick/deleted_files.h"
#include "protocol/caller_flags.h"
#include "protocol/compound_keys.h"

namespace ashlar::cluster {
namespace {

enum class LockAction { lock, try_lock, unlock };

constexpr std::int64_t metadata_start = std::numeric_limits<std::int64_t>::max() - 1;

Flock flock_of(const Extent& extent, LockAction ask) {
  Flock flock{.type = ask == LockAction::unlock ? Flock::unlock : Flock::write};
  if (extent.is_shared && ask != LockAction::unlock) flock.type = Flock::read;
  if (extent.type == ChangeType::metadata) {
    flock.start = metadata_start;
  } else {
    flock.start = static_cast<std::int64_t>(extent.start);
    if (extent.end != Extent::infinity)
      flock.len = static_cast<std::int64_t>(extent.end - extent.start);
  }
  return flock;
}

void add_counters(Dict& xdata, const BrickLock& lock) {
  if (lock.counters.empty()) return;
  compound_keys::add(xdata, compound_keys::count, lock.counters);
  compound_keys::add(xdata, compound_keys::along, lock.counter_xdata);
  if (lock.width == XattropFlags::add64) xdata.set_int(compound_keys::wide, 1);
}

/// The xdata of a lock request, which asks a brick that is not known yet what it supports.
Dict lock_xdata(const ChildGroup& group, std::size_t child, LockAction ask) {
  Dict xdata;
  if (ask == LockAction::try_lock && !group[child].supports_steps)
    xdata.set_int(compound_keys::has_steps, 1);
  return xdata;
}

Result<XdataReply> send_inodelk(ChildGroup& group, std::size_t child, BrickLock& lock,
                                LockAction ask) {
  const LockCmd cmd = ask == LockAction::lock ? LockCmd::setlkw : LockCmd::setlk;
  const Flock flock = flock_of(lock.extent, ask);
  Dict xdata = lock_xdata(group, child, ask);
  if (ask == LockAction::try_lock) add_counters(xdata, lock);
  if (lock.fd)
    return group.wind(child, lock.call,
                      Finodelk{.fd = lock.fd,
                               .volume = lock.domain,
                               .cmd = cmd,
                               .flock = flock,
                               .xdata = std::move(xdata)});
  return group.wind(child, lock.call,
                    Inodelk{.loc = Loc::of(lock.inode),
                            .volume = lock.domain,
                            .cmd = cmd,
                            .flock = flock,
                            .xdata = std::move(xdata)});
}

Result<XdataReply> send_entrylk(ChildGroup& group, std::size_t child, BrickLock& lock,
                                const std::string& name, LockAction ask) {
  EntrylkCmd cmd = EntrylkCmd::unlock;
  if (ask == LockAction::lock) cmd = EntrylkCmd::lock;
  if (ask == LockAction::try_lock) cmd = EntrylkCmd::lock_nb;
  return group.wind(child, lock.call,
                    Entrylk{.loc = Loc::of(lock.inode),
                            .volume = lock.domain,
                            .basename = name,
                            .cmd = cmd,
                            .xdata = lock_xdata(group, child, ask)});
}

/// The parts that are locked by separate requests: each name, or "" for a whole directory, a byte
/// range or the attributes.
std::vector<std::string> parts_of(const Extent& extent) {
  if (extent.names.empty()) return {""};
  return extent.names;
}

Result<XdataReply> send_part(ChildGroup& group, std::size_t child, BrickLock& lock,
                             const std::string& part, LockAction ask) {
  if (lock.extent.type == ChangeType::entry) return send_entrylk(group, child, lock, part, ask);
  return send_inodelk(group, child, lock, ask);
}

/// Unlocks the first `count` parts. A failure usually means that the lock went with its connection.
/// But the lock may also predate the fd, which the child cannot open once the file is unlinked; the
/// unlock is then repeated by inode.
void unlock_parts(ChildGroup& group, std::size_t child, BrickLock& lock, std::size_t count) {
  const std::vector<std::string> parts = parts_of(lock.extent);
  for (std::size_t i = 0; i < count; ++i) {
    if (send_part(group, child, lock, parts[i], LockAction::unlock) || !lock.fd) continue;
    BrickLock by_inode = lock;
    by_inode.fd = {};
    (void)send_part(group, child, by_inode, parts[i], LockAction::unlock);
  }
}

std::string encode_whole_lock(const BrickLock& lock) {
  using Kind = compound_keys::FirstLock::Kind;
  compound_keys::FirstLock first{.owner = lock.call.lk_owner, .domain = lock.domain};
  if (lock.extent.type == ChangeType::metadata) first.kind = Kind::metadata;
  if (lock.extent.type == ChangeType::entry) first.kind = Kind::entries;
  return first.encode();
}

/// A random owner, so that no two locks of this process share one.
LkOwner new_owner(Lane& lane) { return LkOwner::from_number(lane.random() | 1); }

}  // namespace

BrickLock BrickLock::make(ChildGroup& group, InodePtr inode, Extent extent, const Call& caller) {
  BrickLock lock{.inode = std::move(inode),
                 .fd = {},
                 .extent = std::move(extent),
                 .domain = group.domain(),
                 .call = caller_flags::for_housekeeping()};
  lock.sessions_in_use = group.use_sessions(caller);
  lock.call.pid = caller.pid;
  lock.call.time_flags |= caller.time_flags & deleted_files::reaching_flag;
  lock.call.lk_owner = new_owner(group.lane());
  return lock;
}

BrickLock BrickLock::of_healers(ChildGroup& group, InodePtr inode, Extent extent,
                                const Call& caller) {
  BrickLock lock = make(group, std::move(inode), std::move(extent), caller);
  lock.domain += ":self-heal";
  return lock;
}

LockOutcome try_lock(ChildGroup& group, BrickLock& lock, ChildSet targets) {
  const std::vector<std::string> parts = parts_of(lock.extent);
  const Nanos began = group.lane().now();
  const auto answers = group.ask_all<Inodelk>(targets, [&](std::size_t child) {
    Result<XdataReply> reply = XdataReply{};
    for (std::size_t i = 0; i < parts.size() && reply; ++i) {
      reply = send_part(group, child, lock, parts[i], LockAction::try_lock);
      if (!reply) unlock_parts(group, child, lock, i);
    }
    return reply;
  });
  lock.round_trip = group.lane().now() - began;
  LockOutcome outcome{.granted = succeeded(answers),
                      .refused = failed_with(answers, Errno::again),
                      .lacking = without_object(answers),
                      .error = most_relevant_error(answers),
                      .counted = Answers<Xattrop>(group.size()),
                      .unreachable = failed_with(answers, Errno::notconn)};
  for (const std::size_t child : outcome.granted) {
    const Dict& xdata = (*answers[child])->xdata;
    outcome.counted[child] = counters_in(xdata);
    if (outcome.counted[child]) group[child].supports_compound = true;
    if (xdata.contains(compound_keys::has_steps)) group[child].supports_steps = true;
  }
  return outcome;
}

/// Every client waits in the same order, by part and then by child, which prevents deadlock.
LockOutcome wait_lock(ChildGroup& group, BrickLock& lock, ChildSet targets) {
  LockOutcome outcome = try_lock(group, lock, targets);
  if (outcome.refused.empty()) return outcome;
  undo_lock(group, lock, outcome);
  outcome = {.granted = targets,
             .refused = {},
             .lacking = {},
             .error = Errno::notconn,
             .counted = Answers<Xattrop>(group.size())};
  const std::vector<std::string> parts = parts_of(lock.extent);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    for (const std::size_t child : outcome.granted) {
      const Result<XdataReply> reply = send_part(group, child, lock, parts[i], LockAction::lock);
      if (reply) continue;
      if (outcome.error == Errno::notconn) outcome.error = reply.error();
      if (reply.error() == Errno::notconn) outcome.unreachable.add(child);
      if (is_gone(reply)) outcome.lacking.add(child);
      outcome.granted.remove(child);
      unlock_parts(group, child, lock, i);
    }
  }
  return outcome;
}

void unlock(ChildGroup& group, BrickLock& lock, ChildSet holders) {
  const std::size_t count = parts_of(lock.extent).size();
  parallel(holders, [&](std::size_t child) {
    unlock_parts(group, child, lock, count);
    return Void{};
  });
}

void undo_lock(ChildGroup& group, BrickLock& lock, const LockOutcome& outcome) {
  const ChildSet counted = succeeded(outcome.counted);
  parallel(outcome.granted, [&](std::size_t child) {
    if (!counted.contains(child) ||
        !is_unlocked(update_counters(group, child, lock, lock.undo, {}, true)))
      unlock_parts(group, child, lock, parts_of(lock.extent).size());
    return Void{};
  });
}

Result<DictReply> update_counters(ChildGroup& group, std::size_t child, BrickLock& lock,
                                  const Dict& counters, Dict xdata, bool is_last) {
  const Flock range = flock_of(lock.extent, LockAction::unlock);
  if (is_last && lock.extent.type != ChangeType::entry && range.len == 0) {
    xdata.set_text(compound_keys::unlock, lock.domain);
    if (range.start != 0) xdata.set_int(compound_keys::unlock_start, range.start);
    if (lock.is_last_fd_user) xdata.set_int(compound_keys::then_release, 1);
  }
  if (!lock.fd) {
    Result<DictReply> reply = group.wind(
        child, lock.call,
        Xattrop{.loc = Loc::of(lock.inode), .flags = lock.width, .dict = counters, .xdata = xdata});
    // A change through an fd may have joined the lock meanwhile, and must work on a deleted file.
    if (reply || reply.error() != Errno::stale || !lock.fd) return reply;
  }
  return group.wind(
      child, lock.call,
      Fxattrop{.fd = lock.fd, .flags = lock.width, .dict = counters, .xdata = std::move(xdata)});
}

bool is_unlocked(const Result<DictReply>& reply) {
  return reply && reply->xdata.get_int(compound_keys::unlock).value_or(0) != 0;
}

void request_lock_first(Dict& xdata, const BrickLock& lock) {
  xdata.set_bytes(compound_keys::lock_first, encode_whole_lock(lock));
  add_counters(xdata, lock);
}

void request_second_unlock(Dict& xdata, const BrickLock& lock) {
  xdata.set_bytes(compound_keys::unlock_second, encode_whole_lock(lock));
}

std::optional<Result<DictReply>> counters_in(const Dict& reply_xdata) {
  Dict counted = compound_keys::extract(reply_xdata, compound_keys::count);
  if (counted.empty()) return std::nullopt;
  return DictReply{.dict = std::move(counted),
                   .xdata = compound_keys::extract(reply_xdata, compound_keys::along)};
}

}  // namespace ashlar::cluster
