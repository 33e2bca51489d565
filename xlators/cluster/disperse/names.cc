// Changes of names: made on all bricks that have every change of the directories, under their locks.
#include <fcntl.h>

#include <algorithm>
#include <functional>

#include "protocol/caller_flags.h"
#include "protocol/entry_keys.h"
#include "xlators/cluster/common/effects.h"
#include "xlators/cluster/common/last_names.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

/// A directory that a change needs for itself.
struct Held {
  InodePtr directory;
  std::vector<std::string> names;  ///< Sorted; none: all.
  bool changes = true;             ///< False: it is only kept from getting new names.
};

namespace {

/// In the order in which GlusterFS locks them, so that nobody waits in a circle.
template <EntryWrite F>
std::vector<Held> directories_of(const F& op) {
  std::vector<Held> held;
  if constexpr (std::same_as<F, Rename>) {
    held.push_back({op.from.parent, {op.from.name}});
    if (op.from.parent == op.to.parent)
      held.front().names.push_back(op.to.name);
    else
      held.push_back({op.to.parent, {op.to.name}});
    if (op.to.inode && op.to.inode->is_dir()) held.push_back({op.to.inode, {}, false});
  } else if constexpr (std::same_as<F, Link>) {
    held.push_back({op.to.parent, {op.to.name}});
  } else {
    held.push_back({op.loc.parent, {op.loc.name}});
    if constexpr (std::same_as<F, Rmdir>)
      if (op.loc.inode) held.push_back({op.loc.inode, {}, false});
  }
  std::ranges::stable_sort(held, std::ranges::greater(),
                           [](const Held& one) { return one.directory->gfid(); });
  return held;
}

template <EntryWrite F>
bool names_objects(const F& op) {
  if constexpr (std::same_as<F, Rename>)
    return op.from.parent && op.to.parent;
  else if constexpr (std::same_as<F, Link>)
    return op.from.inode && op.to.parent;
  else
    return static_cast<bool>(op.loc.parent);
}

/// The gfid of a new object that may have been here before: distribute makes directories and linkto files again.
template <EntryWrite F>
std::optional<Gfid> returning(const F& op) {
  if (!NewEntry<F> || !op.xdata.contains(ashlar::keys::internal_fop)) return std::nullopt;
  return op.xdata.get_gfid(ashlar::keys::gfid_req);
}

/// The xattrs that an object begins with. Heal makes objects without a version: they are behind. So must be what a brick
/// that is none of `targets` has still of one that returns.
template <EntryWrite F>
void add_first_marks(const Group& group, ChildSet targets, F& op) {
  Counters version = first_version;
  if (targets != group.all() && returning(op))
    version = {.data = group.random_step() + 1, .metadata = group.random_step() + 1};
  Dict xdata;
  bool is_file = std::same_as<F, Create>;
  if constexpr (std::same_as<F, Mknod>) is_file = S_ISREG(op.mode) || (op.mode & S_IFMT) == 0;
  if (is_file) {
    // Ahead of all others: GlusterFS's bricks skip what follows a key that they do not know.
    xdata.set_bytes(keys::config, group.config());
    xdata.set_bytes(keys::version, encode(version));
    xdata.set_bytes(keys::size, encode(std::uint64_t{0}));
  } else if (std::same_as<F, Mkdir> || version != first_version) {
    xdata.set_bytes(keys::version, encode(version));
  }
  xdata.merge(std::move(op.xdata));
  op.xdata = std::move(xdata);
}

/// The object that a change was about, by what a child answered.
template <EntryWrite F>
Iatt* object_in(typename F::Reply& reply) {
  if constexpr (requires { reply.stat; })
    return &reply.stat;
  else
    return nullptr;
}

/// A new object that too few children made goes again: none of them may be alone with it.
template <EntryWrite F>
bool is_taken_back(Group& group, Call& call, const F& op, const Answers<F>& answers) {
  const ChildSet made = succeeded(answers);
  if (!failed_with(answers, Errno::notconn).empty()) return false;  // it may have it too
  if constexpr (NewEntry<F>) {
    for (const std::size_t child : made)
      if (!is_new_object(op, (*answers[child])->stat)) return false;
    if constexpr (std::same_as<F, Mkdir>)
      return succeeded(group.wind_all(made, call, Rmdir{.loc = op.loc})) == made;
    else
      return succeeded(group.wind_all(made, call, Unlink{.loc = op.loc})) == made;
  } else if constexpr (std::same_as<F, Link>) {
    return succeeded(group.wind_all(made, call, Unlink{.loc = op.to})) == made;
  } else {
    return made.empty();
  }
}

}  // namespace

