#pragma once

#include "xlators/cluster/common/last_link.h"
#include "xlators/cluster/replicate/good_replicas.h"
#include "xlators/cluster/replicate/transaction/changes.h"

namespace ashlar::replicate {

/// Sends a change by which a file may go, in such an order that wherever it is cut short, heal finds what it needs to bring
/// the file back whole. The names are locked. All of it suspends.
template <AnyOf<Unlink, Rename> F>
class Removal {
 public:
  /// Blames children for the change before it is made. False: it cannot be made without them.
  using LeaveOut = std::function<bool(ChildSet)>;

  /// good_names  children with good copies of the directories
  /// is_clean     all take part, and nothing waits for heal
  Removal(Group& group, GoodReplicas& replicas, Call& call, ChildSet good_names, bool is_clean,
          LeaveOut leave_out)
      : group_(group),
        replicas_(replicas),
        call_(call),
        good_names_(good_names),
        is_clean_(is_clean),
        leave_out_(std::move(leave_out)) {}

  /// `found`: what has the name that goes. Who lacks its other names does not lose the file.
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

  /// cost  1 round trip; where somebody is behind, up to 3
  Answers<F> send_in_order(F& op, ChildSet targets) {
    if constexpr (std::same_as<F, Unlink>)
      if (needs_good_replicas(op, targets)) return send_by_good_replicas(op, targets);
    const Result<ChildSet> behind = with_old_copies(op, targets);
    if (!behind) return refused_by(targets, behind.error());
    if (!behind->empty()) return send_in_two_steps(op, *behind, op, targets - *behind);
    // Where the directory's good copies keep the name, heal brings the file back out of theirs. So the others must not lose
    // it before these if they are a quorum: they may answer changes of it.
    const ChildSet first = good_names_ & targets;
    if (std::same_as<F, Unlink> && !first.empty() && is_quorum(targets - first))
      return send_in_two_steps(op, first, op, targets - first);
    return group_.wind_all(targets, call_, op);
  }

  /// As if all of `targets` had answered so: none is asked.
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

  /// `last` are asked only if those that were asked `first` were in reach, or are blamed.
  Answers<F> send_after(const Answers<F>& first, F& op, ChildSet last) {
    const ChildSet lost = failed_with(first, Errno::notconn);
    if (lost.empty() || leave_out_(lost)) return group_.wind_all(last, call_, op);
    return refused_by(last, group_.raise(Errno::notconn).error());
  }

  /// Arbiters get `op` in either step.
  Answers<F> send_in_two_steps(F& op_of_first, ChildSet first, F& op, ChildSet last) {
    Answers<F> answers = group_.template ask_all<F>(first, [&](std::size_t child) {
      F own = group_.arbiters().contains(child) ? op : op_of_first;
      return group_.wind(child, call_, own);
    });
    Answers<F> rest = send_after(answers, op, last);
    for (const std::size_t child : last) answers[child] = std::move(rest[child]);
    return answers;
  }

  /// Some child is known to be behind with the attributes of the file: distribute's marks are among them. Does not suspend.
  bool has_old_attributes(const Loc& loc) const {
    const InodeState* known = loc.inode ? replicas_.find_state(*loc.inode) : nullptr;
    return known && replicas_.is_known(*known) &&
           !(group_.all() - group_.arbiters() - known->readable.metadata).empty();
  }

  /// While somebody is away or behind, few may have good copies of a file that is to go. These go last: were the others lost
  /// then, heal would bring the file back out of copies that lack answered changes, or all data, as an arbiter does.
  /// cost  0, or 1 round trip. Suspends. errors  notconn: too few are left to tell
  Result<ChildSet> with_old_copies(const F& op, ChildSet targets) {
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

  /// Whether a file is a linkto file, a child does not know whose copy of it is behind, and with somebody away such ones can
  /// be in the majority: the others are asked. Instead of a linkto file its copies that are behind go first: what blames
  /// them goes with the good ones, and then heal would take them for a file. cost  1 round trip more, 2 where one is behind
  Answers<F> send_by_good_replicas(F& op, ChildSet targets) {
    Lookup look{.loc = op.loc};
    look.loc.inode = {};
    replicas_.request(look.xdata);
    look.xdata.set_int(keys::dht_linkto, 256);
    ReplicaStates seen(group_.size());
    const auto found = group_.wind_all(targets, call_, look);
    for (const std::size_t child : succeeded(found)) seen[child] = replicas_.read(**found[child]);
    const Readable readable = assess(seen, group_.arbiters());
    const ChildSet good = readable.metadata;
    if (succeeded(found).empty()) return group_.wind_all(targets, call_, op);
    // Too few may all be behind.
    if (!is_quorum(succeeded(found) | without_object(found)))
      return refused_by(targets, group_.raise(Errno::notconn).error());
    // Where nobody is known to be right, or who changed the mode died before all had it, no copy goes: it could be the
    // last one that is right.
    bool may_go = !good.empty();
    for (const std::size_t child : good)
      may_go = may_go && (seen[child]->stat.mode & 07777) == S_ISVTX;
    if (good.empty() || (op.xdata.contains(only_linkto) && !may_go)) {
      return refused_by(targets, group_.raise(good.empty() ? Errno::io : Errno::busy).error());
    }
    // No old copy goes ahead of good ones that will refuse.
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
