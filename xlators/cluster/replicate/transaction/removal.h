// The order in which the replicas carry out an unlink or rename.
#pragma once

#include "xlators/cluster/common/last_link.h"
#include "xlators/cluster/replicate/good_replicas.h"
#include "xlators/cluster/replicate/transaction/changes.h"

namespace ashlar::replicate {

/// Sends an unlink or rename that may remove a file. The order ensures that heal can restore the
/// complete file wherever the operation is interrupted. The caller has locked the names. All
/// functions may suspend.
template <AnyOf<Unlink, Rename> F>
class Removal {
 public:
  /// Blames children for the change before it is made. Returns false if the change needs them.
  using LeaveOut = std::function<bool(ChildSet)>;

  /// good_names  the children with good replicas of the directories
  /// is_clean    all children take part, and no heal is pending
  Removal(Group& group, GoodReplicas& replicas, Call& call, ChildSet good_names, bool is_clean,
          LeaveOut leave_out)
      : group_(group),
        replicas_(replicas),
        call_(call),
        good_names_(good_names),
        is_clean_(is_clean),
        leave_out_(std::move(leave_out)) {}

  /// `found` is the lookup of the name that is removed. A child that lacks the file's other names
  /// keeps the file.
  Answers<F> send_keeping_file(F& op, ChildSet targets, const Answers<Lookup>& found) {
    if constexpr (std::same_as<F, Unlink>) {
      const ChildSet last_holders = cluster::with_last_link(found);
      if (!last_holders.empty() && is_quorum(targets - last_holders) &&
          !needs_good_replicas(op, targets))
        return cluster::unlink_one_of_several(group_, targets, last_holders, call_, op);
    }
    return cluster::send_keeping_file<F>(group_, targets, found,
                                         [&] { return send_in_order(op, targets); });
  }

  /// cost  1 round trip; up to 3 if a child is stale
  Answers<F> send_in_order(F& op, ChildSet targets) {
    if constexpr (std::same_as<F, Unlink>)
      if (needs_good_replicas(op, targets)) return send_by_good_replicas(op, targets);
    const Result<ChildSet> behind = with_stale_replicas(op, targets);
    if (!behind) return refused_by(targets, behind.error());
    if (!behind->empty()) return send_in_two_steps(op, *behind, op, targets - *behind);
    // If the directory's good replicas keep the name, heal restores the file from them. If the
    // other replicas are a quorum, they may acknowledge changes of the file, so they must not lose
    // it first.
    const ChildSet first = good_names_ & targets;
    if (std::same_as<F, Unlink> && !first.empty() && is_quorum(targets - first))
      return send_in_two_steps(op, first, op, targets - first);
    return group_.wind_all(targets, call_, op);
  }

  /// Returns `why` as the answer of all `targets`, without asking them.
  Answers<F> refused_by(ChildSet targets, const Error& why) const {
    Answers<F> refused(group_.size());
    for (const std::size_t child : targets) refused[child] = std::unexpected(why);
    return refused;
  }

 private:
  bool is_quorum(ChildSet children) const {
    return !children.empty() && group_.quorum().is_met(children);
  }

  bool needs_good_replicas(const Unlink& op, ChildSet targets) const {
    return op.xdata.contains(only_linkto) ||
           (has_condition(op.xdata) && (targets != group_.all() || has_old_attributes(op.loc)));
  }

  /// Sends to `last` only if the children of the `first` step were reachable, or are blamed now.
  /// The first step also decides whether an unlink yields to the holder of the file lock.
  Answers<F> send_after(const Answers<F>& first, F op, ChildSet last) {
    if constexpr (std::same_as<F, Unlink>) {
      if (const ChildSet yielded = Group::yielded(first); !yielded.empty())
        return refused_by(last, first[yielded.front()]->error());
      if (!succeeded(first).empty()) file_lock::ignore_holder(op.xdata);
    }
    const ChildSet lost = failed_with(first, Errno::notconn);
    if (lost.empty() || leave_out_(lost)) return group_.wind_all(last, call_, op);
    return refused_by(last, group_.raise(Errno::notconn).error());
  }

  /// Arbiters get `op` in either step.
  Answers<F> send_in_two_steps(F& op_of_first, ChildSet first, F& op, ChildSet last) {
    Answers<F> answers = group_.template wind_each<F>(first, call_, [&](std::size_t child) {
      return group_.arbiters().contains(child) ? op : op_of_first;
    });
    Answers<F> rest = send_after(answers, op, last);
    for (const std::size_t child : last) answers[child] = std::move(rest[child]);
    return answers;
  }