template <EntryWrite F>
Answers<F> Disperse::send(ChildSet targets, Call& call, F& op) {
  const auto to_all = [&] { return group_.wind_all(targets, call, op); };
  if constexpr (AnyOf<F, Unlink, Rename>)
    if (group_.up() != group_.all() || !is_calm()) {
      const Answers<Lookup> found = look_up(call, cluster::lookup_of_victim(op));
      if constexpr (std::same_as<F, Unlink>)
        if (const ChildSet poor = cluster::with_no_other_name(found);
            group_.is_quorum(targets - poor))
          return cluster::unlink_one_of_several(group_, targets, poor, call, op);
      return cluster::send_keeping_file<F>(group_, targets, found, to_all);
    }
  if constexpr (AnyOf<F, Mknod, Create>)
    if ((targets != group_.all() || !is_calm()) && returning(op) && (op.mode & 07777) == S_ISVTX)
      // A brick would give the name to what heal has set aside of the file, whose data is on another subvolume by now.
      return group_.ask_all<F>(targets, [&](std::size_t child) -> Result<typename F::Reply> {
        Call own = caller_flags::for_housekeeping();
        TRY_VOID(AnonymousInodes(group_).drop(own, child, *returning(op)));
        return group_.wind(child, call, op);
      });
  return to_all();
}

/// Bricks that took no part in making an object that returns may have its name still, and so heal of the directory would pass it by.
/// cost  none while all bricks have it, else 2 round trips. Suspends.
void Disperse::note_return(const Call& call, const InodePtr& inode) {
  const InodeState& state = tenures_.state(*inode);
  if (tenures_.is_known(state) && state.whole == group_.all()) return;
  const auto note = [&]() -> Result<Void> {
    TRY(TenurePtr joined, tenures_.join(inode, {}, call, false));
    const Share tenure(tenures_, std::move(joined));
    return tenure->prepare(inode->is_dir() ? ChangeType::entry : ChangeType::metadata);
  };
  if (const Result<Void> noted = note(); !noted)
    log_.info("<gfid:{}> is healed when a client comes across it: {}", inode->gfid().text(),
              describe(noted.error()));
}

/// Distribute must know whether a rename that failed may have been carried out all the same.
template <EntryWrite F>
Result<typename F::Reply> Disperse::change_names(Call& call, F& op) {
  bool is_sent = false;
  const std::optional<Gfid> again = returning(op);
  // What a tenure knows is of the object that was here before.
  if (const InodePtr former = again ? inodes().find(*again) : InodePtr()) tenures_.end(*former);
  Result<typename F::Reply> reply = lock_and_change(call, op, is_sent);
  if constexpr (NewEntry<F>)
    if (reply && again) note_return(call, inodes().intern(reply->stat));
  if constexpr (std::same_as<F, Rename>)
    if (!reply && !is_sent) reply.error().xdata.set_int(rename_keys::not_sent, 1);
  return reply;
}

