// Orders, replays and retires the records of the log.
#include "change_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/invariant.h"
#include "core/reached.h"

namespace ashlar::delegation {
namespace {

/// Fewer than the names that features/locks remembers of a client that disconnects.
constexpr std::size_t running_max = 64;
constexpr std::size_t records_max = 1024, bytes_max = 16 << 20;
constexpr Nanos open_time = std::chrono::milliseconds(100);
constexpr Nanos reconnect_timeout = std::chrono::seconds(60);
constexpr Nanos retry_interval = std::chrono::milliseconds(500);
constexpr int io_retries_max = 10;

}  // namespace

/// Whether the records have an object or a name in common.
bool ChangeLog::overlap(const Entry& a, const Entry& b) {
  const auto is_object = [&](Key key) {
    return key != 0 && (key == b.object || key == b.replaced);
  };
  const auto is_name = [&](Key key) { return key != 0 && (key == b.name || key == b.new_name); };
  return is_object(a.object) || is_object(a.replaced) || is_name(a.name) || is_name(a.new_name);
}

bool ChangeLog::conflict(const Entry& a, const Entry& b) {
  return overlap(a, b) || a.object == b.parent || a.parent == b.object;
}

/// A file that lacks its data must not replace another. A file that was to be renamed must not be
/// replaced or removed under its old name. Other records fail by themselves if they need the failed
/// one, because they name their objects by gfid.
bool ChangeLog::depends_on(const Entry& later, const Entry& failed) {
  const auto is_rename = [](const Entry& one) {
    return std::holds_alternative<Rename>(one.record.op);
  };
  return (is_rename(later) || is_rename(failed) || failed.canceled_by != Errno::ok) &&
         overlap(later, failed);
}

void ChangeLog::wait_for_room() {
  finished_.wait_until([&] { return entries_.size() < records_max && bytes_ < bytes_max; });
}

void ChangeLog::append(Record record) {
  invariant(!successor_.has_taken_over(), "a graph that shares its delegations logs no change");
  record.call.deadline = never;
  record.call.time_flags |= tracked_flag;
  Entry entry{.record = std::move(record), .position = ++last_};
  const Loc& loc = entry.record.loc();
  entry.touched.add(entry.object = object_key(entry.record.object));
  if (loc.parent) {
    entry.touched.add(entry.parent = object_key(loc.pargfid()));
    entry.touched.add(entry.name = name_key(loc.pargfid(), loc.name));
  }
  const Gfid& replaced = entry.record.replaced;
  if (!replaced.is_null()) entry.touched.add(entry.replaced = object_key(replaced));
  if (const auto* rename = std::get_if<Rename>(&entry.record.op)) {
    entry.touched.add(entry.new_name = name_key(loc.pargfid(), rename->to.name));
    newest_.is_renamed |= entry.record.object == newest_.gfid;
  }
  close_record(entry.record.object);
  close_record(replaced);
  for (const Entry& earlier : entries_) entry.blockers += conflict(earlier, entry) ? 1 : 0;
  activity_.begin(entry.touched, Activity::Kind::logged);
  Entry& added = entries_.emplace_back(std::move(entry));
  if (std::holds_alternative<Create>(added.record.op)) {
    added.closes_at = self_.lane().now() + open_time;
    open_[added.record.object] = &added;
    if (newest_.is_closed) close_record(newest_.gfid);
    newest_ = {.gfid = added.record.object, .expects_rename = newest_.is_renamed};
  }
  if (!std::exchange(has_timer_, true)) nursery_.spawn([this] { tick(); });
  start_ready();
}

Record* ChangeLog::open_record(const Gfid& file) {
  const auto found = open_.find(file);
  return found == open_.end() ? nullptr : &found->second->record;
}

void ChangeLog::file_closed(const Gfid& file) {
  newest_.is_closed |= file == newest_.gfid;
  if (file != newest_.gfid || !newest_.expects_rename || newest_.is_renamed) close_record(file);
}

/// The record keeps its place, so no later record may have to precede the rename. It is still
/// ordered with the records of the old name, so that a crash leaves no other state than otherwise.
bool ChangeLog::rename_new_file(const Iatt& stat, const Loc& name, FileTime time) {
  const auto found = open_.find(stat.gfid);
  if (found == open_.end() || found->second->new_name != 0) return false;
  Entry& entry = *found->second;
  const Entry renamed{.object = entry.object,
                      .parent = entry.parent,
                      .name = entry.name,
                      .new_name = name_key(name.pargfid(), name.name)};
  std::size_t blockers = 0;
  for (const Entry& other : entries_) {
    if (&other == &entry || !conflict(other, renamed)) continue;
    if (other.position > entry.position) return false;
    ++blockers;
  }
  activity_.end(entry.touched, Activity::Kind::logged);
  entry.touched.add(entry.new_name = renamed.new_name);
  activity_.begin(entry.touched, Activity::Kind::logged);
  entry.blockers = blockers;
  entry.record.rename_new_file(stat, name.name, time);
  if (stat.gfid == newest_.gfid) {
    newest_.is_renamed = true;
    if (newest_.is_closed) close_record(stat.gfid);
  }
  reached("delegations: a new file is created under the name of its rename");
  return true;
}

void ChangeLog::close_record(const Gfid& file) {
  const auto found = open_.find(file);
  if (found == open_.end()) return;
  found->second->closes_at = Nanos::min();
  open_.erase(found);
  start_ready();
}

void ChangeLog::tick() {
  while (!entries_.empty() && this_fiber::sleep_for(open_time) != Wake::canceled) {
    if (!entries_.empty()) hooks_.busy();
    for (Entry& entry : entries_)
      if (entry.closes_at != Nanos::min() && entry.closes_at <= self_.lane().now())
        close_record(entry.record.object);
  }
  has_timer_ = false;
  hooks_.idle();
}

// --- Replay -------------------------------------------------------------------------------------

void ChangeLog::start_ready() {
  for (auto entry = entries_.begin(); entry != entries_.end() && running_ < running_max; ++entry) {
    if (entry->is_running || entry->blockers > 0 || entry->closes_at != Nanos::min()) continue;
    entry->is_running = true;
    ++running_;
    nursery_.spawn([this, entry] { run(entry); });
  }
}

/// All records share one timeout, so that a volume that stays down does not cost it once for each.
/// EIO can mean that heal has not yet caught up with a failure, so it is retried a few times too.
Result<Void> ChangeLog::replay_until_connected(const Entry& entry) {
  const Record& record = entry.record;
  int io_retries = io_retries_max;
  // The bricks themselves evaluate the conditions of all other records.
  bool is_late = entry.position <= last_late_ && std::holds_alternative<Setattr>(record.op);
  for (;; is_late = true) {
    const bool is_forwarded = successor_.has_taken_over();
    Result<Void> outcome =
        is_forwarded ? successor_.replay(record) : replay(self_, record, is_late);
    if (!outcome && !is_forwarded && successor_.take_over()) continue;
    if (!outcome && outcome.error() == Errno::io && io_retries-- > 0) {
      if (this_fiber::sleep_for(retry_interval) == Wake::canceled) return outcome;
      continue;
    }
    if (outcome || outcome.error() != Errno::notconn) {
      disconnected_at_ = never;
      return outcome;
    }
    const Nanos now = self_.lane().now();
    disconnected_at_ = std::min(disconnected_at_, now);
    if (now - disconnected_at_ >= reconnect_timeout ||
        this_fiber::sleep_for(retry_interval) == Wake::canceled)
      return outcome;
  }
}

void ChangeLog::run(Entries::iterator entry) {
  Result<Void> outcome = Void{};
  const auto send = [&] {
    if (entry->canceled_by == Errno::ok) {
      outcome = replay_until_connected(*entry);
      return;
    }
    reached("delegations: a logged change is dropped because an earlier one has failed");
    outcome = fail(entry->canceled_by, self_.name(), "an earlier change that it needs has failed");
  };
  if (entry->record.acquire)
    entry->record.acquire(std::get<Mkdir>(entry->record.op), send);
  else
    send();
  if (!outcome) report(entry->record, outcome.error());
  for (auto later = std::next(entry); later != entries_.end(); ++later) {
    later->blockers -= conflict(*entry, *later) ? 1 : 0;
    if (!outcome && depends_on(*later, *entry)) later->canceled_by = outcome.error().code;
  }
  activity_.end(entry->touched, Activity::Kind::logged);
  bytes_ -= entry->record.data.size();
  entries_.erase(entry);
  --running_;
  if (entries_.empty()) disconnected_at_ = never;
  start_ready();
  finished_.notify_all();
}

Result<Void> ChangeLog::drain(Position last) {
  const auto is_drained = [&] { return entries_.empty() || entries_.front().position > last; };
  if (is_drained()) return Void{};
  for (Entry& entry : entries_)
    if (entry.position <= last && entry.closes_at != Nanos::min())
      close_record(entry.record.object);
  if (finished_.wait_until(is_drained) == Wake::canceled)
    return fail(Errno::canceled, self_.name());
  return Void{};
}

Result<Void> ChangeLog::wait_for(const Touched& touched) {
  const auto last = std::find_if(entries_.rbegin(), entries_.rend(), [&](const Entry& entry) {
    return std::ranges::any_of(touched, [&](Key key) { return entry.touched.contains(key); });
  });
  return last == entries_.rend() ? Void{} : drain(last->position);
}

// --- Failures -----------------------------------------------------------------------------------

void ChangeLog::report(const Record& record, const Error& error) {
  constexpr std::size_t errors_max = 65536;
  log_.error("{} of {} was acknowledged under a write delegation, but has failed: {}",
             record.fop_name(), describe(record.loc()), describe(error));
  ++failures_;
  // Other errors would make no sense to the caller of fsync.
  any_error_ = error == Errno::nospc || error == Errno::dquot ? error.code : Errno::io;
  has_lost_errors_ |= errors_.size() >= errors_max;
  if (!has_lost_errors_) {
    errors_[record.object] = any_error_;
    if (record.loc().parent) errors_[record.loc().pargfid()] = any_error_;
  }
  hooks_.failed();
}

Result<Void> ChangeLog::find_error(const Gfid& file) const {
  const auto found = errors_.find(file);
  if (found == errors_.end()) return Void{};
  return fail(found->second, self_.name(), "a change that was acknowledged earlier has failed");
}

Result<Void> ChangeLog::take_error(const Inode& object) {
  // With too many failures to remember, every sync fails until that of a directory has.
  if (any_error_ != Errno::ok && (object.is_dir() || has_lost_errors_))
    errors_[object.gfid()] = any_error_;
  if (object.is_dir()) any_error_ = Errno::ok;
  if (object.is_dir() && std::exchange(has_lost_errors_, false))
    std::erase_if(errors_, [&](const auto& one) { return one.first != object.gfid(); });
  Result<Void> outcome = find_error(object.gfid());
  errors_.erase(object.gfid());
  return outcome;
}

/// Only failures count as unwritten: a mount that logs changes is not resumed after a crash.
Result<Ipc::Reply> ChangeLog::answer_query(const Ipc& op) {
  if (!op.xdata.contains(failed_changes::key))
    return unwritten::reply(!find_error(unwritten::file_in(op)));
  TRY_VOID(drain(end()));
  std::vector<failed_changes::Failure> failures;
  for (const auto& [object, code] : std::exchange(errors_, {})) failures.push_back({object, code});
  if (std::exchange(has_lost_errors_, false))
    failures.push_back({failed_changes::every_file(), any_error_});
  if (any_error_ != Errno::ok)
    failures.push_back({failed_changes::any_directory(), std::exchange(any_error_, Errno::ok)});
  return failed_changes::reply(failures);
}

void ChangeLog::dump(StateDump& out) const {
  out.value("logged-changes", last_);
  out.value("pending-changes", entries_.size());
  out.value("failed-changes", failures_);
}

}  // namespace ashlar::delegation
