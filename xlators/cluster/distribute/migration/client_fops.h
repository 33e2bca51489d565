// What is done to a file, or to a directory, by its inode or by an open fd: one template for all.
//
// A file may move to another subvolume at any time (docs/internals/migration.md). While its data is copied,
// its mode shows it, and what changes it is brought to the target, too. When it has moved, the old
// place has a linkto file, or nothing: the fop is repeated at the new one, where the fd is opened by
// then. A fop that had an effect at the old place before the move ended was either copied or done at
// both.
#include <fcntl.h>
#include <sys/xattr.h>

#include <algorithm>

#include "core/reply_attributes.h"
#include "protocol/counter_keys.h"
#include "xlators/cluster/distribute/directory/directory_fops.h"
#include "xlators/cluster/distribute/migration/client_mirror.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

/// Names and parents are for the fops that have their own code; nobody sends these to a client.
template <class F>
concept Unsupported = AnyOf<F, Put, Icreate, Namelink>;

/// Of a look at where a file was. errors  any other failure: nobody knows whether the file or its remains have answered
Result<bool> is_gone(const Error& failure) {
  if (is_absent(failure.code)) return true;
  return std::unexpected(failure);
}

template <class F>
InodePtr inode_of(const F& op) {
  if constexpr (FdFop<F>)
    return op.fd ? op.fd->inode() : InodePtr();
  else
    return op.loc.inode;
}

/// A leaf whose connection was lost when the file moved cannot open it there again.
template <class F>
bool may_be_gone(const Error& error) {
  return is_absent(error.code) || (FdFop<F> && error == Errno::badfd);
}

/// What a linkto file may answer where the file itself would not. ENODATA of getxattr is believed: it is too common for a second look.
template <class F>
bool is_refusal(const Error& error) {
  if (error == Errno::acces || error == Errno::perm) return true;
  return !std::same_as<F, Getxattr> &&
         (error == Errno::nodata || error == Errno::exist || error == Errno::nxio);
}

template <class F>
void hide_move(typename F::Reply& reply, const XattrNames& xattrs) {
  if (Iatt* shown = attributes_in(reply)) hide_migration(*shown);
  if constexpr (requires { reply.prestat; }) hide_migration(reply.prestat);
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>) xattrs.drop_from(reply.dict);
}

/// A new mode came to what a file had left behind, or to one that a client had just made look so. The file does not have it.
template <class F>
bool has_met_linkto(const F& op, const typename F::Reply& reply) {
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    return op.xdata.contains(setattr_keys::no_linkto) && looks_like_linkto(reply.prestat);
  else
    return false;
}

/// The request promises that the file survives a power loss.
template <class F>
bool is_sync(const F& op) {
  if constexpr (std::same_as<F, Write>)
    return ((static_cast<std::uint32_t>(op.fd->flags()) | op.flag) & O_DSYNC) != 0;
  else
    return std::same_as<F, Fsync>;
}

/// The answer to an append that has come along with its file.
Write::Reply appended_before(const Write& op, Iatt now) {
  hide_migration(now);
  return {.written = static_cast<std::uint32_t>(op.data.size()), .prestat = now, .poststat = now};
}

}  // namespace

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
    return raise(Errno::opnotsupp, "distribute makes files by create and mknod only");
  } else {
    const InodePtr inode = inode_of(op);
    if (!inode) return raise(FdFop<F> ? Errno::badf : Errno::inval);
    if constexpr (AnyOf<F, Setxattr, Fsetxattr, Removexattr, Fremovexattr>)
      TRY_VOID(refuse_own(call, op));
    if constexpr (AnyOf<F, Getxattr, Fgetxattr>)
      if (auto answer = answer_xattr(call, op.name_, inode)) return *std::move(answer);
    if (is_single()) return next(call, op);
    if (inode->type() == 0) {
      Call own = as_root(call);
      Lookup look{.loc = Loc::of(inode)};
      TRY(const Lookup::Reply found, discover(own, look));
      inode->set_type(found.stat.mode);
    }
    return inode->is_dir() ? on_directory(call, op) : on_file(call, op);
  }
}

