// Reads, writes and truncations of files.
#include <fcntl.h>

#include <mutex>

#include "protocol/cluster/sync_at_close.h"
#include "protocol/encoding/zeros.h"
#include "protocol/inode_keys.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

/// cost  1 round trip under a held lock. Suspends.
Result<Read::Reply> Disperse::fop(Call& call, Read& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  TRY(HeldLockPtr acquired, locks_.acquire_for_reading(inode, fd, call));
  const LockRef held(locks_, std::move(acquired));
  const std::uint64_t wanted_end = op.offset + op.size;
  Extent extent = Extent::bytes(group_.align_down(op.offset), op.size + group_.stripe_bytes());
  extent.is_shared = true;
  const Turn turn(good_bricks_.state(*inode).bytes, std::move(extent));
  const std::uint64_t size = held->size();
  Read::Reply reply;
  if (op.offset >= size || op.size == 0) {
    TRY(const StatReply now, attributes_locked(*held, fd));
    reply.stat = now.stat;
    reply.at_end = true;
    return reply;
  }
  const std::uint64_t begin = group_.align_down(op.offset);
  const std::uint64_t end = std::min(wanted_end, size);
  TRY(const StripeIo::ReadResult got,
      io_.read(call, *held, fd, begin, group_.align_up(end), &hedges_));
  if (!(held->damaged() | held->unreadable()).empty()) {
    held->request_heal(ChangeType::data);
    heal_in_background(inode);
  }
  reply.data = Payload(got.data.slice(op.offset - begin, end - op.offset));
  reply.stat = got.stat;
  group_.show_size(reply.stat, size);
  if (got.is_disputed) {
    TRY(const StatReply agreed, attributes_locked(*held, fd));
    reply.stat = agreed.stat;
  }
  reply.at_end = end == size;
  return reply;
}

/// For a read that failed after its caller had got enough other fragments. Suspends.
void Disperse::report_unreadable(std::size_t child, const InodePtr& file) {
  Call own{.pid = pids::self_heal};  // any reader may report it, also on a read-only volume
  Result<HeldLockPtr> acquired = locks_.acquire_for_reading(file, Fd::anonymous(file, O_RDWR), own);
  if (!acquired) return;  // the next read that fails tries again
  const LockRef held(locks_, std::move(*acquired));
  if (!held->members().contains(child)) return;
  held->report_unreadable(child);
  held->request_heal(ChangeType::data);
  heal_in_background(file);
}

namespace {

/// Whether a change has reached only the bricks that are needed, although others are up.
bool lacks_spare(const Group& group, const HeldLock& held) {
  const ChildSet members = held.members();
  return members.size() <= group.needed() && members != group.up();
}

}  // namespace

/// Only the file's lock may tell this client of a power loss, so the names are settled afterwards.
/// cost  as lock_and_write(); once for each file, also as settle_names_of(). Suspends.
Result<Write::Reply> Disperse::fop(Call& call, Write& op) {
  if (!op.fd) return raise(Errno::badf);
  const InodePtr inode = op.fd->inode();
  Result<Write::Reply> reply = lock_and_write(call, op);
  const std::uint32_t generation = group_.generation();
  if (!reply || group_.up() == group_.all() ||
      good_bricks_.state(*inode).names_tried_in == generation)
    return reply;
  settle_names_of(call, inode);
  good_bricks_.state(*inode).names_tried_in = generation;
  return reply;
}

