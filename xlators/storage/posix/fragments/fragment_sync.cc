// Maintains the SyncMark of each fragment, and rolls fragments back to their last sync.
#include "xlators/storage/posix/fragments/fragment_sync.h"

#include <unistd.h>

#include <algorithm>
#include <array>

#include "protocol/disperse_keys.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/fragments/last_change.h"

namespace ashlar::posix {
namespace {

constexpr const char* sync_mark_xattr = disperse_keys::sync_mark.text.data();
/// SyncMark::last_write_s runs ahead of the clock by an amount between these. The lower bound
/// covers small steps of the clock, and the difference spares most writes a setxattr.
constexpr std::uint64_t lead_min_s = 2, lead_max_s = 5;
/// The kernel has written back older writes, so a sync that fails now says nothing about them.
constexpr std::uint64_t written_back_after_s = 300;

constexpr std::array sync_requests = {disperse_keys::mark_synced, disperse_keys::mark_failed,
                                      disperse_keys::mark_unreadable, disperse_keys::mark_readable,
                                      disperse_keys::roll_back};

Result<Void> checked(Errno code) {
  if (code != Errno::ok) return fail(code);
  return Void{};
}

Result<Void> store_mark(const Node& file, const SyncMark& mark) {
  return checked(file.set_xattr(sync_mark_xattr, mark.encode(), 0));
}

Result<Void> store_mark_durably(const Node& file, const SyncMark& mark, const SyncFile& sync) {
  TRY_VOID(store_mark(file, mark));
  return checked(sync());
}

/// Each step is durable before the next one begins, so an interrupted rollback can be repeated.
Result<Void> roll_fragment_back(const Brick& brick, const Gfid& gfid, const Node& file,
                                SyncMark mark, const SyncPoint& target, std::uint64_t version,
                                const SyncFile& sync) {
  struct stat st;
  TRY_VOID(checked(file.stat(st)));
  if (static_cast<std::uint64_t>(st.st_size) < target.length)
    return fail(Errno::io, {}, "the fragment is shorter than at its last sync");
  mark.base = target;
  mark.synced.reset();
  mark.has_failed = true;
  TRY_VOID(store_mark_durably(file, mark, sync));
  remove_change_record(brick, gfid);
  const DataFile data(brick, gfid, file, st.st_ino);
  TRY_VOID(checked(data.truncate(target.length)));
  TRY_VOID(brick.undo_logs().restore(gfid, data, target));
  TRY_VOID(set_data_version(file, version, target.size));
  TRY_VOID(checked(sync()));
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

Result<Void> prepare_unsynced_write(const Brick& brick, const Gfid& gfid, const Node& file,
                                    const UnsyncedWrite& write,
                                    std::span<const write_ranges::Range> ranges) {
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  // Unsynced writes from before a power loss keep their token, whatever is written after them.
  const bool is_first = !old || mark.synced || (write.base && write.base != mark.base);
  if (is_first) {
    mark.token = write.token;
    mark.first_write_s = write.now_s;
  }
  if (is_first || mark.base != write.base || mark.last_write_s < write.now_s + lead_min_s) {
    mark.base = write.base;
    mark.synced.reset();
    mark.last_write_s = std::max(mark.last_write_s, write.now_s + lead_max_s);
    TRY_VOID(store_mark(file, mark));
  }
  if (!write.base) return Void{};
  return brick.undo_logs().save(gfid, {brick, gfid, file}, *write.base, ranges, is_first);
}

Result<Void> mark_fragment_overwritten(const Node& file, const SyncPoint& base) {
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  mark.base = base;
  mark.synced.reset();
  return store_mark(file, mark);
}

Result<Void> mark_fragment_failed(const Node& file) {
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  mark.has_failed = true;
  return store_mark(file, mark);
}

bool has_recent_unsynced_writes(const Node& file, std::uint64_t now_s) {
  // If the mark cannot be read, no client can lock the fragment either.
  const std::optional<SyncMark> mark = read_sync_mark(file).value_or(std::nullopt);
  return mark && !mark->synced && now_s < mark->last_write_s + written_back_after_s;
}

Result<Void> describe_fragment(const Brick& brick, const Gfid& gfid, const Node& file,
                               std::uint64_t now_s, Dict& reply) {
  TRY(const std::optional<SyncMark> mark, read_sync_mark(file));
  TRY(const std::optional<SyncPoint> logged, brick.undo_logs().base_of(gfid));
  if (mark) reply.set_bytes(disperse_keys::sync_mark, mark->encode());
  if (logged) reply.set_bytes(disperse_keys::undo_base, logged->encode());
  reply.set_uint(disperse_keys::brick_time, now_s);
  return Void{};
}

bool has_sync_request(const Dict& xdata) {
  return std::ranges::any_of(sync_requests, [&](KeyName key) { return xdata.contains(key); });
}

Result<Void> run_sync_request(const Brick& brick, const Gfid& gfid, const Node& file,
                              const Dict& xdata, const SyncFile& sync) {
  const auto point = [&](KeyName key) { return SyncPoint::decode(xdata.get_bytes(key)); };
  TRY(const std::optional<SyncMark> old, read_sync_mark(file));
  SyncMark mark = old.value_or(SyncMark{});
  if (const auto synced = point(disperse_keys::mark_synced)) {
    if (mark.has_failed) return fail(Errno::io, {}, "an earlier sync of the fragment failed");
    TRY(const std::optional<SyncPoint> logged, brick.undo_logs().base_of(gfid));
    if (logged == synced) brick.undo_logs().remove(gfid);  // every write was rolled back
    mark.is_rolled_back &= mark.synced == synced;
    mark.synced = synced;
    return store_mark_durably(file, mark, sync);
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
  return roll_fragment_back(brick, gfid, file, mark, *target, static_cast<std::uint64_t>(*version),
                            sync);
}

Result<Void> forget_sync_mark(const Brick& brick, const Gfid& gfid, const Node& file) {
  brick.undo_logs().remove(gfid);
  const Errno removed = file.remove_xattr(sync_mark_xattr);
  return checked(removed == Errno::nodata ? Errno::ok : removed);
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
