// Files that move: what the two ends are, and how what changes the source reaches the target
// (docs/internals/migration.md).
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "protocol/setattr_keys.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/distribute/migration/client_mirror.h"

namespace ashlar::distribute {
namespace {

constexpr std::uint32_t block_bytes_max = 1 << 20;

}  // namespace

void Moving::read_mark(std::string_view text) {
  if (text.size() < 3 || (text[0] != 's' && text[0] != 't')) return;
  std::uint32_t bits = 0;
  const char* const stop = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data() + 2, stop, bits, 8);
  if (error != std::errc()) return;
  std::uint64_t bytes = 0;
  if (end != stop && std::from_chars(end + 1, stop, bytes).ec == std::errc()) size = bytes;
  role = text[0] == 's' ? Role::source : Role::target;
  mode = bits & 07777;
}

std::string Moving::mark_source(std::uint32_t mode) {
  return fmt::format("s {:04o}", mode & 07777);
}
std::string Moving::mark_target(std::uint32_t mode, std::uint64_t size) {
  return fmt::format("t {:04o} {}", mode & 07777, size);
}

/// errors  those of the subvolume. Suspends; cost 1 round trip
Result<Moving> Distribute::moving_of(Call& call, const InodePtr& inode, Child child) {
  Call own = as_root(call);
  Lookup op{.loc = Loc::of(inode)};
  op.xdata.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
  op.xdata.set_int(DictKey(xattrs_.move), static_cast<std::int64_t>(64));
  TRY(const Lookup::Reply reply, at(child, own, op));
  Moving moving = moving_from(reply);
  if (moving.role == Moving::Role::source && moving.peer == child)
    moving.peer.reset();  // its own name was the target's, before a subvolume left
  return moving;
}

/// What a reply tells to a lookup that asked for the xattrs linkto and move.
Moving Distribute::moving_from(const Lookup::Reply& reply) const {
  Moving moving{.stat = reply.stat, .mode = reply.stat.mode & 07777 & ~both_bits};
  if (const auto linkto = reply.xdata.get_text(xattrs_.linkto)) moving.peer = child_named(*linkto);
  if (const auto mark = reply.xdata.get_text(xattrs_.move)) moving.read_mark(*mark);
  // ACLs may have changed the rest meanwhile.
  if (is_migrating(reply.stat))
    moving.mode = (reply.stat.mode & 07777 & ~both_bits) | (moving.mode & both_bits);
  return moving;
}

/// Returns fewer than `size` bytes only if the file ends there. Suspends; cost 1 round trip
Result<Payload> Distribute::read_block(Call& call, const FdPtr& fd, Child child,
                                       std::uint64_t offset, std::uint32_t size) {
  const Read read{.fd = fd, .offset = offset, .size = size};
  TRY(Read::Reply reply, cluster::read_whole(read, name(), [&](Read& part) {
        Call own = as_root(call);
        return at(child, own, part);
      }));
  return std::move(reply.data);
}

/// One block, as the source has it now. The copy lock is held, so that no other of Ashlar's copies
/// an older state over it. Clients of GlusterFS take no lock; they write to the source, then mark
/// the target and write there. So a target that is marked is unmarked, and the source is read
/// again: a mark that is set after that stops the write. Suspends; cost 2 round trips
Result<Void> Distribute::copy_block(Call& call, const Copying& copying, std::uint64_t offset,
                                    std::uint32_t size, bool& at_end) {
  constexpr int attempts_max = 100;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    Call own = as_root(call);
    TRY(Payload data, read_block(call, copying.from, copying.source, offset, size));
    at_end = data.size() < size;
    if (data.empty()) return Void{};
    Write write{.fd = copying.to, .offset = offset, .data = std::move(data)};
    const std::size_t wanted = write.data.size();
    write.xdata.set_int(words::avoid_overwrite, static_cast<std::int64_t>(1));
    const Result<Write::Reply> written = at(copying.target, own, write);
    if (written && written->written == wanted)
      return sync_if_complete(call, copying, written->poststat);
    if (written) return raise(Errno::nospc, "the target takes only a part of a block");
    if (written.error() != Errno::busy) return std::unexpected(written.error());
    Removexattr unmark{.loc = Loc::of(copying.inode),
                       .name_ = std::string(words::protect_writes.text)};
    const Result<Removexattr::Reply> unmarked = at(copying.target, own, unmark);
    if (!unmarked && unmarked.error() != Errno::nodata) return std::unexpected(unmarked.error());
  }
  return raise(Errno::busy, "clients write to this part of the file all the time");
}

