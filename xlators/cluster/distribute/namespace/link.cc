// One more name for a file (spec/cluster.md §2.12).
//
// Where the new name hashes to the subvolume with the data, its brick makes it alone; otherwise the
// linkto file is made first, under the namespace lock, and the link after it: a client that dies
// between leaves a linkto file to nothing.
#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {

/// cost  1 round trip where the new name hashes to the file's subvolume; elsewhere 6
Result<Link::Reply> Distribute::fop(Call& call, Link& op) {
  if (is_single()) return make_single(call, op);
  if (!op.from.inode || !op.to.parent) return raise(Errno::inval);
  constexpr int attempts_max = 4;
  Result<Link::Reply> reply = raise(Errno::io);
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    TRY(const Child cached, cached_of(call, op.from.inode));
    TRY(const LayoutPtr layout, whole_layout(call, op.to.parent));
    TRY(const Child hashed, hashed_child(*layout, op.to.name));
    Link copy = op;
    reply = cached == hashed ? at_checked(hashed, call, copy, op.to, (*layout)[hashed].range)
                             : link_elsewhere(call, copy, cached);
    if (reply) {
      using Kind = NameHints::Kind;
      hints_.note(op.to, cached == hashed ? Kind::at_hashed : Kind::linked);
      TRY(const bool is_late,
          looks_like_linkto(reply->stat) ? has_left(call, op.from.inode, cached) : false);
      if (is_late) {
        // The name is one of a linkto file: the file had moved just then.
        TRY_VOID(remove_linkto(call, op.to, cached, true));
        TRY_VOID(relocate(call, op.from.inode));
        continue;
      }
      if (is_migrating(reply->stat)) TRY_VOID(link_at_target(call, op, cached));
      hide_migration(reply->stat);
      normalise(reply->preparent);
      normalise(reply->postparent);
      return reply;
    }
    if (is_stale_layout(reply.error())) {
      TRY_VOID(refresh_layout(call, op.to.parent));
    } else if (is_absent(reply.error().code)) {
      TRY_VOID(relocate(call, op.from.inode));
    } else if (reply.error() == Errno::exist) {
      TRY(const Place place, find(call, op.to, {}));
      // The linkto file that an attempt before made became the file itself, as that moved there.
      if (attempt > 0 && place.exists() && place.stat.gfid == op.from.gfid())
        return Link::Reply{
            .stat = place.stat, .preparent = place.postparent, .postparent = place.postparent};
      if (place.exists()) return reply;
    } else {
      TRY(const bool is_doubted,
          reply.error() == Errno::acces ? doubts_refusal(call, op.from.inode, cached) : false);
      if (!is_doubted) return reply;
      TRY_VOID(relocate(call, op.from.inode));
    }
  }
  return reply;
}

Result<Link::Reply> Distribute::link_elsewhere(Call& call, Link& op, Child cached) {
  Call root = as_root(call);
  Stat ask{.loc = Loc::of(op.from.inode)};
  TRY(const Stat::Reply file, at(cached, root, ask));
  const Loc to = Loc::of(op.to.parent, op.to.name);
  TRY(NamespaceLock lock, lock_names(call, {to}));
  TRY(const Place place, settle_locked(call, to, lock.hashed[0], {}));
  if (place.exists()) return raise(Errno::exist);
  TRY_VOID(check_held(lock));
  const Child hashed = lock.hashed[0];
  if (hashed != cached) TRY_VOID(make_linkto(call, to, hashed, cached, file.stat));
  Result<Link::Reply> linked = at(cached, call, op);
  if (!linked && hashed != cached)
    if (Result<Void> undone = remove_linkto(call, to, hashed, true); !undone)
      log_.warning("{}: cannot remove the linkto file of a failed link: {}; the next lookup does",
                   describe(to), describe(undone.error()));
  if (linked) TRY_VOID(confirm_name(call, to, lock));
  return linked;
}

/// GlusterFS moves the file just now: the new name must be there when it has moved.
Result<Void> Distribute::link_at_target(Call& call, const Link& op, Child source) {
  TRY(const Moving moving, moving_of(call, op.from.inode, source));
  // Ashlar's rebalance sees the new name, and leaves the file where it is.
  if (!is_migrating(moving.stat) || !moving.peer || moving.role != Moving::Role::foreign)
    return Void{};
  Link copy = op;
  copy.xdata.set_text(keys::internal_fop, "yes");
  copy.xdata.set_text(words::force_replace, "yes");
  if (Result<Link::Reply> linked = at(*moving.peer, call, copy);
      !linked && linked.error() != Errno::exist)
    return std::unexpected(linked.error());
  return Void{};
}

/// Which subvolume has the data of a file. errors  as discover · perm: it is a directory. Suspends;
/// cost 0 when known, else 1 round trip
Result<Child> Distribute::cached_of(Call& call, const InodePtr& inode) {
  if (const auto& known = state_of(*inode).cached) return *known;
  return relocate(call, inode);
}

}  // namespace ashlar::distribute
