// Keeps the record of epochs: one sector of text that is overwritten in place.
#include "xlators/storage/posix/checksums/epochs.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <sstream>

#include "core/storage/files.h"

namespace ashlar::posix {
namespace {

constexpr std::size_t invalid_ranges_max = 16;
/// A release discards a record of a later version, and so all checksums, before it changes a file.
/// Of the earlier versions, only the first line and the invalid ranges are used.
constexpr int epoch_record_version = 5;

}  // namespace

Epochs::Change::Change(Epochs& epochs) : counter_(&epochs.unchecked_changes_) {
  if (!epochs.is_enabled_) {
    ++*counter_;
    if (!epochs.is_enabled_) return;
    --*counter_;
  }
  const std::lock_guard lock(epochs.mutex_);
  counter_ = &epochs.changes_[epochs.record_.epoch % 2];
  ++*counter_;
  keeps_checksums_ = true;
}

void Epochs::Record::invalidate_recent() {
  invalid.push_back({.first = epoch + 1 - unsynced_epochs, .last = epoch});
  if (invalid.size() > invalid_ranges_max) {
    invalid[1].first = invalid[0].first;
    invalid.erase(invalid.begin());
  }
  skip_recent();
}

bool Epochs::Record::invalidates(Stamp stamp) const {
  return std::ranges::any_of(invalid, [&](const InvalidRange& range) {
    return range.first <= stamp.epoch && stamp.epoch <= range.last;
  });
}

void Epochs::Record::invalidate_unlisted() {
  if (unlisted_before == 0) return;
  std::erase_if(invalid, [&](const InvalidRange& range) { return range.last < unlisted_before; });
  if (invalid.size() == invalid_ranges_max)
    invalid.front() = {.first = 0, .last = invalid.front().last};
  else
    invalid.insert(invalid.begin(), {.first = 0, .last = unlisted_before - 1});
  unlisted_before = 0;
}

std::optional<Epochs::Record> Epochs::read() const {
  const Result<std::string> text = read_sector(file_name, directory_);
  if (!text) return {};
  std::istringstream words(*text);
  Record record;
  int version = 0;
  std::size_t ranges = 0;
  words >> version >> record.generation >> record.epoch >> record.is_stopped >> ranges;
  record.is_of_earlier_release = version < epoch_record_version;
  if (version < 1 || version > epoch_record_version || ranges > invalid_ranges_max) return {};
  record.invalid.resize(ranges);
  for (InvalidRange& range : record.invalid) words >> range.first >> range.last;
  if (!record.is_of_earlier_release) words >> record.cache_hash >> record.unlisted_before;
  if (!words || record.generation == 0 || record.epoch < unsynced_epochs) return {};
  return record;
}

/// The caller holds transition_. The record is on the disk before any file gets its stamp.
/// The name of a new file need not be. The first checkpoint syncs it, and a power loss before that
/// invalidates all checksums of the generation whether the file survives or not.
Errno Epochs::commit(Record record) {
  std::string text = fmt::format("{} {} {} {:d} {}\n", epoch_record_version, record.generation,
                                 record.epoch, record.is_stopped, record.invalid.size());
  for (const InvalidRange& range : record.invalid)
    text += fmt::format("{} {}\n", range.first, range.last);
  text += fmt::format("{} {}", record.cache_hash, record.unlisted_before);
  text.resize(disk_sector_bytes - 1, ' ');
  text += '\n';
  const Errno written = overwrite_sector(file_name, text, SyncPolicy::contents, directory_);
  if (written != Errno::ok) return written;
  const std::lock_guard lock(mutex_);
  record_ = std::move(record);
  return Errno::ok;
}

Result<bool> Epochs::enable(std::uint32_t new_generation, const std::string& cache_epoch,
                            bool knows_running_changes) {
  const std::lock_guard turn(transition_);
  const std::optional<Record> stored_record = read();
  Record record = stored_record.value_or(
      Record{.generation = std::max(new_generation, 1u), .epoch = unsynced_epochs});
  const bool was_stopped = std::exchange(record.is_stopped, false);
  const bool is_upgraded = std::exchange(record.is_of_earlier_release, false);
  const std::size_t cache_hash = std::hash<std::string>{}(cache_epoch);
  const bool has_same_cache =
      std::exchange(record.cache_hash, cache_hash) == cache_hash && knows_running_changes;
  has_awaited_index_before_ = record.unlisted_before != 0;
  if (stored_record && !was_stopped && !has_same_cache) record.unlisted_before = record.epoch + 1;
  if (was_stopped)
    record.skip_recent();
  else if (!has_same_cache)
    record.invalidate_recent();
  TRY_VOID(as_result(commit(std::move(record))));
  if (!was_stopped || is_upgraded) has_invalidated_ = true;
  is_enabled_ = true;
  return !was_stopped && has_same_cache;
}

Errno Epochs::disable() {
  const std::lock_guard turn(transition_);
  // On a read-only file system, unlinkat fails even if there is no such file.
  if (::faccessat(directory_, file_name, F_OK, 0) != 0 && errno == ENOENT) {
    if (!is_enabled_) return Errno::ok;
  } else if (::unlinkat(directory_, file_name, 0) != 0) {
    return last_errno();
  }
  if (::fsync(directory_) != 0) return last_errno();
  is_enabled_ = false;
  return Errno::ok;
}

Errno Epochs::advance(bool is_synced) {
  const std::lock_guard turn(transition_);
  if (!is_enabled_) return Errno::ok;
  has_failed_sync_ = has_failed_sync_ || !is_synced;
  Record record = record_;
  if (has_failed_sync_) {
    record.invalidate_recent();
  } else if (changes_[(record.epoch - 1) % 2] == 0) {
    ++record.epoch;
  } else {
    return Errno::ok;  // the epoch lasts until the changes of the previous one have ended
  }
  if (const Errno stored = commit(std::move(record)); stored != Errno::ok) return stored;
  if (std::exchange(has_failed_sync_, false)) has_invalidated_ = true;
  return Errno::ok;
}

Errno Epochs::record_clean_stop() {
  const std::lock_guard turn(transition_);
  if (!is_enabled_ || has_failed_sync_) return Errno::ok;
  Record record = record_;
  record.is_stopped = true;
  return commit(std::move(record));
}

Errno Epochs::copy_to(int directory) {
  const std::lock_guard turn(transition_);
  if (!is_enabled_) return Errno::ok;
  Record record = record_;
  record.is_stopped = !has_failed_sync_;
  record.cache_hash = 0;
  record.invalidate_unlisted();  // the copy has no index
  return Epochs(directory).commit(std::move(record));
}

Stamp Epochs::current() const {
  const std::lock_guard lock(mutex_);
  return {.generation = record_.generation, .epoch = record_.epoch};
}

bool Epochs::is_valid(Stamp stamp) const {
  const std::lock_guard lock(mutex_);
  return is_enabled_ && stamp.generation == record_.generation && stamp.epoch <= record_.epoch &&
         stamp.epoch >= record_.unlisted_before && !record_.invalidates(stamp);
}

bool Epochs::is_of_generation(Stamp stamp) const {
  const std::lock_guard lock(mutex_);
  return is_enabled_ && stamp.generation == record_.generation;
}

bool Epochs::precedes_crash(Stamp stamp) const {
  const std::lock_guard lock(mutex_);
  return !record_.invalid.empty() && stamp.epoch <= record_.invalid.back().last &&
         !record_.invalidates(stamp);
}

bool Epochs::awaits_index() const {
  const std::lock_guard lock(mutex_);
  return is_enabled_ && record_.unlisted_before != 0;
}

Errno Epochs::end_awaiting_index(bool is_complete) {
  const std::lock_guard turn(transition_);
  if (!is_enabled_) return Errno::ok;
  Record record = record_;
  if (!is_complete) record.invalidate_unlisted();
  record.unlisted_before = 0;
  return commit(std::move(record));
}

}  // namespace ashlar::posix
