#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"

// Fops on directories: a copy on every subvolume, of which one, the MDS, has the attributes that
// count (spec/cluster.md §2.13).
//
// A change is made on the MDS first, then on the others. A client that dies between leaves copies
// that differ, which the next lookup sees: by owner and mode themselves, and for xattrs by the
// counter on the MDS, which is below zero as long as a change is under way.
namespace ashlar::distribute {

template <class F>
concept SetsAttributes = AnyOf<F, Setattr, Fsetattr>;
template <class F>
concept SetsXattrs = AnyOf<F, Setxattr, Fsetxattr>;
template <class F>
concept ChangesXattrs = SetsXattrs<F> || AnyOf<F, Removexattr, Fremovexattr>;
/// Locks, and counters of translators above: all clients must go to one and the same subvolume.
template <class F>
concept NeedsOnePlace = AnyOf<F, Inodelk, Finodelk, Entrylk, Fentrylk, Lk, Lease, Getactivelk,
                              Setactivelk, Xattrop, Fxattrop>;

class Directories;

class DirectoryFops : Component {
 public:
  DirectoryFops(Context& context, Directories& directories)
      : Component(context), directories_(directories) {}

  template <class F>
  Result<typename F::Reply> on_directory(Call& call, F& op);
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op);
  template <class F>
  F on_child(Child child, const F& op);

 private:
  /// Where translators above lock directories: it stays when layouts change, which clients learn one by one.
  static constexpr Child inner_lock_child = 0;

