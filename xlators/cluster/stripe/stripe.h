// Declares cluster/stripe. The format and the protocols are in docs/internals/striping.md.
#pragma once

#include <fcntl.h>

#include <functional>
#include <numeric>
#include <string>
#include <vector>

#include "core/xlator.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/lock/on_all_children.h"
#include "xlators/cluster/common/lock/probed_locks.h"
#include "xlators/cluster/stripe/layout_xattrs.h"
#include "xlators/cluster/stripe/recent_writes.h"

namespace ashlar::stripe {

using cluster::Answers;
using cluster::ChildSet;
using cluster::failed;
using cluster::succeeded;

/// cluster/stripe: divides each file among all children, so that they serve it in parallel.
///
/// Place    client graph, below distribute, above protocol/client or replicate; 2 to 31 children.
/// Promise  callers see one file. There is no redundancy: while a child is down, the stripe is
///          down. The first child decides which names exist. Entries that a failed client left
///          missing or surplus on the others are repaired by the next lookup.
/// Cost     one request to each child involved, in parallel; 3 to 5 round trips to create or change
///          a name.
class Stripe final : public EveryFopXlator<Stripe> {
 public:
  struct Options {
    std::string block_size = "128KB";
    bool coalesces = true;
    bool uses_xattr = true;
    static constexpr auto keys = std::tuple{
        key("block-size", &Options::block_size,
            "Chunk size of new files: a size, or a list of pattern:size"),
        key("coalesce", &Options::coalesces, "Store the chunks of new files contiguously"),
        key("use-xattr", &Options::uses_xattr, "Ignored: the layout is always stored in xattrs"),
    };
  };
  Stripe(Setup setup, Options options);
  ~Stripe() override;

  Result<Void> init() override;
  Result<Void> reconfigure(const OptionMap& map) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;

  using EveryFopXlator<Stripe>::fop;
  // names.cc
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Mknod::Reply> fop(Call& call, Mknod& op) override;
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override;
  Result<Link::Reply> fop(Call& call, Link& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  // data.cc
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override;
  Result<Read::Reply> fop(Call& call, Read& op) override;
  Result<Write::Reply> fop(Call& call, Write& op) override;
  Result<Truncate::Reply> fop(Call& call, Truncate& op) override;
  Result<Ftruncate::Reply> fop(Call& call, Ftruncate& op) override;
  Result<Fallocate::Reply> fop(Call& call, Fallocate& op) override;
  Result<Discard::Reply> fop(Call& call, Discard& op) override;
  Result<Zerofill::Reply> fop(Call& call, Zerofill& op) override;
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;
  Result<Rchecksum::Reply> fop(Call& call, Rchecksum& op) override;
  // seek.cc
  Result<Seek::Reply> fop(Call& call, Seek& op) override;
  // stripe.cc
  Result<Stat::Reply> fop(Call& call, Stat& op) override;
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override;
  Result<Statfs::Reply> fop(Call& call, Statfs& op) override;
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override;
  Result<Lk::Reply> fop(Call& call, Lk& op) override;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op);

 private:
  /// The cached state of a regular file.
  struct FileState final : Slot {
    Layout layout;
    Iatt stat;     ///< The merged attributes, as last seen.
    Iatt settled;  ///< As last seen while no other client was changing the size.
    /// The file was absent or a linkto file, so it may have been recreated with another layout.
    bool may_be_new = false;
    /// The name and the length of every piece are known to be durable.
    bool are_pieces_synced = false;
    RecentWrites recent_writes;
    /// While writes are in progress: the attributes before them, or in the last reply to one.
    /// A concurrent stat does not change them, so the replies together show the whole growth.
    Iatt written;
    std::size_t writes_in_progress = 0;
    /// The POSIX locks that this client was granted, and those that await_last_holder has covered.
    std::uint64_t grants = 0, awaited_grants = 0;
  };
  /// The purpose of the lock that covers changes under POSIX locks.
  static constexpr const char* guard_purpose = "guard";
  /// The lock under which several pieces change the size of the file. It precedes the guard.
  static constexpr const char* append_purpose = "append";
  struct SizeRule {
    std::string pattern;
    std::uint64_t bytes = 0;
  };

