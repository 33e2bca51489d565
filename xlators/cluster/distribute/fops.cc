// Dispatches each fop to the component that implements it. A volume with a single subvolume takes
// a shorter path, because it has nothing to distribute.
#include "protocol/cluster/clones.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/recycle.h"
#include "xlators/cluster/common/lock/on_all_children.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/distribute/check/name_check.h"
#include "xlators/cluster/distribute/clones.h"
#include "xlators/cluster/distribute/commands.h"
#include "xlators/cluster/distribute/directory/directory_fops.h"
#include "xlators/cluster/distribute/distribute.h"
#include "xlators/cluster/distribute/migration/client_fops.h"
#include "xlators/cluster/distribute/migration/overflow.h"
#include "xlators/cluster/distribute/namespace/recycle.h"
#include "xlators/cluster/distribute/quota.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

/// Fops that create a file in other ways than create, put and mknod. No client sends them.
template <class F>
concept Unsupported = AnyOf<F, Icreate, Namelink>;

/// Runs `send(op)` for a rename on the only subvolume, and syncs the new name if the request asks
/// for that.
template <class Send>
Result<Rename::Reply> name_on_single(Durability& durability, const Call& call, Rename& op,
                                     Send send) {
  if (!op.xdata.contains(s3_keys::durable_name)) return send(op);
  Rename plain = op;
  plain.xdata.erase(s3_keys::durable_name);
  TRY(Rename::Reply reply, send(plain));
  TRY_VOID(durability.sync_new_name(call, op.to, reply.stat.gfid, 0));
  return reply;
}

bool is_new_lock(const Lk& op) {
  return op.cmd != LockCmd::getlk && op.flock.type != Flock::unlock &&
         !op.xdata.contains(keys::lock_reclaim);
}

/// Sends the request, and completes a short read, which callers would take for the end of the file.
template <class F, class Send>
Result<typename F::Reply> in_full(F& op, std::string_view origin, Send send) {
  if constexpr (std::same_as<F, Read>)
    return cluster::read_whole(op, origin, send);
  else
    return send(op);
}

}  // namespace

// Defined here because the constructor instantiates `every` for all fops.
Distribute::Distribute(Setup setup, Options options)
    : EveryFopXlator<Distribute>(std::move(setup)) {
  use(std::move(options));
}

Distribute::~Distribute() = default;

template <class F>
Result<typename F::Reply> Distribute::every(Call& call, F& op) {
  if constexpr (!FdFop<F> && !LocFop<F>) {
    return next(call, op);
  } else if constexpr (Unsupported<F>) {
    if (is_single()) return next(call, op);
    return raise(Errno::opnotsupp, "distribute creates files only with create, put and mknod");
  } else {
    const InodePtr inode = inode_of(op);
    if (!inode) return raise(FdFop<F> ? Errno::badf : Errno::inval);
    if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
      if (Commands::is_command(op.dict)) {
        TRY_VOID(Commands(rebalance_parts()).run(call, inode, op.dict));
        return XdataReply{};
      }
    if constexpr (AnyOf<F, Setxattr, Fsetxattr, Removexattr, Fremovexattr>)
      TRY_VOID(parts_.virtual_xattrs.refuse_own(call, op));
    if constexpr (AnyOf<F, Getxattr, Fgetxattr>) {
      if (op.name_ == rebalance_status || op.name_ == rebalance_stop ||
          op.name_ == class_keys::rebalance_pause || op.name_ == class_keys::rebalance_resume)
        return rebalance_report(op.name_);
      if (auto answer = parts_.virtual_xattrs.answer_xattr(call, op.name_, inode))
        return *std::move(answer);
    }
    if constexpr (std::same_as<F, Entrylk>)
      if (op.xdata.contains(cluster::all_subvolumes_key)) return lock_all_subvolumes(call, op);
    if constexpr (std::same_as<F, Lk>)
      if (is_new_lock(op) && !call.is_internal() && !inode->is_dir())
        op.xdata.set_int(lock_keys::shortcuts, 1);
    if constexpr (ChangesData<F> || std::same_as<F, Read>)
      if (is_single())
        return in_full(op, name(), [&](F& part) { return parts_.migration.on_single(call, part); });
    if constexpr (std::same_as<F, Fsync>)
      if (is_single()) return parts_.unsynced.sync_single(call, op);
    if (is_single()) return next(call, op);
    if (inode->type() == 0) {
      Call own = as_root(call);
      Lookup look{.loc = Loc::of(inode)};
      TRY(const Lookup::Reply found, parts_.lookup.discover(own, look));
      inode->set_type(found.stat.mode);
    }
    if (inode->is_dir()) return parts_.directory_fops.on_directory(call, op);
    if constexpr (Allocates<F>)
      return Overflow(migrator_parts(), parts_.migration).on_file(call, op);
    else
      return in_full(op, name(), [&](F& part) { return parts_.migration.on_file(call, part); });
  }
}