/// Writes that share a stripe run one after another. Others are encoded in parallel, and may be
/// sent together.
/// cost  see StripeIo::encode and GroupCommit::write. Suspends.
Result<Write::Reply> Disperse::lock_and_write(Call& call, Write& op) {
  if (op.data.empty()) return raise(Errno::inval, "a write of zero bytes");
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  Shield shield;
  Result<HeldLockPtr> acquired = locks_.acquire(inode, fd, call, true);
  if (!acquired) return append_keys::with_verdict(op, std::unexpected(acquired.error()), false);
  const LockRef held(locks_, *std::move(acquired));
  const bool appends = (fd->flags() & O_APPEND) != 0;
  const std::uint64_t first = group_.align_down(op.offset);
  const Turn turn(good_bricks_.state(*inode).bytes,
                  appends
                      ? Extent::whole(ChangeType::data)
                      : Extent::bytes(first, group_.align_up(op.offset + op.data.size()) - first));
  const std::uint64_t offset = appends ? held->size() : op.offset;
  TRY(StripeIo::Encoded stripes, io_.encode(call, *held, fd, offset, op.data));
  QueuedWrite write{
      .call = call,
      .fd = fd,
      .offset = offset,
      .data = op.data,
      .stripes = std::move(stripes),

      .extras = {.flags = op.flag & ~static_cast<std::uint32_t>(O_SYNC),
                 .asks_for_room = op.xdata.contains(quota_keys::room)},
      .is_synchronous = ((static_cast<std::uint32_t>(fd->flags()) | op.flag) & O_DSYNC) != 0};
  for (const KeyName key : {linkto_writes::not_if_disposable, linkto_writes::not_if_migrating,
                            linkto_writes::from_client, worm_keys::is_opened})
    if (op.xdata.contains(key)) write.extras.caller_keys.set_int(key, 1);
  LocalOrder& attributes = good_bricks_.state(*inode).attributes;
  std::optional<Turn> for_setattr;
  // Otherwise the reply does not confirm the attached setattr, and the caller sends it by itself.
  if (op.xdata.contains(compound_keys::then_setattr) && attributes.empty() && options_.optimistic &&
      group_.all_support_steps() && held->version().metadata != 0) {
    for_setattr.emplace(attributes, Extent::whole(ChangeType::metadata));
    Dict xdata = op.xdata;
    write.extras.setattr = compound_keys::take_setattr(xdata);
  }
  TRY(PrePostReply done, commits_.write(*held, write));
  if (lacks_spare(group_, *held)) {
    std::vector<const Fd*>& writers = good_bricks_.state(*inode).writers_without_spare;
    if (fd->is_anonymous())
      cluster::request_sync_at_close(done.xdata);
    else if (std::ranges::count(writers, fd.get()) == 0)
      writers.push_back(fd.get());
  }
  done.xdata.erase(sync_keys::write_count);  // a sync has to know the outcome of the last write
  return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size()),
                      .prestat = done.prestat,
                      .poststat = done.poststat,
                      .xdata = std::move(done.xdata)};
}

/// One write changes the size together with the last remaining stripe; then the fragments are
/// truncated. If the client dies in between, the stale tail is truncated before the file grows
/// again.
/// cost  2 round trips under a held lock, 1 more if the last stripe must be read. Suspends.
Result<PrePostReply> Disperse::resize(Call& call, const FdPtr& fd, std::uint64_t size) {
  if (size > Extent::infinity - group_.stripe_bytes()) return raise(Errno::fbig);
  const InodePtr inode = fd->inode();
  Shield shield;
  TRY(HeldLockPtr acquired, locks_.acquire(inode, fd, call, true));
  const LockRef held(locks_, std::move(acquired));
  const Turn turn(good_bricks_.state(*inode).bytes, Extent::whole(ChangeType::data));
  std::lock_guard one_at_a_time(held->writing);
  const std::uint64_t before = held->size();
  StripeIo::Change change{.offset = size, .data = {}, .size = size};
  if (size < before) {
    const std::uint64_t rest = group_.align_up(size) - size;
    if (rest > 0) change.data = Payload(zero_filled(rest));
    TRY_VOID(io_.write(call, *held, fd, change));
    held->set_stale_tail();
    std::erase_if(held->stripes, [&](const auto& stripe) { return stripe.offset >= size; });
  } else if (size > before) {
    TRY_VOID(io_.truncate_stale_tail(call, *held, fd));
  }
  TRY(PrePostReply reply, io_.cut(call, *held, fd, size));
  if (size < before) held->clear_stale_tail();
  if (size > before) TRY_VOID(io_.write(call, *held, fd, change));
  // As in sync_for_close(), but no close need follow a truncation.
  if (size != before && lacks_spare(group_, *held)) TRY_VOID(held->sync_internally());
  group_.show_size(reply.prestat, before);
  group_.show_size(reply.poststat, size);
  return reply;
}

Result<Truncate::Reply> Disperse::fop(Call& call, Truncate& op) {
  if (!op.loc.inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  if (op.loc.inode->is_dir()) return raise(Errno::isdir);
  const FdPtr fd = Fd::anonymous(op.loc.inode, O_RDWR);
  return group_.retry_while_undecided([&] { return resize(call, fd, op.offset); });
}

Result<Ftruncate::Reply> Disperse::fop(Call& call, Ftruncate& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr fd = op.fd;
  return group_.retry_while_undecided([&] { return resize(call, fd, op.offset); });
}

}  // namespace ashlar::disperse