/// The reply has no attributes that would show that the file has moved.
template <class F>
concept TellsNothing = AnyOf<F, Xattrop, Fxattrop, Fgetxattr, Seek, Rchecksum>;

/// What a repetition is told of a change that was copied with the file.
template <class F>
bool was_done_before(const F& op, Errno code) {
  if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    return code == Errno::exist && (op.flags & XATTR_CREATE);
  else
    return AnyOf<F, Removexattr, Fremovexattr> && code == Errno::nodata;
}

/// The reply is that of what the file has left behind there. Suspends; cost 0, or 1 to 2 round trips
template <class F>
Result<bool> Distribute::came_too_late(Call& call, const F& op, typename F::Reply& reply,
                                       Child child) {
  if constexpr (TellsNothing<F>) return has_left(call, op, child);
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (has_met_linkto(op, reply)) {
      if (!looks_like_linkto(reply.poststat)) TRY_VOID(undo_chmod(call, op, child));
      return true;
    }
  const Iatt* stat = attributes_in(reply);
  return stat && looks_like_linkto(*stat);
}

/// Appends and counting must not happen twice. The answer, if the file has come to `child` with what `op` did elsewhere; else
/// `op` is ready to be sent there. Suspends; cost 0, or 1 round trip
template <class F>
Result<std::optional<typename F::Reply>> Distribute::answer_again(
    Call& call, F& op, Child child, const std::vector<Landing>& landings,
    const std::optional<typename F::Reply>& done_before) {
  if constexpr (std::same_as<F, Write>)
    if (place_append(op, child, landings)) {
      Fstat look{.fd = Fd::anonymous(inode_of(op), O_RDONLY)};
      TRY(const Fstat::Reply now, at(child, call, look));
      return appended_before(op, now.stat);
    }
  if constexpr (AnyOf<F, Xattrop, Fxattrop>)
    if (done_before && op.xdata.contains(counter_keys::was_read)) {
      TRY(const bool is_added, has_counters(call, inode_of(op), child, op.dict, done_before->dict));
      if (is_added) return done_before;
    }
  return std::nullopt;
}

