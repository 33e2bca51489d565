// Lookups that a subset of the bricks answers while no brick has anything to heal: one brick for
// an absent name, one more than the redundancy for the attributes, or as many as a file needs if
// its content comes along.
//
// Another client that cannot reach these bricks may have changed the object. Only two kinds of
// callers therefore get such an answer: those that cache it for a second anyway, as the kernel
// does, and those that look up an absent name while this client holds the directory's lock.
#include "protocol/keys.h"
#include "xlators/cluster/common/read_key.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

/// Whether each of `children` has the object in the state that another brick has reported.
bool all_show(const Answers<Lookup>& answers, ChildSet children, const Lookup::Reply& seen) {
  const EcXattrs expected = EcXattrs::read(seen.xdata);
  return children == succeeded(answers).where([&](std::size_t child) {
    const Lookup::Reply& reply = **answers[child];
    const EcXattrs xattrs = EcXattrs::read(reply.xdata);
    return reply.stat.gfid == seen.stat.gfid && xattrs.fits(expected) && xattrs.dirty.is_zero() &&
           (reply.stat.is_dir() || reply.stat.size == seen.stat.size) &&
           have_same_status(reply, seen);
  });
}

}  // namespace

/// Returns the parent's lock if neither another client nor a fop of this one can be changing the
/// name.
HeldLockPtr Disperse::directory_lock(const Loc& loc) {
  if (!loc.is_named()) return {};
  HeldLockPtr held = locks_.present(*loc.parent);
  if (!held || !held->is_complete() || held->has_doubt()) return {};
  const LocalOrder& names = good_bricks_.state(*loc.parent).names;
  return names.has_conflict(Extent::of_names({loc.name})) ? HeldLockPtr() : held;
}

/// A directory that has been locked since its creation has only the names that this client made.
bool Disperse::is_known_absent(const Call& call, const Lookup& op) {
  if (!op.loc.is_named() || !op.loc.parent || call.is_internal()) return false;
  const HeldLockPtr held = locks_.current(*op.loc.parent);
  return held && held->is_from_creation && held->known_names.lack(op.loc.name);
}

/// Predicts from the last lookup whether the name exists.
bool Disperse::may_use_subset(const Call& call, const Lookup& op) {
  if (group_.up() != group_.all() || !group_.unverified().empty() || call.is_internal())
    return false;
  if (op.loc.is_named() && !finds_names_) return directory_lock(op.loc) != nullptr;
  return is_clean() && op.xdata.contains(lookup_keys::may_be_old);
}

/// Returns nothing if the lookup must go to all bricks.
/// cost  1 round trip. Suspends.
std::optional<Result<Lookup::Reply>> Disperse::lookup_on_subset(Call& call, const Lookup& op) {
  const bool expects_name = finds_names_ || !op.loc.is_named();
  const bool wants_content = expects_name && content_limit(op) > 0;
  // One brick may have lost the name.
  const std::size_t for_absence = group_.options().has_checksums ? 2 : 1;
  const std::size_t count = wants_content  ? group_.needed()
                            : expects_name ? group_.enough_to_agree()
                                           : for_absence;
  const std::uint64_t asked_at = good_bricks_.epoch();
  const HeldLockPtr held = directory_lock(op.loc);
  const ChildSet asked =
      group_.choose(hedges_.prefer_fast_for_content(group_.all(), count), count, read_key(op.loc));
  const Answers<Lookup> answers = ask(call, op, asked, wants_content ? asked : ChildSet());
  const ChildSet having = succeeded(answers);
  if (op.loc.is_named()) finds_names_ = !having.empty();
  if (asked_at != good_bricks_.epoch()) return {};
  const Result<Lookup::Reply>& first = *answers[asked.front()];
  if (having.empty()) {
    const bool is_absent = failed_with(answers, Errno::noent) == asked && held;
    if (is_absent && directory_lock(op.loc) == held) return first;
    return {};
  }
  if (having != asked || !is_clean() || !op.xdata.contains(lookup_keys::may_be_old)) return {};
  return merge_subset(op, answers, asked);
}

/// The bricks that were not asked may have lost the name or a part of the fragment without knowing
/// it. A sample of these lookups is therefore repeated on the other bricks. If one of them differs,
/// a lookup on all bricks starts heal.
void Disperse::check_later(const Loc& loc, const InodePtr& inode, ChildSet asked,
                           const Lookup::Reply& seen) {
  constexpr std::size_t checks_per_second_max = 32;
  InodeState& state = good_bricks_.state(*inode);
  if (unchecked_.size() >= checks_per_second_max || lane().now() < state.checked_after) return;
  state.checked_after = lane().now() + std::chrono::seconds(10);
  Unchecked& added = unchecked_.emplace_back(loc, asked, seen);
  added.loc.inode = inode;
  added.seen.xdata.erase(ashlar::keys::content);
  if (unchecked_.size() > 1) return;
  nursery_.spawn([this] {
    this_fiber::sleep_for(std::chrono::seconds(1));
    for (const Unchecked& one : std::exchange(unchecked_, {})) {
      if (this_fiber::stopping()) return;
      Call own{.priority = Priority::least};
      Lookup look{.loc = one.loc};
      const ChildSet others = group_.all() - one.asked;
      if (all_show(ask(own, look, others, {}), others, one.seen)) continue;
      (void)fop(own, look);  // the object may be gone by now
    }
  });
}

/// Returns nothing if the bricks differ, if they have anything to heal, or if the file is locked.
std::optional<Result<Lookup::Reply>> Disperse::merge_subset(const Lookup& op,
                                                            const Answers<Lookup>& answers,
                                                            ChildSet asked) {
  if (asked.size() < group_.enough_to_agree() || agreeing(answers, asked) != asked) return {};
  Lookup::Reply reply = **answers[asked.front()];
  const EcXattrs xattrs = EcXattrs::read(reply.xdata);
  for (const std::size_t child : asked) {
    const Lookup::Reply& other = **answers[child];
    const auto counts = [&](KeyName key) { return other.xdata.get_int(key).value_or(0) != 0; };
    if (other.stat.gfid != reply.stat.gfid || !EcXattrs::read(other.xdata).fits(xattrs)) return {};
    if (other.stat.nlink == 0) return {};
    if (other.stat.is_regular() && other.stat.size < group_.fragment_bytes(xattrs.size)) return {};
    if (counts(ashlar::keys::link_count) || counts(ashlar::keys::inodelk_count)) return {};
  }
  if (xattrs.is_healing() || (op.loc.inode && op.loc.gfid() != reply.stat.gfid)) return {};
  const InodePtr inode = inodes().intern(reply.stat);
  InodeState& state = good_bricks_.state(*inode);
  if (state.held || (good_bricks_.is_known(state) && state.up_to_date != group_.all())) return {};
  if (!good_bricks_.is_known(state))
    good_bricks_.learn(state, group_.all(), clean_epoch_, clean_at_);
  check_later(op.loc, inode, asked, reply);
  drop_internal_keys(reply.xdata);
  if (reply.stat.is_regular()) {
    group_.show_size(reply.stat, xattrs.size);
    add_content(op, answers, asked, xattrs.size, reply.xdata);
  }
  return reply;
}

}  // namespace ashlar::disperse
