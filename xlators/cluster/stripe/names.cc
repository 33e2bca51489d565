// Namespace fops. The first child is authoritative: a name is created and removed there first. A
// client holds an entry lock while it changes a name, so any difference seen under that lock is the
// result of a failure. The next lookup or change of the name repairs it (repair.cc).
#include <algorithm>
#include <tuple>

#include "core/runtime/reached.h"
#include "protocol/brick/salvage_requests.h"
#include "xlators/cluster/stripe/stripe.h"

namespace ashlar::stripe {
namespace {

/// Drops distribute's condition on the layout of the parent from a request for another child than
/// the first. Distribute sees only the first child's layout, and would never repair the others.
template <class F>
F without_parent_condition(F op) {
  if (const auto key = op.xdata.get_text(keys::preop_parent_key)) op.xdata.erase(std::string(*key));
  op.xdata.erase(keys::preop_parent_key);
  op.xdata.erase(create_keys::parent_xattr);
  return op;
}

}  // namespace

/// Entry locks, on all children, for the names that one operation changes.
class Stripe::NameLock {
 public:
  NameLock(Stripe& owner, const Call& call)
      : owner_(owner),
        guarded_(cluster::relying_on_locks(call, owner.lane().now())),
        call_(as_root(guarded_)) {
    call_.lk_owner = LkOwner::from_number(owner.lane().random());
  }
  ~NameLock() { release(); }
  NameLock(const NameLock&) = delete;
  NameLock& operator=(const NameLock&) = delete;

  /// Locks the names in an order that all clients share. Returns the call for the operation's
  /// requests, which fail on a child that has lost the locks. Suspends; cost 1 round trip for each
  Result<Call> take(std::vector<Loc> names) {
    std::ranges::sort(names, {},
                      [](const Loc& loc) { return std::tuple(loc.pargfid(), loc.name); });
    for (const Loc& loc : names) {
      if (!held_.empty() && held_.back().loc.parent == loc.parent &&
          held_.back().loc.name == loc.name)
        continue;
      const auto send = [&](std::size_t child, cluster::LockStep step) {
        Call call = call_;
        return owner_.group_.wind(child, call, request(owner_, loc, cluster::entry_command(step)));
      };
      TRY(const std::vector<std::size_t> children, owner_.lock_children(send));
      for (const std::size_t child : children) held_.push_back({.loc = loc, .child = child});
    }
    return guarded_;
  }
  /// Unlocks without waiting for the replies.
  void release() {
    for (Held& one : held_)
      owner_.nursery_.spawn([owner = &owner_, call = call_, held = std::move(one)]() mutable {
        Shield shield;  // a leaked lock would block every client
        const auto done =
            owner->group_.wind(held.child, call, request(*owner, held.loc, EntrylkCmd::unlock));
        if (!done && !is_gone(done.error()) && done.error() != Errno::notconn)
          owner->log_.warning("cannot unlock {}: {}", describe(held.loc), describe(done.error()));
      });
    held_.clear();
  }

 private:
  struct Held {
    Loc loc;
    std::size_t child = 0;
  };
  static Entrylk request(const Stripe& owner, const Loc& loc, EntrylkCmd cmd) {
    return {.loc = Loc::of(loc.parent),
            .volume = owner.name(),
            .basename = loc.name,
            .cmd = cmd,
            .type = EntrylkType::write};
  }

  Stripe& owner_;
  Call guarded_, call_;
  std::vector<Held> held_;
};

// --- Lookup and listing -------------------------------------------------------------------------

/// cost  1 round trip; 5 or more with a repair
Result<Lookup::Reply> Stripe::fop(Call& call, Lookup& op) {
  Lookup all = op;
  xattrs_.ask(all.xdata);
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    Answers<Lookup> answers = group_.wind_all(group_.all(), call, all);
    if (!*answers[0]) {
      FileState* const known =
          op.loc.inode ? op.loc.inode->slots().get<FileState>(index()) : nullptr;
      if (known) known->may_be_new = true;
      return std::move(*answers[0]);
    }
    Lookup::Reply reply = **answers[0];
    LayoutXattrs::drop_from(reply.xdata);
    if (!reply.stat.is_regular() && !reply.stat.is_dir()) return reply;
    bool differs = false;
    std::vector<const Iatt*> pieces = {&(*answers[0])->stat};
    for (const std::size_t child : others()) {
      const Result<Lookup::Reply>& answer = *answers[child];
      if (!answer && !is_gone(answer.error())) return std::unexpected(answer.error());
      const bool fits = answer && answer->stat.gfid == reply.stat.gfid;
      differs |= !fits;
      pieces.push_back(fits ? &answer->stat : nullptr);
    }
    // A lookup by gfid finds a piece under any name, so a missing piece has no data to recover.
    if (differs && op.loc.is_named()) {
      if (attempt == attempts_max)
        return raise(Errno::io,
                     fmt::format("{}: the subvolumes of the stripe still differ after {} repairs",
                                 describe(op.loc), attempt - 1));
      NameLock lock(*this, call);
      TRY(const Call guarded, lock.take({op.loc}));
      TRY_VOID(repair(guarded, op.loc));
      continue;
    }
    repair_permissions(call, pieces);
    if (reply.stat.is_dir()) return reply;
    TRY(FileState* const state, update_state(call, (*answers[0])->stat, (*answers[0])->xdata));
    reply.stat = state->stat = merge(state->layout, pieces);
    const auto content = reply.xdata.get_bytes(keys::content);
    const bool is_whole = reply.stat.size <= state->layout.chunk_size;
    if (content && (!is_whole || content->size() != reply.stat.size))
      reply.xdata.erase(keys::content);
    return reply;
  }
}