/// A new file comes with the lock and the mark that its first write needs.
/// cost  under tenures of the directories 1 round trip; while a brick is away 1 more for the first
///       change; 1 more to remove a name while something waits for heal; 1 more for the attributes of a file that was there before. Suspends.
template <EntryWrite F>
Result<typename F::Reply> Disperse::lock_and_change(Call& call, F& op, bool& is_sent) {
  if (!names_objects(op)) return raise(Errno::inval, "the request names no object");
  Shield shield;
  const std::vector<Held> held = directories_of(op);
  std::list<Share> tenures;
  std::list<Turn> turns;
  for (const Held& one : held) {
    TRY(TenurePtr joined, tenures_.join(one.directory, {}, call, false));
    tenures.emplace_back(tenures_, std::move(joined));
    turns.emplace_back(tenures_.state(*one.directory).names, one.names.empty()
                                                                 ? Extent::whole(ChangeType::entry)
                                                                 : Extent::of_names(one.names));
  }
  const auto members = [&] {
    ChildSet all = group_.all();
    for (const Share& tenure : tenures) all &= tenure->members();
    return all;
  };
  const auto for_changed = [&](auto work) -> Result<Void> {
    auto one = held.begin();
    for (const Share& tenure : tenures)
      if ((one++)->changes) TRY_VOID(work(*tenure));
    return Void{};
  };
  // A child that one of them has lost takes no part for the others either.
  const ChildSet agreed = members();
  for (const Share& tenure : tenures) tenure->exclude(tenure->members() - agreed);
  TRY_VOID(for_changed([](Tenure& tenure) { return tenure.prepare(ChangeType::entry); }));
  const ChildSet targets = members();
  if (!group_.is_quorum(targets)) return raise(Errno::notconn);

  const std::uint64_t asked_at = tenures_.epoch();
  F request = op;
  add_first_marks(group_, targets, request);
  if (removes_known_directory(op)) request.xdata.set_int(victim_keys::is_locked, 1);
  TenurePtr of_new_file;
  if constexpr (std::same_as<F, Create>) of_new_file = tenures_.begin_with(request, targets, call);
  is_sent = true;
  Answers<F> answers = send(targets, call, request);
  if constexpr (std::same_as<F, Create>)
    if (of_new_file && of_new_file->take(answers, op)) tenures_.keep_new(of_new_file);
  const ChildSet done = full_successes<F>(answers) & members();
  if (!group_.is_quorum(done)) {
    const Error error = group_.telling(answers);
    const bool is_refused = refused_as(answers, error.code) == targets && error != Errno::notconn;
    if (is_refused || is_taken_back(group_, call, op, answers)) return std::unexpected(error);
    (void)for_changed([](Tenure& tenure) -> Result<Void> {
      tenure.leave_in_doubt(ChangeType::entry);
      return Void{};
    });
    if (error == Errno::notconn) return std::unexpected(error);
    return raise(Errno::io, "the bricks disagree: " + describe_answers(group_, answers));
  }
  TRY_VOID(for_changed([&](Tenure& tenure) { return tenure.confirm(done, ChangeType::entry); }));

  const std::size_t teller = group_.choose_one(done, held.front().directory->gfid());
  typename F::Reply reply = std::move(**answers[teller]);
  if constexpr (NewEntry<F> || std::same_as<F, Link>) tell_of_refusals<F>(answers, reply);
  Iatt* object = object_in<F>(reply);
  if (!object) return reply;
  const InodePtr inode = inodes().intern(*object);
  bool is_new = false;
  if constexpr (NewEntry<F>) is_new = is_new_object(op, *object);
  if (is_new) {
    tenures_.learn(tenures_.state(*inode), done, asked_at);
  } else if (object->is_regular()) {
    Lookup look{.loc = Loc::of(inode)};
    if (const Result<Lookup::Reply> now = fop(call, look)) *object = now->stat;
  }
  if constexpr (std::same_as<F, Create>) {
    if (!reply.fd) return raise(Errno::io, "the brick's reply has no fd");
    std::array<FdPtr, children_max> fds;
    fds[teller] = std::move(reply.fd);
    for (const std::size_t child : done)
      if (child != teller) fds[child] = std::move((*answers[child])->fd);
    reply.fd = group_.make_fd(inode, op.flags, call.pid, std::move(fds));
    if (of_new_file) of_new_file->remember_fd(reply.fd);
  }
  return reply;
}

template Result<Create::Reply> Disperse::change_names(Call&, Create&);
template Result<Mknod::Reply> Disperse::change_names(Call&, Mknod&);
template Result<Mkdir::Reply> Disperse::change_names(Call&, Mkdir&);
template Result<Unlink::Reply> Disperse::change_names(Call&, Unlink&);
template Result<Rmdir::Reply> Disperse::change_names(Call&, Rmdir&);
template Result<Symlink::Reply> Disperse::change_names(Call&, Symlink&);
template Result<Rename::Reply> Disperse::change_names(Call&, Rename&);
template Result<Link::Reply> Disperse::change_names(Call&, Link&);

}  // namespace ashlar::disperse
