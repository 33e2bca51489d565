// The base of the classes that make up cluster/distribute, and the state that they have in common.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/reached.h"
#include "core/xlator.h"
#include "protocol/caller_flags.h"
#include "xlators/cluster/distribute/errors.h"
#include "xlators/cluster/distribute/migration/state.h"
#include "xlators/cluster/distribute/namespace/local_names.h"
#include "xlators/cluster/distribute/namespace/name_hints.h"
#include "xlators/cluster/distribute/namespace/rename_record.h"
#include "xlators/cluster/distribute/options.h"
#include "xlators/cluster/distribute/retry_limits.h"
#include "xlators/cluster/distribute/state.h"
#include "xlators/cluster/distribute/xattr_names.h"

namespace ashlar::distribute {

/// The locks on which the requests of a guarded call rely; see LockSet::guard.
struct LockGuard {
  Nanos since = never;                   ///< When the first of them was requested.
  std::uint64_t connection_changes = 0;  ///< Context::connection_changes at that time.
  /// For each lock, its subvolume and that subvolume's value of Context::connections.
  std::vector<std::pair<Child, std::uint64_t>> connections;
};

/// The state of one translator instance that more than one component needs. `Distribute` keeps the
/// options and the status of the subvolumes current. Vectors are indexed by Child.
struct Context {
  Xlator& xlator;
  const Log& log;
  Nursery& nursery;  ///< For work that continues after a fop has returned.

  Options options;
  XattrNames xattrs{"trusted.glusterfs.dht"};
  NameRules rules;

  std::vector<Child> all;
  std::vector<bool> is_up, is_decommissioned;
  /// Incremented whenever a connection is lost or made. Locks taken at a lower value are gone.
  std::vector<std::uint64_t> connections;
  std::uint64_t connection_changes = 0;  ///< The sum of `connections`.
  /// The guards of the lock sets that are held, by their lock owners.
  std::map<std::string, std::shared_ptr<const LockGuard>, std::less<>> guards;
  /// Null unless the call is guarded by a lock set that is still held.
  std::shared_ptr<const LockGuard> guard_of(const Call& call) const {
    const auto found = guards.find(call.lk_owner.view());
    return found == guards.end() ? nullptr : found->second;
  }

  /// The volume's commit hash (docs/internals/distribution.md), as last read from the root.
  std::uint32_t commit_hash = 0;
  std::uint64_t ended_changes = 0;  ///< Counts the replies to this client's changes.
  NameHints hints;
  LocalNames names_in_use;
  /// RenameRecovery::resolve, which every component can need and which needs most of them.
  std::function<Result<Void>(const Call&, const RenameRecord&)> resolve_rename;
  /// The encoded records of the renames that RenameRecovery is working on under their locks.
  std::multiset<std::string, std::less<>> renames_being_resolved;
};

/// The caller's context for a request that distribute makes on its own behalf.
inline Call as_root(const Call& call) { return caller_flags::for_housekeeping(call); }

/// Gives a component what Xlator gives a translator: the subvolumes, the log and the options.
class Component {
 protected:
  explicit Component(Context& context) : context_(context) {}

  Xlator& xlator() const { return context_.xlator; }
  const std::string& name() const { return xlator().name(); }
  std::size_t index() const { return xlator().index(); }
  Lane& lane() const { return xlator().lane(); }
  InodeTable& inodes() const { return xlator().inodes(); }
  std::unexpected<Error> raise(Errno code, std::string detail = {}) const {
    return fail(code, name(), std::move(detail));
  }

  bool is_single() const { return xlator().children().size() == 1; }
  const std::string& child_name(Child child) const { return xlator().children()[child]->name(); }
  std::vector<Child> others_than(Child child) const;

