#include "xlators/cluster/common/brick_lock.h"

#include "protocol/caller_flags.h"
#include "protocol/compound_keys.h"

namespace ashlar::cluster {
namespace {

enum class Ask { lock, try_lock, unlock };

constexpr std::int64_t metadata_start = std::numeric_limits<std::int64_t>::max() - 1;

Flock flock_of(const Extent& extent, Ask ask) {
  Flock flock{.type = ask == Ask::unlock ? Flock::unlock : Flock::write};
  if (extent.type == ChangeType::metadata) {
    flock.start = metadata_start;
  } else {
    flock.start = static_cast<std::int64_t>(extent.start);
    if (extent.end != Extent::infinity)
      flock.len = static_cast<std::int64_t>(extent.end - extent.start);
  }
  return flock;
}

Result<XdataReply> ask_range(ChildGroup& group, std::size_t child, BrickLock& lock, Ask ask) {
  const LockCmd cmd = ask == Ask::lock ? LockCmd::setlkw : LockCmd::setlk;
  const Flock flock = flock_of(lock.extent, ask);
  Dict xdata;
  if (ask == Ask::try_lock && !lock.counters.empty()) {
    compound_keys::add(xdata, compound_keys::count, lock.counters);
    compound_keys::add(xdata, compound_keys::along, lock.along);
    if (lock.width == XattropFlags::add64) xdata.set_int(compound_keys::wide, 1);
  }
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

Result<XdataReply> ask_name(ChildGroup& group, std::size_t child, BrickLock& lock,
                            const std::string& name, Ask ask) {
  EntrylkCmd cmd = EntrylkCmd::unlock;
  if (ask == Ask::lock) cmd = EntrylkCmd::lock;
  if (ask == Ask::try_lock) cmd = EntrylkCmd::lock_nb;
  return group.wind(
      child, lock.call,
      Entrylk{.loc = Loc::of(lock.inode), .volume = lock.domain, .basename = name, .cmd = cmd});
}

/// What is locked one by one: each name, "" for the whole directory; bytes and attributes at once.
std::vector<std::string> parts_of(const Extent& extent) {
  if (extent.names.empty()) return {""};
  return extent.names;
}

Result<XdataReply> ask_part(ChildGroup& group, std::size_t child, BrickLock& lock,
                            const std::string& part, Ask ask) {
  if (lock.extent.type == ChangeType::entry) return ask_name(group, child, lock, part, ask);
  return ask_range(group, child, lock, ask);
}

/// Gives the first `count` parts back. What fails went with its connection; or it was taken before the fd was known, and
/// the child cannot open that any more, as the file has no name now: then the inode will do.
void give_back(ChildGroup& group, std::size_t child, BrickLock& lock, std::size_t count) {
  const std::vector<std::string> parts = parts_of(lock.extent);
  for (std::size_t i = 0; i < count; ++i) {
    if (ask_part(group, child, lock, parts[i], Ask::unlock) || !lock.fd) continue;
    BrickLock by_inode = lock;
    by_inode.fd = {};
    (void)ask_part(group, child, by_inode, parts[i], Ask::unlock);
  }
}

/// Numbers of owners, so that no two locks of this process share one.
LkOwner new_owner(Lane& lane) { return LkOwner::from_number(lane.random() | 1); }

}  // namespace

BrickLock BrickLock::make(ChildGroup& group, InodePtr inode, Extent extent, const Call& caller) {
  BrickLock lock{.inode = std::move(inode),
                 .fd = {},
                 .extent = std::move(extent),
                 .domain = group.domain(),
                 .call = caller_flags::for_housekeeping()};
  lock.call.pid = caller.pid;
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
  const auto answers = group.ask_all<Inodelk>(targets, [&](std::size_t child) {
    Result<XdataReply> reply = XdataReply{};
    for (std::size_t i = 0; i < parts.size() && reply; ++i) {
      reply = ask_part(group, child, lock, parts[i], Ask::try_lock);
      if (!reply) give_back(group, child, lock, i);
    }
    return reply;
  });
  LockOutcome outcome{.granted = succeeded(answers),
                      .refused = failed_with(answers, Errno::again),
                      .lacking = without_object(answers),
                      .error = telling_error(answers),
                      .counted = Answers<Xattrop>(group.size())};
  for (const std::size_t child : outcome.granted)
    if (Dict counted = compound_keys::extract((*answers[child])->xdata, compound_keys::count);
        !counted.empty()) {
      outcome.counted[child].emplace(DictReply{
          .dict = std::move(counted),
          .xdata = compound_keys::extract((*answers[child])->xdata, compound_keys::along)});
      group[child].joins = true;
    }
  return outcome;
}

/// Waits for one after the other, parts first and children in order, as every client does.
LockOutcome wait_lock(ChildGroup& group, BrickLock& lock, ChildSet targets) {
  LockOutcome outcome = try_lock(group, lock, targets);
  if (outcome.refused.empty()) return outcome;
  take_back(group, lock, outcome);
  outcome = {.granted = targets,
             .refused = {},
             .lacking = {},
             .error = Errno::notconn,
             .counted = Answers<Xattrop>(group.size())};
  const std::vector<std::string> parts = parts_of(lock.extent);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    for (const std::size_t child : outcome.granted) {
      const Result<XdataReply> reply = ask_part(group, child, lock, parts[i], Ask::lock);
      if (reply) continue;
      if (outcome.error == Errno::notconn) outcome.error = reply.error();
      if (reply.error() == Errno::noent || reply.error() == Errno::stale)
        outcome.lacking.add(child);
      outcome.granted.remove(child);
      give_back(group, child, lock, i);
    }
  }
  return outcome;
}

void unlock(ChildGroup& group, BrickLock& lock, ChildSet holders) {
  const std::size_t count = parts_of(lock.extent).size();
  parallel(holders, [&](std::size_t child) {
    give_back(group, child, lock, count);
    return Void{};
  });
}

void take_back(ChildGroup& group, BrickLock& lock, const LockOutcome& outcome) {
  const ChildSet counted = succeeded(outcome.counted);
  parallel(outcome.granted, [&](std::size_t child) {
    if (!counted.contains(child) || !is_unlocked(count(group, child, lock, lock.undo, {}, true)))
      give_back(group, child, lock, parts_of(lock.extent).size());
    return Void{};
  });
}

Result<DictReply> count(ChildGroup& group, std::size_t child, BrickLock& lock, const Dict& counters,
                        Dict xdata, bool is_last) {
  const Flock range = flock_of(lock.extent, Ask::unlock);
  if (is_last && lock.extent.type != ChangeType::entry && range.len == 0) {
    xdata.set_text(compound_keys::unlock, lock.domain);
    if (range.start != 0) xdata.set_int(compound_keys::unlock_start, range.start);
  }
  if (lock.fd)
    return group.wind(
        child, lock.call,
        Fxattrop{.fd = lock.fd, .flags = lock.width, .dict = counters, .xdata = std::move(xdata)});
  return group.wind(child, lock.call,
                    Xattrop{.loc = Loc::of(lock.inode),
                            .flags = lock.width,
                            .dict = counters,
                            .xdata = std::move(xdata)});
}

bool is_unlocked(const Result<DictReply>& reply) {
  return reply && reply->xdata.get_int(compound_keys::unlock).value_or(0) != 0;
}

}  // namespace ashlar::cluster
