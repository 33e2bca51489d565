// Attributes and xattrs. Those of block 0 are the file's. The mtime of writes to other blocks is
// stored on block 0 after a delay, so that one request covers many writes.
#include <algorithm>
#include <mutex>

#include "protocol/caller_flags.h"
#include "protocol/cluster/locations.h"
#include "protocol/delegation.h"
#include "protocol/fops/effects.h"
#include "protocol/fops/server_clock.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

constexpr Nanos times_delay = std::chrono::seconds(1);

bool is_own(std::string_view name) { return name.starts_with(own_prefix); }

bool has_own(const Dict& dict) {
  return std::ranges::any_of(dict, [](const auto& entry) { return is_own(entry.first.text()); });
}

}  // namespace

// --- Times --------------------------------------------------------------------------------------

/// Records a write that did not touch block 0. Other clients see the new times a second later.
void Shard::record_write_time(const Call& call, const File& file) {
  FileState& state = *file.state;
  const FileTime now =
      call.time_flags & time_flags::mtime ? call.time : server_time(inodes(), lane());
  state.written_at = state.stat.mtime = state.stat.ctime = now;
  state.is_time_stored = false;
  publish_later(file);
}

/// Stores the times and announces the unsynced writes in a second.
void Shard::publish_later(const File& file) {
  if (std::exchange(file.state->has_timer, true)) return;
  nursery_.spawn([this, inode = file.inode, shared = file.state] {
    this_fiber::sleep_for(times_delay);
    shared->has_timer = false;
    (void)store_times(inode, shared);  // logged; the next flush or fsync retries
    announce_writes(inode, shared);
  });
}

/// Stores a pending mtime on block 0. Suspends; cost 1 round trip if there is one
Result<Void> Shard::store_times(const InodePtr& inode, const FileStatePtr& state) {
  Shield shield;
  std::lock_guard turn(state->timing);
  const std::optional<FileTime> time = state->written_at;
  if (!time || state->is_time_stored) return Void{};
  Call call = caller_flags::for_housekeeping(
      {.time_flags = time_flags::ctime | time_flags::mtime, .time = *time});
  Fsetattr op{.fd = Fd::anonymous(inode, O_RDWR), .valid = setattr_valid::mtime};
  op.stbuf.mtime = *time;
  if (const auto done = next(call, op); !done && !is_gone(done.error())) {
    log_.info("<gfid:{}>: cannot store the new mtime: {}", inode->gfid().text(),
              describe(done.error()));
    return std::unexpected(done.error());
  }
  state->is_time_stored = state->written_at == time;
  state->stored_time = *time;
  state->time_stored_at = lane().now();
  return Void{};
}

/// cost  1 round trip
template <class F>
Result<PrePostReply> Shard::set_attributes(Call& call, F& op) {
  TRY(const File file, file_of(call, inode_of(op)));
  if (!file.state) return pass(call, op);
  std::lock_guard turn(file.state->timing);
  if (op.valid & (setattr_valid::mtime | setattr_valid::mtime_now)) file.state->written_at.reset();
  TRY(PrePostReply reply, pass(call, op));
  delegation::set_uncacheable(reply.xdata);  // the size is the one that this client saw last
  return reply;
}

Result<Setattr::Reply> Shard::handle(Call& call, Setattr& op) { return set_attributes(call, op); }
Result<Fsetattr::Reply> Shard::handle(Call& call, Fsetattr& op) { return set_attributes(call, op); }

// --- Xattrs -------------------------------------------------------------------------------------

/// errors  nodata: an internal xattr of sharding
/// cost    1 round trip, as for all xattr fops
template <class F>
Result<DictReply> Shard::get_xattr(Call& call, F& op) {
  if (is_own(op.name_)) return raise(Errno::nodata);
  if (locations::is_question(op.name_)) {
    TRY(const File file, file_of(call, InodePtr(target_inode(op))));
    if (file.state) return list_locations(call, file, op.name_);
  }
  TRY(DictReply reply, pass(call, op));
  drop_own(reply.dict);
  return reply;
}
Result<Getxattr::Reply> Shard::handle(Call& call, Getxattr& op) { return get_xattr(call, op); }
Result<Fgetxattr::Reply> Shard::handle(Call& call, Fgetxattr& op) { return get_xattr(call, op); }

/// errors  perm: an internal xattr of sharding
Result<Setxattr::Reply> Shard::handle(Call& call, Setxattr& op) {
  if (has_own(op.dict)) return raise(Errno::perm);
  return pass(call, op);
}
Result<Fsetxattr::Reply> Shard::handle(Call& call, Fsetxattr& op) {
  if (has_own(op.dict)) return raise(Errno::perm);
  return pass(call, op);
}

/// errors  perm: an internal xattr of sharding, also in a bulk removal that lists names in xdata
Result<Removexattr::Reply> Shard::handle(Call& call, Removexattr& op) {
  if (is_own(op.name_) || (op.name_.empty() && has_own(op.xdata))) return raise(Errno::perm);
  return pass(call, op);
}
Result<Fremovexattr::Reply> Shard::handle(Call& call, Fremovexattr& op) {
  if (is_own(op.name_) || (op.name_.empty() && has_own(op.xdata))) return raise(Errno::perm);
  return pass(call, op);
}

}  // namespace ashlar::shard
