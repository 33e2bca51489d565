// Stores change records in .glusterfs/last-changes. See docs/internals/on-disk-format.md.
#include "xlators/storage/posix/fragments/change_records.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>
#include <xxhash.h>

#include <cstring>

#include "core/runtime/invariant.h"
#include "core/storage/file_read.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {
namespace {

constexpr const char* records_directory = "last-changes";
constexpr const char* slots_path = "last-changes/places";
/// The file begins with the gfid that owns each slot; the slots follow.
constexpr std::size_t file_bytes = (1 + ChangeRecords::slots_max) * ChangeRecords::slot_bytes;
static_assert(ChangeRecords::slots_max * sizeof(Gfid) == ChangeRecords::slot_bytes);

std::string path_of(const Gfid& gfid) { return std::string(records_directory) + "/" + gfid.text(); }

/// The hash detects a record that was only partly written over an older one. Its seed detects a
/// record in a slot that has another owner, which a power loss can leave.
std::uint64_t hash_of(ChangeRecord record, std::span<const std::byte> saved, std::uint64_t seed) {
  record.hash = 0;
  return XXH64(saved.data(), saved.size(), XXH64(&record, sizeof record, seed));
}

std::uint64_t seed_of(const Gfid& gfid) { return XXH64(gfid.bytes.data(), gfid.bytes.size(), 0); }

/// Earlier versions wrote their records with the seed 0.
bool is_intact(const Gfid& gfid, const ChangeRecord& record, std::span<const std::byte> saved) {
  return record.has_known_format() && (record.hash == hash_of(record, saved, seed_of(gfid)) ||
                                       record.hash == hash_of(record, saved, 0));
}

}  // namespace

Errno ChangeRecords::open(int private_dir) {
  static_assert(sizeof(RecordSlot) == slot_bytes);
  private_dir_ = private_dir;
  const Result<std::vector<std::string>> names = list_directory(records_directory, private_dir);
  if (!names) return names.error().code;
  for (const std::string& name : *names)
    if (const auto gfid = Gfid::parse(name)) files_.insert(*gfid);
  return ignore_error(Errno::noent, load_slots(false));
}

Errno ChangeRecords::load_slots(bool may_create) {
  const Result<std::vector<std::byte>> content =
      slots_file_.open(private_dir_, slots_path, file_bytes, may_create);
  if (!content) return content.error().code;
  std::lock_guard lock(mutex_);
  slots_.resize(slots_max);
  std::memcpy(slots_.data(), content->data() + slot_bytes, slots_max * slot_bytes);
  for (std::uint32_t i = slots_max; i > 0; --i) {
    Gfid gfid;
    std::memcpy(gfid.bytes.data(), content->data() + (i - 1) * sizeof(Gfid), sizeof(Gfid));
    if (gfid.is_null())
      free_.push_back(i - 1);
    else
      taken_.emplace(gfid, i - 1);
  }
  return Errno::ok;
}

Errno ChangeRecords::store_owner(std::uint32_t slot, const Gfid& gfid) const {
  return slots_file_.write(slot * sizeof(Gfid), std::as_bytes(std::span(gfid.bytes)));
}

Errno ChangeRecords::store_slot(std::uint32_t slot, std::size_t bytes) const {
  return slots_file_.write((1 + slot) * slot_bytes,
                           std::as_bytes(std::span(&slots_[slot], 1)).first(bytes));
}

std::vector<Gfid> ChangeRecords::all() const {
  std::lock_guard lock(mutex_);
  std::vector<Gfid> gfids(files_.begin(), files_.end());
  for (const auto& [gfid, slot] : taken_)
    if (!files_.contains(gfid)) gfids.push_back(gfid);
  return gfids;
}

bool ChangeRecords::is_in_file(const Gfid& gfid) const {
  std::lock_guard lock(mutex_);
  return files_.contains(gfid);
}

std::optional<std::uint32_t> ChangeRecords::find(const Gfid& gfid) const {
  std::lock_guard lock(mutex_);
  const auto taken = taken_.find(gfid);
  return taken == taken_.end() ? std::nullopt : std::optional(taken->second);
}

std::optional<std::uint32_t> ChangeRecords::allocate_slot(const Gfid& gfid) {
  std::call_once(slots_created_, [this] {
    if (slots_file_.is_open()) return;
    ::mkdirat(private_dir_, records_directory, 0700);  // it may exist
    load_slots(true);                                  // on failure, each record gets its own file
  });
  std::unique_lock lock(mutex_);
  if (free_.empty()) return std::nullopt;
  const std::uint32_t slot = free_.back();
  free_.pop_back();
  lock.unlock();
  const bool is_stored = store_owner(slot, gfid) == Errno::ok;
  lock.lock();
  if (!is_stored) {
    free_.push_back(slot);
    return std::nullopt;
  }
  const bool is_new = taken_.emplace(gfid, slot).second;
  invariant(is_new, "an object has one slot for its change record");
  return slot;
}

