// Entry operations. They run under the directories' locks, on the bricks whose directories are up
// to date.
#include <fcntl.h>

#include <algorithm>
#include <functional>

#include "protocol/caller_flags.h"
#include "xlators/cluster/common/change_outcome.h"
#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/common/last_link.h"
#include "xlators/cluster/common/replace_check.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/disperse.h"
#include "xlators/cluster/disperse/non-atomic/in_doubt.h"
#include "xlators/cluster/disperse/put.h"
#include "xlators/cluster/disperse/transaction/rmdir_unlock.h"

namespace ashlar::disperse {

/// A directory that an entry operation locks.
struct LockedDirectory {
  InodePtr directory;
  std::vector<std::string> names;  ///< Sorted; empty for all names.
  bool changes = true;             ///< False if the lock only prevents new entries in it.
};

namespace {

/// The directories in the order in which GlusterFS locks them, which prevents deadlock.
template <EntryWriteOrPut F>
std::vector<LockedDirectory> directories_of(const F& op) {
  std::vector<LockedDirectory> directories;
  if constexpr (std::same_as<F, Rename>) {
    directories.push_back({op.from.parent, {op.from.name}});
    if (op.from.parent == op.to.parent)
      directories.front().names.push_back(op.to.name);
    else
      directories.push_back({op.to.parent, {op.to.name}});
    // The source's own directory is locked already. It is not empty, so the bricks refuse.
    if (op.to.inode && op.to.inode->is_dir() && op.to.inode != op.from.parent)
      directories.push_back({op.to.inode, {}, false});
  } else if constexpr (std::same_as<F, Link>) {
    directories.push_back({op.to.parent, {op.to.name}});
  } else {
    directories.push_back({op.loc.parent, {op.loc.name}});
    if constexpr (std::same_as<F, Rmdir>)
      if (op.loc.inode) directories.push_back({op.loc.inode, {}, false});
  }
  std::ranges::stable_sort(directories, std::ranges::greater(),
                           [](const LockedDirectory& one) { return one.directory->gfid(); });
  return directories;
}

template <EntryWriteOrPut F>
bool names_objects(const F& op) {
  if constexpr (std::same_as<F, Rename>)
    return op.from.parent && op.to.parent;
  else if constexpr (std::same_as<F, Link>)
    return op.from.inode && op.to.parent;
  else
    return static_cast<bool>(op.loc.parent);
}

/// The gfid of a new object that may have existed here before: distribute recreates directories and
/// linkto files.
template <EntryWriteOrPut F>
std::optional<Gfid> recreated_gfid(const F& op) {
  if (!NewEntryOrPut<F> || !op.xdata.contains(ashlar::keys::internal_fop)) return std::nullopt;
  return op.xdata.get_gfid(ashlar::keys::gfid_req);
}

/// Adds the xattrs with which an object is created. Objects that heal creates have no version, and
/// so are behind. A recreated object gets a random version, so that an old copy on a brick outside
/// `targets` is behind too.
template <EntryWriteOrPut F>
void add_initial_xattrs(const Group& group, ChildSet targets, F& op) {
  Counters version = first_version;
  if (targets != group.all() && recreated_gfid(op))
    version = {.data = group.random_step() + 1, .metadata = group.random_step() + 1};
  Dict xdata;
  bool is_file = AnyOf<F, Create, Put>;
  if constexpr (std::same_as<F, Mknod>) is_file = S_ISREG(op.mode) || (op.mode & S_IFMT) == 0;
  if (is_file) {
    // These keys come first, because GlusterFS's bricks skip all keys after one that they do not
    // know.
    xdata.set_bytes(keys::config, group.config());
    xdata.set_bytes(keys::version, encode(version));
    xdata.set_bytes(keys::size, encode(std::uint64_t{0}));
  } else if (std::same_as<F, Mkdir> || version != first_version) {
    xdata.set_bytes(keys::version, encode(version));
  }
  xdata.merge(std::move(op.xdata));
  op.xdata = std::move(xdata);
}

/// Returns the request for the bricks. The condition of a rename or unlink is evaluated here,
/// before the pre-op, so that a refusal leaves no trace. The request keeps it unless the bricks
/// differ.
/// is_clean  no heal is pending, so the bricks alone can decide an unlink
/// cost  0, or 1 round trip with a condition. Suspends.
template <EntryWriteOrPut F>
Result<F> checked_request(Group& group, Call& call, ChildSet members, bool is_clean, F op) {
  if (removes_known_directory(op)) op.xdata.set_int(victim_keys::is_locked, 1);
  if (std::same_as<F, Unlink> && is_clean && members == group.all()) return op;
  if constexpr (AnyOf<F, Rename, Unlink>)
    if (op.xdata.contains(replace_condition::key)) {
      const cluster::ReplacedName replaced(group, call, members, op);
      const ChildSet alike = replaced.alike(members);
      TRY_VOID(replaced.check(group.is_enough(alike) ? alike : ChildSet()));
      if (!replaced.is_unanimous()) op.xdata.erase(replace_condition::key);
    }
  return op;
}

/// The bricks that are members of all the locks.
ChildSet members_of(const Group& group, const std::list<LockRef>& locks) {
  ChildSet all = group.all();
  for (const LockRef& held : locks) all &= held->members();
  return all;
}

/// The attributes of the created or renamed object in a reply; null if the fop returns none.
template <EntryWriteOrPut F>
Iatt* object_in(typename F::Reply& reply) {
  if constexpr (requires { reply.stat; })
    return &reply.stat;
  else
    return nullptr;
}

/// The members on which heal has yet to fill one of the locked directories.
ChildSet with_unfilled_directory(const std::list<LockRef>& locks) {
  ChildSet found;
  for (const LockRef& held : locks)
    for (const std::size_t child : held->members())
      if (held->xattrs_of(child).is_unfilled()) found.add(child);
  return found;
}

/// Heal removes no name because an unfilled directory lacks it. A removal that reached only such
/// bricks could thus leave a name whose file has too few fragments, so they get it last.
/// cost  1 round trip; 2 with unfilled bricks. Suspends.
template <AnyOf<Unlink, Rename> F>
Answers<F> send_removal(Group& group, ChildSet targets, ChildSet unfilled, Call& call,
                        const F& op) {
  const ChildSet first = targets - unfilled, last = targets & unfilled;
  if (first.empty() || last.empty()) return group.wind_all(targets, call, op);
  Answers<F> answers = group.wind_all(first, call, op);
  if (succeeded(answers).empty()) {
    for (const std::size_t child : last) answers[child] = answers[first.front()];
    return answers;
  }
  F rest = op;
  // The first step has checked the quota, and whether to yield to the holder of the file lock.
  rest.xdata.set_int(quota_keys::accepted, 1);
  file_lock::ignore_holder(rest.xdata);
  Answers<F> later = group.wind_all(last, call, rest);
  for (const std::size_t child : last) answers[child] = std::move(later[child]);
  return answers;
}

Result<Void> confirm_change(const std::vector<HeldLock*>& directories, ChildSet done) {
  for (HeldLock* held : directories) TRY_VOID(held->confirm(done, ChangeType::entry));
  return Void{};
}

/// Commits or aborts a change that the bricks can roll back. After a failure the directories stay
/// dirty, because their times differ. Suspends.
template <class A>
Result<Void> decide_change(const Group& group, const std::vector<HeldLock*>& directories,
                           NameAttempt& attempt, const A& answers, ChildSet done) {
  const auto decides = [&](ChildSet refusers) { return group.is_quorum(refusers); };
  const Result<Void> ready = group.is_quorum(done)
                                 ? confirm_change(directories, done)
                                 : std::unexpected(judge_failure(group, answers, decides).error);
  Result<Void> decided =
      ready ? attempt.commit(done) : std::unexpected(attempt.abort(ready.error()));
  if (!decided)
    for (HeldLock* held : directories) held->leave_in_doubt(ChangeType::entry);
  return decided;
}

}  // namespace

template <EntryWriteOrPut F>
Answers<F> Disperse::send(ChildSet targets, [[maybe_unused]] ChildSet unfilled, Call& call, F& op) {
  std::optional<EagerLocks::Creation> creation;
  if (const auto gfid = op.xdata.get_gfid(ashlar::keys::gfid_req); gfid && NewEntryOrPut<F>)
    creation.emplace(locks_, *gfid);
  if constexpr (std::same_as<F, Put>) return put_fragments(group_, targets, call, op);
  const auto to_all = [&] {
    if constexpr (AnyOf<F, Unlink, Rename>)
      return send_removal(group_, targets, unfilled, call, op);
    else
      return group_.wind_all(targets, call, op);
  };
  if constexpr (std::same_as<F, Mkdir>)
    if (const HeldLockPtr held = locks_.request_with_mkdir(op, targets, call)) {
      Answers<F> answers = to_all();
      locks_.keep_new_directory(held, with_first_lock(answers));
      return answers;
    }
  if constexpr (AnyOf<F, Unlink, Rename>)
    if (group_.up() != group_.all() || !is_clean()) {
      const Answers<Lookup> found = send_lookup(call, cluster::lookup_of_removed(op));
      if constexpr (std::same_as<F, Unlink>)
        if (const ChildSet last_holders = cluster::with_last_link(found);
            !last_holders.empty() && group_.is_quorum(targets - last_holders))
          return cluster::unlink_one_of_several(group_, targets, last_holders, call, op);
      // An interrupted rename may have given the file its other name on a single member. If it has
      // destroyed the file that it replaced, heal needs all fragments of this one.
      return cluster::send_keeping_file<F>(group_, targets, found, to_all, targets);
    }
  if constexpr (AnyOf<F, Mknod, Create>)
    if ((targets != group_.all() || !is_clean()) && recreated_gfid(op) &&
        (op.mode & 07777) == S_ISVTX)
      // A brick would otherwise link the name to its anonymous inode of the file, whose data is on
      // another subvolume by now.
      return group_.ask_all<F>(targets, [&](std::size_t child) -> Result<typename F::Reply> {
        Call own = caller_flags::for_housekeeping({.pid = call.pid});
        TRY_VOID(AnonymousInodes(group_).drop(own, child, *recreated_gfid(op)));
        return group_.wind(child, call, op);
      });
  return to_all();
}

/// Lists a recreated object for heal. A brick that missed the creation may still have the old name,
/// so the heal of the directory would skip it.
/// cost  0 while all bricks have it, else 2 round trips. Suspends.
void Disperse::index_recreated(const Call& call, const InodePtr& inode) {
  const InodeState& state = good_bricks_.state(*inode);
  if (good_bricks_.is_known(state) && state.up_to_date == group_.all()) return;
  const auto list_for_heal = [&]() -> Result<Void> {
    TRY(HeldLockPtr acquired, locks_.acquire(inode, {}, call, false));
    const LockRef held(locks_, std::move(acquired));
    return held->prepare(inode->is_dir() ? ChangeType::entry : ChangeType::metadata);
  };
  if (const Result<Void> listed = list_for_heal(); !listed)
    log_.info("<gfid:{}> could not be listed for heal, and will be healed on its next access: {}",
              inode->gfid().text(), describe(listed.error()));
}

/// Distribute must know whether a rename that failed may have been carried out all the same, and
/// the recycle bin must know that of an unlink.
template <EntryWriteOrPut F>
Result<typename F::Reply> Disperse::change_names(Call& call, F& op) {
  if constexpr (std::same_as<F, Put>) TRY_VOID(group_.check_put(op));
  bool is_sent = false;
  const std::optional<Gfid> again = recreated_gfid(op);
  // An existing lock describes the earlier object with this gfid.
  if (const InodePtr former = again ? inodes().find(*again) : InodePtr())
    locks_.close_and_wait(*former);
  Result<typename F::Reply> reply = NameAttempt::repeat_if_overruled(
      op.xdata, [&] { return lock_and_change(call, op, is_sent); });
  if constexpr (NewEntryOrPut<F>)
    if (reply && again) index_recreated(call, inodes().intern(reply->stat));
  if constexpr (AnyOf<F, Rename, Unlink>)
    if (!reply && !is_sent) reply.error().xdata.set_int(rename_keys::not_sent, 1);
  return reply;
}

/// A CREATE includes the lock and the pre-op for the file's first write.
/// cost  1 round trip under held locks; 1 more each for the first change while a brick is down, for
///       a removal while heals are pending, for the source of a rename then, and for the attributes
///       of an existing file. Suspends.
template <EntryWriteOrPut F>
Result<typename F::Reply> Disperse::lock_and_change(Call& call, F& op, bool& is_sent) {
  if (!names_objects(op))
    return raise(Errno::inval, "the request has no inode, fd or parent directory");
  Shield shield;
  const std::vector<LockedDirectory> directories = directories_of(op);
  std::list<LockRef> locks;
  std::list<Turn> turns;
  std::vector<HeldLock*> changed;
  HeldLock* removed = nullptr;
  for (const LockedDirectory& one : directories) {
    TRY(HeldLockPtr acquired, locks_.acquire(one.directory, {}, call, false));
    locks_.record_names(*locks.emplace_back(locks_, std::move(acquired)), one.names);
    if (one.changes)
      changed.push_back(&*locks.back());
    else
      removed = &*locks.back();
    turns.emplace_back(good_bricks_.state(*one.directory).names, Extent::of_names(one.names));
  }
  const auto members = [&] { return members_of(group_, locks); };
  if constexpr (std::same_as<F, Rename>)
    TRY_VOID(check_source(group_, call, locks, members(), op.from));
  TRY(F request, checked_request(group_, call, members(), is_clean(), op));
  if constexpr (AnyOf<F, Unlink, Rename>)
    TRY_VOID(check_removal(group_, call, locks, members(), op));
  // A child that dropped out of one lock is excluded from the others too.
  const ChildSet agreed = members();
  for (const LockRef& held : locks) held->exclude(held->members() - agreed);
  for (HeldLock* held : changed) TRY_VOID(held->prepare(ChangeType::entry));
  const ChildSet targets = members();
  if (!group_.is_quorum(targets)) return raise(Errno::notconn);

  const std::uint64_t asked_at = good_bricks_.epoch();
  add_initial_xattrs(group_, targets, request);
  NameAttempt attempt(name_agreement_, targets, request.xdata);
  HeldLockPtr created;
  if constexpr (std::same_as<F, Create>)
    created = locks_.request_with_create(request, targets, call);
  is_sent = true;
  Answers<F> answers = RmdirUnlock::send_with(removed, request, [&] {
    return send(targets, with_unfilled_directory(locks), call, request);
  });
  if constexpr (std::same_as<F, Create>)
    if (created && created->adopt_created(answers, op)) locks_.keep_created(created);
  const ChildSet done = full_successes<F>(answers) & members();
  if (attempt.observe(answers)) {
    TRY_VOID(decide_change(group_, changed, attempt, answers, done));
  } else if (group_.is_quorum(done)) {
    TRY_VOID(confirm_change(changed, done));
  } else {
    const FailedChange failure = judge_name_change(group_, answers);
    if (failure.outcome == FailedChange::Outcome::unchanged ||
        roll_back_names(group_, call, op, answers))
      return std::unexpected(failure.refusers.empty() ? group_.relevant_error(answers)
                                                      : failure.error);
    for (HeldLock* held : changed) held->leave_in_doubt(ChangeType::entry);
    return std::unexpected(failure.error);
  }

  const std::size_t replier =
      group_.choose_one(agreeing(answers, done), directories.front().directory->gfid());
  typename F::Reply reply = std::move(**answers[replier]);
  if constexpr (!AnyOf<F, Unlink, Rmdir, Rename>) report_layout_refusals<F>(answers, reply);
  Iatt* object = object_in<F>(reply);
  if (!object) return reply;
  const InodePtr inode = inodes().intern(*object);
  bool is_new = false;
  if constexpr (NewEntryOrPut<F>) is_new = is_new_object(op, *object);
  if (is_new) {
    good_bricks_.learn(good_bricks_.state(*inode), done, asked_at);
  } else if (object->is_regular() && !op.xdata.contains(recycle::keep_key)) {
    Lookup look{.loc = Loc::of(inode)};
    if (const Result<Lookup::Reply> now = fop(call, look)) *object = now->stat;
  }
  if constexpr (std::same_as<F, Create>) {
    if (!reply.fd) return raise(Errno::io, "the brick's reply has no fd");
    reply.fd = group_.make_fd(inode, op.flags, call.pid, take_fds(answers, done, replier, reply));
    if (created) cluster::SharedLock::share_created_fd(created, group_, reply.fd);
  }
  return reply;
}

template Result<Create::Reply> Disperse::change_names(Call&, Create&);
template Result<Put::Reply> Disperse::change_names(Call&, Put&);
template Result<Mknod::Reply> Disperse::change_names(Call&, Mknod&);
template Result<Mkdir::Reply> Disperse::change_names(Call&, Mkdir&);
template Result<Unlink::Reply> Disperse::change_names(Call&, Unlink&);
template Result<Rmdir::Reply> Disperse::change_names(Call&, Rmdir&);
template Result<Symlink::Reply> Disperse::change_names(Call&, Symlink&);
template Result<Rename::Reply> Disperse::change_names(Call&, Rename&);
template Result<Link::Reply> Disperse::change_names(Call&, Link&);

}  // namespace ashlar::disperse