/// cost  1 round trip where the file is known; 3 more when it turns out to have moved; what changes
///       a file that moves just now: 5 to 7
template <class F>
Result<typename F::Reply> Distribute::on_file(Call& call, F& op) {
  if constexpr (std::same_as<F, Lk>) return lock_range(call, op);
  constexpr int attempts_max = 8;
  const InodePtr inode = inode_of(op);
  std::optional<typename F::Reply> done_before;
  std::vector<Landing> landings;
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, cached_of(call, inode));
    const auto forget_landing = [&] {
      std::erase_if(landings, [&](const Landing& landing) { return landing.child == child; });
    };
    F copy = op;
    TRY(auto known, answer_again(call, copy, child, landings, done_before));
    if (known) return *std::move(known);
    std::optional<LockSet> copy_lock;
    if (changes_mode(op)) {
      TRY(const bool is_here, keep_migration_mode(call, copy, inode, child, copy_lock));
      if (!is_here && attempt < attempts_max) {
        TRY(const bool has_moved, is_elsewhere(call, inode, child));
        if (has_moved) continue;
      }
    }
    Result<typename F::Reply> reply = send_to(child, call, copy);
    const Iatt* stat = reply ? attributes_in(*reply) : nullptr;
    const bool is_refused = !reply && is_refusal<F>(reply.error());
    TRY(const bool may_have_moved, reply        ? came_too_late(call, copy, *reply, child)
                                   : is_refused ? doubts_refusal(call, copy, child)
                                                : may_be_gone<F>(reply.error()));
    if constexpr (AnyOf<F, Xattrop, Fxattrop>)
      if (reply && may_have_moved) done_before = *reply;
    Extent written;
    if constexpr (std::same_as<F, Write>) {
      if (reply) written = extent_of(copy, *reply);
      if (reply && (copy.fd->flags() & O_APPEND))
        landings.push_back({child, written, !may_have_moved});
    }
    if (may_have_moved && attempt < attempts_max) {
      const bool was_missing = !reply && is_absent(reply.error().code);
      TRY(const bool has_moved, is_elsewhere(call, inode, child, was_missing));
      if (has_moved) continue;
      if constexpr (FdFop<F>)
        if ((reply || is_refused || reply.error() == Errno::badfd) &&
            drop_old_fd(call, op.fd, child)) {
          TRY(const bool is_in_file, reply ? has_stayed(call, copy.fd, landings) : false);
          if (!is_in_file) forget_landing();
          continue;
        }
      if (is_refused) continue;
    }
    if (!reply) {
      if (done_before && was_done_before(op, reply.error().code)) return *std::move(done_before);
      return reply;
    }
    if (has_met_linkto(copy, *reply)) {
      if (attempt < attempts_max) continue;  // the move was taken back
      return raise(Errno::again, "the file moves all the time");
    }
    if constexpr (MustReachBoth<F>) {
      if ((stat && is_migrating(*stat)) || TellsNothing<F>) {
        TRY(const Kept kept, keep_up(call, op, written, inode, child, copy_lock));
        if (kept == Kept::dropped) forget_landing();
        if (kept != Kept::done && attempt < attempts_max) {
          const bool may_be_back = kept == Kept::moved && landings.empty();  // no append twice
          TRY(const bool has_moved, is_elsewhere(call, inode, child, may_be_back));
          if (has_moved) done_before = *reply;
          if (has_moved) continue;
        }
      }
    }
    if (is_sync(op)) TRY_VOID(sync_new_parent(call, *inode, child));
    if constexpr (SetsAttributes<F>)
      if (!changes_mode(op)) TRY_VOID(drop_lone_bit(call, inode, child, *reply));
    hide_move<F>(*reply, xattrs_);
    return reply;
  }
}

/// A new owner takes set-group-id from a program, also where that was one of the two bits of a move. The move is broken off
/// then, and the other bit must go, too. Suspends; cost 0, or 3 round trips and more
Result<Void> Distribute::drop_lone_bit(Call& call, const InodePtr& inode, Child child,
                                       PrePostReply& changed) {
  if (!is_migrating(changed.prestat) || (changed.poststat.mode & both_bits) != S_ISVTX)
    return Void{};
  const Result<Moving> seen = moving_of(call, inode, child);
  const bool is_own = seen && seen->role != Moving::Role::foreign && (seen->mode & S_ISVTX);
  if (is_own) return Void{};
  changed.poststat.mode &= ~std::uint32_t{S_ISVTX};
  Call own = as_root(call);
  Setattr op{.loc = Loc::of(inode), .stbuf = changed.poststat, .valid = setattr_valid::mode};
  const Result<Setattr::Reply> done = on_file(own, op);
  if (!done && !is_absent(done.error().code)) return std::unexpected(done.error());
  return Void{};
}

/// The file has come to this subvolume with the sums that `added` gave at the one before: it must not be added again.
/// errors  those of the subvolume: nobody knows. Suspends; cost 1 round trip
Result<bool> Distribute::has_counters(Call& call, const InodePtr& inode, Child child,
                                      const Dict& added, const Dict& sums) {
  Call own = as_root(call);
  Lookup look{.loc = Loc::of(inode)};
  for (const auto& [key, value] : added) look.xdata.set_int(key, 256);
  const Result<Lookup::Reply> now = at(child, own, look);
  if (!now && !is_absent(now.error().code)) return std::unexpected(now.error());
  return now && std::ranges::all_of(added, [&](const Dict::Entry& counter) {
           const auto sum = sums.get_bytes(counter.first.text());
           return sum && sum == now->xdata.get_bytes(counter.first.text());
         });
}

