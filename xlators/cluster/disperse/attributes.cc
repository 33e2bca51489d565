// Changes attributes and xattrs, and serves the reads that a single brick can answer.
#include "core/reply_attributes.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/common/mode_change.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

/// Converts the fragment's attributes in a reply to those of the file.
template <class Reply>
void show_file(const Group& group, Reply& reply, std::uint64_t size) {
  const auto show = [&](Iatt& stat) {
    if (stat.is_regular()) group.show_size(stat, size);
  };
  if constexpr (requires { reply.poststat; }) {
    show(reply.prestat);
    show(reply.poststat);
  } else {
    for (const KeyName key :
         {ashlar::keys::prestat, ashlar::keys::poststat, ashlar::keys::iatt_in_xattr})
      if (const Iatt* there = reply.xdata.get_iatt(key)) {
        Iatt stat = *there;
        show(stat);
        reply.xdata.set_iatt(key, stat);
      }
  }
}

/// Runs before an xattrop adds to counters that the caller has read. An interrupted addition
/// reached only some members, and the versions do not show it, so the members first get the
/// majority's values. Bricks that are down are already behind.
/// cost  0; 1 round trip if the lock found dirty counters; 2 if the values differ. Suspends.
/// errors  again: the values differed, so the caller may have read a wrong one · notconn
template <class F>
Result<Void> check_counters(Group& group, HeldLock& held, Call& call, const F& op) {
  if (!op.xdata.contains(counter_keys::was_read)) return Void{};
  if (!held.has_found_dirty() || held.has_compared_counters) return Void{};
  F ask = op;
  ask.xdata = {};
  for (const auto& [key, value] : op.dict)
    ask.dict.set_bytes(key, std::string(op.dict.get_bytes(key.text()).value_or("").size(), '\0'));
  const ChildSet members = held.members();
  const Answers<F> values = group.wind_all(members, call, ask);
  const ChildSet right = most_alike(
      succeeded(values), [&](std::size_t child) -> const Dict& { return (*values[child])->dict; });
  if (right.empty()) return std::unexpected(group.relevant_error(values));
  const ChildSet wrong = succeeded(values) - right;
  ask.flags = XattropFlags::get_and_set;
  ask.dict = (*values[right.front()])->dict;
  const ChildSet equal = right | succeeded(group.wind_all(wrong, call, ask));
  TRY_VOID(held.confirm(equal, ChangeType::metadata));
  held.has_compared_counters = true;
  if (right == members) return Void{};
  return group.raise(
      Errno::again,
      "the counter differed between bricks after an interrupted update; read it again");
}

bool has_own_xattr(const Dict& dict) {
  return std::ranges::any_of(dict,
                             [](const auto& entry) { return is_own_xattr(entry.first.text()); });
}

template <class F>
bool changes_own_xattr(const F& op) {
  if constexpr (AnyOf<F, Setxattr, Fsetxattr>) return has_own_xattr(op.dict);
  // With an empty name, xdata lists the xattrs to remove.
  if constexpr (AnyOf<F, Removexattr, Fremovexattr>)
    return op.name_.empty() ? has_own_xattr(op.xdata) : is_own_xattr(op.name_);
  return false;
}

}  // namespace

/// cost  1 round trip for a setattr, and under a held lock; otherwise 2. While a brick is down 1
///       more for the first change. Suspends.
template <AttributeChange F>
Result<typename F::Reply> Disperse::change_attributes(Call& call, F& op) {
  if (changes_own_xattr(op)) return raise(Errno::perm);
  if (!target_inode(op))
    return raise(Errno::inval, "the request has no inode, fd or parent directory");
  Shield shield;
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (options_.optimistic && group_.unverified().empty() &&
        SetattrWithLock::is_possible(group_, call, op)) {
      SetattrWithLock change(group_, call, op);
      Result<typename F::Reply> reply = lock_and_change_attributes(call, op, &change);
      Dict dirty;
      dirty.set_bytes(keys::dirty, encode(Counters{.data = 0, .metadata = 1}));
      change.finish(reply.has_value(), dirty);
      return reply;
    }
  const auto attempt = [&] { return lock_and_change_attributes(call, op, nullptr); };
  // A repeated xattrop would add twice.
  return AnyOf<F, Xattrop, Fxattrop> ? attempt() : group_.retry_while_undecided(attempt);
}

