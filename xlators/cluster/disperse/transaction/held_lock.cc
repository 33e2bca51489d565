// The life of one lock: acquiring it, finding the up-to-date bricks, pre-op, versions, post-op.
#include "xlators/cluster/disperse/transaction/held_lock.h"

#include <functional>
#include <mutex>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/compound_keys.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/change_outcome.h"

namespace ashlar::disperse {
namespace {

/// An entry change counts in both words.
Counters words_of(ChangeType type, std::uint64_t step) {
  return {.data = type == ChangeType::metadata ? 0 : step,
          .metadata = type == ChangeType::data ? 0 : step};
}

}  // namespace

/// The decoded replies of the locked bricks.
struct HeldLock::Replies {
  std::vector<std::optional<EcXattrs>> xattrs;
  ChildSet answered, lacking, atomic_writers;
  /// The targets of each brick's last change; empty if it has no record.
  std::vector<ChildSet> last_targets;
  /// The bricks whose last change was acknowledged only if it has reached all its targets.
  ChildSet needing_all_targets = {};
};

HeldLock::HeldLock(Group& group, const InodePtr& inode, const FdPtr& fd, const Call& caller)
    : SharedLock(BrickLock::make(group, inode, Extent::whole(ChangeType::data), caller)),
      group_(group) {
  remember_fd(fd);
  lock_.width = XattropFlags::add64;
  lock_.counter_xdata.set_int(keys::atomic_writes, keys::reads_write_state);
  recovery_keys::request(lock_.counter_xdata);
}

Result<Void> HeldLock::begin(bool writes, SetattrWithLock* change) {
  Shield shield;
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  const bool has_bricks = writes ? group_.is_quorum(group_.up()) : group_.is_enough(group_.up());
  if (!has_bricks) return group_.raise(Errno::notconn);
  const Counters dirty{.data = writes ? 1u : 0u, .metadata = 0};
  lock_.counters = query_counters(dirty);
  lock_.undo.set_bytes(keys::dirty, encode(Counters{}.minus(dirty)));
  LockOutcome outcome = change ? change->lock(lock_) : wait_lock(group_, lock_, group_.up());
  const ChildSet returned = group_.up() - group_.same_session(group_.up(), sessions_);
  if (change == nullptr && !returned.empty()) {
    // Otherwise that brick would miss the changes, although other clients may rely on it by now.
    reached("disperse: a lock is requested again, because a brick has connected meanwhile");
    for (const std::size_t child : returned& succeeded(outcome.counted))
      outcome.counted[child].reset();  // a restart may have lost the count
    cluster::undo_lock(group_, lock_, outcome);
    sessions_ = group_.sessions();
    generation_ = group_.generation();
    outcome = wait_lock(group_, lock_, group_.up());
  }
  locked_ = outcome.granted;
  lacking_ = outcome.lacking;
  granted_at_ = last_use = group_.lane().now();
  if (!group_.is_enough(locked_)) {
    // The descriptor is not bad if it can be used once the bricks that are down have returned.
    const bool awaits_brick =
        outcome.error == Errno::badfd && group_.is_enough(locked_ | (group_.all() - group_.up()));
    cluster::undo_lock(group_, lock_, outcome);
    locked_ = {};
    if (awaits_brick) return group_.raise(Errno::notconn);
    return std::unexpected(group_.relevant_error(outcome.error, outcome.lacking));
  }
  const Result<Void> begun = look(dirty, std::move(outcome.counted));
  if (is_shared() && (begun ? has_undo_log_ : begun.error() == Errno::io)) {
    reached("disperse: a reader needs the exclusive lock for a repair");
    unlock(group_, lock_, locked_);
    lock_.extent.is_shared = has_undo_log_ = has_found_dirty_ = false;
    return begin(writes, change);
  }
  if (begun && is_shared()) reached("disperse: a file is read under a shared lock");
  // A writer has left its undo logs behind. Reading does not depend on the outcome.
  if (begun && has_undo_log_) (void)sync_internally();
  if (begun) return begun;
  unlock(group_, lock_, locked_);
  locked_ = {};
  return begun;
}

void HeldLock::request_with_create(Create& op) {
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  dirty_added_ = {.data = 1, .metadata = 0};
  compound_keys::add_lock(op.xdata, lock_.domain, lock_.call.lk_owner);
  Dict mark;
  mark.set_bytes(keys::dirty, encode(dirty_added_));
  compound_keys::add(op.xdata, compound_keys::count, mark);
}

void HeldLock::admit_new_object() {
  members_ = locked_;
  version_ = first_version;
  seen_.assign(group_.size(), EcXattrs{.version = version_, .dirty = dirty_added_, .size = 0});
  fragments_.resize(group_.size());
  has_atomic_writes_ = true;
  base_ = current_point();
  is_synced_ = true;
}

void HeldLock::request_with_mkdir(Mkdir& op) {
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  request_lock_first(op.xdata, lock_);
}

void HeldLock::adopt_new_directory(ChildSet granted) {
  locked_ = granted;
  last_use = group_.lane().now();
  admit_new_object();
  is_from_creation = true;
  known_names.complete({});
}

bool HeldLock::adopt_created(const Answers<Create>& answers, const Create& op) {
  ChildSet marked;
  for (const std::size_t child : succeeded(answers)) {
    const Create::Reply& reply = **answers[child];
    if (is_new_object(op, reply.stat)) marked.add(child);
    if (reply.xdata.get_int(compound_keys::lock).value_or(0) != 0) locked_.add(child);
  }
  last_use = group_.lane().now();
  if (locked_ == group_.all()) {
    admit_new_object();
    return true;
  }
  Dict counters;
  counters.set_bytes(keys::dirty, encode(Counters{}.minus(dirty_added_)));
  parallel(marked | locked_, [&](std::size_t child) {
    // A brick that fails stays dirty, so heal examines the file.
    if (!is_unlocked(cluster::update_counters(group_, child, lock_, counters, {},
                                              locked_.contains(child))) &&
        locked_.contains(child))
      unlock(group_, lock_, ChildSet::of(child));
    return Void{};
  });
  locked_ = {};
  return false;
}

Answers<Xattrop> HeldLock::xattrop(ChildSet targets, const Dict& counters, const Dict& xdata,
                                   bool is_last) {
  return group_.ask_all<Xattrop>(targets, [&](std::size_t child) {
    return cluster::update_counters(group_, child, lock_, counters, xdata, is_last);
  });
}

// --- Finding the up-to-date bricks ---------------------------------------------------------------

/// The xattrop counters that read version, size and dirty, and add `dirty` in the same step.
Dict HeldLock::query_counters(const Counters& dirty) const {
  Dict counters;
  counters.set_bytes(keys::version, encode(Counters{}));
  if (!is_dir()) counters.set_bytes(keys::size, encode(std::uint64_t{0}));
  counters.set_bytes(keys::dirty, encode(dirty));
  return counters;
}

HeldLock::Replies HeldLock::read_answers(const Answers<Xattrop>& answers) {
  group_.record_unverified(answers);
  Replies seen{.xattrs = {},
               .answered = succeeded(answers),
               .lacking = lacking_ | without_object(answers),
               .atomic_writers = {},
               .last_targets = {}};
  seen.xattrs.resize(group_.size());
  seen.last_targets.resize(group_.size());
  answered_ = seen.answered;
  healing_ = with_undo_record_ = damaged_ = unreadable_ = {};
  for (const std::size_t child : answered_) {
    const Xattrop::Reply& reply = **answers[child];
    const EcXattrs& xattrs = seen_[child] = EcXattrs::read(reply.dict);
    seen.xattrs[child] = xattrs;
    fragments_[child] = Fragment::read(reply.xdata, point_of(xattrs.version.data, xattrs.size));
    if (xattrs.is_healing())
      healing_.add(child);
    else if (!fragments_[child].is_sound())
      damaged_.add(child);
    if (fragments_[child].is_unreadable) unreadable_.add(child);
    if (reply.xdata.get_int(keys::atomic_writes).value_or(0) != 0) seen.atomic_writers.add(child);
    if (reply.xdata.contains(write_ranges::supported)) group_.record_range_writer(child, sessions_);
    const auto targets =
        static_cast<std::uint64_t>(reply.xdata.get_int(keys::last_targets).value_or(0));
    seen.last_targets[child] = ChildSet::from_bits(static_cast<std::uint32_t>(targets));
    if ((targets & keys::needs_all_targets) != 0) seen.needing_all_targets.add(child);
    if (!seen.last_targets[child].empty()) with_undo_record_.add(child);
  }
  return seen;
}

/// May suspend.
void HeldLock::admit(ChildSet members, const Replies& seen) {
  invariant(group_.is_enough(members) && (members & (damaged_ | healing_)).empty(),
            "a lock has enough members, none of which is damaged or being healed");
  const EcXattrs& xattrs = seen_[members.front()];
  members_ = members;
  version_ = xattrs.version;
  size_ = stored_size_ = xattrs.size;
  has_atomic_writes_ = seen.atomic_writers.contains(members);
  has_stale_tail_ = xattrs.dirty.data > dirty_added_.data;
  for (const std::size_t child : members) {
    invariant(seen_[child].fits(xattrs), "all members have the same version and size");
    has_found_dirty_ |=
        seen_[child].dirty.metadata != 0 || seen_[child].dirty.data > dirty_added_.data;
    has_stale_tail_ |= fragments_[child].is_long;
  }
  group_.record_atomic_writers(seen.atomic_writers, sessions_);
  find_base();
  detect_rollback();
  ChildSet targets;
  for (const std::size_t child : members& seen.needing_all_targets)
    targets |= seen.last_targets[child];
  // A reader must not see a change that is later rolled back. A write or a sync makes it final too.
  if (!members.contains(targets) && !keep_last_change())
    group_.log().info("<gfid:{}>: an interrupted change stays in doubt",
                      lock_.inode->gfid().text());
}

/// Determines the members. `answers` came with the lock; the other bricks are asked now.
Result<Void> HeldLock::look(const Counters& dirty, Answers<Xattrop> answers) {
  Dict counters = query_counters(dirty);
  answers.resize(group_.size());
  seen_.resize(group_.size());
  fragments_.resize(group_.size());
  dirty_added_.data += dirty.data;
  // Each repair is tried once. Those that discard less come first.
  const std::array<std::function<bool(const Replies&)>, 3> repairs = {
      [this](const Replies& seen) { return roll_back_last_change(seen); },
      [this](const Replies& seen) { return roll_back(seen.lacking); },
      [this](const Replies&) { return align_versions(); }};
  for (auto repair = repairs.begin();; ++repair) {
    const ChildSet silent = locked_ - succeeded(answers);
    Answers<Xattrop> others = xattrop(silent, counters, lock_.counter_xdata);
    for (const std::size_t child : silent) answers[child] = std::move(others[child]);
    const Replies seen = read_answers(answers);
    if (!group_.is_enough(answered_)) return std::unexpected(group_.relevant_error(answers));
    const ChildSet best = most_that_fit(sound(), seen_);
    if (group_.is_enough(best)) {
      for (const std::size_t child : damaged_)
        if (fragments_[child].is_suspect && repair == repairs.begin())
          reached("disperse: enough fragments agree without the suspect ones");
      admit(best, seen);
      return Void{};
    }
    // The repairs are heal, which a reader may start also on a read-only volume.
    const std::int32_t pid = lock_.call.pid;
    if (!lock_.call.is_internal()) lock_.call.pid = pids::self_heal;
    if (is_shared()) repair = repairs.end();
    repair = std::find_if(repair, repairs.end(), [&](const auto& one) { return one(seen); });
    lock_.call.pid = pid;
    if (repair == repairs.end())
      return group_.raise(
          Errno::io,
          fmt::format("<gfid:{}>: {} bricks answered, {} of them are consistent, and {} are needed",
                      lock_.inode->gfid().text(), answered_.size(), best.size(), group_.needed()));
    counters = query_counters({});
    answers = Answers<Xattrop>(group_.size());
  }
}

/// Whether a target has never received the last change of the `newest` bricks, and no client has
/// kept that change without it. This holds whatever the bricks that are down have.
bool HeldLock::is_unacknowledged(ChildSet newest, const Replies& seen) const {
  const ChildSet intact = sound() - unknown();
  if (!seen.needing_all_targets.contains(newest) || !group_.is_enough(intact)) return false;
  // An unverified brick may have received the change and lost it. But while a disk is dead, all
  // bricks stay unverified after a power loss, and later writes must still be recoverable.
  const bool follows_common_loss =
      group_.unverified().contains(newest) && fragments_[newest.front()].has_cached_writes();
  for (const std::size_t child :
       (seen.last_targets[newest.front()] & intact) - newest - group_.reverted())
    if (follows_common_loss || !fragments_[child].is_unverified) return true;
  return false;
}

/// Rolls back a change that a dead client left on too few bricks. The change stays if it may have
/// been acknowledged.
bool HeldLock::roll_back_last_change(const Replies& seen) {
  const auto version = [&](std::size_t child) { return seen.xattrs[child]->version; };
  // The result would not be enough either, and could only be rolled back further.
  if (!damaged_.empty() && !group_.is_enough(sound())) return false;
  // The highest version can be that of an earlier object with this gfid, on a stale brick.
  const ChildSet intact = seen.answered - damaged_ - healing_;
  for (ChildSet left = intact, newest; !left.empty(); left -= newest) {
    newest = {};
    for (const std::size_t child : left) {
      if (!newest.empty() && version(child) > version(newest.front())) newest = {};
      if (newest.empty() || version(child) == version(newest.front())) newest.add(child);
    }
    const ChildSet targets = seen.last_targets[newest.front()];
    // A higher version may as well build on this change. Only bricks that can have lost nothing
    // then show that it has failed.
    const ChildSet witnesses =
        left == intact ? seen.answered : left - unknown() - group_.unverified();
    if (targets.empty()) continue;
    if (group_.is_enough(newest | (targets - witnesses))) {
      if (left != intact || !is_unacknowledged(newest, seen)) continue;
      reached("disperse: a change is rolled back although bricks that are down may have it");
    }
    group_.log().info("<gfid:{}>: rolling back a change that reached only {} of {} bricks",
                      lock_.inode->gfid().text(), newest.size(), targets.size());
    const Answers<Setxattr> answers = send_roll_back(newest, version(newest.front()));
    return !(succeeded(answers) | with_disk_error(answers)).empty();
  }
  return false;
}

/// A brick that reports a disk error may have marked its fragment as failed.
/// cost  1 round trip
Answers<Setxattr> HeldLock::send_roll_back(ChildSet targets, const Counters& version) {
  invariant(!is_shared(), "a rollback needs the exclusive lock");
  Dict dict;
  dict.set_bytes(keys::undo_last_write, encode(version));
  return group_.ask_all<Setxattr>(targets, [&](std::size_t child) -> Result<XdataReply> {
    if (lock_.fd) return group_.wind(child, lock_.call, Fsetxattr{.fd = lock_.fd, .dict = dict});
    return group_.wind(child, lock_.call, Setxattr{.loc = Loc::of(lock_.inode), .dict = dict});
  });
}

Result<Void> HeldLock::roll_back_write(ChildSet done, std::uint64_t step) {
  // A brick that is down may have the write, so no other write may reach the same version.
  has_written_ = false;
  has_failed_step_ = true;
  const Counters version{.data = version_.data + step, .metadata = version_.metadata};
  const Answers<Setxattr> answers = send_roll_back(done, version);
  const ChildSet rolled_back = succeeded(answers);
  if (rolled_back == done) return Void{};
  is_in_doubt_ = true;  // the write's pre-op has set the dirty counter
  exclude(done - rolled_back);
  // The next lock holder rolls the file back to its last sync, and fsync must report that.
  if (!with_disk_error(answers).empty() && !group_.is_enough(members()))
    account().owe_to_next_sync(group_.relevant_error(answers));
  return group_.raise(
      Errno::io, "a write reached too few bricks, and its rollback failed; the file needs heal");
}

Result<Void> HeldLock::keep_last_change() {
  reached("disperse: a change is kept although one of its targets may lack it");
  const ChildSet targets = members();
  Dict counters, xdata;
  counters.set_bytes(keys::dirty, encode(Counters{}));
  xdata.set_uint(keys::left_behind, (group_.all() - targets).bits());
  // Any bricks that are enough for a rollback then include one that refuses it.
  if (group_.is_enough(succeeded(xattrop(targets, counters, xdata)))) return Void{};
  return group_.raise(Errno::notconn);
}

void HeldLock::exclude_torn(ChildSet children, const Error& error) {
  if (children.empty()) return;
  exclude(children);
  // The next lock holder rolls the file back to its last sync, and fsync must report that.
  if (!group_.is_enough(members())) account().owe_to_next_sync(error);
  // These bricks may have been unable to mark their fragments, so the others move ahead of them.
  // The write fails whether or not that succeeds.
  if (group_.is_quorum(members())) (void)confirm(members(), ChangeType::data);
}

// --- Versions and dirty counters -----------------------------------------------------------------

std::uint64_t HeldLock::next_step() {
  invariant(stepping.is_locked(), "one change at a time raises the version");
  leaves_records_ = true;
  return std::exchange(has_written_, true) ? 1 : group_.random_step();
}

void HeldLock::wrote(ChildSet done, std::uint64_t size, std::uint64_t step) {
  invariant(group_.is_quorum(done), "an acknowledged write is on a quorum");
  invariant(done.contains(members()), "a brick that has missed a write is no member");
  size_ = size;
  if (!has_atomic_writes_) return;
  if (lock_.call.pid != pids::self_heal) account().record_change(group_.lane().now());
  stored_size_ = size;
  version_.data += step;
  behind_data_ = group_.all() - done;
  // Every brick can return to an empty file without a sync, unless an outdated mark would make a
  // rollback take the empty fragments for stale ones; see able_to_reach().
  if (size > 0 || std::exchange(has_outdated_marks_, false)) return;
  base_ = current_point();
  unsynced_since_.reset();
}

Result<Void> HeldLock::prepare_writes() {
  invariant(!is_shared(), "a write needs the exclusive lock");
  std::lock_guard turn(xattrop_mutex_);
  if (dirty_added_.data == 0) {
    Dict counters;
    counters.set_bytes(keys::dirty, encode(Counters{.data = 1}));
    const ChildSet targets = members();
    exclude(targets - succeeded(xattrop(targets | healing(), counters, {})));
    dirty_added_.data = 1;
  }
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  // An atomic write raises the version itself.
  if (!has_atomic_writes_ && needs_version_bump(ChangeType::data))
    return bump_version(ChangeType::data);
  return Void{};
}

/// Version zero is reserved for objects that heal has just created, so it must be raised too.
bool HeldLock::needs_version_bump(ChangeType type) const {
  const Counters words = words_of(type, 1);
  const ChildSet outsiders = group_.all() - members();
  const bool always_dirty = !group_.options().optimistic;
  const auto lacks = [&](std::uint64_t version, std::uint64_t mark, ChildSet behind) {
    return version == 0 || (always_dirty && mark == 0) || !behind.contains(outsiders);
  };
  return (words.data != 0 && lacks(version_.data, dirty_added_.data, behind_data_)) ||
         (words.metadata != 0 && lacks(version_.metadata, dirty_added_.metadata, behind_metadata_));
}

Result<Void> HeldLock::prepare(ChangeType type) {
  std::lock_guard turn(xattrop_mutex_);
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  while (needs_version_bump(type)) TRY_VOID(bump_version(type));
  return Void{};
}

/// Raises the members' version, which leaves all other bricks behind, and sets the dirty counter if
/// needed. A member that fails may have raised its version, so another bump must follow.
/// cost  1 round trip. Suspends.
/// errors  notconn: too few members are left · stale: the directory has been removed
Result<Void> HeldLock::bump_version(ChangeType type) {
  invariant(xattrop_mutex_.is_locked(), "one fiber at a time changes the counters");
  const std::lock_guard one_step(stepping);
  // Only a quorum may replace the undo record of a step that has failed.
  if (has_failed_step_ && !group_.is_quorum(members())) return group_.raise(Errno::notconn);
  const Counters step = words_of(type, group_.random_step());
  const Counters wanted = words_of(type, is_complete() && group_.options().optimistic ? 0 : 1);
  const Counters dirty{.data = dirty_added_.data == 0 ? wanted.data : 0,
                       .metadata = dirty_added_.metadata == 0 ? wanted.metadata : 0};
  Dict counters, xdata;
  counters.set_bytes(keys::version, encode(step));
  if (!dirty.is_zero()) counters.set_bytes(keys::dirty, encode(dirty));
  const ChildSet targets = members();
  xdata.set_uint(keys::write_targets, targets.bits());
  xdata.set_uint(keys::left_behind, (group_.all() - targets).bits());
  leaves_records_ = true;
  // Bricks that are being healed receive data, but no changes of attributes.
  const ChildSet counting = type == ChangeType::data ? targets | healing() : targets;
  const auto answers = xattrop(counting, counters, xdata);
  // The bricks of a read-only volume have refused the caller, and have not failed.
  if (!counting.empty() && failed_with(answers, Errno::rofs) == counting)
    return group_.raise(Errno::rofs);
  const ChildSet updated = succeeded(answers);
  exclude(targets - updated);
  for (const std::size_t child : updated) {
    seen_[child].version.data += step.data;
    seen_[child].version.metadata += step.metadata;
  }
  version_.data += step.data;
  version_.metadata += step.metadata;
  if (step.data != 0) is_synced_ = false;
  const ChildSet behind = group_.all() - targets;
  if (step.data != 0) behind_data_ = behind;
  if (step.metadata != 0) behind_metadata_ = behind;
  dirty_added_.data += dirty.data;
  dirty_added_.metadata += dirty.metadata;
  if (group_.is_quorum(members())) return Void{};
  has_failed_step_ = true;
  // The lock does not keep this client's own rmdir out.
  const bool is_removed = is_dir() && !group_.is_enough(group_.all() - without_object(answers));
  return group_.raise(is_removed ? Errno::stale : Errno::notconn);
}

void HeldLock::exclude(ChildSet children) {
  if (children.empty()) return;
  failed_ |= children;
  close();
}

Result<Void> HeldLock::confirm(ChildSet done, ChangeType type) {
  exclude(members() - done);
  if (done == group_.all()) return Void{};
  std::lock_guard turn(xattrop_mutex_);
  while (needs_version_bump(type)) {
    const Result<Void> raised = bump_version(type);
    // The removal of a directory leaves no attribute in doubt, but a name may have moved out of it.
    if (!raised && raised.error() == Errno::stale && type != ChangeType::metadata)
      return group_.raise(Errno::notconn);
    TRY_VOID(raised);
  }
  if (!group_.is_quorum(done & members())) return group_.raise(Errno::notconn);
  return Void{};
}

/// Lists the object for heal. This is a request of its own, because it needs free space and a
/// repair should not. cost  1 round trip. Suspends.
void HeldLock::add_dirty(ChildSet children, const Counters& dirty) {
  Dict counters;
  counters.set_bytes(keys::dirty, encode(dirty));
  // A brick that fails here repeats the request, or is down, which leads to heal too.
  (void)xattrop(children, counters, late_mark::request());
}

void HeldLock::leave_in_doubt(ChangeType type) {
  is_in_doubt_ = true;
  close();
  std::lock_guard turn(xattrop_mutex_);
  const Counters wanted = words_of(type, 1);
  const Counters dirty{.data = dirty_added_.data == 0 ? wanted.data : 0,
                       .metadata = dirty_added_.metadata == 0 ? wanted.metadata : 0};
  if (dirty.is_zero()) return;
  add_dirty(members(), dirty);
  dirty_added_.data += dirty.data;
  dirty_added_.metadata += dirty.metadata;
}

// --- Post-op -------------------------------------------------------------------------------------

Result<Void> HeldLock::store_size() {
  std::lock_guard turn(xattrop_mutex_);
  if (size_ == stored_size_) return Void{};
  Dict counters;
  counters.set_bytes(keys::size, encode(size_ - stored_size_));
  const ChildSet targets = members();
  const std::uint64_t new_size = size_;
  const ChildSet updated = succeeded(xattrop(targets | healing(), counters, {}));
  exclude(targets - updated);
  stored_size_ = new_size;
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  return Void{};
}

void HeldLock::end() {
  invariant(users == 0, "a lock is released only after its last fop");
  Shield shield;
  if (needs_sync() && !sync_internally()) is_in_doubt_ = true;
  if (!store_size()) is_in_doubt_ = true;
  const bool may_clear_dirty = is_complete() && !is_in_doubt_ && !dirty_added_.is_zero();
  if (may_clear_dirty || leaves_records_) {
    Dict counters, xdata;
    counters.set_bytes(keys::dirty,
                       encode(may_clear_dirty ? Counters{}.minus(dirty_added_) : Counters{}));
    // Without a quorum, the last change may be on too few bricks. The next lock holder decides.
    if (leaves_records_ && !is_in_doubt_ && group_.is_quorum(members()))
      xdata.set_int(keys::writes_committed, 1);
    if (!is_awaited) xdata.set_int(compound_keys::deferrable, 1);
    // A brick that fails stays dirty, so heal examines the object.
    const ChildSet targets = members();
    const Answers<Xattrop> answers = xattrop(targets, counters, xdata, true);
    for (const std::size_t child : targets)
      if (is_unlocked(*answers[child])) locked_.remove(child);
  }
  unlock(group_, lock_, locked_);
  locked_ = {};
}

Result<Void> HeldLock::end_healed(const Counters& kinds) {
  Shield shield;
  const ChildSet targets = locked();
  Dict xdata;
  if (std::exchange(leaves_records_, false)) xdata.set_int(keys::writes_committed, 1);
  xdata.set_uint(keys::left_behind, 0);
  has_undo_log_ = false;  // end() runs without the lock
  const Answers<Xattrop> answers = group_.ask_all<Xattrop>(targets, [&](std::size_t child) {
    const Counters& had = seen_[child].dirty;
    const Counters gone{.data = kinds.data != 0 ? had.data : 0,
                        .metadata = kinds.metadata != 0 ? had.metadata : 0};
    Dict counters;
    counters.set_bytes(keys::dirty, encode(Counters{}.minus(gone)));
    return cluster::update_counters(group_, child, lock_, counters, xdata, true);
  });
  for (const std::size_t child : targets)
    if (is_unlocked(*answers[child])) locked_.remove(child);
  end();
  if (succeeded(answers) != targets) return std::unexpected(group_.relevant_error(answers));
  return Void{};
}

}  // namespace ashlar::disperse