  /// Whether a child is known to have stale attributes of the file, which include distribute's
  /// migration state. Does not suspend.
  bool has_old_attributes(const Loc& loc) const {
    const InodeState* known = loc.inode ? replicas_.find_state(*loc.inode) : nullptr;
    return known && replicas_.is_known(*known) &&
           !(group_.all() - group_.arbiters() - known->readable.metadata).empty();
  }

  /// Returns the replicas that must lose the file first. While a child is down or stale, few may
  /// have good replicas. These go last; otherwise, after a failure, heal would restore the file
  /// from replicas that lack acknowledged changes, or from the arbiter, which has no data.
  /// cost  0 or 1 round trip. Suspends. errors  notconn: no quorum
  Result<ChildSet> with_stale_replicas(const F& op, ChildSet targets) {
    InodePtr file;
    if constexpr (std::same_as<F, Rename>)
      file = op.to.inode;
    else
      file = op.loc.inode;
    if (is_clean_ || !file || file->is_dir()) return ChildSet();
    const Result<Readable> replicas = replicas_.readable(call_, file);
    if (!replicas && replicas.error() == Errno::notconn) return std::unexpected(replicas.error());
    if (!replicas) return ChildSet();
    const ChildSet good = replicas->data & replicas->metadata & targets;
    return good.empty() ? ChildSet() : targets - good;
  }

  /// Sends an unlink that depends on whether the file is a linkto file. A stale replica cannot
  /// decide that, and with a child down the stale ones can be the majority, so the good replicas
  /// decide. The stale replicas of a linkto file go first: their blame disappears with the good
  /// ones, and heal would then take them for a data file.
  /// cost  1 more round trip; 2 if a replica is stale
  Answers<F> send_by_good_replicas(F& op, ChildSet targets) {
    Lookup look{.loc = op.loc};
    look.loc.inode = {};
    replicas_.request(look.xdata);
    look.xdata.set_int(keys::dht_linkto, 256);
    ReplicaStates seen(group_.size());
    const auto found = group_.wind_all(targets, call_, look);
    for (const std::size_t child : succeeded(found)) seen[child] = replicas_.read(found, child);
    const Readable readable = assess(seen, group_.arbiters());
    const ChildSet good = readable.metadata;
    if (succeeded(found).empty()) return group_.wind_all(targets, call_, op);
    // Less than a quorum may all be stale.
    if (!is_quorum(succeeded(found) | without_object(found)))
      return refused_by(targets, group_.raise(Errno::notconn).error());
    // If no replica is good, or a client died while changing the mode, nothing is removed: it could
    // be the last correct replica.
    bool may_go = !good.empty();
    for (const std::size_t child : good)
      may_go = may_go && (seen[child]->stat.mode & 07777) == S_ISVTX;
    if (good.empty() || (op.xdata.contains(only_linkto) && !may_go)) {
      return refused_by(targets, group_.raise(good.empty() ? Errno::io : Errno::busy).error());
    }
    // Do not remove stale replicas if the good ones will refuse.
    if (op.xdata.contains(unlink_keys::no_linkto))
      for (const std::size_t child : good)
        if ((*found[child])->xdata.contains(keys::dht_linkto))
          return refused_by(targets, group_.raise(Errno::busy).error());
    const ChildSet blamed = accused(witnesses_of(seen), ChangeType::metadata);
    const ChildSet behind = targets - good - (group_.arbiters() - blamed);
    F any = op;
    drop_condition(any.xdata);
    const ChildSet good_data = good & readable.data;
    const bool is_linkto = may_go;
    if (!is_linkto && !good_data.empty()) {
      const ChildSet old = targets - good_data;
      return send_in_two_steps(any, old, op, targets - old);
    }
    Answers<F> answers, others;
    if (op.xdata.contains(only_linkto)) {
      others = group_.wind_all(behind, call_, any);
      answers = send_after(others, op, targets - behind);
    } else {
      answers = group_.wind_all(targets - behind, call_, op);
      if (succeeded(answers).empty()) return answers;
      file_lock::ignore_holder(any.xdata);
      others = group_.wind_all(behind, call_, any);
    }
    for (const std::size_t child : behind) answers[child] = std::move(others[child]);
    return answers;
  }

  Group& group_;
  GoodReplicas& replicas_;
  Call& call_;
  const ChildSet good_names_;
  const bool is_clean_;
  const LeaveOut leave_out_;
};

}  // namespace ashlar::replicate
