// Syncs under a lock, tracks the state to which bricks can roll back, and marks damaged fragments.
#include <fcntl.h>

#include <mutex>

#include "core/runtime/reached.h"
#include "protocol/compound_keys.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {
namespace {

/// A write syncs the file first if its lock has older unsynced writes. This bounds a rollback.
constexpr std::chrono::seconds unsynced_age_max(30);

/// Makes each brick record the sync in the same message, as record_sync() would. The mark speaks
/// only of that brick's disk, and leaves the fragment able to roll back.
void attach_mark(Dict& xdata, const Dict& mark) {
  Dict counters;
  counters.set_bytes(keys::dirty, encode(Counters{}));
  compound_keys::add(xdata, compound_keys::count, counters);
  compound_keys::add(xdata, compound_keys::along, mark);
  xdata.set_int(compound_keys::wide, 1);
}

}  // namespace

SyncPoint HeldLock::point_of(std::uint64_t version, std::uint64_t size) const {
  return {.version = version, .size = size, .length = group_.fragment_bytes(size)};
}

/// A write-back error is reported once to each descriptor, so the application's is not used.
FdPtr HeldLock::own_fd() const { return Fd::anonymous(lock_.inode, O_RDWR); }

/// Sends one of the durability requests of protocol/keys/disperse.inc.
/// cost  1 round trip. Suspends.
Answers<Fxattrop> HeldLock::request(ChildSet targets, const Dict& xdata, const Counters& dirty) {
  Fxattrop op{.fd = own_fd(), .flags = XattropFlags::add64, .xdata = xdata};
  op.dict.set_bytes(keys::dirty, encode(dirty));
  return group_.wind_all(targets, lock_.call, op);
}

/// The request with which the members record a sync of the current state.
Dict HeldLock::sync_request() const {
  Dict xdata;
  xdata.set_bytes(keys::mark_synced, current_point().encode());
  xdata.set_uint(keys::left_behind, (group_.all() - members()).bits());
  return xdata;
}

/// Finds the last state that is durable on all members, if they agree on one.
void HeldLock::find_base() {
  const Fragment& first = fragments_[members_.front()];
  bool has_recent_base = first.base.has_value(), is_durable = true;
  is_synced_ = true;
  for (const std::size_t child : members_) {
    const Fragment& one = fragments_[child];
    const bool is_marked = one.durable == current_point() && !one.writes && !one.has_undo_log;
    is_synced_ &= is_marked;
    is_durable &= is_marked || one.is_checkpointed;
    // A rollback to that base must not discard writes that a checkpoint has covered.
    has_recent_base &= one.base == first.base && one.writes == WriteState::fresh;
    has_undo_log_ |= one.has_undo_log;
    has_incomplete_marks_ |= one.left_behind && (members_ | *one.left_behind) != group_.all();
    has_outdated_marks_ |= !(one.left_behind.value_or(members_) & members_).empty();
  }
  if (is_durable && !is_synced_) reached("disperse: a checkpoint stands in for the sync of a file");
  if (is_durable || size_ == 0) {
    base_ = current_point();
  } else if (has_recent_base) {
    base_ = first.base;
    unsynced_since_ = group_.lane().now();
  }
}

/// The brick that has lost this client's writes may stay down, and cannot report the loss then. A
/// fragment shows the rollback until the next write, and the members include one that took part.
void HeldLock::detect_rollback() {
  if (!account().has_unsynced_changes()) return;
  for (const std::size_t child : members_) {
    if (!fragments_[child].is_rolled_back) continue;
    reached("disperse: a writer finds that its writes were rolled back");
    account().write_off();
    Error lost =
        group_.raise(Errno::io, "too many bricks have lost earlier writes, which are rolled back")
            .error();
    if (const Error* cause = account().due_loss()) lost = *cause;
    lost.xdata.set_int(recovery_keys::earlier_loss, 1);
    return account().owe_to_next_sync(lost);
  }
}

Result<std::optional<SyncPoint>> HeldLock::base_for_write(std::uint64_t offset, std::uint64_t bytes,
                                                          std::uint64_t new_size) {
  if (!has_atomic_writes_) return std::nullopt;
  const bool is_old = unsynced_since_ && group_.lane().now() - *unsynced_since_ > unsynced_age_max;
  // A file that is emptied normally needs no rollback point; see wrote().
  const bool needs_base = new_size > 0 || has_outdated_marks_;
  if (needs_base && (!base_ || is_old || base_->size > size_)) TRY_VOID(sync_internally());
  if (!unsynced_since_) unsynced_since_ = group_.lane().now();
  is_synced_ = false;
  has_undo_log_ |= base_ && bytes > 0 && offset < base_->length;
  return base_;
}