/// A target that is complete stays marked so across a power loss, and must not lose a change that a
/// client brought to it after its migrator died. Suspends; cost 0, or 1 round trip
Result<Void> Distribute::sync_if_complete(Call& call, const Copying& copying, const Iatt& target) {
  return is_migrating(target) ? sync_file(call, copying.to, copying.target) : Void{};
}

/// All of a range that was just written. Suspends; cost 2 round trips for each MiB
Result<Void> Distribute::copy_written(Call& call, const Copying& copying, std::uint64_t offset,
                                      std::uint64_t size) {
  bool at_end = false;
  for (const std::uint64_t end = offset + size; offset < end && !at_end; offset += block_bytes_max)
    TRY_VOID(copy_block(
        call, copying, offset,
        static_cast<std::uint32_t>(std::min<std::uint64_t>(block_bytes_max, end - offset)),
        at_end));
  return Void{};
}

/// What is data of the source between the two offsets; holes are left out, so the target has to
/// have none but zeros there. The copy lock is held. Suspends; cost 2 round trips for each piece of
/// data, and 2 for each MiB
Result<Void> Distribute::copy_range(Call& call, const Copying& copying, std::uint64_t offset,
                                    std::uint64_t end) {
  while (offset < end) {
    Call own = as_root(call);
    Seek seek{.fd = copying.from, .offset = offset, .what = SeekWhat::data};
    Result<Seek::Reply> found = at(copying.source, own, seek);
    if (!found && found.error() == Errno::nxio) return Void{};  // nothing but a hole follows
    // A brick that cannot tell has data everywhere.
    std::uint64_t stop = end;
    if (found) {
      offset = std::max(offset, found->offset);
      seek = {.fd = copying.from, .offset = offset, .what = SeekWhat::hole};
      found = at(copying.source, own, seek);
      if (found) stop = std::min(stop, found->offset);
    }
    bool at_end = false;
    for (; offset < stop && !at_end; offset += block_bytes_max)
      TRY_VOID(copy_block(
          call, copying, offset,
          static_cast<std::uint32_t>(std::min<std::uint64_t>(block_bytes_max, stop - offset)),
          at_end));
    if (at_end) return Void{};
    offset = stop;
  }
  return Void{};
}

/// The last step: the target is the file from here on. Done again, it changes nothing.
/// Suspends; cost 3 round trips
Result<Void> Distribute::settle_target(Call& call, const InodePtr& inode, Child target,
                                       const Moving& seen) {
  // Sent again after its connection was lost, the request may come after a client's new mode.
  const std::uint32_t bits = seen.mode & both_bits;
  TRY_VOID(exchange_mode(call, inode, target, seen.stat.mode, [&](std::uint32_t now) {
    return (now & both_bits) == both_bits ? (now & ~both_bits) | bits : now;
  }));
  TRY_VOID(drop_marks(call, inode, target));
  return sync_file(call, inode, target);
}

/// What tells of a move, from a file that has its mode again. The linkto xattr goes last: by that
/// one rebalance knows that a mover died before it was done. Suspends; cost 1 round trip
Result<Void> Distribute::drop_marks(Call& call, const InodePtr& inode, Child child) {
  Call own = as_root(call);
  Removexattr all{.loc = Loc::of(inode)};  // without a name: those in xdata
  for (const std::string& name :
       {std::string(words::protect_writes.text), xattrs_.move, xattrs_.linkto})
    all.xdata.set_bytes(DictKey(name), "");
  const Result<Removexattr::Reply> removed = at(child, own, all);
  if (!removed && removed.error() != Errno::nodata) return std::unexpected(removed.error());
  return Void{};
}

/// Whatever else that end of a move has, nobody takes it for the file then. Suspends; cost 1 round trip
Result<Void> Distribute::give_linkto_mode(Call& call, const InodePtr& inode, Child child) {
  Call own = as_root(call);
  Setattr op{.loc = Loc::of(inode), .valid = setattr_valid::mode};
  op.stbuf.mode = S_IFREG | S_ISVTX;
  TRY_VOID(at(child, own, op));
  return Void{};
}