  // stripe.cc
  Result<std::vector<SizeRule>> parse_sizes(const std::string& text) const;
  /// errors  badfd: the fd has lost a POSIX lock. May suspend; cost 0
  Result<Void> check_locks(Call& call, const FdPtr& fd);
  bool has_locks(const FdPtr& fd) {
    const cluster::OpenFd* open = group_.open_fd(*fd);
    return open != nullptr && open->has_locks;
  }
  /// Waits for the changes that the former holders of this client's POSIX locks have on their way.
  /// Suspends; cost 0, or 2 round trips for the first call after a POSIX lock was granted
  Result<Void> await_last_holder(const Call& call, const FdPtr& fd);
  template <class Change>
  std::invoke_result_t<Change, Call&> with_guard(Call& call, const FdPtr& fd, Change change);
  /// As with_guard, for a change that is safe to repeat after a lost connection.
  template <class Change>
  std::invoke_result_t<Change, Call&> unless_lock_lost(Call& call, const FdPtr& fd, Change change) {
    if (!fd) return raise(Errno::badf);
    const auto guarded = [&](Call& own) { return with_guard(own, fd, change); };
    if (!has_locks(fd)) return guarded(call);
    return cluster::with_probed_locks(lane(), call, [&] { return check_locks(call, fd); }, guarded);
  }
  ChildSet others() const { return group_.all() - ChildSet::of(0); }
  static Call as_root(const Call& call);
  template <class F>
  Result<StatReply> merged_stat(Call& call, F& op);
  template <class F>
  Result<DictReply> get_xattr(Call& call, F& op);
  /// Merges the attributes of the pieces, indexed by child, into those of the file.
  static Iatt merge(const Layout& layout, const std::vector<const Iatt*>& pieces);
  /// Returns null unless the inode is a regular file. Suspends; cost 0 if cached, else 1 round trip
  Result<FileState*> state_of(const Call& call, const InodePtr& inode);
  Result<FileState*> update_state(const Call& call, const Iatt& stat, const Dict& xattrs);
  Layout layout_for(std::string_view file_name) const;
  template <class F>
  Answers<F> follow_first(const Call& call, F op, const Iatt& first);
  template <class F>
  Result<Answers<F>> change_mode(Call& call, const F& op);
  void repair_permissions(const Call& call, const std::vector<const Iatt*>& pieces);
  template <class Send>
  Result<std::vector<std::size_t>> lock_children(Send send);
  template <class Work>
  std::invoke_result_t<Work, Call&> with_file_lock(const Call& call, const FdPtr& fd,
                                                   const char* purpose, Work work,
                                                   const Flock& lock = {.type = Flock::write});

  // repair.cc
  Loc parking_name(const Gfid& gfid) const;
  struct RepairResult {
    bool exists = false;          ///< The first child has the name.
    bool has_other_data = false;  ///< It is a file that may have data on other children.
  };
  Result<RepairResult> repair(const Call& call, const Loc& loc);
  Result<Void> sync_first(const Call& call);
  Result<bool> is_incomplete_in_trash(Call& call, const Loc& loc, const Answers<Lookup>& named);
  Result<Void> restore_name(Call& call, const Loc& loc, const Lookup::Reply& first,
                            std::size_t child);
  Result<Void> remove_stray(const Call& call, const Loc& loc, const Iatt& stat, std::size_t child);
  Result<Void> remove_directory(const Call& call, const Loc& loc, std::size_t child);

  // names.cc
  class NameLock;
  template <class F>
  Result<Answers<F>> make_everywhere(Call& call, const F& first, const Loc& loc,
                                     const std::function<F(std::size_t)>& request);
  /// Repeats on one of the other children what the first has done.
  template <class F>
  using Follow = std::function<Result<Void>(Call, std::size_t, const typename F::Reply&)>;
  template <class F>
  Result<typename F::Reply> change_names(Call& call, const F& op, const std::vector<Loc>& names,
                                         const Follow<F>& follow);
  Result<Void> remove_incomplete_from_trash(const Call& call, const std::vector<Dict>& reports);