  template <class F>
  static bool changes_counted(const F& op);
  template <class F>
  Result<typename F::Reply> merge_all(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> mds_first(Call& call, F& op, Child mds);
  template <class F>
  Result<typename F::Reply> change_counted(Call& call, F& op, Child mds);
  template <class F>
  Result<typename F::Reply> from_one(Call& call, F& op, std::optional<Child> mds);
  Result<Void> check_mds(Call& call, const InodePtr& inode, Child mds, const Error& why);
  Child lock_child(const InodePtr& inode);
  FdPtr directory_fd_on(Child child, const FdPtr& fd);

  Directories& directories_;
};

template <class F>
Result<typename F::Reply> DirectoryFops::on_directory(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  if constexpr (AnyOf<F, Stat, Fstat>) {
    return merge_all(call, op);
  } else if constexpr (SetsAttributes<F> || ChangesXattrs<F>) {
    TRY(const std::optional<Child> mds, directories_.mds_of(call, inode));
    if (!mds) return merge_all(call, op);
    if constexpr (ChangesXattrs<F>)
      return changes_counted(op) ? change_counted(call, op, *mds) : merge_all(call, op);
    else
      return mds_first(call, op, *mds);
  } else if constexpr (AnyOf<F, Getxattr, Fgetxattr, Access>) {
    TRY(const std::optional<Child> mds, directories_.mds_of(call, inode));
    return from_one(call, op, mds);
  } else if constexpr (NeedsOnePlace<F>) {
    Child child = inner_lock_child;
    if constexpr (std::same_as<F, Lk>) {
      // A lock is given back also where the layout cannot be read just then.
      const Result<LayoutPtr> layout = directories_.layout_of(call, inode);
      if (!layout && op.flock.type != Flock::unlock) return std::unexpected(layout.error());
      child = lock_child(inode);
    }
    F copy = on_child(child, op);
    return at(child, call, copy);
  } else {
    return raise(Errno::isdir);
  }
}

/// The request with the fd that is open on that subvolume.
template <class F>
F DirectoryFops::on_child(Child child, const F& op) {
  F copy = op;
  if constexpr (FdFop<F>) copy.fd = directory_fd_on(child, op.fd);
  return copy;
}

/// Touches xattrs that the MDS counts changes of.
template <class F>
bool DirectoryFops::changes_counted(const F& op) {
  if constexpr (SetsXattrs<F>) {
    for (const auto& [key, value] : op.dict)
      if (is_counted_name(key.text())) return true;
    return false;
  } else {
    return is_counted_name(op.name_);
  }
}

/// Adds the attributes in the reply of one more copy.
template <class Reply>
void merge_reply(Reply& merged, const Reply& copy) {
  if constexpr (requires { copy.poststat; }) {
    merge_copy(merged.prestat, copy.prestat);
    merge_copy(merged.poststat, copy.poststat);
  } else if constexpr (requires { copy.stat; }) {
    merge_copy(merged.stat, copy.stat);
  }
}

/// The same on all copies at once. errors  the first one, but where a copy is missing
/// cost  1 round trip
template <class F>
Result<typename F::Reply> DirectoryFops::merge_all(Call& call, F& op) {
  Answers<F> answers = at_some<F>(all_, call, [&](Child child) { return on_child(child, op); });
  Result<typename F::Reply> merged = raise(Errno::noent);
  constexpr bool is_change = !AnyOf<F, Stat, Fstat>;
  // Owner and mode are those of the first answer.
  if (const std::optional<Child> mds = state_of(*target_inode(op)).mds)
    std::swap(answers.front(), answers[*mds]);
  for (auto& answer : answers) {
    if (!answer) {
      const bool is_worse = !merged && (merged.error() == Errno::noent);
      if (is_worse || (is_change && !is_absent(answer.error().code)))
        merged = std::unexpected(answer.error());
      if (is_change && !is_absent(answer.error().code)) break;
      continue;
    }
    if (merged)
      merge_reply(*merged, *answer);
    else
      merged = std::move(answer);
  }
  if (merged) {
    if constexpr (AnyOf<F, Stat, Fstat>) normalise(merged->stat);
    if constexpr (requires { merged->poststat; }) normalise(merged->poststat);
  }
  return merged;
}

/// cost  2 round trips
template <class F>
Result<typename F::Reply> DirectoryFops::mds_first(Call& call, F& op, Child mds) {
  F first = on_child(mds, op);
  Call own = call;
  TRY(typename F::Reply reply, at(mds, own, first));
  const std::vector<Child> others = others_than(mds);
  const Answers<F> answers =
      at_some<F>(others, call, [&](Child child) { return on_child(child, op); });
  for (std::size_t i = 0; i < others.size(); ++i) {
    if (answers[i]) {
      merge_reply(reply, *answers[i]);
      continue;
    }
    log_.warning("<gfid:{}>: {} not done on {}: {}; the next lookup heals it",
                 target_inode(op)->gfid().text(), F::name, child_name(others[i]),
                 describe(answers[i].error()));
    TRY_VOID(check_mds(call, InodePtr(target_inode(op)), mds, answers[i].error()));
  }
  if constexpr (requires { reply.poststat; }) {
    normalise(reply.prestat);
    normalise(reply.poststat);
  }
  return reply;
}

/// Between two changes of the counter. cost  4 round trips
template <class F>
Result<typename F::Reply> DirectoryFops::change_counted(Call& call, F& op, Child mds) {
  const InodePtr inode(target_inode(op));
  TRY_VOID(directories_.count(call, inode, mds, -1));
  F first = on_child(mds, op);
  Call own = call;
  Result<typename F::Reply> reply = at(mds, own, first);
  bool is_everywhere = true;
  if (reply) {
    const Answers<F> answers =
        at_some<F>(others_than(mds), call, [&](Child child) { return on_child(child, op); });
    for (const auto& answer : answers) {
      if (answer || answer.error() == Errno::nodata) continue;
      is_everywhere = false;
      TRY_VOID(check_mds(call, inode, mds, answer.error()));
    }
  }
  // Otherwise the counter stays below zero, and the next lookup copies what the MDS has.
  if (is_everywhere)
    if (Result<Void> counted = directories_.count(call, inode, mds, 1); !counted)
      log_.warning("<gfid:{}>: cannot count the change: {}; the next lookup heals it",
                   inode->gfid().text(), describe(counted.error()));
  return reply;
}

/// What the MDS says, or when there is none the first that answers. cost  1 round trip
template <class F>
Result<typename F::Reply> DirectoryFops::from_one(Call& call, F& op, std::optional<Child> mds) {
  Result<typename F::Reply> reply = raise(Errno::notconn);
  for (const Child child : all_) {
    if (mds && child != *mds) continue;
    F copy = on_child(child, op);
    Call own = call;
    reply = at(child, own, copy);
    if (reply || (reply.error() != Errno::notconn && !is_absent(reply.error().code))) break;
  }
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>)
    if (reply) xattrs_.drop_from(reply->dict);
  return reply;
}

}  // namespace ashlar::distribute