  /// Sends the request to one subvolume. A change for a guarded call (LockSet::guard) is refused
  /// once one of its locks is lost, and is never sent over a connection that is newer than they
  /// are. Suspends
  template <class F>
  Result<typename F::Reply> at(Child child, Call& call, F& op) {
    Xlator& subvolume = *xlator().children()[child];
    if constexpr (InodeWrite<F> || EntryWrite<F>)
      if (const std::shared_ptr<const LockGuard> guard = context_.guard_of(call)) {
        TRY_VOID(check_locks(call));
        Call pinned = call;
        pinned.locks_since = std::min(call.locks_since, guard->since);
        Result<typename F::Reply> reply = subvolume.fop(pinned, op);
        ++context_.ended_changes;
        if (!reply && reply.error() == Errno::notconn &&
            context_.connection_changes != guard->connection_changes)
          reply.error().xdata.set_int(lost_locks_key, 1);
        return reply;
      }
    Result<typename F::Reply> reply = subvolume.fop(call, op);
    if constexpr (InodeWrite<F> || EntryWrite<F> || std::same_as<F, Put>) ++context_.ended_changes;
    return reply;
  }
  /// errors  notconn: the call is guarded, and one of its locks is lost. Does not suspend
  Result<Void> check_locks(const Call& call) const;
  /// The record in a reply or a directory entry. The request must have asked for it.
  std::optional<RenameRecord> rename_in(const Dict& xattrs) const;
  /// The record of the object that a lookup has found.
  std::optional<RenameRecord> rename_at(const Result<Lookup::Reply>& answer) const;
  /// The error of work under namespace locks that has found the record of a rename. The rename can
  /// be resolved only after these locks are released, which `restart_if_locks_lost` does.
  std::unexpected<Error> unresolved(const Call& call, const RenameRecord& record) const;
  /// errors  unresolved: the answers for a locked name show a rename from or to that name
  Result<Void> check_no_rename(const Call& call, const Loc& loc,
                               const Answers<Lookup>& answers) const;
  /// Resolves the rename if the error is that of `unresolved`, and returns whether it was.
  /// The caller must hold no namespace lock. Suspends
  Result<bool> resolve_rename_of(const Error& error);
  /// Runs `work`, which takes locks, and starts it again if it fails because they were lost or
  /// because it has found an interrupted rename. So `work` must use no guarded call after a change
  /// that it cannot repeat. Suspends
  template <class Work>
  auto restart_if_locks_lost(Work work) -> decltype(work()) {
    for (int attempt = 1;; ++attempt) {
      auto outcome = work();
      if (outcome || !outcome.error().xdata.erase(lost_locks_key) ||
          attempt == retry_limits::lost_locks)
        return outcome;
      TRY(const bool has_resolved, resolve_rename_of(outcome.error()));
      if (!has_resolved)
        reached("distribute: an operation starts over because its locks were lost");
    }
  }
  /// Sends `make_op(child)` to each of the subvolumes in parallel. Suspends
  template <class F, class MakeOp>
  Answers<F> at_some(const std::vector<Child>& which, Call& call, MakeOp make_op) {
    return parallel(which, [&](Child child) {
      Call own = call;
      F op = make_op(child);
      return at(child, own, op);
    });
  }
  /// Sends a copy of the request to every subvolume in parallel. Suspends
  template <class F>
  Answers<F> at_all(Call& call, const F& op) {
    return at_some<F>(all_, call, [&](Child) { return op; });
  }
  /// Looks up a name or a gfid on every subvolume in parallel. Suspends
  Answers<Lookup> ask_all(Call& call, const Loc& loc, const Dict& xdata);
  /// A copy of `xdata` that also asks a lookup for distribute's own xattrs.
  Dict with_own_keys(const Dict& xdata, bool is_root = false) const;
  /// Runs `work` in the background once all subvolumes in `needed` are up, and repeats it for as
  /// long as it fails with a transient error. Does not suspend
  void retry_in_background(const Call& caller, std::vector<Child> needed,
                           std::function<Result<Void>(Call&)> work);

  InodeState& state_of(Inode& inode) { return inode.slots().get_or_make<InodeState>(index()); }
  /// Remembers which subvolume has the file's data.
  void cache_location(const Iatt& stat, Child cached);
  /// Parses the gfid2path xattrs. Some names may no longer exist.
  std::vector<Loc> names_in(const Dict& xattrs) const;
  /// The commit hash that a new directory gets.
  std::uint32_t commit_for_new_directory() const {
    return options_.lookup_optimize ? context_.commit_hash : Range::no_commit;
  }

  /// Decodes a reply or a directory entry. The request must have asked for the xattrs.
  MigrationState migration_state(const Iatt& stat, const Dict& xattrs) const {
    return MigrationState::decode(stat, xattrs, xattrs_, xlator());
  }
  MigrationState migration_state(const Lookup::Reply& reply) const {
    return migration_state(reply.stat, reply.xdata);
  }
  /// The predicates of MigrationState for a lookup that may have failed.
  bool is_linkto(const Result<Lookup::Reply>& answer) const {
    return answer && phase_of(answer->stat) == Phase::linkto &&
           migration_state(*answer).is_linkto();
  }
  bool may_be_last_copy(const Result<Lookup::Reply>& answer) const {
    return answer && migration_state(*answer).may_be_last_copy();
  }

  Context& context_;
  const Log& log_ = context_.log;
  Nursery& nursery_ = context_.nursery;
  const Options& options_ = context_.options;
  const XattrNames& xattrs_ = context_.xattrs;
  const NameRules& rules_ = context_.rules;
  const std::vector<Child>& all_ = context_.all;
  const std::vector<bool>& is_up_ = context_.is_up;
  const std::vector<bool>& is_decommissioned_ = context_.is_decommissioned;
  const std::vector<std::uint64_t>& connections_ = context_.connections;
  NameHints& hints_ = context_.hints;
};

}  // namespace ashlar::distribute