/// Before the target of a move is given up. A mover may have died when some bricks of the source had the mode of a linkto file:
/// heal could go by those, and no end would be the file. Power loss could bring that mode back, too. The copy lock is held.
/// Suspends; cost 0, or 2 round trips, seldom more
Result<Void> Distribute::confirm_source(Call& call, const InodePtr& inode, Child source,
                                        const Moving& seen) {
  if (!is_migrating(seen.stat)) return Void{};
  TRY_VOID(exchange_mode(call, inode, source, seen.stat.mode, std::identity()));
  return sync_file(call, inode, source);
}

/// A mover gives it after the mode that says the target is complete, and may have died in between. Suspends; cost 2 round trips
Result<Void> Distribute::copy_acl(Call& call, const InodePtr& inode, Child source, Child target) {
  Call own = as_root(call);
  const auto has_none = [](const Error& error) {
    return error == Errno::nodata || error == Errno::opnotsupp;
  };
  Getxattr get{.loc = Loc::of(inode), .name_ = std::string(keys::acl_access.text)};
  const Result<Getxattr::Reply> list = at(source, own, get);
  if (list) {
    Setxattr set{.loc = Loc::of(inode), .dict = list->dict};
    TRY_VOID(at(target, own, set));
    return Void{};
  }
  if (!has_none(list.error())) return std::unexpected(list.error());
  Removexattr inherited{.loc = Loc::of(inode), .name_ = std::string(keys::acl_access.text)};
  if (const auto done = at(target, own, inherited); !done && !has_none(done.error()))
    return std::unexpected(done.error());
  return Void{};
}

/// An operation had its effect at the target just when that takes the source's place: waits until
/// it has. Should who moves the file have died, this client ends what it began. True: the target
/// is the file; false: it is not, and the source is where the operation belongs. Suspends
Result<bool> Distribute::await_switch(Call& call, const InodePtr& inode, Child target,
                                      Child source) {
  LockSet lock(*this, call);
  Result<Void> locked = lock.lock_inode(source, inode, words::copy_domain, Flock::write);
  if (!locked && !is_absent(locked.error().code)) return std::unexpected(locked.error());
  TRY(const Moving seen, moving_of(call, inode, target));
  if (looks_like_linkto(seen.stat)) return false;
  if (!is_migrating(seen.stat) || seen.role != Moving::Role::target) return true;
  // When a subvolume leaves the volume, the target can get the name that its source had.
  if (locked && source != target) {
    const Result<Moving> left = moving_of(call, inode, source);
    if (!left && !is_absent(left.error().code)) return std::unexpected(left.error());
    // The source went on alone, or a client appended to it just before: what is here has no place any more.
    const bool has_gone_on =
        left && !looks_like_linkto(left->stat) &&
        (!is_migrating(left->stat) || (seen.size && left->stat.size != *seen.size));
    if (has_gone_on) {
      TRY_VOID(confirm_source(call, inode, source, *left));
      TRY_VOID(discard_copy(call, inode, target));
      return false;
    }
    if (left && is_migrating(left->stat)) TRY_VOID(copy_acl(call, inode, source, target));
    TRY_VOID(sync_file(call, inode, target));
    if (auto done = discard_copy(call, inode, source); !done && !is_absent(done.error().code))
      return std::unexpected(done.error());
  }
  TRY_VOID(settle_target(call, inode, target, seen));
  return true;
}

/// What a brick put at the end of a file must not come twice. An append is to be made again, now at `child`: it goes to
/// the bytes that it had where the file was. True: it is there already, as the file has come back. Does not suspend
bool Distribute::place_append(Write& op, Child child, const std::vector<Landing>& landings) {
  if (landings.empty()) return false;
  if (std::ranges::find(landings, child, &Landing::child) != landings.end()) return true;
  if (!landings.back().was_file) return false;
  const Extent& extent = landings.back().extent;
  op.flag |= static_cast<std::uint32_t>(op.fd->flags() & O_SYNC);
  op.fd = Fd::anonymous(op.fd->inode(), O_RDWR);
  op.offset = extent.offset + extent.size - op.data.size();
  return false;
}

