// Keeps the record of epochs: one sector of text that is overwritten in place.
#include "xlators/storage/posix/checksums/epochs.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "core/files.h"

namespace ashlar::posix {
namespace {

constexpr std::size_t invalid_ranges_max = 16;
/// Releases that know only version 1 do not maintain the lengths of files. They discard a record of
/// version 2, and so all checksums, before they change a file.
constexpr int epoch_record_version = 2, epoch_record_version_without_lengths = 1;
/// The current epoch and the two before it can have changes that are not on the disk.
constexpr std::uint32_t unsynced_epochs = 3;

}  // namespace

Epochs::Change::Change(Epochs& epochs) : counter_(&epochs.unchecked_changes_) {
  if (!epochs.is_enabled_) {
    ++*counter_;
    if (!epochs.is_enabled_) return;
    --*counter_;
  }
  const std::lock_guard lock(epochs.mutex_);
  counter_ = &epochs.changes_[epochs.record_.current.epoch % 2];
  ++*counter_;
  keeps_checksums_ = true;
}

/// Moves on so far that no existing stamp is recent any more.
void Epochs::Record::skip_recent(bool are_valid) {
  if (!are_valid) invalid.emplace_back(current.epoch + 1 - unsynced_epochs, current.epoch);
  if (invalid.size() > invalid_ranges_max) {
    invalid[1].first = invalid[0].first;
    invalid.erase(invalid.begin());
  }
  current.epoch += unsynced_epochs + 1;
}

std::optional<Epochs::Record> Epochs::read() const {
  const Result<std::string> text = read_sector(file_name, directory_);
  if (!text) return {};
  std::istringstream words(*text);
  Record record;
  int version = 0;
  std::size_t ranges = 0;
  words >> version >> record.current.generation >> record.current.epoch >> record.is_stopped >>
      ranges;
  record.lacks_lengths = version == epoch_record_version_without_lengths;
  if ((version != epoch_record_version && !record.lacks_lengths) || ranges > invalid_ranges_max)
    return {};
  record.invalid.resize(ranges);
  for (auto& [first, last] : record.invalid) words >> first >> last;
  if (!words || record.current.generation == 0 || record.current.epoch < unsynced_epochs) return {};
  return record;
}

/// The caller holds transition_. The record is on the disk before any file gets its stamp.
/// The name of a new file need not be. The first checkpoint syncs it, and a power loss before that
/// invalidates all checksums of the generation whether the file survives or not.
Errno Epochs::commit(Record record) {
  std::string text =
      fmt::format("{} {} {} {:d} {}\n", epoch_record_version, record.current.generation,
                  record.current.epoch, record.is_stopped, record.invalid.size());
  for (const auto& [first, last] : record.invalid) text += fmt::format("{} {}\n", first, last);
  text.resize(disk_sector_bytes - 1, ' ');
  text += '\n';
  const Errno written = overwrite_sector(file_name, text, SyncPolicy::contents, directory_);
  if (written != Errno::ok) return written;
  const std::lock_guard lock(mutex_);
  record_ = std::move(record);
  return Errno::ok;
}

Errno Epochs::enable(std::uint32_t new_generation) {
  const std::lock_guard turn(transition_);
  Record record = read().value_or(
      Record{.current = {std::max(new_generation, 1u), unsynced_epochs}, .invalid = {}});
  const bool was_stopped = std::exchange(record.is_stopped, false);
  const bool lacks_lengths = std::exchange(record.lacks_lengths, false);
  record.skip_recent(was_stopped);
  if (const Errno stored = commit(std::move(record)); stored != Errno::ok) return stored;
  if (!was_stopped || lacks_lengths) has_invalidated_ = true;
  is_enabled_ = true;
  return Errno::ok;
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
  if (has_failed_sync_)
    record.skip_recent(false);
  else if (changes_[(record.current.epoch - 1) % 2] == 0)
    ++record.current.epoch;
  else
    return Errno::ok;  // the epoch lasts until the changes of the previous one have ended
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
  return Epochs(directory).commit(std::move(record));
}

Stamp Epochs::current() const {
  const std::lock_guard lock(mutex_);
  return record_.current;
}

bool Epochs::is_valid(Stamp stamp) const {
  const std::lock_guard lock(mutex_);
  return is_enabled_ && stamp.generation == record_.current.generation &&
         stamp.epoch <= record_.current.epoch &&
         std::ranges::none_of(record_.invalid, [&](const auto& range) {
           return range.first <= stamp.epoch && stamp.epoch <= range.second;
         });
}

}  // namespace ashlar::posix