/// Regular files are listed without attributes, because their size depends on all children. The
/// caller looks up the ones that it needs.
/// cost  1 round trip
Result<Readdirp::Reply> Stripe::fop(Call& call, Readdirp& op) {
  Result<Readdirp::Reply> reply = group_.wind(0, call, op);
  if (!reply) return reply;
  for (DirEntry& entry : reply->entries) {
    if (entry.stat.is_regular()) entry.stat = {};
    LayoutXattrs::drop_from(entry.dict);
  }
  return reply;
}

// --- New names ----------------------------------------------------------------------------------

/// Creates the object on the first child, then on the others, and undoes everything if one fails.
/// The caller holds the entry lock.
template <class F>
Result<Answers<F>> Stripe::make_everywhere(Call& call, const F& first, const Loc& loc,
                                           const std::function<F(std::size_t)>& request) {
  Answers<F> answers(group_.size());
  answers[0].emplace(group_.wind(0, call, first));
  if (!*answers[0]) return std::unexpected(answers[0]->error());
  // The brick already had a non-regular object with this gfid, and has linked it to the name.
  if (std::same_as<F, Mknod> && !(*answers[0])->stat.is_regular()) return answers;
  const Gfid gfid = (*answers[0])->stat.gfid;
  const Loc name = Loc::of(loc.parent, loc.name);
  const auto make = [&](std::size_t child) -> Result<typename F::Reply> {
    Call own = call;
    Result<typename F::Reply> made =
        group_.wind(child, own, without_parent_condition(request(child)));
    if (made || made.error() != Errno::exist) return made;
    Call root = as_root(call);
    const Result<Lookup::Reply> there = group_.wind(child, root, Lookup{.loc = name});
    if (!there) {
      // A repair of its correct name may just have taken a directory away.
      if (!is_gone(there.error())) return std::unexpected(there.error());
    } else if (there->stat.gfid != gfid) {
      TRY_VOID(remove_stray(call, name, there->stat, child));
    } else if constexpr (std::same_as<F, Mkdir>) {
      return Mkdir::Reply{.stat = there->stat};
    } else {
      // Left over from an earlier migration.
      TRY_VOID(group_.wind(child, root, Unlink{.loc = name}));
    }
    return group_.wind(child, own, without_parent_condition(request(child)));
  };
  parallel(others(), [&](std::size_t child) {
    answers[child].emplace(make(child));
    return Void{};
  });
  const ChildSet lost = failed(answers);
  if (lost.empty()) return answers;
  Call root = as_root(call);
  for (const std::size_t child : succeeded(answers)) {
    if constexpr (std::same_as<F, Mkdir>)
      (void)group_.wind(child, root, Rmdir{.loc = name});  // leftovers are repaired later
    else
      (void)group_.wind(child, root, Unlink{.loc = name});
  }
  return std::unexpected(answers[lost.front()]->error());
}

/// cost  3 round trips; 4 if the file exists
Result<Create::Reply> Stripe::fop(Call& caller, Create& op) {
  const Layout layout = layout_for(op.loc.name);
  NameLock lock(*this, caller);
  TRY(Call call, lock.take({op.loc}));
  Create first = op;
  first.flags &= ~(O_APPEND | O_TRUNC);
  first.xdata = xattrs_.with_layout(op.xdata, layout, 0);
  Call root = as_root(call);
  if (!(op.flags & O_EXCL)) {
    // An existing file is opened on all children instead.
    const Loc name = Loc::of(op.loc.parent, op.loc.name);
    const Result<Lookup::Reply> there = group_.wind(0, root, Lookup{.loc = name});
    if (there) {
      lock.release();
      Lookup look{.loc = name};
      TRY(const Lookup::Reply found, fop(caller, look));
      Open open{.loc = Loc::of(inodes().intern(found.stat)), .flags = op.flags & ~O_CREAT};
      TRY(Open::Reply opened, fop(caller, open));
      return Create::Reply{.fd = std::move(opened.fd),
                           .stat = found.stat,
                           .preparent = found.postparent,
                           .postparent = found.postparent};
    }
    if (!is_gone(there.error())) return std::unexpected(there.error());
  }
  first.flags |= O_EXCL;
  TRY(Answers<Create> answers, make_everywhere<Create>(call, first, op.loc, [&](std::size_t child) {
        Create piece = first;
        piece.xdata = xattrs_.with_layout(op.xdata, layout, child);
        return piece;
      }));
  Create::Reply reply = std::move(**answers[0]);
  TRY(FileState* const state, update_state(call, reply.stat, first.xdata));
  if (state) state->stat = reply.stat;
  reply.fd = group_.make_fd(inodes().intern(reply.stat), first.flags, call.pid,
                            cluster::take_fds(answers, others(), 0, reply));
  reply.fd->set_flags(op.flags);
  return reply;
}