/// The fd for requests to this subvolume: opened there when it is not. Suspends then; cost 1 round
/// trip
Result<FdPtr> Distribute::fd_on(Child child, Call& call, const FdPtr& fd) {
  if (fd->is_anonymous()) return fd;
  FdState& state = fd->slots().get_or_make<FdState>(index());
  if (!state.first || (*state.first == child && !state.is_first_old)) return fd;
  state.others.resize(all_.size());
  if (state.others[child]) return state.others[child];
  // The file is open; that its owner might not open it again does not matter.
  Call own = as_root(call);
  Open open{.loc = Loc::of(fd->inode()), .flags = fd->flags() & ~(O_CREAT | O_EXCL | O_TRUNC)};
  TRY(const Open::Reply opened, at(child, own, open));
  if (!state.others[child]) state.others[child] = opened.fd;
  return state.others[child];
}

/// What is open there is the file no more: it was moved away, and came back as another one, by the same gfid. True: it was
/// so, and the next request opens that. Suspends; cost 1 round trip
bool Distribute::drop_old_fd(Call& call, const FdPtr& fd, Child child) {
  if (!fd || fd->is_anonymous()) return false;
  const Result<Moving> seen = moving_of(call, fd->inode(), child);
  if (!seen || looks_like_linkto(seen->stat)) return false;
  FdState& state = fd->slots().get_or_make<FdState>(index());
  if (!state.first) return false;
  state.others.resize(all_.size());
  state.others[child] = {};
  state.is_first_old |= *state.first == child;
  return true;
}

void Distribute::note_first(const FdPtr& fd, Child child) {
  if (fd && !fd->is_anonymous()) fd->slots().get_or_make<FdState>(index()).first = child;
}

/// What `op` was about has no data there any more. Suspends; cost 1 round trip
template <class F>
Result<bool> Distribute::has_left(Call& call, const F& op, Child child) {
  if constexpr (FdFop<F>)
    if (!op.fd->is_anonymous()) {
      Call own = as_root(call);
      Fstat look{.fd = op.fd};
      const Result<Fstat::Reply> open = at(child, own, look);
      if (open) return looks_like_linkto(open->stat);
      if (open.error() != Errno::badfd) return is_gone(open.error());
    }
  return has_left(call, inode_of(op), child);
}

/// The subvolume has it no more, or a linkto file. Suspends; cost 1 round trip
Result<bool> Distribute::has_left(Call& call, const InodePtr& inode, Child child) {
  const Result<Moving> seen = moving_of(call, inode, child);
  return seen ? looks_like_linkto(seen->stat) : is_gone(seen.error());
}

/// An open fd may be that of what the file has left, although the subvolume has the file again. Suspends; cost 1 round trip
template <class F>
Result<bool> Distribute::doubts_refusal(Call& call, const F& op, Child child) {
  if constexpr (FdFop<F>)
    if (!op.fd->is_anonymous()) return has_left(call, op, child);
  return doubts_refusal(call, inode_of(op), child);
}

/// A linkto file gives nobody a right, and a target gets its ACLs last. True: the refusal may have come from one of these, and the
/// request is to be made again. Suspends; cost 1 round trip, more at the end of a move
Result<bool> Distribute::doubts_refusal(Call& call, const InodePtr& inode, Child child) {
  const Result<Moving> seen = moving_of(call, inode, child);
  if (!seen) return is_gone(seen.error());
  if (!seen->peer) return false;
  if (!is_migrating(seen->stat) || seen->role != Moving::Role::target)
    return looks_like_linkto(seen->stat) || is_migrating(seen->stat);
  TRY_VOID(await_switch(call, inode, child, *seen->peer));
  return true;
}

/// A brick of GlusterFS has given a new mode to a linkto file: it becomes one again. By the fd, if `op` has one, as it may have
/// no name. Suspends; cost 1 round trip
template <class F>
Result<Void> Distribute::undo_chmod(Call& call, F op, Child child) {
  Call own = as_root(call);
  op.valid = setattr_valid::mode;
  op.stbuf.mode = S_IFREG | S_ISVTX;
  const Result<typename F::Reply> done = at(child, own, op);
  if (!done && !is_absent(done.error().code)) return std::unexpected(done.error());
  return Void{};
}