Result<Void> HeldLock::prepare_truncate(std::uint64_t length) {
  if (!has_atomic_writes_ || (base_ && length >= base_->length)) return Void{};
  return sync_internally();
}

Result<Void> HeldLock::sync_internally() {
  const Result<Fsync::Reply> synced = sync(lock_.call, own_fd());
  if (synced) return Void{};
  // Without the bricks, or without the file, no write is known to be lost.
  if (is_disk_error(synced.error().code)) account().owe_to_next_sync(synced.error());
  return std::unexpected(synced.error());
}

Result<Void> HeldLock::sync_cached_writes() {
  if (base_ == current_point()) return Void{};
  for (const std::size_t child : members())
    if (fragments_[child].has_cached_writes()) return sync_internally();
  return Void{};
}

Result<Fsync::Reply> HeldLock::sync(Call& call, const FdPtr& fd) {
  TRY_VOID(store_size());
  const ChildSet targets = members();
  Fsync op{.fd = fd};
  op.xdata.set_bytes(sync_keys::whole_lock, std::string(lock_.call.lk_owner.view()));
  if (has_atomic_writes_ && !is_synced_) attach_mark(op.xdata, sync_request());
  has_incomplete_marks_ &= is_synced_;
  Answers<Fsync> answers = group_.wind_all(targets, call, op);
  // These bricks have synced their fragments. They report a loss from before this lock. The
  // fragments have been judged since, so only the application has yet to learn of it.
  if (const ChildSet lost = with_earlier_loss(answers); !lost.empty()) {
    account().owe_to_next_sync(answers[lost.front()]->error());
    Answers<Fsync> repeated = group_.wind_all(lost, call, op);
    for (const std::size_t child : lost) answers[child] = std::move(repeated[child]);
  }
  record_failed_sync(answers);
  const ChildSet done = succeeded(answers);
  if (!group_.is_enough(done)) {
    withdraw_marks(done);
    if (const ChildSet broken = with_disk_error(answers); !broken.empty()) {
      leave_in_doubt(ChangeType::data);
      exclude(broken);
    }
    return std::unexpected(group_.relevant_error(answers));
  }
  ChildSet marked;
  for (const std::size_t child : done)
    if (counters_in((*answers[child])->xdata)) marked.add(child);
  if (marked == targets) is_synced_ = true;
  if (done != targets && !confirm(done, ChangeType::data))
    return std::unexpected(group_.relevant_error(answers));
  if (has_atomic_writes_ ? !is_synced_ : done != targets) TRY_VOID(record_sync(call, fd));
  if (has_incomplete_marks_) {
    const Result<Void> recorded = record_sync(call, fd);
    if (recorded || recorded.error() != Errno::rofs) TRY_VOID(recorded);  // a reader may call fsync
    has_incomplete_marks_ = false;
  }
  base_ = current_point();
  unsynced_since_.reset();
  account().record_sync(account().changes());
  leaves_records_ |= std::exchange(has_undo_log_, false);
  return std::move(**answers[agreeing(answers, done).front()]);
}

Result<Fsync::Reply> HeldLock::sync_on_quorum(Call& call, const FdPtr& fd) {
  TRY(Fsync::Reply reply, sync(call, fd));
  // A brick that has marked its own fragment as failed has not listed the file for heal.
  if (!damaged_.empty()) request_heal(ChangeType::data);
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  return reply;
}

/// The data is synced first, so that it is durable even if a member fails to raise its version.
Result<Fsync::Reply> HeldLock::sync_with_attributes(Call& call, const FdPtr& fd) {
  for (;;) {
    TRY(Fsync::Reply reply, sync_on_quorum(call, fd));
    TRY(const bool has_new_version, exclude_unsynced_attributes());
    if (!has_new_version) return reply;
  }
}

Result<bool> HeldLock::exclude_unsynced_attributes() {
  if (behind_metadata_.contains(group_.all() - members())) return false;
  // The dirty counter and its entry in the heal index need free space, and the version does not.
  if (const std::lock_guard turn(xattrop_mutex_); dirty_added_.metadata == 0) {
    Dict counters;
    counters.set_bytes(keys::dirty, encode(Counters{.data = 0, .metadata = 1}));
    const Answers<Xattrop> answers = xattrop(members(), counters, {});
    if (const ChildSet full =
            failed_with(answers, Errno::nospc) | failed_with(answers, Errno::dquot);
        !full.empty()) {
      reached("disperse: a full brick takes part in a sync while another brick is down");
      add_dirty(full, {.data = 0, .metadata = 1});
      dirty_added_.metadata = 1;
    }
    if (!succeeded(answers).empty()) dirty_added_.metadata = 1;
  }
  const Result<Void> raised = prepare(ChangeType::metadata);
  if (!raised && raised.error() == Errno::rofs) return false;  // a reader may call fsync too
  TRY_VOID(raised);
  return true;
}

