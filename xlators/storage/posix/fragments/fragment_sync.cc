// Maintains the SyncMark of each fragment, and rolls fragments back to their last sync.
#include "xlators/storage/posix/fragments/fragment_sync.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/fragments/last_change.h"
#include "xlators/storage/posix/fragments/tail_checksum.h"
#include "xlators/storage/posix/salvage/rolled_back.h"

namespace ashlar::posix {
namespace {

constexpr const char* sync_mark_xattr = disperse_keys::sync_mark.text.data();

constexpr std::array sync_requests = {disperse_keys::mark_synced, disperse_keys::mark_failed,
                                      disperse_keys::mark_unreadable, disperse_keys::mark_readable,
                                      disperse_keys::roll_back};

Result<Void> store_mark(const Node& file, const SyncMark& mark) {
  return as_result(file.set_xattr(sync_mark_xattr, mark.encode(), 0));
}

Result<Void> store_mark_durably(const Node& file, const SyncMark& mark, const SyncFile& sync) {
  TRY_VOID(store_mark(file, mark));
  return as_result(sync());
}

bool is_out_of_space(const Result<Void>& outcome) {
  return !outcome && (outcome.error() == Errno::nospc || outcome.error() == Errno::dquot);
}

/// Stamps `mark` with the current epoch and stores it, before the data changes.
///
/// A mark that a checkpoint has covered vouches for all bytes of the fragment, and replaced bytes
/// can reach the disk before the journal does. The new stamp must therefore be durable first. A
/// first write need not wait, because it replaces only bytes of the base, which the undo log saves.
Result<Void> store_stamped_mark(const Brick& brick, const Gfid& gfid, const Node& file,
                                const SyncMark& old, SyncMark& mark, bool is_first_write) {
  const auto known = brick.fragment_epochs().get();
  if (!known->is_stored)
    return brick.fail(
        Errno::nospc,
        "the brick cannot write its recovery record; free some space or check the disk");
  const WriteStamp now{.generation = known->epochs.generation, .epoch = known->epochs.current};
  const bool is_current =
      old.stamp && old.stamp->generation == now.generation && old.stamp->epoch == now.epoch;
  // Lost writes keep their stamp, whatever is written after them.
  const bool enters_epoch =
      !is_first_write && !is_current && write_state(old, known->epochs) != WriteState::lost;
  if (is_first_write || enters_epoch) {
    mark.stamp = WriteStamp{now.generation, now.epoch, enters_epoch};
    brick.fragment_epochs().record_write(gfid, now.epoch);
    mark.token = mark.first_write_s = mark.last_write_s = 0;
    mark.is_intact = false;
  }
  invariant(!is_on_disk(write_state(mark, known->epochs)), "no checkpoint covers a write to come");
  if (mark == old) return Void{};
  TRY_VOID(store_mark(file, mark));
  if (!enters_epoch) return Void{};
  reached("brick: the stamp of a fragment is committed before a write in a new epoch");
  const Errno committed = brick.commit_metadata();
  if (committed != Errno::ok) TRY_VOID(store_mark(file, old));  // so that the next write commits
  return as_result(committed);
}

/// Returns nothing if the write replaces bytes of the base.
std::optional<std::uint32_t> checksum_after(const UnsyncedWrite& write,
                                            std::span<const write_ranges::Range> ranges,
                                            std::optional<std::uint32_t> before) {
  if (!write.base || !write.checksum_change || !before) return std::nullopt;
  for (const write_ranges::Range& range : ranges)
    if (range.offset < write.base->length && range.size > 0) return std::nullopt;
  return *before - write.state_before + *write.checksum_change;
}

/// The page cache can have bytes whose write-back has failed, so they are read from the disk.
Result<bool> matches_checksum(const Brick& brick, const Gfid& gfid, const Node& file,
                              const SyncPoint& base, std::uint32_t checksum) {
  TRY(const SyncPoint point, read_current_point(file));
  const Descriptor fd = brick.open_file(gfid, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
  struct stat st{};
  if (!fd || ::fstat(fd.get(), &st) != 0 || ::fdatasync(fd.get()) != 0) return fail(last_errno());
  if (point.length < base.length || std::cmp_less(st.st_size, point.length)) return false;
  if (const int error = ::posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED); error != 0)
    return fail(static_cast<Errno>(error));
  TRY(const std::uint32_t tail, tail_checksum::of_file(fd.get(), base.length, point.length));
  return tail + tail_checksum::of_state(point.version, point.size) == checksum;
}

/// Call this when the data is durable.
Result<Void> store_synced_mark(const Node& file, const std::optional<SyncMark>& old,
                               const SyncPoint& point, std::optional<std::uint64_t> left_behind) {
  SyncMark mark = old.value_or(SyncMark{});
  // An earlier sync of this state may have been acknowledged without the bricks that it names.
  if (mark.synced == point && left_behind)
    left_behind = mark.left_behind.transform([&](std::uint64_t had) { return had | *left_behind; });
  mark.left_behind = left_behind;
  mark.is_rolled_back &= mark.synced == point;
  mark.synced = point;
  mark.tail_checksum.reset();  // it takes room in the inode
  Result<Void> stored = store_mark(file, mark);
  if (!is_out_of_space(stored)) return stored;
  // A fragment without a mark, or with neither a stamp nor times, counts as being on the disk too.
  reached("brick: a sync is recorded without free space");
  if (!old) return Void{};
  return store_mark(file, {.base = mark.base,
                           .synced = {},
                           .is_unreadable = mark.is_unreadable,
                           .left_behind = left_behind});
}

/// Each step is durable before the next one begins, so an interrupted rollback can be repeated.
Result<Void> roll_fragment_back(const Brick& brick, const Gfid& gfid, const Node& file,
                                SyncMark mark, const SyncPoint& target, std::uint64_t version,
                                const SyncFile& sync) {
  struct stat st;
  TRY_VOID(as_result(file.stat(st)));
  if (static_cast<std::uint64_t>(st.st_size) < target.length)
    return fail(Errno::io, {}, "the fragment is shorter than at its last sync");
  mark.base = target;
  mark.synced.reset();
  mark.has_failed = true;
  TRY_VOID(store_mark_durably(file, mark, sync));
  remove_change_record(brick, gfid);
  const DataFile data(brick, gfid, file, st.st_ino);
  TRY_VOID(as_result(data.truncate(target.length)));
  TRY_VOID(brick.undo_logs().restore(gfid, data, target));
  TRY_VOID(set_data_version(file, version, target.size));
  TRY_VOID(as_result(sync()));
  mark.synced = SyncPoint{.version = version, .size = target.size, .length = target.length};
  mark.has_failed = false;
  mark.is_rolled_back = true;
  TRY_VOID(store_mark_durably(file, mark, sync));
  brick.undo_logs().remove(gfid);
  return Void{};
}

}  // namespace

Result<std::optional<SyncMark>> read_sync_mark(const Node& file) {
  std::array<char, 128> bytes{};
  const ssize_t got = file.get_xattr(sync_mark_xattr, bytes.data(), bytes.size());
  if (got == -ENODATA) return std::nullopt;
  if (got < 0) return fail(static_cast<Errno>(-got));
  return SyncMark::decode({bytes.data(), static_cast<std::size_t>(got)});
}

void recognize_whole_fragment(const Brick& brick, const Gfid& gfid, const Node& file,
                              SyncMark& mark) {
  if (!mark.tail_checksum || !mark.base || !mark.stamp || mark.synced || mark.has_failed ||
      write_state(mark, brick.fragment_epochs().get()->epochs) != WriteState::lost)
    return;
  const Result<bool> matches = matches_checksum(brick, gfid, file, *mark.base, *mark.tail_checksum);
  if (!matches) return;
  // A fragment that differs loses its checksum, so that it is not read again.
  SyncMark judged = mark;
  judged.is_intact = *matches;
  if (!*matches) judged.tail_checksum.reset();
  if (!store_mark(file, judged)) return;
  mark = judged;
  if (*matches) reached("brick: the unsynced writes to a fragment have survived a power loss");
}

std::optional<std::uint64_t> left_behind_in(const Dict& xdata) {
  const std::optional<std::int64_t> bricks = xdata.get_int(disperse_keys::left_behind);
  return bricks ? std::optional(static_cast<std::uint32_t>(*bricks)) : std::nullopt;
}

UnsyncedWrite UnsyncedWrite::of(const Dict& xdata) {
  return {.base = SyncPoint::decode(xdata.get_bytes(disperse_keys::write_base)),
          .left_behind = left_behind_in(xdata),
          .only_if_fresh = xdata.contains(disperse_keys::only_if_fresh)};
}

Result<WriteState> prepare_unsynced_write(const Brick& brick, const Gfid& gfid, const Node& file,
                                          const UnsyncedWrite& write,
                                          std::span<const write_ranges::Range> ranges) {
  TRY(const std::optional<SyncMark> stored, read_sync_mark(file));
  const SyncMark old = stored.value_or(SyncMark{});
  // Only the writes after a base count. A file that is emptied, or being healed, has none.
  const bool is_first = old.synced || !write.base || write.base != old.base;
  if (write.only_if_fresh && !is_first &&
      write_state(old, brick.fragment_epochs().get()->epochs) != WriteState::fresh) {
    Error refusal = brick.fail(Errno::again, "the earlier writes must be synced first").error();
    refusal.xdata.set_int(disperse_keys::only_if_fresh, 1);
    return std::unexpected(std::move(refusal));
  }
  SyncMark mark = old;
  mark.base = write.base;
  mark.synced.reset();
  mark.left_behind = write.left_behind;
  mark.tail_checksum =
      checksum_after(write, ranges, is_first ? write.state_before : old.tail_checksum);
  TRY_VOID(store_stamped_mark(brick, gfid, file, old, mark, is_first));
  if (write.base)
    TRY_VOID(brick.undo_logs().save(gfid, {brick, gfid, file}, *write.base, ranges, is_first));
  return write_state(mark, brick.fragment_epochs().get()->epochs);
}

Result<Void> renew_stamp(const Brick& brick, const Gfid& gfid, const Node& file) {
  TRY(std::optional<SyncMark> mark, read_sync_mark(file));
  return mark ? store_stamped_mark(brick, gfid, file, SyncMark(*mark), *mark, false) : Void{};
}

Result<Void> forget_base(const Node& file) {
  TRY(std::optional<SyncMark> mark, read_sync_mark(file));
  if (!mark || !mark->base || mark->base->length == 0) return Void{};
  mark->base.reset();
  return store_mark(file, *mark);
}

Result<Void> add_left_behind(const Node& file, std::uint64_t bricks) {
  TRY(std::optional<SyncMark> mark, read_sync_mark(file));
  if (!mark || mark->synced || !mark->left_behind) return Void{};
  *mark->left_behind |= bricks;
  return store_mark(file, *mark);
}

Result<Void> mark_checkpointed_state(const Brick& brick, const Gfid& gfid, const Node& file) {
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  const SyncMark mark = old.value_or(SyncMark{});
  if (mark.synced || mark.has_failed || brick.undo_logs().has_log(gfid) ||
      !is_on_disk(write_state(mark, brick.fragment_epochs().get()->epochs)))
    return Void{};
  const Result<SyncPoint> point = read_current_point(file);
  if (!point && point.error() != Errno::nodata) return std::unexpected(point.error());
  // A file without trusted.ec.config has no fragment yet, and every brick can empty a file.
  if (!point || point->size == 0) return Void{};
  return store_synced_mark(file, old, *point, std::nullopt);
}

Result<Void> carry_checksum_over(const Node& file, std::uint64_t step) {
  TRY(std::optional<SyncMark> mark, read_sync_mark(file));
  if (!mark || !mark->tail_checksum) return Void{};
  TRY(const SyncPoint point, read_current_point(file));
  *mark->tail_checksum += tail_checksum::of_state(point.version + step, point.size) -
                          tail_checksum::of_state(point.version, point.size);
  return store_mark(file, *mark);
}

Result<Void> mark_fragment_overwritten(const Node& file, const SyncPoint& base) {
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  mark.base = base;
  mark.synced.reset();
  mark.has_failed = true;
  return store_mark(file, mark);
}

Result<Void> mark_fragment_failed(const Node& file) {
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  mark.has_failed = true;
  return store_mark(file, mark);
}

bool has_unsynced_fragment_writes(const Brick& brick, const Node& file) {
  // If the mark cannot be read, no client can lock the fragment either.
  const std::optional<SyncMark> mark = read_sync_mark(file).value_or(std::nullopt);
  if (!mark || mark->synced) return false;
  const WriteState state = write_state(*mark, brick.fragment_epochs().get()->epochs);
  return is_in_cache(state) || state == WriteState::lost;
}

bool has_sync_request(const Dict& xdata) {
  return std::ranges::any_of(sync_requests, [&](KeyName key) { return xdata.contains(key); });
}

Result<Void> run_sync_request(const Brick& brick, const Gfid& gfid, const Node& file,
                              const Dict& xdata, const Log& log, const SyncFile& sync) {
  const auto point = [&](KeyName key) { return SyncPoint::decode(xdata.get_bytes(key)); };
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  if (const auto synced = point(disperse_keys::mark_synced)) {
    if (mark.has_failed) return fail(Errno::io, {}, "an earlier sync of the fragment failed");
    TRY(const std::optional<SyncPoint> logged, brick.undo_logs().base_of(gfid));
    if (logged == synced) brick.undo_logs().remove(gfid);  // every write was rolled back
    TRY_VOID(store_synced_mark(file, old, *synced, left_behind_in(xdata)));
    return as_result(sync());
  }
  if (xdata.get_bytes(disperse_keys::mark_synced) == "") {
    // Without a base, the mark is all that would vouch for the fragment after a power loss.
    if (!mark.base || !mark.synced) return Void{};
    mark.synced.reset();
    return store_mark_durably(file, mark, sync);
  }
  if (xdata.contains(disperse_keys::mark_failed)) {
    mark.base = point(disperse_keys::mark_failed);
    mark.synced.reset();
    mark.has_failed = true;
    return store_mark_durably(file, mark, sync);
  }
  if (const auto current = point(disperse_keys::mark_unreadable)) {
    if (!old) mark.synced = current;
    mark.is_unreadable = true;
    return store_mark(file, mark);
  }
  if (xdata.contains(disperse_keys::mark_readable)) {
    mark.is_unreadable = false;
    return old ? store_mark(file, mark) : Void{};
  }
  const auto target = point(disperse_keys::roll_back);
  const auto version = xdata.get_int(disperse_keys::new_version);
  if (!target || !version) return fail(Errno::inval, {}, "the request names no valid sync point");
  const Result<Void> kept = salvage_before_rollback(brick, gfid, file, *target);
  // A disk can stay full for long, and without the rollback not even the synced data can be read.
  if (is_out_of_space(kept)) {
    log.error("the disk has no room to keep the unsynced data of <gfid:{}>, which is rolled back",
              gfid.text());
  } else if (!kept) {
    return fail(Errno::io, {},
                "the fragment is not rolled back, because salvage cannot keep its unsynced data (" +
                    describe(kept.error()) + "); check the disk, or set storage.salvage-time to 0");
  }
  return roll_fragment_back(brick, gfid, file, mark, *target, static_cast<std::uint64_t>(*version),
                            sync);
}

Result<Void> forget_sync_mark(const Brick& brick, const Gfid& gfid, const Node& file) {
  brick.undo_logs().remove(gfid);
  const Errno removed = file.remove_xattr(sync_mark_xattr);
  return as_result(removed == Errno::nodata ? Errno::ok : removed);
}

Result<Void> drop_obsolete_undo_log(const Brick& brick, const Gfid& gfid, const Node& file) {
  TRY(const std::optional<SyncPoint> logged, brick.undo_logs().base_of(gfid));
  if (!logged) return Void{};
  TRY(std::optional<SyncMark> mark, read_sync_mark(file));
  if (!mark || mark->synced == logged || (!mark->synced && mark->base == logged)) return Void{};
  if (mark->base == logged) {
    mark->base.reset();
    TRY_VOID(store_mark(file, *mark));
  }
  brick.undo_logs().remove(gfid);
  return Void{};
}

}  // namespace ashlar::posix