void ChangeRecords::release_slot(const Gfid& gfid) {
  std::unique_lock lock(mutex_);
  auto taken = taken_.extract(gfid);
  if (!taken) return;
  lock.unlock();
  const std::uint32_t slot = taken.mapped();
  // Invalidate the record before freeing the slot: the brick may be killed before the next owner
  // has written its own record.
  slots_[slot].record.magic = 0;
  const bool is_free = store_slot(slot, sizeof(ChangeRecord::magic)) == Errno::ok &&
                       store_owner(slot, Gfid::null()) == Errno::ok;
  lock.lock();
  invariant(free_.size() + taken_.size() < slots_max, "no slot is both free and taken");
  if (is_free)
    free_.push_back(slot);
  else
    taken_.insert(std::move(taken));  // the object's next record must overwrite the stale one
}

/// Once an object has a record file, it keeps using that file until remove(). So a file is always
/// newer than a slot.
Errno ChangeRecords::write(const Gfid& gfid, ChangeRecord& record,
                           std::span<const std::byte> saved) {
  record.hash = hash_of(record, saved, seed_of(gfid));
  std::optional<std::uint32_t> slot;
  if (saved.size() <= RecordSlot::saved_max && !is_in_file(gfid)) {
    slot = find(gfid);
    if (!slot) slot = allocate_slot(gfid);
  }
  if (!slot) {
    const Errno written = write_file(gfid, record, saved);
    if (written == Errno::ok) release_slot(gfid);
    return written;
  }
  RecordSlot& copy = slots_[*slot];
  copy.record = record;
  if (!saved.empty()) std::memcpy(copy.saved.data(), saved.data(), saved.size());
  const Errno stored = store_slot(*slot, sizeof record + saved.size());
  if (stored != Errno::ok) copy.record.magic = 0;
  return stored;
}

Result<std::optional<ChangeRecord>> ChangeRecords::load(const Gfid& gfid,
                                                        std::vector<std::byte>& saved) const {
  if (is_in_file(gfid)) {
    TRY(const std::optional<ChangeRecord> record, read_file(gfid, saved));
    if (record) return record;
  }
  const std::optional<std::uint32_t> slot = find(gfid);
  if (!slot) return std::nullopt;
  const RecordSlot& copy = slots_[*slot];
  if (copy.record.saved_bytes > RecordSlot::saved_max) return std::nullopt;
  saved.assign(copy.saved.data(), copy.saved.data() + copy.record.saved_bytes);
  if (!is_intact(gfid, copy.record, saved)) return std::nullopt;
  return copy.record;
}

void ChangeRecords::remove(const Gfid& gfid) {
  release_slot(gfid);
  {
    std::lock_guard lock(mutex_);
    if (files_.erase(gfid) == 0) return;
  }
  ::unlinkat(private_dir_, path_of(gfid).c_str(), 0);
}

// --- Files --------------------------------------------------------------------------------------

Errno ChangeRecords::write_file(const Gfid& gfid, const ChangeRecord& record,
                                std::span<const std::byte> saved) {
  const std::string path = path_of(gfid);
  constexpr int flags = O_CREAT | O_WRONLY | O_CLOEXEC | O_NOFOLLOW;
  Descriptor file(::openat(private_dir_, path.c_str(), flags, 0600));
  if (!file && errno == ENOENT) {
    if (::mkdirat(private_dir_, records_directory, 0700) != 0 && errno != EEXIST)
      return last_errno();
    file = Descriptor(::openat(private_dir_, path.c_str(), flags, 0600));
  }
  if (!file) return last_errno();
  {
    std::lock_guard lock(mutex_);
    files_.insert(gfid);
  }
  iovec parts[] = {{.iov_base = const_cast<ChangeRecord*>(&record), .iov_len = sizeof record},
                   {.iov_base = const_cast<std::byte*>(saved.data()), .iov_len = saved.size()}};
  const ssize_t put = ::pwritev(file.get(), parts, 2, 0);
  if (put < 0) return last_errno();
  return static_cast<std::size_t>(put) == sizeof record + saved.size() ? Errno::ok : Errno::nospc;
}

Result<std::optional<ChangeRecord>> ChangeRecords::read_file(const Gfid& gfid,
                                                             std::vector<std::byte>& saved) const {
  const Descriptor file(
      ::openat(private_dir_, path_of(gfid).c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file && errno == ENOENT) return std::nullopt;
  if (!file) return fail(last_errno());
  ChangeRecord record;
  const ssize_t got =
      read_fully(file.get(), reinterpret_cast<std::byte*>(&record), sizeof record, 0);
  if (got < 0) return fail(static_cast<Errno>(-got));
  if (got != sizeof record || !record.has_known_format()) return std::nullopt;
  struct stat st;
  if (::fstat(file.get(), &st) != 0) return fail(last_errno());
  if (record.saved_bytes > static_cast<std::uint64_t>(st.st_size) - sizeof record)
    return std::nullopt;
  saved.resize(record.saved_bytes);
  const ssize_t got_saved = read_fully(file.get(), saved.data(), saved.size(), sizeof record);
  if (got_saved < 0) return fail(static_cast<Errno>(-got_saved));
  if (got_saved != static_cast<ssize_t>(saved.size()) || !is_intact(gfid, record, saved))
    return std::nullopt;
  return record;
}

}  // namespace ashlar::posix