/// The first subvolume is required, because it is the only one that clients of earlier releases
/// lock. The caller's changes cannot reach a subvolume that is skipped (Call::locks_since).
/// Suspends; cost as lock_on_all
Result<Entrylk::Reply> Distribute::lock_all_subvolumes(Call& call, Entrylk op) {
  op.xdata.erase(cluster::all_subvolumes_key);
  if (is_single()) return next(call, op);
  const bool unlocks = op.cmd == EntrylkCmd::unlock;
  std::vector<std::size_t> targets;
  for (const Child child : context_.all)
    if (!is_connecting_[child] || (child == 0 && !unlocks)) targets.push_back(child);
  const auto send = [&](std::size_t child, cluster::LockStep step) {
    Call own = call;
    Entrylk copy = op;
    if (op.cmd == EntrylkCmd::lock || step == cluster::LockStep::release)
      copy.cmd = cluster::entry_command(step);
    return children()[child]->fop(own, copy);
  };
  if (unlocks) {
    for (const auto& answer : parallel(
             targets, [&](std::size_t child) { return send(child, cluster::LockStep::release); }))
      TRY_VOID(answer);
    return Entrylk::Reply{};
  }
  TRY_VOID(cluster::lock_on_all(targets, send, [&](std::size_t child, const Error& error) {
    return child != 0 && (error == Errno::notconn || !context_.is_up[child]);
  }));
  return Entrylk::Reply{};
}

// --- Names ---------------------------------------------------------------------------------------

Result<Lookup::Reply> Distribute::fop(Call& call, Lookup& op) {
  const InodePtr parent = op.loc.is_named() ? op.loc.parent : InodePtr();
  Result<Lookup::Reply> reply =
      is_single() ? parts_.single.lookup_single(call, op) : parts_.lookup.fop(call, op);
  if (reply) parts_.trash.record(parent, reply->stat);
  return reply;
}

Result<Create::Reply> Distribute::fop(Call& call, Create& op) {
  return is_single() ? parts_.single.make_single(call, op) : parts_.create.make(call, op);
}

Result<Put::Reply> Distribute::fop(Call& call, Put& op) {
  if (!atomic_put::is_requested(op))
    return is_single() ? next(call, op) : raise(Errno::opnotsupp, "a put must be atomic");
  if (!is_single()) return parts_.create.make(call, op);
  const bool has_data = !op.data.empty();
  TRY(Put::Reply made, parts_.single.make_single(call, op));
  if (has_data) parts_.migration.record_write(*inodes().intern(made.stat), 0);
  return made;
}

Result<Mknod::Reply> Distribute::fop(Call& call, Mknod& op) {
  if (!parts_.placement.classes().are_several()) op.xdata.erase(class_keys::beside);
  const std::optional<Child> beside =
      Clones(migrator_parts(), parts_.migration).take_place(call, op);
  return is_single() ? parts_.single.make_single(call, op) : parts_.create.make(call, op, beside);
}

Result<Symlink::Reply> Distribute::fop(Call& call, Symlink& op) {
  return is_single() ? parts_.single.make_single(call, op) : parts_.create.make(call, op);
}

Result<Mkdir::Reply> Distribute::fop(Call& call, Mkdir& op) {
  return is_single() ? parts_.single.mkdir_single(call, op) : parts_.create.fop(call, op);
}

Result<Link::Reply> Distribute::fop(Call& call, Link& op) {
  return move_within_quota(*this, call, op, [&](Link& link) {
    return is_single() ? parts_.single.make_single(call, link) : parts_.create.fop(call, link);
  });
}

