// One tenure: lock, look, mark, count up, unmark, unlock.
#include "xlators/cluster/disperse/tenure.h"

#include <functional>

#include "protocol/compound_keys.h"
#include "xlators/cluster/common/effects.h"

namespace ashlar::disperse {
namespace {

/// Names count as both.
Counters words_of(ChangeType type, std::uint64_t step) {
  return {.data = type == ChangeType::metadata ? 0 : step,
          .metadata = type == ChangeType::data ? 0 : step};
}

}  // namespace

/// What the bricks that are locked have.
struct Tenure::Seen {
  std::vector<std::optional<Marks>> marks;
  ChildSet answered, whole_writers;
  std::vector<ChildSet> last_targets;  ///< Of a brick's last change; empty where it knows none.
};

Tenure::Tenure(Group& group, const InodePtr& inode, const FdPtr& fd, const Call& caller)
    : group_(group), lock_(BrickLock::make(group, inode, Extent::whole(ChangeType::data), caller)) {
  remember_fd(fd);
  lock_.width = XattropFlags::add64;
  lock_.along.set_int(keys::atomic_writes, 1);
  recovery_keys::request(lock_.along);
}

void Tenure::remember_fd(const FdPtr& fd) {
  if (!lock_.fd && fd && !fd->is_anonymous()) lock_.fd = fd;
}

Result<Void> Tenure::begin(bool writes) {
  Shield shield;
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  const bool has_bricks = writes ? group_.is_quorum(group_.up()) : group_.is_enough(group_.up());
  if (!has_bricks) return group_.raise(Errno::notconn);
  const Counters dirty{.data = writes ? 1u : 0u, .metadata = 0};
  lock_.counters = questions(dirty);
  lock_.undo.set_bytes(keys::dirty, encode(Counters{}.minus(dirty)));
  LockOutcome outcome = wait_lock(group_, lock_, group_.up());
  locked_ = outcome.granted;
  lacking_ = outcome.lacking;
  last_use = group_.lane().now();
  if (!group_.is_enough(locked_)) {
    cluster::take_back(group_, lock_, outcome);
    locked_ = {};
    return std::unexpected(group_.telling(outcome.error, outcome.lacking));
  }
  const Result<Void> begun = look(dirty, std::move(outcome.counted));
  // A writer has left its undo logs behind. Reading does not depend on the outcome.
  if (begun && has_undo_log_) (void)sync_internally();
  if (begun) return begun;
  unlock(group_, lock_, locked_);
  locked_ = {};
  return begun;
}

void Tenure::begin_with(Create& op) {
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  marks_ = {.data = 1, .metadata = 0};
  compound_keys::add_lock(op.xdata, lock_.domain, lock_.call.lk_owner);
  Dict mark;
  mark.set_bytes(keys::dirty, encode(marks_));
  compound_keys::add(op.xdata, compound_keys::count, mark);
}

bool Tenure::take(const Answers<Create>& answers, const Create& op) {
  ChildSet marked;
  for (const std::size_t child : succeeded(answers)) {
    const Create::Reply& reply = **answers[child];
    if (is_new_object(op, reply.stat)) marked.add(child);
    if (reply.xdata.get_int(compound_keys::lock).value_or(0) != 0) locked_.add(child);
  }
  last_use = group_.lane().now();
  if (locked_ == group_.all()) {
    members_ = locked_;
    version_ = first_version;
    seen_.assign(group_.size(), Marks{.version = version_, .dirty = marks_, .size = 0});
    fragments_.resize(group_.size());
    has_whole_writes_ = true;
    base_ = current_point();
    is_synced_ = true;
    return true;
  }
  Dict counters;
  counters.set_bytes(keys::dirty, encode(Counters{}.minus(marks_)));
  parallel(marked | locked_, [&](std::size_t child) {
    // A brick that fails keeps its mark, and heal looks at it.
    if (!is_unlocked(cluster::count(group_, child, lock_, counters, {}, locked_.contains(child))) &&
        locked_.contains(child))
      unlock(group_, lock_, ChildSet::of(child));
    return Void{};
  });
  locked_ = {};
  return false;
}

Answers<Xattrop> Tenure::count(ChildSet targets, const Dict& counters, const Dict& xdata,
                               bool is_last) {
  return group_.ask_all<Xattrop>(targets, [&](std::size_t child) {
    return cluster::count(group_, child, lock_, counters, xdata, is_last);
  });
}

// --- Who has what -------------------------------------------------------------------------------

/// Counters that ask for all that a brick counts, and add `dirty` on the way.
Dict Tenure::questions(const Counters& dirty) const {
  Dict counters;
  counters.set_bytes(keys::version, encode(Counters{}));
  if (!is_dir()) counters.set_bytes(keys::size, encode(std::uint64_t{0}));
  counters.set_bytes(keys::dirty, encode(dirty));
  return counters;
}

Tenure::Seen Tenure::read_answers(const Answers<Xattrop>& answers) {
  group_.note_unverified(answers);
  Seen seen{.marks = {}, .answered = succeeded(answers), .whole_writers = {}, .last_targets = {}};
  seen.marks.resize(group_.size());
  seen.last_targets.resize(group_.size());
  told_ = seen.answered;
  healing_ = remembering_ = damaged_ = unreadable_ = {};
  for (const std::size_t child : told_) {
    const Xattrop::Reply& reply = **answers[child];
    const Marks& marks = seen_[child] = Marks::read(reply.dict);
    seen.marks[child] = marks;
    fragments_[child] = Fragment::read(reply.xdata, point_of(marks.version.data, marks.size));
    if (marks.is_healing())
      healing_.add(child);
    else if (!fragments_[child].is_sound())
      damaged_.add(child);
    if (fragments_[child].is_unreadable) unreadable_.add(child);
    if (reply.xdata.get_int(keys::atomic_writes).value_or(0) != 0) seen.whole_writers.add(child);
    if (const auto targets = reply.xdata.get_int(keys::last_targets))
      seen.last_targets[child] = ChildSet::from_bits(static_cast<std::uint32_t>(*targets));
    if (!seen.last_targets[child].empty()) remembering_.add(child);
  }
  return seen;
}

void Tenure::admit(ChildSet members, const Seen& seen) {
  const Marks& marks = seen_[members.front()];
  members_ = members;
  version_ = marks.version;
  size_ = stored_size_ = marks.size;
  has_whole_writes_ = seen.whole_writers.contains(members);
  has_loose_ends_ = marks.dirty.data > marks_.data;
  for (const std::size_t child : members) {
    has_found_marks_ |= seen_[child].dirty.metadata != 0 || seen_[child].dirty.data > marks_.data;
    has_loose_ends_ |= fragments_[child].is_long;
  }
  group_.note_whole_writers(seen.whole_writers, sessions_);
  find_base();
}

/// `answers`: of those that have told it with the lock; the others are asked.
Result<Void> Tenure::look(const Counters& dirty, Answers<Xattrop> answers) {
  Dict counters = questions(dirty);
  answers.resize(group_.size());
  seen_.resize(group_.size());
  fragments_.resize(group_.size());
  marks_.data += dirty.data;
  // Each repair is tried once, and those that discard less come first.
  const std::array<std::function<bool(const Seen&)>, 4> repairs = {
      [this](const Seen&) { return roll_forward(); },
      [this](const Seen& seen) { return take_back_last_change(seen); },
      [this](const Seen&) { return roll_back(); },
      [this](const Seen&) { return align_versions(); }};
  for (auto repair = repairs.begin();; ++repair) {
    const ChildSet silent = locked_ - succeeded(answers);
    Answers<Xattrop> others = count(silent, counters, lock_.along);
    for (const std::size_t child : silent) answers[child] = std::move(others[child]);
    const Seen seen = read_answers(answers);
    if (!group_.is_enough(told_)) return std::unexpected(group_.telling(answers));
    const ChildSet best = most_that_fit(sound(), seen_);
    if (group_.is_enough(best)) {
      admit(best, seen);
      return Void{};
    }
    repair = std::find_if(repair, repairs.end(), [&](const auto& one) { return one(seen); });
    if (repair == repairs.end())
      return group_.raise(Errno::io, fmt::format("<gfid:{}>: of {} bricks that are there, {} have "
                                                 "parts that fit together, and {} are needed",
                                                 lock_.inode->gfid().text(), told_.size(),
                                                 best.size(), group_.needed()));
    counters = questions({});
    answers = Answers<Xattrop>(group_.size());
  }
}

/// A client went when some bricks had its last change, and too few for it to count: they undo it.
/// One that might have been answered stays: nobody knows what bricks have that are away.
bool Tenure::take_back_last_change(const Seen& seen) {
  const auto version = [&](std::size_t child) { return seen.marks[child]->version; };
  // The result would not be enough either, and could only be rolled back further.
  if (!damaged_.empty() && !group_.is_enough(sound())) return false;
  ChildSet newest;
  for (const std::size_t child : seen.answered - damaged_) {
    if (seen.marks[child]->is_healing()) continue;
    if (newest.empty() || version(child) > version(newest.front())) newest = {};
    if (newest.empty() || version(child) == version(newest.front())) newest.add(child);
  }
  if (newest.empty()) return false;
  const ChildSet targets = seen.last_targets[newest.front()];
  const ChildSet unknown = targets - seen.answered;
  if (targets.empty() || group_.is_enough(newest | unknown)) return false;
  group_.log().info("<gfid:{}>: a change that only {} of {} bricks had is taken back",
                    lock_.inode->gfid().text(), newest.size(), targets.size());
  return !ask_to_take_back(newest, version(newest.front())).empty();
}

/// Those that did it. cost  1 round trip
ChildSet Tenure::ask_to_take_back(ChildSet targets, const Counters& version) {
  Dict dict;
  dict.set_bytes(keys::undo_last_write, encode(version));
  return succeeded(group_.ask_all<Setxattr>(targets, [&](std::size_t child) -> Result<XdataReply> {
    if (lock_.fd) return group_.wind(child, lock_.call, Fsetxattr{.fd = lock_.fd, .dict = dict});
    return group_.wind(child, lock_.call, Setxattr{.loc = Loc::of(lock_.inode), .dict = dict});
  }));
}

Result<Void> Tenure::take_back(ChildSet done, std::uint64_t step) {
  // One that is away may have it: nothing else may get to that version.
  has_written_ = false;
  const Counters version{.data = version_.data + step, .metadata = version_.metadata};
  if (ask_to_take_back(done, version) == done) return Void{};
  leave_in_doubt(ChangeType::data);
  return group_.raise(Errno::io, "too few bricks took a write, and it cannot be taken back");
}

// --- Marks --------------------------------------------------------------------------------------

std::uint64_t Tenure::next_step() {
  leaves_records_ = true;
  return std::exchange(has_written_, true) ? 1 : group_.random_step();
}

void Tenure::wrote(ChildSet done, std::uint64_t size, std::uint64_t step) {
  size_ = size;
  if (!has_whole_writes_) return;
  stored_size_ = size;
  version_.data += step;
  behind_data_ = group_.all() - done;
  if (size > 0) return;
  // Every brick can return to an empty file without a sync.
  base_ = current_point();
  unsynced_since_.reset();
}

Result<Void> Tenure::prepare_writes() {
  std::lock_guard turn(marking_);
  if (marks_.data == 0) {
    Dict counters;
    counters.set_bytes(keys::dirty, encode(Counters{.data = 1}));
    const ChildSet targets = members();
    exclude(targets - succeeded(count(targets | healing(), counters, {})));
    marks_.data = 1;
  }
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  // A whole write does that itself.
  if (!has_whole_writes_ && must_stamp(ChangeType::data)) return stamp(ChangeType::data);
  return Void{};
}

/// A version of zero is that of an object that heal has just made: nobody else may have it.
bool Tenure::must_stamp(ChangeType type) const {
  const Counters words = words_of(type, 1);
  const ChildSet outsiders = group_.all() - members();
  const bool always_marks = !group_.options().optimistic;
  const auto lacks = [&](std::uint64_t version, std::uint64_t mark, ChildSet behind) {
    return version == 0 || (always_marks && mark == 0) || !behind.contains(outsiders);
  };
  return (words.data != 0 && lacks(version_.data, marks_.data, behind_data_)) ||
         (words.metadata != 0 && lacks(version_.metadata, marks_.metadata, behind_metadata_));
}

Result<Void> Tenure::prepare(ChangeType type) {
  std::lock_guard turn(marking_);
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  while (must_stamp(type)) TRY_VOID(stamp(type));
  return Void{};
}

/// Members count their version up, and mark the object for heal unless they have; who is not told is
/// behind. One that is lost may have counted, and whether it is behind takes another step.
/// cost  1 round trip. Suspends. errors  notconn: too few members are left
Result<Void> Tenure::stamp(ChangeType type) {
  const Counters step = words_of(type, group_.random_step());
  const Counters wanted = words_of(type, is_complete() && group_.options().optimistic ? 0 : 1);
  const Counters dirty{.data = marks_.data == 0 ? wanted.data : 0,
                       .metadata = marks_.metadata == 0 ? wanted.metadata : 0};
  Dict counters, xdata;
  counters.set_bytes(keys::version, encode(step));
  if (!dirty.is_zero()) counters.set_bytes(keys::dirty, encode(dirty));
  const ChildSet targets = members();
  xdata.set_uint(keys::write_targets, targets.bits());
  leaves_records_ = true;
  // Those that heal fills are sent data, and no changes of attributes.
  const ChildSet counting = type == ChangeType::data ? targets | healing() : targets;
  const ChildSet told = succeeded(count(counting, counters, xdata));
  exclude(targets - told);
  for (const std::size_t child : told) {
    seen_[child].version.data += step.data;
    seen_[child].version.metadata += step.metadata;
  }
  version_.data += step.data;
  version_.metadata += step.metadata;
  if (step.data != 0) is_synced_ = false;
  const ChildSet behind = group_.all() - targets;
  if (step.data != 0) behind_data_ = behind;
  if (step.metadata != 0) behind_metadata_ = behind;
  marks_.data += dirty.data;
  marks_.metadata += dirty.metadata;
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  return Void{};
}

void Tenure::exclude(ChildSet children) {
  if (children.empty()) return;
  failed_ |= children;
  close();
}

Result<Void> Tenure::confirm(ChildSet done, ChangeType type) {
  exclude(members() - done);
  if (done == group_.all()) return Void{};
  std::lock_guard turn(marking_);
  while (must_stamp(type)) TRY_VOID(stamp(type));
  if (!group_.is_quorum(done & members())) return group_.raise(Errno::notconn);
  return Void{};
}

void Tenure::leave_in_doubt(ChangeType type) {
  is_in_doubt_ = true;
  close();
  std::lock_guard turn(marking_);
  const Counters wanted = words_of(type, 1);
  const Counters dirty{.data = marks_.data == 0 ? wanted.data : 0,
                       .metadata = marks_.metadata == 0 ? wanted.metadata : 0};
  if (dirty.is_zero()) return;
  Dict counters;
  counters.set_bytes(keys::dirty, encode(dirty));
  (void)count(members(), counters, {});  // who does not hear it is away: heal looks then, too
  marks_.data += dirty.data;
  marks_.metadata += dirty.metadata;
}

// --- End ----------------------------------------------------------------------------------------

Result<Void> Tenure::settle() {
  std::lock_guard turn(marking_);
  if (size_ == stored_size_) return Void{};
  Dict counters;
  counters.set_bytes(keys::size, encode(size_ - stored_size_));
  const ChildSet targets = members();
  const std::uint64_t told_size = size_;
  const ChildSet told = succeeded(count(targets | healing(), counters, {}));
  exclude(targets - told);
  stored_size_ = told_size;
  if (!group_.is_quorum(members())) return group_.raise(Errno::notconn);
  return Void{};
}

void Tenure::end() {
  Shield shield;
  // Bricks can drop their undo logs only when a later state is durable.
  if (has_undo_log_ && !is_in_doubt_ && !sync_internally()) is_in_doubt_ = true;
  if (!settle()) is_in_doubt_ = true;
  const bool may_unmark = is_complete() && !is_in_doubt_ && !marks_.is_zero();
  if (may_unmark || leaves_records_) {
    Dict counters, xdata;
    counters.set_bytes(keys::dirty, encode(may_unmark ? Counters{}.minus(marks_) : Counters{}));
    // Where too few are left, the last change may be on too few: whoever comes next decides.
    if (leaves_records_ && !is_in_doubt_ && group_.is_quorum(members()))
      xdata.set_int(keys::writes_committed, 1);
    if (!is_awaited) xdata.set_int(compound_keys::deferrable, 1);
    // A brick that fails keeps its mark, and heal looks at it.
    const ChildSet targets = members();
    const Answers<Xattrop> answers = count(targets, counters, xdata, true);
    for (const std::size_t child : targets)
      if (is_unlocked(*answers[child])) locked_.remove(child);
  }
  unlock(group_, lock_, locked_);
  locked_ = {};
}

Result<Void> Tenure::end_healed(const Counters& kinds) {
  Shield shield;
  const ChildSet targets = locked();
  Dict xdata;
  if (std::exchange(leaves_records_, false)) xdata.set_int(keys::writes_committed, 1);
  has_undo_log_ = false;  // end() runs without the lock
  const Answers<Xattrop> answers = group_.ask_all<Xattrop>(targets, [&](std::size_t child) {
    const Counters& had = seen_[child].dirty;
    const Counters gone{.data = kinds.data != 0 ? had.data : 0,
                        .metadata = kinds.metadata != 0 ? had.metadata : 0};
    Dict counters;
    counters.set_bytes(keys::dirty, encode(Counters{}.minus(gone)));
    return cluster::count(group_, child, lock_, counters, xdata, true);
  });
  for (const std::size_t child : targets)
    if (is_unlocked(*answers[child])) locked_.remove(child);
  end();
  if (succeeded(answers) != targets) return std::unexpected(group_.telling(answers));
  return Void{};
}

}  // namespace ashlar::disperse