  // data.cc
  struct Piece {
    Payload data;
    bool is_read = false;
    std::uint32_t mode = 0;
  };
  Result<std::uint32_t> mode_after(const Call& call, const FdPtr& fd, const FileState& state,
                                   const std::vector<std::uint32_t>& of_pieces);
  template <class F>
  Result<typename F::Reply> open(Call& call, F& op, std::int32_t flags);
  Result<Void> read_extents(const Call& call, const Read& op, const Plan& plan,
                            std::vector<Piece>& pieces);
  Result<Write::Reply> write_at(const Call& call, const Write& op, FileState& state,
                                std::uint64_t offset);
  Result<Void> sync_pieces_once(const Call& call, const Write& op, FileState& state);
  Result<Write::Reply> append(const Call& call, const Write& op, FileState& state);
  template <class F>
  Result<Answers<F>> truncate_pieces(Call& call, const F& op, const FdPtr& fd, FileState& state);
  template <class Work>
  std::invoke_result_t<Work, Call&> with_size_lock(Call& call, const FdPtr& fd, const Flock& lock,
                                                   Work work);
  Result<std::uint64_t> settled_size(Call& call, const FdPtr& fd, FileState& state,
                                     const Iatt& seen);
  template <class F>
  Result<PrePostReply> truncate_locked(Call& call, F& op, const FdPtr& fd);
  template <class F>
  Result<PrePostReply> truncate_file(Call& call, F& op, const InodePtr& inode);
  template <class F>
  Result<PrePostReply> change_range(Call& call, F& op);

  // seek.cc
  Result<std::uint64_t> seek_on(std::size_t child, Call call, const Seek& op, const Layout& layout,
                                std::uint64_t size);

  Options options_;
  std::vector<SizeRule> sizes_;
  LayoutXattrs xattrs_;
  cluster::ChildGroup group_;
  bool is_reported_up_ = false, has_reported_ = false;
};

/// Takes a lock on all children, except those that lack the object. See cluster::lock_on_all.
template <class Send>
Result<std::vector<std::size_t>> Stripe::lock_children(Send send) {
  std::vector<std::size_t> all(group_.size());
  std::iota(all.begin(), all.end(), std::size_t{0});
  return cluster::lock_on_all(std::move(all), send, [](std::size_t child, const Error& error) {
    return child != 0 && is_gone(error.code);
  });
}

/// Runs `work` under a lock on the file, which excludes other clients with the same `purpose`.
/// `lock` has the type and the range.
/// `work` gets the call for its requests, which fail on a child that has lost the lock.
/// Suspends; cost 2 round trips
template <class Work>
std::invoke_result_t<Work, Call&> Stripe::with_file_lock(const Call& caller, const FdPtr& fd,
                                                         const char* purpose, Work work,
                                                         const Flock& lock) {
  using cluster::LockStep;
  Call guarded = cluster::relying_on_locks(caller, lane().now());
  const LkOwner owner = LkOwner::from_number(lane().random());
  const auto send = [&](std::size_t child, LockStep step) {
    Call call = as_root(guarded);
    call.lk_owner = owner;
    const std::uint32_t type = step == LockStep::release ? Flock::unlock : lock.type;
    return group_.wind(
        child, call,
        Finodelk{.fd = fd,
                 .volume = name() + ":" + purpose,
                 .cmd = step == LockStep::wait ? LockCmd::setlkw : LockCmd::setlk,
                 .flock = {.type = type, .start = lock.start, .len = lock.len, .lk_owner = owner}});
  };
  TRY(const std::vector<std::size_t> held, lock_children(send));
  auto outcome = work(guarded);
  const Shield shield;
  for (const auto& unlocked :
       parallel(held, [&](std::size_t child) { return send(child, LockStep::release); }))
    if (!unlocked)
      log_.debug("cannot unlock <gfid:{}> for {}: {}", fd->gfid().text(), purpose,
                 describe(unlocked.error()));
  return outcome;
}

/// Runs `change(Call&)` unless the fd has lost a POSIX lock. Those are on the first child only, and
/// can be lost while the change is on its way to another. The change therefore shares a lock on all
/// children, the guard, for which the next holder waits.
/// Suspends; cost 0, or 2 round trips if the fd has POSIX locks
template <class Change>
std::invoke_result_t<Change, Call&> Stripe::with_guard(Call& call, const FdPtr& fd, Change change) {
  TRY_VOID(await_last_holder(call, fd));
  if (!has_locks(fd)) return change(call);
  const auto check_and_change = [&](Call& guarded) -> std::invoke_result_t<Change, Call&> {
    TRY_VOID(check_locks(guarded, fd));
    return change(guarded);
  };
  return with_file_lock(call, fd, guard_purpose, check_and_change, {.type = Flock::read});
}

}  // namespace ashlar::stripe