/// The kernel forgets a failed write-back, and the next sync would succeed. The mark remembers it.
void HeldLock::record_failed_sync(const Answers<Fsync>& answers) {
  group_.log_disk_errors("a sync", lock_.inode->gfid(), answers);
  if (!has_atomic_writes_ || is_synced_) return;
  ChildSet at_risk;
  for (const std::size_t child : with_disk_error(answers) - with_earlier_loss(answers)) {
    // The fragment is durable, and lacks only its mark.
    if (answers[child]->error().xdata.contains(sync_keys::only_step_failed)) continue;
    if (unsynced_since_ || (!base_ && fragments_[child].has_cached_writes())) at_risk.add(child);
  }
  // A brick that cannot store the mark becomes unverified at its next checkpoint.
  (void)mark_failed(at_risk);
}

/// After a sync that too few bricks completed. Together with a brick whose state is unknown, their
/// marks would look like an acknowledged sync, which a rollback must not undo.
void HeldLock::withdraw_marks(ChildSet children) {
  if (!has_atomic_writes_ || base_ == current_point()) return;
  // A mark from before this sync stays.
  ChildSet marked;
  for (const std::size_t child : children)
    if (unsynced_since_ || (!base_ && !fragments_[child].durable)) marked.add(child);
  Dict xdata;
  xdata.set_bytes(keys::mark_synced, "");
  group_.log_disk_errors("withdrawing a sync mark", lock_.inode->gfid(), request(marked, xdata));
}

/// After the data is durable: makes the mark that says so durable, and the versions with it.
Result<Void> HeldLock::record_sync(Call& call, const FdPtr& fd) {
  for (;;) {
    const ChildSet targets = members();
    const auto outcome = [&](const auto& answers) {
      group_.log_disk_errors("a sync", lock_.inode->gfid(), answers);
      return std::pair(succeeded(answers), group_.relevant_error(answers));
    };
    const auto [done, error] = has_atomic_writes_
                                   ? outcome(request(targets, sync_request()))
                                   : outcome(group_.wind_all(targets, call, Fsync{.fd = fd}));
    if (!group_.is_enough(done)) return std::unexpected(error);
    if (done == targets) break;
    if (!confirm(done, ChangeType::data)) return std::unexpected(error);
  }
  is_synced_ = true;
  return Void{};
}

// --- Damage -------------------------------------------------------------------------------------

Result<Void> HeldLock::mark_failed(ChildSet children) {
  const auto answers = group_.ask_all<Fxattrop>(children, [&](std::size_t child) {
    const Fragment& one = fragments_[child];
    const std::optional<SyncPoint>& base = members_.contains(child) && base_ ? base_ : one.base;
    Dict xdata;
    xdata.set_bytes(keys::mark_failed, base ? base->encode() : "");
    return *std::move(request(ChildSet::of(child), xdata, {.data = 1})[child]);
  });
  if (!failed(answers).empty()) return std::unexpected(group_.relevant_error(answers));
  return Void{};
}

Result<Void> HeldLock::mark_suspects() {
  const ChildSet suspects =
      damaged_.where([&](std::size_t child) { return fragments_[child].is_suspect; });
  return mark_failed(suspects);
}

Result<Void> HeldLock::mark_inconsistent(ChildSet children) {
  const auto answers = group_.ask_all<Fxattrop>(children, [&](std::size_t child) {
    const Fragment& one = fragments_[child];
    Dict xdata;
    xdata.set_bytes(keys::mark_failed,
                    one.base && one.writes == WriteState::unknown ? one.base->encode() : "");
    return *std::move(request(ChildSet::of(child), xdata, {.data = 1})[child]);
  });
  if (!failed(answers).empty()) return std::unexpected(group_.relevant_error(answers));
  return Void{};
}

void HeldLock::report_unreadable(std::size_t child) {
  if (unreadable_.contains(child)) return;
  unreadable_.add(child);
  group_.log().warning("<gfid:{}>: the fragment on {} cannot be read, and is marked for heal",
                       lock_.inode->gfid().text(), group_[child].xlator->name());
  Dict xdata;
  xdata.set_bytes(keys::mark_unreadable, current_point().encode());
  // If the brick cannot store the mark, the next read that fails there tries again.
  (void)request(ChildSet::of(child), xdata, {.data = 1});
}

void HeldLock::request_heal(ChangeType type) {
  if (is_in_doubt_) return;
  for (const std::size_t child : members())
    if (seen_[child].dirty.data > dirty_added_.data) return;
  leave_in_doubt(type);
}

}  // namespace ashlar::disperse
