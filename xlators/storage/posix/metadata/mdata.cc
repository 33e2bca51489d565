// Encodes and caches trusted.glusterfs.mdata, which keeps an object's times equal on all bricks.
#include "xlators/storage/posix/metadata/mdata.h"

#include <utility>

#include "core/call.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/fops/slow_clock.h"

namespace ashlar::posix {
namespace {

std::uint64_t take_u64(std::string_view& in) {
  const std::uint64_t value = from_big_endian(in);
  in.remove_prefix(8);
  return value;
}

FileTime take_time(std::string_view& in) {
  FileTime time;
  time.sec = static_cast<std::int64_t>(take_u64(in));
  time.nsec = static_cast<std::uint32_t>(take_u64(in));
  return time;
}

/// The times of an object that gets its first mdata. A change of content gives all replicas the
/// same times. Any other change must not move the times that clients have seen so far.
Result<Mdata> first_mdata(const Node& node, std::uint32_t flags, const FileTime& time) {
  if (flags & time_flags::mtime) return Mdata::all(time);
  struct stat st{};
  if (const Errno found = node.stat(st); found != Errno::ok) return fail(found);
  const Iatt backend = attributes_of(st, {});
  return Mdata{.ctime = flags & time_flags::ctime ? time : backend.ctime,
               .mtime = backend.mtime,
               .atime = flags & time_flags::atime ? time : backend.atime};
}

}  // namespace

std::string Mdata::encode() const {
  std::string disk;
  disk.reserve(disk_bytes);
  disk.push_back(1);
  disk += to_big_endian(0);
  for (const FileTime& time : {ctime, mtime, atime}) {
    disk += to_big_endian(static_cast<std::uint64_t>(time.sec));
    disk += to_big_endian(time.nsec);
  }
  return disk;
}

std::optional<Mdata> Mdata::decode(std::string_view disk) {
  if (disk.size() != disk_bytes || disk[0] != 1) return {};
  disk.remove_prefix(9);
  Mdata mdata;
  mdata.ctime = take_time(disk);
  mdata.mtime = take_time(disk);
  mdata.atime = take_time(disk);
  return mdata;
}

void Mdata::advance(std::uint32_t flags, const FileTime& time) {
  // Caches recognize unchanged content by its times, so new content needs a new ctime in any case.
  if ((flags & time_flags::mtime) && is_from_slow_clock(time, ctime))
    ctime = next_nanosecond(ctime);
  // Each change advances ctime. An mtime later than ctime was set explicitly to a future date, and
  // the next change replaces it. Any other mtime comes from a change that may have overtaken this
  // one on its way here, so it never moves back.
  const bool is_set_by_hand = (mtime > ctime && time >= ctime) || (flags & replaces_mtime) != 0;
  if (flags & time_flags::mtime) mtime = is_set_by_hand ? time : std::max(mtime, time);
  if (flags & time_flags::ctime) ctime = std::max(ctime, time);
  if (flags & time_flags::atime) atime = std::max(atime, time);
}

void Mdata::merge(const Mdata& other) {
  ctime = std::max(ctime, other.ctime);
  mtime = std::max(mtime, other.mtime);
  atime = std::max(atime, other.atime);
}

void Mdata::show_in(Iatt& iatt) const {
  iatt.ctime = ctime;
  iatt.mtime = mtime;
  iatt.atime = atime;
}

Result<std::optional<Mdata>> read_mdata(const Node& node) {
  char disk[Mdata::disk_bytes + 1];
  const ssize_t got = node.get_xattr(names::mdata, disk, sizeof disk);
  if (got == -ENODATA || got == -ERANGE || got == -EOPNOTSUPP) return std::nullopt;
  if (got < 0) return fail(static_cast<Errno>(-got));
  return Mdata::decode({disk, static_cast<std::size_t>(got)});
}

Errno MdataCache::load(const Node& node) {
  std::unique_lock lock(mutex_);
  return load_locked(node, lock);
}

Errno MdataCache::load_locked(const Node& node, std::unique_lock<std::mutex>& lock) {
  while (!known_) {
    const std::uint32_t forgotten_before = forgotten_;
    lock.unlock();
    const Result<std::optional<Mdata>> stored = read_mdata(node);
    lock.lock();
    if (!stored) return stored.error().code;
    if (known_ || forgotten_ != forgotten_before) continue;
    value_ = *stored;
    known_ = true;
  }
  return Errno::ok;
}

void MdataCache::show_in(const Node& node, Iatt& iatt) {
  std::unique_lock lock(mutex_);
  if (load_locked(node, lock) == Errno::ok && value_) value_->show_in(iatt);
}

Errno MdataCache::advance(const Node& node, std::uint32_t flags, const FileTime& time) {
  std::unique_lock lock(mutex_);
  if (const Errno loaded = load_locked(node, lock); loaded != Errno::ok) return loaded;
  if (!value_) {
    lock.unlock();
    const Result<Mdata> first = first_mdata(node, flags, time);
    lock.lock();
    if (!first) return first.error().code;
    if (!known_) return Errno::ok;  // the xattr has just been replaced
    if (!value_) {
      value_ = *first;
      dirty_ = true;
    }
  }
  const Mdata before = *value_;
  if (!dirty_) stored_s_ = before.mtime.sec;
  value_->advance(flags, time);
  dirty_ = dirty_ || *value_ != before;
  return Errno::ok;
}

Errno MdataCache::advance_and_flush(const Node& node, std::uint32_t flags, const FileTime& time) {
  const Errno advanced = advance(node, flags, time);
  return advanced == Errno::ok ? flush(node) : advanced;
}

/// A program that syncs after each write begins a series each time, hence the limit.
bool MdataCache::needs_announcement(const FileTime& time, bool grows) const {
  constexpr std::uint8_t announcements_max = 4;
  if (!value_) return false;  // clients see the times of the backend
  if (time.sec == announced_s_ && announcements_ == announcements_max) return false;
  if (is_from_slow_clock(time, value_->ctime)) return !(dirty_ && is_announced_);
  if (time.sec < value_->mtime.sec && value_->mtime <= value_->ctime) return false;  // overtaken
  if (time.sec != (dirty_ ? stored_s_ : value_->mtime.sec)) return true;
  return !grows && !(dirty_ && is_announced_);
}

Errno MdataCache::announce_write(const Node& node, const FileTime& time, bool grows) {
  std::unique_lock lock(mutex_);
  if (const Errno loaded = load_locked(node, lock); loaded != Errno::ok) return loaded;
  if (!needs_announcement(time, grows)) return Errno::ok;
  lock.unlock();
  const std::lock_guard writing(writing_);
  lock.lock();
  if (!needs_announcement(time, grows)) return Errno::ok;
  // A reader may see the time of this write before later writes of the series. The stored time
  // differs by a nanosecond, so that such a reader also finds the file changed after a crash.
  Mdata announced = *value_;
  announced.advance(time_flags::ctime | time_flags::mtime, time);
  announced.mtime.nsec = announced.mtime.nsec == 0 ? 1 : announced.mtime.nsec - 1;
  lock.unlock();
  const Errno outcome = node.set_xattr(names::mdata, announced.encode(), 0);
  lock.lock();
  if (std::exchange(announced_s_, time.sec) != time.sec) announcements_ = 0;
  ++announcements_;
  if (outcome != Errno::ok) return outcome;
  stored_s_ = announced.mtime.sec;
  dirty_ = is_announced_ = value_.has_value();
  return Errno::ok;
}

Errno MdataCache::set_exactly(const Node& node, const std::optional<FileTime>& atime,
                              const std::optional<FileTime>& mtime, const FileTime& now) {
  std::unique_lock lock(mutex_);
  if (const Errno loaded = load_locked(node, lock); loaded != Errno::ok) return loaded;
  if (!value_) return Errno::ok;
  if (atime) value_->atime = *atime;
  if (mtime) value_->mtime = *mtime;
  value_->ctime = std::max(value_->ctime, now);
  dirty_ = true;
  lock.unlock();
  return flush(node);
}

Errno MdataCache::merge(const Node& node, const Mdata& other) {
  std::unique_lock lock(mutex_);
  if (const Errno loaded = load_locked(node, lock); loaded != Errno::ok) return loaded;
  Mdata next = value_.value_or(other);
  next.merge(other);
  value_ = next;
  dirty_ = true;
  lock.unlock();
  return flush(node);
}

void MdataCache::set_cached(const std::optional<Mdata>& value) {
  std::lock_guard lock(mutex_);
  value_ = value;
  known_ = true;
  dirty_ = is_announced_ = false;
}

void MdataCache::set_cached_if_unknown(const std::optional<Mdata>& value) {
  std::lock_guard lock(mutex_);
  if (known_) return;
  value_ = value;
  known_ = true;
}

void MdataCache::forget() {
  std::lock_guard lock(mutex_);
  known_ = dirty_ = is_announced_ = false;
  ++forgotten_;
  value_.reset();
}

Errno MdataCache::flush(const Node& node, bool* has_written) {
  if (!is_dirty()) return Errno::ok;
  std::lock_guard writing(writing_);
  const std::optional<Mdata> written = unwritten();
  if (!written) return Errno::ok;
  const Errno outcome = node.set_xattr(names::mdata, written->encode(), 0);
  std::lock_guard lock(mutex_);
  if (outcome == Errno::ok) {
    if (has_written != nullptr) *has_written = true;
    is_announced_ = false;
    stored_s_ = written->mtime.sec;
  }
  if ((outcome == Errno::ok || outcome == Errno::noent) && value_ == written) dirty_ = false;
  return outcome;
}

Errno MdataCache::replace(const Node& node, std::string_view disk, int flags) {
  std::lock_guard writing(writing_);
  const Errno outcome = node.set_xattr(names::mdata, disk, flags);
  if (outcome == Errno::ok) forget();
  return outcome;
}

std::optional<Mdata> MdataCache::unwritten() {
  std::lock_guard lock(mutex_);
  return dirty_ ? value_ : std::nullopt;
}

bool MdataCache::is_dirty() {
  std::lock_guard lock(mutex_);
  return dirty_;
}

bool MdataCache::is_known() {
  std::lock_guard lock(mutex_);
  return known_;
}

std::optional<Mdata> MdataCache::value() {
  std::lock_guard lock(mutex_);
  return value_;
}

}  // namespace ashlar::posix