/// Asks all subvolumes where the file is now. Suspends; cost 1 round trip
Result<Child> Distribute::relocate(Call& call, const InodePtr& inode) {
  Call own = as_root(call);
  Lookup op{.loc = Loc::of(inode)};
  TRY_VOID(discover(own, op));
  if (const auto& cached = state_of(*inode).cached) return *cached;
  return raise(Errno::perm, "a directory where a file was expected");
}

/// Has the file moved from there? Its new place is known then. A file that is nowhere has not. One that `was_missing` may have
/// moved away and back again.
/// errors  those of subvolumes that may have it: what the old place answered is worth nothing. Suspends; cost 1 round trip
Result<bool> Distribute::is_elsewhere(Call& call, const InodePtr& inode, Child child,
                                      bool was_missing) {
  const Result<Child> now = relocate(call, inode);
  if (!now && !is_absent(now.error().code)) return std::unexpected(now.error());
  return now && (was_missing || *now != child);
}

/// cost  1 round trip
Result<Open::Reply> Distribute::fop(Call& call, Open& op) {
  if (is_single()) return next(call, op);
  if (!op.loc.inode) return raise(Errno::inval);
  constexpr int attempts_max = 4;
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, cached_of(call, op.loc.inode));
    Open copy = op;
    // A file that moves must be cut at both places, which an open does not tell of.
    copy.flags &= ~O_TRUNC;
    Result<Open::Reply> reply = at(child, call, copy);
    if (!reply && is_absent(reply.error().code) && attempt < attempts_max) {
      TRY(const bool has_moved, is_elsewhere(call, op.loc.inode, child, true));
      if (has_moved) continue;
    }
    if (!reply && reply.error() == Errno::acces && attempt < attempts_max) {
      TRY(const bool is_doubted, doubts_refusal(call, op.loc.inode, child));
      if (is_doubted) {
        TRY_VOID(is_elsewhere(call, op.loc.inode, child));
        continue;
      }
    }
    if (!reply) return reply;
    note_first(reply->fd, child);
    if (op.flags & O_TRUNC) {
      Ftruncate cut{.fd = reply->fd};
      TRY_VOID(on_file(call, cut));
    }
    return reply;
  }
}

/// Of every place that the file is open on: each may hold locks. cost  1 round trip
Result<Flush::Reply> Distribute::fop(Call& call, Flush& op) {
  if (is_single() || !op.fd) return next(call, op);
  if (FdState* state = op.fd->slots().get<FdState>(index()); state && !op.fd->inode()->is_dir()) {
    const std::vector<FdPtr> others = state->others;
    for (Child child = 0; child < others.size(); ++child) {
      if (!others[child]) continue;
      Flush copy{.fd = others[child]};
      TRY_VOID(at(child, call, copy));
    }
  }
  return every(call, op);
}

/// Within one subvolume. errors  xdev: elsewhere, or a file that moves; the caller copies itself
/// cost  1 round trip
Result<CopyFileRange::Reply> Distribute::fop(Call& call, CopyFileRange& op) {
  if (is_single()) return next(call, op);
  if (!op.from || !op.to) return raise(Errno::badf);
  TRY(const Child child, cached_of(call, op.from->inode()));
  TRY(const Child target, cached_of(call, op.to->inode()));
  if (child != target) return raise(Errno::xdev);
  CopyFileRange copy = op;
  TRY(copy.from, fd_on(child, call, op.from));
  TRY(copy.to, fd_on(child, call, op.to));
  TRY(CopyFileRange::Reply reply, at(child, call, copy));
  const bool has_moved = looks_like_linkto(reply.stat) || looks_like_linkto(reply.poststat);
  if (has_moved || is_migrating(reply.poststat)) return raise(Errno::xdev);
  hide_migration(reply.stat);
  return reply;
}

}  // namespace ashlar::distribute
