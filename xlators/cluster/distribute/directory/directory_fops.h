// Attribute, xattr, lock and sync fops on directories.
//
// A directory has a copy on every subvolume. One of them, the MDS, has the authoritative
// attributes. A change goes to the MDS first, then to the other copies. If the client dies in
// between, the next lookup notices: owner and mode differ visibly, and for xattrs the counter on
// the MDS stays negative.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"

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

/// Sends a fop to the MDS, to all copies or to one agreed copy, as the fop requires.
class DirectoryFops : Component {
 public:
  DirectoryFops(Context& context, Directories& directories)
      : Component(context), directories_(directories) {}

  /// Performs any fop on a directory inode or fd. Suspends
  template <class F>
  Result<typename F::Reply> on_directory(Call& call, F& op);
  /// Syncs all copies, because each holds names of the directory or linkto files that lead to them.
  /// errors  those of any subvolume · io: a subvolume has lost its copy. cost  1 round trip
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op);
  /// A copy of the request with the fd that is open on that subvolume.
  template <class F>
  F on_child(Child child, const F& op);

 private:
  /// Where translators above distribute lock directories. It does not depend on the layout, because
  /// clients learn of a new layout at different times.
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
      // An unlock proceeds even if the layout cannot be read.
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

template <class F>
F DirectoryFops::on_child(Child child, const F& op) {
  F copy = op;
  if constexpr (FdFop<F>) copy.fd = directory_fd_on(child, op.fd);
  return copy;
}

/// Whether the request changes an xattr whose changes the MDS counts.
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

/// Sends the request to all copies in parallel and merges the replies.
/// errors  the first one, ignoring missing copies. cost  1 round trip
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

/// Changes the MDS, then the other copies. cost  2 round trips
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
    log_.warning("<gfid:{}>: {} failed on {}: {}; the next lookup heals it",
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

/// As `mds_first`, between a decrement and an increment of the MDS counter. cost  4 round trips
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
      log_.warning("<gfid:{}>: cannot update the MDS counter: {}; the next lookup heals it",
                   inode->gfid().text(), describe(counted.error()));
  return reply;
}

/// Asks the MDS or, if there is none, the first subvolume that answers. cost  1 round trip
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