/// The last append met the mode of a linkto file. True: its mover has taken that back, and what `fd` has open is the file, with
/// the append in it. errors  the subvolume's: nobody knows, and it must not be made again. Suspends; cost 0, or 1 round trip
Result<bool> Distribute::has_stayed(Call& call, const FdPtr& fd,
                                    const std::vector<Landing>& landings) {
  if (landings.empty()) return false;
  const Landing& last = landings.back();
  Call own = as_root(call);
  Fstat look{.fd = fd};
  const Result<Fstat::Reply> now = at(last.child, own, look);
  if (!now && !is_absent(now.error().code) && now.error() != Errno::badfd)
    return std::unexpected(now.error());
  return now && !looks_like_linkto(now->stat) &&
         now->stat.size >= last.extent.offset + last.extent.size;
}

/// Changes a mode that clients may change at the same time: when one did, its mode is what counts,
/// and is changed in turn. GlusterFS's bricks show the older one until then. What the mode was before. Suspends; cost 1
/// round trip, seldom more
Result<std::uint32_t> Distribute::exchange_mode(
    Call& call, const InodePtr& inode, Child child, std::uint32_t seen,
    const std::function<std::uint32_t(std::uint32_t)>& change) {
  constexpr int attempts_max = 16;
  std::uint32_t before = seen, expected = seen;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    Call own = as_root(call);
    Setattr op{.loc = Loc::of(inode), .valid = setattr_valid::mode};
    op.stbuf.mode = change(before);
    op.xdata.set_uint(setattr_keys::only_from_mode, expected & 07777);
    TRY(const Setattr::Reply reply, at(child, own, op));
    const auto was = [&](std::uint32_t mode) { return ((reply.prestat.mode ^ mode) & 07777) == 0; };
    // It has the new one already when the request was sent twice, as the first answer was lost.
    if (was(expected) || was(op.stbuf.mode)) return before;
    // Of replicas that had two modes most are believed. None is a linkto file's where another one was seen: a mover died when
    // not all had it.
    before = (reply.prestat.mode & 07777) == S_ISVTX ? seen : reply.prestat.mode;
    expected = reply.poststat.mode;
  }
  return raise(Errno::again, "clients change the mode all the time");
}

/// The target cannot follow: the source goes on alone. Whoever moves the file sees that it does,
/// and gives up. errors  the source's: the target may yet take its place, without the change. Suspends; cost 2 round trips
Result<Void> Distribute::break_off(Call& call, const InodePtr& inode, Child source,
                                   const Moving& seen, const Error& why) {
  const std::uint32_t bits = seen.mode & both_bits;
  log_.warning("<gfid:{}>: its move to another subvolume is broken off: {}", inode->gfid().text(),
               describe(why));
  TRY_VOID(exchange_mode(call, inode, source, seen.stat.mode,
                         [&](std::uint32_t now) { return (now & ~both_bits) | bits; }));
  return sync_file(call, inode, source);
}

/// A lock on a range is where the file is, so it is looked at again once the lock is there: one
/// that was given by a place that the file has left is worth nothing, and the file does not leave a
/// place where a lock is held. A refusal may come from who moves the file: it is believed when the
/// file does not move. cost  2 round trips; 1 to unlock
Result<Lk::Reply> Distribute::lock_range(Call& call, Lk& op) {
  constexpr int attempts_max = 8;
  const InodePtr inode = op.fd->inode();
  const bool only_gives_up = op.flock.type == Flock::unlock;
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, cached_of(call, inode));
    Lk copy = op;
    Result<Lk::Reply> reply = send_to(child, call, copy);
    const bool is_gone = !reply && is_absent(reply.error().code);
    const bool is_refused = !reply ? !is_gone : op.cmd == LockCmd::getlk;
    if (attempt == attempts_max || (only_gives_up && reply)) return reply;
    if (!is_gone) {
      Fstat look{.fd = op.fd};
      const Result<Fstat::Reply> now = send_to(child, call, look);
      // A leaf that was cut off when the file moved calls the fd bad.
      if (!now && !is_absent(now.error().code) && now.error() != Errno::badfd) return reply;
      if (now && !looks_like_linkto(now->stat)) {
        if (!is_refused || !is_migrating(now->stat)) return reply;
        LockSet wait(*this, call);
        if (Result<Void> locked = wait.lock_inode(child, inode, words::copy_domain, Flock::write);
            !locked && !is_absent(locked.error().code))
          return reply;
        continue;
      }
    }
    TRY(const bool has_moved, is_elsewhere(call, inode, child, is_gone));
    if (!has_moved) return reply;
  }
}

}  // namespace ashlar::distribute