Result<Unlink::Reply> Distribute::fop(Call& call, Unlink& op) {
  if (op.xdata.contains(unlink_keys::keeps_last)) return parts_.remove.unlink_unless_last(call, op);
  return is_single() ? parts_.durability.unlink_on(0, call, op) : parts_.remove.fop(call, op);
}

Result<Rmdir::Reply> Distribute::fop(Call& call, Rmdir& op) {
  return is_single() ? parts_.single.rmdir_single(call, op) : parts_.remove.fop(call, op);
}

Result<Rename::Reply> Distribute::fop(Call& call, Rename& op) {
  if (!is_single() && op.xdata.contains(recycle::keep_key)) return BinRename(parts_).fop(call, op);
  if (recycle::is_unexamined(op.xdata)) BinRename::add_conditions(op.xdata);
  TRY_VOID(parts_.trash.prepare_rename(call, op.from));
  return move_within_quota(*this, call, op, [&](Rename& move) {
    if (!is_single()) return parts_.rename.fop(call, move);
    return name_on_single(parts_.durability, call, move,
                          [&](Rename& one) { return parts_.single.rename_single(call, one); });
  });
}

// --- Files ---------------------------------------------------------------------------------------

Result<Open::Reply> Distribute::fop(Call& call, Open& op) {
  return is_single() ? next(call, op) : parts_.migration.fop(call, op);
}

Result<CopyFileRange::Reply> Distribute::fop(Call& call, CopyFileRange& op) {
  return Clones(migrator_parts(), parts_.migration).copy(call, op);
}

Result<Flush::Reply> Distribute::fop(Call& call, Flush& op) {
  if (is_single() || !op.fd) return next(call, op);
  TRY_VOID(parts_.migration.flush_other_fds(call, op.fd));
  return every(call, op);
}

// --- Directories ---------------------------------------------------------------------------------

Result<Opendir::Reply> Distribute::fop(Call& call, Opendir& op) {
  return is_single() ? next(call, op) : parts_.readdir.fop(call, op);
}

Result<Readdirp::Reply> Distribute::fop(Call& call, Readdirp& op) {
  return is_single() ? parts_.single.read_single(call, op)
                     : parts_.readdir.read_directory(call, op);
}

/// Sent as readdirp, because only the attributes distinguish linkto files from other files. A
/// caller that sets s3_keys::plain_names accepts their names, so the subvolumes get a readdir.
Result<Readdir::Reply> Distribute::fop(Call& call, Readdir& op) {
  if (is_single()) return next(call, op);
  if (op.xdata.contains(sorted_window::from)) return parts_.readdir.read_window(call, op);
  Readdirp read{.fd = op.fd, .offset = op.offset, .size = op.size, .xdata = op.xdata};
  return parts_.readdir.read_directory(call, read);
}

Result<Fsyncdir::Reply> Distribute::fop(Call& call, Fsyncdir& op) {
  return is_single() || !op.fd ? next(call, op) : parts_.directory_fops.fop(call, op);
}

// --- The whole volume ----------------------------------------------------------------------------

Result<Statfs::Reply> Distribute::fop(Call& call, Statfs& op) {
  const auto ask = [&](Statfs request) {
    return is_single() ? next(call, request) : parts_.placement.fop(call, request);
  };
  TRY(Statfs::Reply reply, ask(op));
  if (!reply.xdata.contains(quota_keys::deem_statfs)) return reply;
  op.xdata.set_int(quota_keys::ignore_deem_statfs, 1);
  TRY(const Statfs::Reply disks, ask(op));
  fit_to_disks(reply.statfs, disks.statfs);
  return reply;
}

/// Goes to every subvolume, because it registers the xattrs of interest with all bricks.
Result<Ipc::Reply> Distribute::fop(Call& call, Ipc& op) {
  if (fsck::is_for_distribute(op.op)) return NameCheck(migrator_parts(), call).serve(op);
  if (is_single()) return next(call, op);
  if (clones::is_query(op)) return Clones(migrator_parts(), parts_.migration).best_support(call);
  Answers<Ipc> answers = parallel(children(), [&](Xlator* child) {
    Call own = call;
    Ipc copy = op;
    return child->fop(own, copy);
  });
  for (auto& answer : answers)
    if (!answer && answer.error() != Errno::notconn) return std::move(answer);
  return std::move(answers.front());
}

}  // namespace ashlar::distribute
