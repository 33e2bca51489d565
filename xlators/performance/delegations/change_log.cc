// Orders, replays and retires the records of the log.
#include "change_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/performance/delegations/leases.h"

namespace ashlar::delegation {
namespace {

/// Fewer than the names that features/locks remembers of a client that disconnects.
constexpr std::size_t running_max = 64;
constexpr std::size_t records_max = 1024, bytes_max = 16 << 20;
constexpr Nanos open_time = std::chrono::milliseconds(100);
constexpr Nanos reconnect_timeout = std::chrono::seconds(60);
/// It ends before a brick that gets none of the retries revokes a recalled delegation.
constexpr std::chrono::seconds space_timeout{40};
constexpr Nanos retry_interval = std::chrono::milliseconds(500);
constexpr int io_retries_max = 10;

bool is_lack_of_space(Errno code) { return code == Errno::nospc || code == Errno::dquot; }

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
  finished_.wait_until(
      [&] { return lacks_space() || (entries_.size() < records_max && bytes_ < bytes_max); });
}

void ChangeLog::append(Record record) {
  invariant(!successor_.has_taken_over(), "a graph that shares its delegations logs no change");
  invariant(!lacks_space(), "no change is logged while an earlier one waits for space");
  record.logged_at = self_.lane().now();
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

/// A record outlasts the failures that can pass. All records share the timeouts, so that a volume
/// that stays down or full does not cost one for each. EIO can mean that heal has not yet caught up
/// with a failure, so it is retried a few times too. While a brick is down, it can mean that too
/// few of the others are up to date.
Result<Void> ChangeLog::replay_with_retries(const Entry& entry) {
  int io_retries = io_retries_max;
  const auto is_in_time = [this](Nanos& since, Nanos timeout) {
    since = std::min(since, self_.lane().now());
    return self_.lane().now() - since < timeout;
  };
  for (Attempt attempt{.leases = *leases_};; attempt.is_repeated = true) {
    attempt.is_late |= entry.position <= last_late_;
    const bool is_forwarded = successor_.has_taken_over();
    Result<Void> outcome =
        is_forwarded ? successor_.replay(entry.record) : replay(self_, entry.record, attempt);
    if (!outcome && !is_forwarded && successor_.take_over()) continue;
    const Errno code = outcome ? Errno::ok : outcome.error().code;
    bool may_pass = false;
    if (code == Errno::notconn) {
      attempt.is_late = true;
      may_pass = is_in_time(disconnected_at_, reconnect_timeout);
    } else if (is_lack_of_space(code)) {
      reached("delegations: a logged change waits for space");
      if (!lacks_space())
        log_.warning("acknowledged changes are lost unless space is freed within {} s: {}",
                     space_timeout.count(), describe(outcome.error()));
      may_pass = is_in_time(full_since_, space_timeout);
      finished_.notify_all();
    } else if (code == Errno::io && !leases_->have_all_bricks()) {
      may_pass = is_in_time(disconnected_at_, reconnect_timeout) || io_retries-- > 0;
    } else if (code == Errno::io && io_retries-- > 0) {
      may_pass = true;
    } else {
      disconnected_at_ = never;
    }
    if (!may_pass || this_fiber::sleep_for(retry_interval) == Wake::canceled) return outcome;
  }
}

void ChangeLog::run(Entries::iterator entry) {
  Result<Void> outcome = Void{};
  const auto send = [&] {
    if (entry->canceled_by == Errno::ok) {
      outcome = replay_with_retries(*entry);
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
  if (entries_.empty()) disconnected_at_ = full_since_ = never;
  start_ready();
  finished_.notify_all();
}

Result<Void> ChangeLog::drain(Position last) {
  return drain_until(last, [] { return false; });
}

Result<Void> ChangeLog::drain_for_removal(const Touched& touched) {
  TRY_VOID(drain_until(end(), [this] { return lacks_space(); }));
  return lacks_space() ? wait_for(touched) : Void{};
}

Result<Void> ChangeLog::drain_until(Position last, const std::function<bool()>& may_stop) {
  const auto is_drained = [&] {
    return entries_.empty() || entries_.front().position > last || may_stop();
  };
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
  const Errno code = is_lack_of_space(error.code) ? error.code : Errno::io;
  if (any_error_ == Errno::ok) any_error_ = code;  // later failures are often its consequences
  has_lost_errors_ |= errors_.size() >= errors_max;
  if (!has_lost_errors_) {
    errors_.try_emplace(record.object, code);
    if (record.loc().parent) errors_.try_emplace(record.loc().pargfid(), code);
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

Result<failed_changes::Failures> ChangeLog::take_failures() {
  TRY_VOID(drain(end()));
  failed_changes::Failures failures;
  for (const auto& [object, code] : std::exchange(errors_, {})) failures.emplace_back(object, code);
  if (std::exchange(has_lost_errors_, false))
    failures.emplace_back(failed_changes::every_file(), any_error_);
  if (any_error_ != Errno::ok)
    failures.emplace_back(failed_changes::any_directory(), std::exchange(any_error_, Errno::ok));
  return failures;
}

void ChangeLog::dump(StateDump& out) const {
  out.value("logged-changes", last_);
  out.value("pending-changes", entries_.size());
  out.value("failed-changes", failures_);
}

}  // namespace ashlar::delegation