/// Special files exist on the first child only.
/// cost  3 round trips; 1 for a special file
Result<Mknod::Reply> Stripe::fop(Call& caller, Mknod& op) {
  const std::uint32_t type = op.mode & S_IFMT;
  if (type != S_IFREG && type != 0) return group_.wind(0, caller, op);
  const Layout layout = layout_for(op.loc.name);
  NameLock lock(*this, caller);
  TRY(Call call, lock.take({op.loc}));
  const auto request = [&](std::size_t child) {
    Mknod piece = op;
    piece.xdata = xattrs_.with_layout(op.xdata, layout, child);
    return piece;
  };
  const Mknod first = request(0);
  TRY(Answers<Mknod> answers, make_everywhere<Mknod>(call, first, op.loc, request));
  Mknod::Reply reply = std::move(**answers[0]);
  if (!reply.stat.is_regular()) return reply;
  // A brick that already has a piece with this gfid links the name to it. The link count shows
  // this, so that the migrator does not take the file for a new, empty one.
  for (const std::size_t child : others())
    reply.stat.nlink = std::max(reply.stat.nlink, (*answers[child])->stat.nlink);
  TRY(FileState* const state, update_state(call, reply.stat, first.xdata));
  if (state) state->stat = reply.stat;
  return reply;
}

/// cost  3 round trips
Result<Mkdir::Reply> Stripe::fop(Call& caller, Mkdir& op) {
  NameLock lock(*this, caller);
  TRY(Call call, lock.take({op.loc}));
  TRY(Answers<Mkdir> answers,
      make_everywhere<Mkdir>(call, op, op.loc, [&](std::size_t) { return op; }));
  return std::move(**answers[0]);
}

/// Links on the first child last. If only the first child had the new name, removing the file's
/// other name would delete the other pieces.
/// cost  4 round trips
Result<Link::Reply> Stripe::fop(Call& caller, Link& op) {
  TRY(const FileState* const state, state_of(caller, op.from.inode));
  if (!state) return group_.wind(0, caller, op);
  NameLock lock(*this, caller);
  TRY(Call call, lock.take({op.to}));
  TRY(const RepairResult there, repair(call, op.to));
  if (there.exists) return group_.wind(0, call, op);  // it detects a repeated request
  Call root = as_root(call);
  const Answers<Link> answers = group_.wind_all(others(), root, without_parent_condition(op));
  const ChildSet lost = failed(answers);
  Result<Link::Reply> reply = lost.empty() ? group_.wind(0, call, op) : *answers[lost.front()];
  if (!reply) {
    (void)repair(call, op.to);  // leftovers are repaired later
    return reply;
  }
  std::vector<const Iatt*> pieces = {&reply->stat};
  for (const std::size_t child : others()) pieces.push_back(&(*answers[child])->stat);
  reply->stat = merge(state->layout, pieces);
  return reply;
}

// --- Removal and rename -------------------------------------------------------------------------

/// Applies `op` to the first child, then `follow` to the others. The names are repaired first,
/// because one of them may be the only name of another file's piece. The last of `names` is the one
/// whose object is removed.
template <class F>
Result<typename F::Reply> Stripe::change_names(Call& caller, const F& op,
                                               const std::vector<Loc>& names,
                                               const Follow<F>& follow) {
  NameLock lock(*this, caller);
  TRY(Call call, lock.take(names));
  const auto repaired = parallel(names, [&](const Loc& name) { return repair(call, name); });
  for (const Result<RepairResult>& one : repaired)
    if (!one) return std::unexpected(one.error());
  Result<typename F::Reply> reply = group_.wind(0, call, op);
  if (!reply) return reply;
  const Result<Void> synced = repaired.back()->has_other_data ? sync_first(call) : Void{};
  parallel(others(), [&](std::size_t child) {
    const Result<Void> done = synced ? follow(as_root(call), child, *reply) : synced;
    if (!done && !is_gone(done.error()))
      log_.info("{}: {} failed on {}: {}; the next use of the name repairs it",
                describe(names.front()), F::name, group_[child].xlator->name(),
                describe(done.error()));
    return Void{};
  });
  return reply;
}