template <AttributeChange F>
Result<typename F::Reply> Disperse::lock_and_change_attributes(Call& call, F& op,
                                                               SetattrWithLock* change) {
  const InodePtr inode(target_inode(op));
  FdPtr fd;
  if constexpr (FdFop<F>) fd = op.fd;
  TRY(HeldLockPtr acquired, locks_.acquire(inode, fd, call, false, change));
  const LockRef held(locks_, std::move(acquired));
  const Turn turn(good_bricks_.state(*inode).attributes, Extent::whole(ChangeType::metadata));
  TRY_VOID(held->prepare(ChangeType::metadata));
  if constexpr (AnyOf<F, Xattrop, Fxattrop>) TRY_VOID(check_counters(group_, *held, call, op));
  const ChildSet targets = held->members();
  std::optional<Answers<F>> sent;
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (change) sent = change->take_answers(targets);
  Answers<F> answers =
      cluster::wind_attribute_change(group_, targets, targets, call, op, std::move(sent));
  const ChildSet done = succeeded(answers);
  if (!group_.is_quorum(done)) {
    // Group::relevant_error() decides whether an object that some bricks lack is gone.
    const ChildSet lacking = without_object(answers);
    const FailedChange failure = judge_failure(group_, answers, [&](ChildSet refusers) {
      return group_.is_quorum(refusers) || refusers == lacking;
    });
    if (failure.outcome != FailedChange::Outcome::unchanged) {
      held->leave_in_doubt(ChangeType::metadata);
      good_bricks_.state(*inode).has_dirty_attributes = true;
    }
    return std::unexpected(group_.relevant_error(failure.error, lacking));
  }
  TRY_VOID(held->confirm(done, ChangeType::metadata));
  // Choose from `done`, not from the current members: every connection may have been lost since.
  typename F::Reply reply =
      std::move(**answers[group_.choose_one(agreeing(answers, done), inode->gfid())]);
  show_file(group_, reply, held->size());
  return reply;
}

template Result<Setattr::Reply> Disperse::change_attributes(Call&, Setattr&);
template Result<Fsetattr::Reply> Disperse::change_attributes(Call&, Fsetattr&);
template Result<Setxattr::Reply> Disperse::change_attributes(Call&, Setxattr&);
template Result<Fsetxattr::Reply> Disperse::change_attributes(Call&, Fsetxattr&);
template Result<Removexattr::Reply> Disperse::change_attributes(Call&, Removexattr&);
template Result<Fremovexattr::Reply> Disperse::change_attributes(Call&, Fremovexattr&);
template Result<Xattrop::Reply> Disperse::change_attributes(Call&, Xattrop&);
template Result<Fxattrop::Reply> Disperse::change_attributes(Call&, Fxattrop&);

/// Asks one up-to-date brick, and another if that one fails.
/// cost  1 round trip; 2 while the attributes await heal. Suspends.
template <ReadOfOne F>
Result<typename F::Reply> Disperse::ask_one(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  FdPtr fd;
  if constexpr (FdFop<F>) fd = op.fd;
  ChildSet tried;
  Error last(Errno::notconn);
  for (;;) {
    TRY(const ChildSet known, good_children(call, inode, fd));
    ChildSet left = known - tried;
    if (good_bricks_.state(*inode).has_dirty_attributes)
      left = choose_by_attributes(group_, call, inode, left);
    if (left.empty()) return std::unexpected(std::move(last));
    const std::size_t child =
        group_.choose_one(hedges_.prefer_fast(group_.most_trusted(left), 1), inode->gfid());
    Result<typename F::Reply> reply = group_.wind(child, call, op);
    // ACCESS denies with EACCES. EPERM means that this brick's fragment is immutable.
    const bool is_immutable = std::same_as<F, Access> && !reply && reply.error() == Errno::perm;
    if (reply || !(is_immutable || is_child_failure(reply.error().code))) return reply;
    last = std::move(reply.error());
    if (tried.empty()) good_bricks_.forget(*inode);
    tried.add(child);
  }
}

template Result<Readlink::Reply> Disperse::ask_one(Call&, Readlink&);
template Result<Access::Reply> Disperse::ask_one(Call&, Access&);
template Result<Getxattr::Reply> Disperse::ask_one(Call&, Getxattr&);
template Result<Fgetxattr::Reply> Disperse::ask_one(Call&, Fgetxattr&);

}  // namespace ashlar::disperse
