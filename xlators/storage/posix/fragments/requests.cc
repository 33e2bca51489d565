// Serves the requests of cluster/disperse that come with an xattrop, and receives the write epochs.
#include "xlators/storage/posix/fragments/requests.h"

#include <fcntl.h>

#include <mutex>
#include <sstream>

#include "core/runtime/reached.h"
#include "protocol/disperse/write_state.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/fops/gone.h"
#include "xlators/storage/posix/fragments/last_change.h"

namespace ashlar::posix {
namespace {

constexpr const char* left_behind_name = disperse_keys::left_behind_xattr.text.data();

/// A full disk must not keep the version from rising. Without the xattr, recovery assumes that the
/// change has left behind every brick with a lower version.
Result<Void> store_left_behind(const Node& node, std::optional<std::uint64_t> bricks) {
  if (bricks && node.set_xattr(left_behind_name, to_big_endian(*bricks, 4), 0) == Errno::ok)
    return Void{};
  const Errno removed = node.remove_xattr(left_behind_name);
  if (removed != Errno::ok && removed != Errno::nodata) return fail(removed);
  return Void{};
}

Result<Void> prepare_version_change(const Brick& brick, const Target& target, const Dict& counters,
                                    const Dict& xdata) {
  const std::string_view step = counters.get_bytes(disperse_keys::version).value_or("");
  const std::uint64_t targets = targets_in(xdata);
  const std::optional<std::uint64_t> left_behind = left_behind_in(xdata);
  if ((targets == 0 && !left_behind) || step.size() != sizeof(ChangeRecord::Version)) return Void{};
  if (const std::uint64_t data_step = from_big_endian(step.substr(0, 8));
      data_step != 0 && S_ISREG(target.before().st_mode)) {
    TRY_VOID(mark_checkpointed_state(brick, target.gfid(), target.node()));
    TRY_VOID(carry_checksum_over(target.node(), data_step));
  }
  // An object that never becomes dirty is spared the xattr, which would not fit in its inode.
  const bool is_recorded = left_behind != 0 || counters.contains(disperse_keys::dirty);
  if (from_big_endian(step.substr(8)) != 0)
    TRY_VOID(store_left_behind(target.node(), is_recorded ? left_behind : std::nullopt));
  if (targets != 0) record_version_change(brick, target.gfid(), target.node(), step, targets);
  return Void{};
}

Result<Void> describe_fragment(const Brick& brick, const Target& target, Dict& reply) {
  reply.set_int(disperse_keys::fragment_length, target.before().st_size);
  TRY(const std::optional<SyncPoint> logged, brick.undo_logs().base_of(target.gfid()));
  if (logged) reply.set_bytes(disperse_keys::undo_base, logged->encode());
  TRY(std::optional<SyncMark> mark, read_sync_mark(target.node()));
  if (!mark) return Void{};
  // An undo log shows that bytes of the base may have been replaced, which the checksum omits.
  if (!logged) recognize_whole_fragment(brick, target.gfid(), target.node(), *mark);
  const WriteState state = write_state(*mark, brick.fragment_epochs().get()->epochs);
  reply.set_uint(disperse_keys::write_state,
                 std::to_underlying(with_undo_log(state, *mark, logged)));
  reply.set_bytes(disperse_keys::sync_mark, mark->encode());
  return Void{};
}

}  // namespace

Result<Void> prepare_fragment(const Brick& brick, const Target& target, const Dict& counters,
                              const Dict& xdata) {
  if (counters.contains(disperse_keys::version)) {
    TRY_VOID(prepare_version_change(brick, target, counters, xdata));
  } else if (const auto bricks = left_behind_in(xdata); bricks && !has_sync_request(xdata)) {
    TRY_VOID(*bricks == 0 ? store_left_behind(target.node(), std::nullopt)
                          : add_left_behind(target.node(), *bricks));
    remove_change_record(brick, target.gfid());
  }
  if (xdata.contains(disperse_keys::rebuilt))
    TRY_VOID(forget_sync_mark(brick, target.gfid(), target.node()));
  if (!xdata.contains(disperse_keys::writes_committed)) return Void{};
  remove_change_record(brick, target.gfid());
  return drop_obsolete_undo_log(brick, target.gfid(), target.node());
}

Result<Void> describe_last_change(const Brick& brick, const Target& target, Dict& reply) {
  reply.set_int(disperse_keys::atomic_writes, 1);
  reply.set_int(write_ranges::supported, 1);
  if (!brick.fragment_epochs().get()->epochs.knows_all_losses())
    reply.set_int(disperse_keys::unknown_losses, 1);
  const std::lock_guard lock(target.object().update);
  if (const auto targets = last_targets(brick, target.gfid(), target.node()))
    reply.set_uint(disperse_keys::last_targets, *targets);
  if (!S_ISREG(target.before().st_mode)) return Void{};
  return describe_fragment(brick, target, reply);
}

/// Returns when all changes that may have read the earlier state have ended, so that a sync which
/// follows covers the earlier epochs. Later changes do not wait. Suspends.
Result<Ipc::Reply> Posix::set_write_epochs(const Dict& xdata) {
  std::istringstream words(std::string(xdata.get_text(recovery_keys::epochs).value_or("")));
  std::optional<WriteEpochs> epochs = WriteEpochs::decode(words);
  if (!epochs) return raise(Errno::inval, "the request has no valid write epochs");
  brick_->fragment_epochs().set(
      {.epochs = *std::move(epochs), .is_stored = xdata.contains(recovery_keys::is_stored)});
  std::exchange(stamped_changes_, std::make_unique<Gate>())->close();
  return Ipc::Reply{};
}

/// cost  1 sync for each fragment, and 2 if that fails. Suspends.
Result<Ipc::Reply> Posix::sync_written_fragments() {
  const std::optional<std::set<Gfid>> written = brick_->fragment_epochs().written();
  if (!written) return raise(Errno::nodata, "an earlier process has left unsynced writes");
  for (const Gfid& gfid : *written) {
    const InodePtr inode = inodes().intern(gfid, S_IFREG);
    const FdPtr fd = Fd::anonymous(inode, O_RDWR);
    const Result<Fsync::Reply> synced = sync_file(Call{}, fd, false);
    if (synced || is_gone(synced)) continue;
    Target target(*this, fd);
    const auto mark_failed = [&]() -> Result<Void> {
      const std::lock_guard lock(target.object().update);
      TRY_VOID(target.resolve());
      if (!has_unsynced_fragment_writes(*brick_, target.node())) return Void{};
      return mark_fragment_failed(target.node());
    };
    TRY_VOID(offload(mark_failed));
    TRY_VOID(sync_file(Call{}, fd, false));  // makes the mark durable
  }
  if (!written->empty())
    reached("brick: fragments are synced one by one after a failed checkpoint");
  return Ipc::Reply{};
}

}  // namespace ashlar::posix