namespace {

/// Returns the xdata with which salvage treats the other pieces as it treats the first.
Dict like_first_piece(const Call& call, const Dict& request) {
  Dict xdata;
  xdata.set_int(salvage::repair_key, salvage::is_repair(call, request) ? 1 : 0);
  return xdata;
}

}  // namespace

/// cost  4 round trips; 5 for a file of more than one chunk
Result<Unlink::Reply> Stripe::fop(Call& call, Unlink& op) {
  Unlink first = op, piece{.loc = op.loc, .xdata = like_first_piece(call, op.xdata)};
  first.xdata.set_int(trash::report_key, 1);
  piece.xdata.set_int(trash::report_key, 1);
  std::vector<Dict> reports(group_.size());
  const auto follow = [&](Call own, std::size_t child, const auto&) -> Result<Void> {
    TRY(Unlink::Reply removed, group_.wind(child, own, piece));
    reports[child] = std::move(removed.xdata);
    return Void{};
  };
  TRY(Unlink::Reply reply, change_names(call, first, {op.loc}, follow));
  reports[0] = reply.xdata;
  if (const Result<Void> done = remove_incomplete_from_trash(call, reports); !done)
    log_.warning("{}: only a part of the file is in the trash, and cannot be removed: {}",
                 describe(op.loc), describe(done.error()));
  return reply;
}

/// Each brick decides alone whether the trash keeps its piece, which may be too large or find no
/// room. Without that piece, the file would be restored with zeros in place of its data.
/// reports  the xdata of each child's reply to the unlink
/// Suspends; cost nothing unless the file is incomplete
Result<Void> Stripe::remove_incomplete_from_trash(const Call& caller,
                                                  const std::vector<Dict>& reports) {
  const auto is_lost = [](const Dict& report) { return report.contains(trash::not_kept_key); };
  if (std::ranges::none_of(reports, is_lost)) return Void{};
  Call call = as_root(caller);
  // The first piece goes first, because no client sees the file without it.
  for (const std::size_t child : group_.all()) {
    const std::optional<Gfid> directory = reports[child].get_gfid(trash::directory_key);
    const std::optional<std::string_view> name = reports[child].get_text(trash::name_key);
    if (!directory || !name) continue;
    const Unlink kept{.loc = Loc::of(inodes().intern(*directory, S_IFDIR), *name)};
    TRY_VOID(unless_gone(group_.wind(child, call, kept)));
    reached("stripe: a piece of an incomplete file leaves the trash");
  }
  return Void{};
}

/// cost  4 round trips
Result<Rmdir::Reply> Stripe::fop(Call& call, Rmdir& op) {
  return change_names(call, op, {op.loc}, [&](const Call& own, std::size_t child, const auto&) {
    return remove_directory(own, op.loc, child);
  });
}

/// cost  5 round trips
Result<Rename::Reply> Stripe::fop(Call& call, Rename& op) {
  Rename unconditional = op;  // the first child alone decides
  unconditional.xdata.erase(replace_condition::key);
  unconditional.xdata.erase(file_lock::yields);
  const Dict xdata = like_first_piece(call, op.xdata);
  unconditional.xdata.merge(xdata);
  const auto follow = [&](Call own, std::size_t child, const Rename::Reply& first) -> Result<Void> {
    const Loc name = Loc::of(op.to.parent, op.to.name);
    if (!first.stat.is_regular() && !first.stat.is_dir()) {
      // A special file or a symbolic link may replace a file that has pieces.
      TRY_VOID(group_.wind(child, own, Unlink{.loc = name, .xdata = xdata}));
      return Void{};
    }
    const Result<Rename::Reply> done = group_.wind(child, own, unconditional);
    if (done) return Void{};
    if (done.error() != Errno::notempty && done.error() != Errno::exist)
      return std::unexpected(done.error());
    TRY_VOID(remove_directory(own, name, child));
    TRY_VOID(group_.wind(child, own, unconditional));
    return Void{};
  };
  TRY(Rename::Reply reply, change_names(call, op, {op.from, op.to}, follow));
  if (reply.stat.is_regular()) {
    const InodePtr inode = inodes().intern(reply.stat);
    if (const FileState* state = inode->slots().get<FileState>(index())) {
      reply.stat.size = state->stat.size;
      reply.stat.blocks = state->stat.blocks;
      reply.stat.atime = std::max(reply.stat.atime, state->stat.atime);
      reply.stat.mtime = std::max(reply.stat.mtime, state->stat.mtime);
      reply.stat.ctime = std::max(reply.stat.ctime, state->stat.ctime);
    }
  }
  return reply;
}

}  // namespace ashlar::stripe
