// Writes and replays the undo logs in .glusterfs/undo. See docs/internals/on-disk-format.md.
#include "xlators/storage/posix/fragments/undo_logs.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <vector>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"
#include "xlators/storage/posix/fragments/whole_io.h"

namespace ashlar::posix {
namespace {

constexpr const char* undo_directory = "undo";
/// Ranges are saved in multiples of this, so that neighboring small writes share one sync.
constexpr std::uint64_t undo_unit_bytes = 32 << 10;
/// Sequential overwriting saves ahead as much as it has covered, up to this amount.
constexpr std::uint64_t undo_ahead_bytes_max = 16 << 20;
constexpr std::uint64_t undo_record_bytes_max = 1 << 20;

using Ranges = std::map<std::uint64_t, std::uint64_t>;

/// A log is a sequence of records, each followed by its bytes. It ends at the first record that is
/// torn or has another base than the first.
struct UndoRecord {
  static constexpr std::uint64_t format = 0x3155'4c48'5341;

  std::uint64_t magic = format;
  SyncPoint base;
  std::uint64_t offset = 0, bytes = 0;
  std::uint64_t is_hole = 0;  ///< Then no bytes follow.
  std::uint64_t hash = 0;

  std::uint64_t hash_with(std::span<const std::byte> saved) const {
    return XXH64(saved.data(), saved.size(), XXH64(this, offsetof(UndoRecord, hash), 0));
  }
};

std::string undo_path(const Gfid& gfid) { return std::string(undo_directory) + "/" + gfid.text(); }

void add_range(Ranges& ranges, std::uint64_t begin, std::uint64_t end) {
  auto at = ranges.upper_bound(begin);
  if (at != ranges.begin() && std::prev(at)->second >= begin) --at;
  for (; at != ranges.end() && at->first <= end; at = ranges.erase(at)) {
    begin = std::min(begin, at->first);
    end = std::max(end, at->second);
  }
  ranges.emplace(begin, end);
}

Errno put_zeros(const DataFile& file, std::uint64_t offset, std::uint64_t bytes) {
  const Errno punched = file.allocate(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, bytes);
  return punched == Errno::opnotsupp ? file.write_zeros(offset, bytes) : punched;
}

/// Calls `use(record, saved)` for each record, and returns the offset at which the log ends.
template <class Use>
Result<std::uint64_t> for_each_record(int private_dir, const Gfid& gfid, Use use) {
  const Descriptor log(
      ::openat(private_dir, undo_path(gfid).c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!log) return fail(last_errno());
  std::optional<SyncPoint> base;
  std::vector<std::byte> saved;
  for (std::uint64_t at = 0;; at += sizeof(UndoRecord) + saved.size()) {
    UndoRecord record;
    TRY(const bool has_record,
        get_all(log.get(), std::as_writable_bytes(std::span(&record, 1)), at));
    const std::uint64_t bytes = record.is_hole != 0 ? 0 : record.bytes;
    if (!has_record || record.magic != UndoRecord::format || bytes > undo_record_bytes_max)
      return at;
    saved.resize(bytes);
    TRY(const bool has_bytes, get_all(log.get(), saved, at + sizeof record));
    if (!has_bytes || record.hash != record.hash_with(saved) || (base && *base != record.base))
      return at;
    base = record.base;
    TRY_VOID(use(record, std::span<const std::byte>(saved)));
  }
}

/// Returns where the hole at `offset` ends, at most `limit`, or `offset` if there is none.
std::uint64_t end_of_hole(const DataFile& file, std::uint64_t offset, std::uint64_t limit) {
  const off_t data = ::lseek(file.fd(), static_cast<off_t>(offset), SEEK_DATA);
  if (data < 0) return errno == ENXIO ? limit : offset;
  return std::min(static_cast<std::uint64_t>(data), limit);
}

/// Reads the next record from `offset` up to `end`. A hole is taken whole, up to `limit`. Where the
/// search for holes is slow, a range of zeros counts as one.
Result<UndoRecord> read_record(const FileSystem& disk, const DataFile& file, std::uint64_t offset,
                               std::uint64_t end, std::uint64_t limit,
                               std::vector<std::byte>& saved) {
  UndoRecord record{.base = {}, .offset = offset};
  const std::uint64_t hole_end =
      disk.commits_to_find_holes ? offset : end_of_hole(file, offset, limit);
  record.is_hole = hole_end > offset ? 1 : 0;
  record.bytes =
      hole_end > offset ? hole_end - offset : std::min(end - offset, undo_record_bytes_max);
  saved.resize(record.is_hole != 0 ? 0 : record.bytes);
  const ssize_t got = file.read(saved, offset);
  if (got < 0) return fail(static_cast<Errno>(-got));
  if (got != std::ssize(saved))
    return fail(Errno::io, {}, "the fragment is shorter than at its last sync");
  if (disk.commits_to_find_holes &&
      std::ranges::all_of(saved, [](std::byte one) { return one == std::byte{0}; })) {
    record.is_hole = 1;
    saved.clear();
  }
  return record;
}

/// The range to save before `write`, in whole units. It is empty if `saved` covers the write.
write_ranges::Range range_to_save(const Ranges& saved, const write_ranges::Range& write,
                                  std::uint64_t base_length) {
  if (write.size == 0 || write.offset >= base_length) return {};
  const std::uint64_t begin = write.offset - write.offset % undo_unit_bytes;
  std::uint64_t end = std::min(write.end(), base_length);
  if (const auto next = saved.upper_bound(begin);
      next != saved.begin() && std::prev(next)->second >= begin) {
    const auto [saved_begin, saved_end] = *std::prev(next);
    if (saved_end >= end) return {};
    end += std::min(saved_end - saved_begin, undo_ahead_bytes_max);
  }
  end = std::min((end + undo_unit_bytes - 1) / undo_unit_bytes * undo_unit_bytes, base_length);
  return {.offset = begin, .size = end - begin};
}

/// Appends records to a log, without syncing it.
struct UndoAppender {
  int log;
  const FileSystem& disk;
  const DataFile& file;
  const SyncPoint& base;
  const Ranges& saved;       ///< The ranges that the log holds already.
  std::uint64_t file_bytes;  ///< The end of the log.
  std::vector<std::byte> buffer = {};

  /// Saves the missing parts from `at` up to `end`. Returns how far the log then reaches, which can
  /// be beyond `end`.
  Result<std::uint64_t> append(std::uint64_t at, std::uint64_t end) {
    while (at < end) {
      const auto next = saved.upper_bound(at);
      if (next != saved.begin() && std::prev(next)->second > at) {
        at = std::prev(next)->second;  // the fragment has newer bytes there
        continue;
      }
      const std::uint64_t limit = next == saved.end() ? base.length : next->first;
      TRY(UndoRecord record, read_record(disk, file, at, std::min(end, limit), limit, buffer));
      invariant(at + record.bytes <= limit, "an undo log saves each byte once");
      record.base = base;
      record.hash = record.hash_with(buffer);
      TRY_VOID(put_all(log, std::as_bytes(std::span(&record, 1)), file_bytes));
      TRY_VOID(put_all(log, buffer, file_bytes + sizeof record));
      file_bytes += sizeof record + buffer.size();
      at += record.bytes;
    }
    return at;
  }
};

}  // namespace

Errno UndoLogs::open(const Brick& brick) {
  brick_ = &brick;
  private_dir_ = brick.private_dir();
  const auto recovered =
      slots_.open(brick, [this](const UndoSlots::Copy& copy) { return recover(copy); });
  if (!recovered) return recovered.error().code;
  const Result<std::vector<std::string>> names = list_directory(undo_directory, private_dir_);
  if (!names) return names.error().code;
  for (const std::string& name : *names)
    if (const auto gfid = Gfid::parse(name)) logs_.emplace(*gfid, std::make_shared<Index>());
  return Errno::ok;
}

/// Leaves the log and the fragment's mark as a sync of both would have left them.
Result<Void> UndoLogs::recover(const UndoSlots::Copy& copy) {
  Descriptor log;
  if (copy.is_ahead_of_journal) {
    UndoRecord first;
    if (copy.log.size() < sizeof first) return fail(Errno::io);
    std::memcpy(&first, copy.log.data(), sizeof first);
    const Descriptor fragment = brick_->open_file(copy.gfid, O_RDONLY);
    if (!fragment && errno == ENOENT) return Void{};
    if (!fragment) return fail(last_errno());
    reached("brick: a slot shows an overwrite that the journal has lost");
    TRY_VOID(mark_fragment_overwritten(Node::of_fd(fragment.get()), first.base));
    TRY(log, create_log(copy.gfid));
  } else {
    Result<Descriptor> found = open_log(copy.gfid);
    if (!found && found.error() == Errno::noent) return Void{};
    TRY(log, std::move(found));
    TRY(const bool is_its_log, copy.belongs_to(log.get()));
    if (!is_its_log) return Void{};
    reached("brick: an undo log gets its content from a slot");
  }
  TRY_VOID(put_all(log.get(), copy.log, 0));
  Index unsynced;
  return sync_log(log.get(), unsynced);
}

std::vector<Gfid> UndoLogs::files() {
  const std::lock_guard lock(mutex_);
  std::vector<Gfid> gfids;
  gfids.reserve(logs_.size());
  for (const auto& [gfid, index] : logs_) gfids.push_back(gfid);
  return gfids;
}

bool UndoLogs::has_log(const Gfid& gfid) {
  const std::lock_guard lock(mutex_);
  return logs_.contains(gfid);
}

Result<std::shared_ptr<UndoLogs::Index>> UndoLogs::find(const Gfid& gfid) {
  std::shared_ptr<Index> index;
  {
    std::lock_guard lock(mutex_);
    if (const auto found = logs_.find(gfid); found != logs_.end()) index = found->second;
  }
  if (!index || index->is_loaded) return index;
  Index loaded{.is_loaded = true, .base = {}, .saved = {}};
  const auto collect = [&](const UndoRecord& record, std::span<const std::byte>) -> Result<Void> {
    loaded.base = record.base;
    add_range(loaded.saved, record.offset, record.offset + record.bytes);
    return Void{};
  };
  TRY(loaded.file_bytes, for_each_record(private_dir_, gfid, collect));
  // The last process may have been killed before it synced the last records.
  TRY(const Descriptor log, open_log(gfid));
  TRY_VOID(sync_log(log.get(), loaded));
  *index = std::move(loaded);
  return index;
}

Result<std::optional<SyncPoint>> UndoLogs::base_of(const Gfid& gfid) {
  TRY(const std::shared_ptr<Index> index, find(gfid));
  return index ? index->base : std::nullopt;
}

Result<Descriptor> UndoLogs::open_log(const Gfid& gfid, int flags) const {
  Descriptor log(::openat(private_dir_, undo_path(gfid).c_str(),
                          flags | O_RDWR | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!log) return fail(last_errno());
  return log;
}

/// Replaces the file, so that no slot has a copy of it.
Result<Descriptor> UndoLogs::create_log(const Gfid& gfid) const {
  if (::mkdirat(private_dir_, undo_directory, 0700) == 0)
    TRY_VOID(as_result(sync_directory(".", private_dir_)));
  if (::unlinkat(private_dir_, undo_path(gfid).c_str(), 0) != 0 && errno != ENOENT)
    return fail(last_errno());
  return open_log(gfid, O_CREAT);
}

/// The name comes last, because on XFS and ext4 the first sync has committed it.
Result<Void> UndoLogs::sync_log(int log, Index& index) {
  TRY_VOID(put_all(log, index.unsynced, 0));
  if (::fdatasync(log) != 0) return fail(last_errno());
  if (!index.has_durable_name) TRY_VOID(as_result(sync_directory(undo_directory, private_dir_)));
  index.has_durable_name = true;
  index.unsynced = {};
  index.slot.reset();
  return Void{};
}

/// Returns false if the log itself has to be synced.
bool UndoLogs::copy_to_slot(const Gfid& gfid, int log, std::uint64_t bytes, Index& index) {
  if (!brick_->has_ordered_journal() || bytes > UndoSlots::log_bytes_max) return false;
  std::vector<std::byte> content(bytes);
  if (!get_all(log, content, 0).value_or(false)) return false;
  index.is_reusable = false;
  Result<UndoSlots::Hold> slot = slots_.store(gfid, log, content);
  if (!slot) return false;
  index.slot = *std::move(slot);
  index.unsynced = std::move(content);
  return true;
}

Result<Void> UndoLogs::save(const Gfid& gfid, const DataFile& file, const SyncPoint& base,
                            std::span<const write_ranges::Range> ranges, bool is_first_write) {
  if (write_ranges::total_size(ranges) == 0 || ranges.front().offset >= base.length) return Void{};
  TRY(std::shared_ptr<Index> index, find(gfid));
  const bool is_new = !index;
  if (is_new) {
    index = std::make_shared<Index>(Index{.is_loaded = true, .base = {}, .saved = {}});
    std::lock_guard lock(mutex_);
    logs_.emplace(gfid, index);
  }
  invariant(index->is_loaded, "an undo log is read before it is extended");
  if (index->base != base) {
    index->base.reset();
    index->saved.clear();
    index->file_bytes = 0;
  }
  std::vector<write_ranges::Range> missing;
  for (const write_ranges::Range& range : ranges)
    if (const auto needed = range_to_save(index->saved, range, base.length); needed.size > 0)
      missing.push_back(needed);
  if (missing.empty()) return Void{};
  Result<Void> added = add(gfid, file, base, missing, *index, is_new && is_first_write);
  // The next start would take the records of a write that was refused for those of a lost one.
  if (!added && index->base != base) remove(gfid);
  return added;
}

/// may_use_slot  the log is new, and nothing has changed the fragment since `base`
Result<Void> UndoLogs::add(const Gfid& gfid, const DataFile& file, const SyncPoint& base,
                           std::span<write_ranges::Range> missing, Index& index,
                           bool may_use_slot) {
  const bool needs_file = index.file_bytes == 0 && !index.is_reusable;
  TRY(const Descriptor log, needs_file ? create_log(gfid) : open_log(gfid));
  if (needs_file) index = Index{.is_loaded = true, .is_reusable = true};
  UndoAppender appender{log.get(), brick_->file_system(), file,
                        base,      index.saved,           index.file_bytes};
  std::uint64_t reached = 0;
  for (write_ranges::Range& range : missing) {
    TRY(reached, appender.append(std::max(range.offset, reached), range.end()));
    range.size = reached - range.offset;
  }
  if (!may_use_slot || !copy_to_slot(gfid, log.get(), appender.file_bytes, index))
    TRY_VOID(sync_log(log.get(), index));
  index.base = base;
  index.file_bytes = appender.file_bytes;
  for (const write_ranges::Range& range : missing)
    add_range(index.saved, range.offset, range.end());
  return Void{};
}

Result<std::vector<write_ranges::Range>> UndoLogs::saved_ranges(const Gfid& gfid,
                                                                const SyncPoint& base) {
  TRY(const std::shared_ptr<Index> index, find(gfid));
  std::vector<write_ranges::Range> ranges;
  if (index && index->base == base)
    for (const auto& [begin, end] : index->saved) ranges.push_back({begin, end - begin});
  return ranges;
}

Result<Void> UndoLogs::restore(const Gfid& gfid, const DataFile& file, const SyncPoint& base) {
  TRY(const std::shared_ptr<Index> index, find(gfid));
  if (!index || index->base != base) return Void{};
  if (index->slot) {
    TRY(const Descriptor log, open_log(gfid));
    TRY_VOID(sync_log(log.get(), *index));
  }
  const auto put = [&](const UndoRecord& record, std::span<const std::byte> saved) -> Result<Void> {
    return as_result(record.is_hole != 0 ? put_zeros(file, record.offset, record.bytes)
                                         : file.write_all(saved, record.offset));
  };
  TRY(const std::uint64_t end, for_each_record(private_dir_, gfid, put));
  if (end < index->file_bytes) return fail(Errno::io, {}, "the undo log is damaged");
  return Void{};
}

void UndoLogs::remove(const Gfid& gfid) {
  std::unique_lock lock(mutex_);
  const auto removed = logs_.extract(gfid);  // keeps its slot until the file is gone
  lock.unlock();
  if (!removed) return;
  ::unlinkat(private_dir_, undo_path(gfid).c_str(),
             0);  // the next start finds a leftover
}

}  // namespace ashlar::posix
