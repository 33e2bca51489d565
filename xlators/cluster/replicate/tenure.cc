// One tenure: lock, mark, blame, unmark, unlock. Which changes go through it, transaction.h knows.
#include "xlators/cluster/replicate/tenure.h"

#include "protocol/compound_keys.h"
#include "xlators/cluster/replicate/entry.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/keys.h"

namespace ashlar::replicate {

Tenure::Tenure(Group& group, GoodCopies& copies, BrickLock lock, Plan plan)
    : group_(group), copies_(copies), lock_(std::move(lock)), plan_(plan) {}

ChildSet Tenure::members() const { return group_.same_session(locked_ - failed_, sessions_); }

Result<Void> Tenure::check_quorum() const {
  const ChildSet left = members();
  if (!left.empty() && group_.quorum().is_met(left)) return Void{};
  const ChildSet willing = group_.all() - refusing_;
  if (willing.empty() || !group_.quorum().is_met(willing)) return std::unexpected(refusal_);
  return group_.raise(Errno::notconn);
}

void Tenure::note_refusals(const Answers<Xattrop>& answers) {
  for (const std::size_t child : with_disk_error(answers)) {
    refusing_.add(child);
    refusal_ = answers[child]->error();
  }
}

/// Where so many lack the object that it is gone, that is said: distribute looks for it elsewhere then.
Result<Void> Tenure::check_there(ChildSet lacking) const {
  Result<Void> enough = check_quorum();
  const bool is_gone = !lacking.empty() && group_.quorum().is_met(lacking);
  if (!enough && is_gone) return group_.raise(Errno::stale);
  return enough;
}

/// Where the disks of so many are full or read-only that this alone leaves too few, that is said.
Result<Void> Tenure::check_marked(const Answers<Xattrop>& answers) const {
  const ChildSet lacking = without_object(answers);
  Result<Void> enough = check_there(lacking);
  const Error told = telling_error(answers);
  const ChildSet refusing = failed_with(answers, told.code) - lacking;
  if (!enough && told != Errno::notconn && !group_.quorum().is_met(group_.all() - refusing))
    return std::unexpected(told);
  return enough;
}

// --- Lock ---------------------------------------------------------------------------------------

void Tenure::prepare_beginning() {
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  if (type() != ChangeType::data) return;
  lock_.counters = lock_.undo = group_.names().zeros();
  group_.names().set_dirty(lock_.counters, Counter::of(type(), 1));
  group_.names().set_dirty(lock_.undo, Counter::of(type(), 1).negated());
}

void Tenure::begin_with(Create& op) {
  prepare_beginning();
  compound_keys::add_lock(op.xdata, lock_.domain, lock_.call.lk_owner);
  Dict mark;
  group_.names().set_dirty(mark, Counter::of(type(), 1));
  compound_keys::add(op.xdata, compound_keys::count, mark);
}

void Tenure::take(const Answers<Create>& answers) {
  marked_with_lock_ = Answers<Xattrop>(group_.size());
  for (const std::size_t child : succeeded(answers)) {
    const Dict& xdata = (*answers[child])->xdata;
    if (xdata.get_int(compound_keys::lock).value_or(0) == 0) continue;
    locked_.add(child);
    marked_with_lock_[child].emplace();  // nobody can have blamed anybody
  }
  marked_ = locked_;
  began_at_ = last_use = group_.lane().now();
}

Result<Void> Tenure::begin() {
  prepare_beginning();
  LockOutcome outcome =
      plan_.gives_up ? try_lock(group_, lock_, group_.up()) : wait_lock(group_, lock_, group_.up());
  locked_ = outcome.granted;
  began_at_ = last_use = group_.lane().now();
  Result<Void> begun = check_there(outcome.lacking);
  if (!begun && begun.error() == Errno::notconn && is_disk_error(outcome.error.code))
    begun = std::unexpected(outcome.error);
  if (!outcome.refused.empty()) begun = group_.raise(Errno::again);
  if (outcome.error == Errno::nosys)
    begun =
        group_.raise(Errno::nosys, "a brick has no features/locks: add it to the brick's graph");
  if (begun) {
    marked_ = succeeded(outcome.counted);
    marked_with_lock_ = std::move(outcome.counted);
    return begun;
  }
  take_back(group_, lock_, outcome);
  locked_ = {};
  return begun;
}

// --- Marks --------------------------------------------------------------------------------------

bool Tenure::needs_mark() const {
  if (type() == ChangeType::data) return true;
  return !group_.options().optimistic || members() != group_.all();
}

bool Tenure::marks_names() const {
  return type() == ChangeType::entry && group_.options().granular_entry_heal;
}

Answers<Xattrop> Tenure::count(ChildSet targets, const Dict& counters, const Dict& xdata,
                               bool is_last) {
  Answers<Xattrop> answers = group_.ask_all<Xattrop>(targets, [&](std::size_t child) {
    return cluster::count(group_, child, lock_, counters, keeping_notes(*inode(), xdata), is_last);
  });
  note_refusals(answers);
  return answers;
}

/// Those of `targets` that have noted all the names.
ChildSet Tenure::add_names(ChildSet targets, std::span<const std::string> names) {
  for (const std::string& entry : names) {
    Dict xdata;
    xdata.set_text(index_keys::entry_create, entry);
    targets &= succeeded(count(targets, group_.names().zeros(), xdata));
  }
  names_.insert(names_.end(), names.begin(), names.end());
  return targets;
}

Result<Void> Tenure::note_names(const std::vector<std::string>& names) {
  if (!marks_names()) return Void{};
  std::lock_guard turn(marking_);
  const ChildSet targets = members();
  exclude(targets - add_names(targets, names));
  return check_quorum();
}

Result<bool> Tenure::prepare(const std::vector<std::string>& names) {
  TRY_VOID(check_quorum());
  if (!needs_mark()) return false;
  std::lock_guard turn(marking_);
  TRY_VOID(check_quorum());
  const ChildSet targets = members();
  const bool is_marked = marked_.contains(targets) && marked_with_lock_.empty();
  std::span<const std::string> wanted;
  if (marks_names()) wanted = names;
  if (is_marked) TRY_VOID(check_good());
  if (is_marked && wanted.empty()) return false;
  ChildSet done = targets;
  Answers<Xattrop> answers;
  if (!is_marked) {
    Dict counters = group_.names().zeros(), xdata;
    group_.names().set_dirty(counters, Counter::of(type(), 1));
    // The first name goes with the mark.
    if (!wanted.empty()) {
      xdata.set_text(index_keys::entry_create, wanted.front());
      names_.push_back(wanted.front());
      wanted = wanted.subspan(1);
    }
    answers = std::exchange(marked_with_lock_, {});
    answers.resize(group_.size());
    const ChildSet unmarked = targets - succeeded(answers);
    Answers<Xattrop> others = count(unmarked, counters, xdata);
    for (const std::size_t child : unmarked) answers[child] = std::move(others[child]);
    done &= succeeded(answers);
    learn(answers, 1);
  }
  done = add_names(done, wanted);
  exclude(targets - done);
  if (!is_marked) {
    marked_ |= done;
    TRY_VOID(check_marked(answers));
    // Children that take no part are blamed before the change, which is safe whatever comes.
    const ChildSet blamed_before = blamed_;
    const Result<Void> blamed = blame_outsiders();
    if (!has_changes_) absent_ |= blamed_ - blamed_before;
    TRY_VOID(blamed);
  }
  TRY_VOID(check_quorum());
  return marks_names();
}

bool Tenure::finds_doubt() {
  std::lock_guard turn(marking_);
  if (!good_) learn(count(members(), group_.names().zeros(), {}), 0);
  return has_found_doubt_;
}

/// From the counters as they were before, but for our mark: who is good, and whether anybody is not.
void Tenure::learn(const Answers<Xattrop>& answers, std::uint32_t own_marks) {
  Witnesses witnesses(group_.size());
  for (const std::size_t child : succeeded(answers)) {
    witnesses[child] = Witness::read(group_.names(), (*answers[child])->dict);
    if (witnesses[child]->dirty[type()] > own_marks) has_found_doubt_ = true;
  }
  good_ = members() - accused(witnesses, type()) - distrusted_;
  if (good_->empty() && type() == ChangeType::entry && copies_.is_merged(*inode()))
    good_ = members();
  owes_since_before_ = owes_since_before_ || has_pending(witnesses, type());
}

/// Another client, which reaches other children, may have blamed those that are good here meanwhile. Whoever is told so by a
/// child that both reach gives up: each would leave the other's changes on nobody that is believed.
void Tenure::heed(const Answers<Xattrop>& answers) {
  Witnesses witnesses(group_.size());
  for (const std::size_t child : succeeded(answers))
    witnesses[child] = Witness::read(group_.names(), (*answers[child])->dict);
  if (good_) *good_ -= accused(witnesses, type());
}

/// Where all that are good would be blamed, nobody would be right any more.
Result<Void> Tenure::check_good() const {
  if (!good_ || !((*good_ - group_.arbiters()) & members()).empty()) return Void{};
  if (!(*good_ & members()).empty())
    return group_.raise(Errno::notconn, "only the arbiter is good, which has no data");
  return group_.raise(Errno::io, "no brick with a good copy takes part");
}

/// All that are no members, on all members, until enough have it. The arbiter is told first: should
/// it miss the blame of one brick with data, and the other one be blamed later, only the arbiter
/// would be left without blame, and it has nothing to heal from. cost  0, or 1 round trip; 1 more
/// with an arbiter, and where there is no mark, for the counters are
///       asked first then
Result<Void> Tenure::blame_outsiders() {
  for (;;) {
    TRY_VOID(check_quorum());
    const ChildSet targets = members();
    const ChildSet guilty = (group_.all() - targets) - blamed_;
    if (guilty.empty()) return check_good();
    if (!good_) learn(count(targets, group_.names().zeros(), {}), 0);
    TRY_VOID(check_good());
    Dict counters = group_.names().zeros();
    for (const std::size_t child : guilty)
      group_.names().set_pending(counters, child, Counter::of(type(), 1));
    const ChildSet arbiters = targets & group_.arbiters();
    if (!arbiters.empty()) {
      const Answers<Xattrop> answers = count(arbiters, counters, {});
      heed(answers);
      if (succeeded(answers) != arbiters) {
        failed_ |= arbiters;
        continue;
      }
    }
    const Answers<Xattrop> answers = count(targets - arbiters, counters, {});
    heed(answers);
    const ChildSet told = arbiters | succeeded(answers);
    if (!told.empty()) blamed_ |= guilty;
    failed_ |= targets - told;
  }
}

void Tenure::exclude(ChildSet children) {
  if (children.empty()) return;
  failed_ |= children;
  close();
}

void Tenure::distrust(ChildSet children) {
  distrusted_ |= children;
  if (good_) *good_ -= children;
}

Result<Void> Tenure::fail(ChildSet children) {
  exclude(children);
  close();
  std::lock_guard turn(marking_);
  return blame_outsiders();
}

void Tenure::leave_in_doubt() {
  is_in_doubt_ = true;
  close();
  std::lock_guard turn(marking_);
  const ChildSet targets = members() - marked_;
  if (targets.empty()) return;
  Dict counters = group_.names().zeros();
  group_.names().set_dirty(counters, Counter::of(type(), 1));
  marked_ |= succeeded(count(targets, counters, {}));
}

// --- End ----------------------------------------------------------------------------------------

void Tenure::note_unsynced(const FdPtr& fd) {
  is_unsynced_ = true;
  remember_fd(fd);
}

void Tenure::remember_fd(const FdPtr& fd) {
  if (!lock_.fd && fd && !fd->is_anonymous()) lock_.fd = fd;
}

void Tenure::end() {
  Shield shield;
  if (is_unsynced_ && group_.options().ensure_durability && !marked_.empty()) sync();
  if (!marked_.empty() && !is_in_doubt_) remove_mark();
  unlock(group_, lock_, locked_);
  locked_ = {};
}

/// A child whose disk may lack a change is blamed while the others still have the mark.
/// Without a quorum, a disk error is kept for the application's next fsync.
void Tenure::sync() {
  Dict xdata;
  xdata.set_int(keys::batch_fsync, 1);
  xdata.set_text(keys::internal_fop, "yes");
  const FdPtr fd = lock_.fd ? lock_.fd : Fd::anonymous(lock_.inode, 0);
  const ChildSet targets = members();
  const auto answers = group_.wind_all<Fsync>(targets, lock_.call,
                                              Fsync{.fd = fd, .datasync = true, .xdata = xdata});
  const ChildSet unsynced = (locked_ - failed_) - succeeded(answers);
  if (unsynced.empty()) return;
  group_.log().warning("<gfid:{}>: {} of {} bricks did not sync it: {}", lock_.inode->gfid().text(),
                       unsynced.size(), group_.size(), describe(telling_error(answers)));
  const bool is_blamed = fail(unsynced).has_value();
  copies_.forget(*inode());
  if (is_blamed) return;
  is_in_doubt_ = true;
  if (const ChildSet losers = with_disk_error(answers); !losers.empty())
    note_failed_sync(group_, copies_, inode(), losers, answers[losers.front()]->error());
}

void Tenure::remove_mark() {
  const ChildSet targets = members() & marked_;
  // Nothing came of it: those who took no part lack nothing.
  const bool is_void = !has_changes_;
  const bool takes_back = is_void && !absent_.empty();
  Dict counters = takes_back ? group_.names().zeros() : Dict();
  group_.names().set_dirty(counters, Counter::of(type(), 1).negated());
  if (takes_back)
    for (const std::size_t child : absent_)
      group_.names().set_pending(counters, child, Counter::of(type(), 1).negated());
  // A name may also be noted for what an earlier tenure did with it; then heal drops it.
  const bool drops_names = (is_void || blamed_.empty()) && !owes_since_before_;
  Dict xdata;
  if (drops_names && !names_.empty()) {
    xdata.set_text(index_keys::entry_delete, names_.back());
    names_.pop_back();
  }
  if (!is_awaited) xdata.set_int(compound_keys::deferrable, 1);
  // A brick that fails keeps its mark, and heal looks at it.
  const auto answers = count(targets, counters, xdata, names_.empty());
  for (const std::size_t child : targets)
    if (is_unlocked(*answers[child])) locked_.remove(child);
  while (drops_names && !names_.empty()) {
    xdata.set_text(index_keys::entry_delete, names_.back());
    names_.pop_back();
    (void)count(targets, group_.names().zeros(), xdata);
  }
}

}  // namespace ashlar::replicate
