// Writes and reads .glusterfs/unlink/undo-slots. See docs/internals/on-disk-format.md.
#include "xlators/storage/posix/fragments/undo_slots.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/encoding/big_endian.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/fragments/whole_io.h"

namespace ashlar::posix {
namespace {

constexpr const char* undo_serial_xattr = "trusted.undo-serial";

struct UndoSlotHeader {
  Gfid gfid;
  std::uint64_t serial = 0, log_bytes = 0, hash = 0;

  std::uint64_t hash_with(std::span<const std::byte> log) const {
    return XXH64(log.data(), log.size(), XXH64(this, offsetof(UndoSlotHeader, hash), 0));
  }
};
static_assert(sizeof(UndoSlotHeader) == UndoSlots::header_bytes);

Result<std::optional<std::uint64_t>> read_undo_serial(int fd) {
  const Result<std::string> value = Node::of_fd(fd).get_xattr(undo_serial_xattr);
  if (!value && value.error() == Errno::nodata) return std::nullopt;
  if (!value) return std::unexpected(value.error());
  return from_big_endian(*value);
}

Result<Void> write_undo_serial(int fd, std::uint64_t serial) {
  return as_result(Node::of_fd(fd).set_xattr(undo_serial_xattr, to_big_endian(serial), 0));
}

/// Writes whole pages, which the kernel need not read first.
Result<Void> write_undo_slot(int file, std::size_t slot, UndoSlotHeader header,
                             std::span<const std::byte> log) {
  constexpr std::size_t page = 4096;
  header.hash = header.hash_with(log);
  std::vector<std::byte> bytes((sizeof header + log.size() + page - 1) / page * page);
  std::memcpy(bytes.data(), &header, sizeof header);
  std::ranges::copy(log, bytes.begin() + sizeof header);
  TRY_VOID(put_all(file, bytes, slot * UndoSlots::slot_bytes));
  if (::fdatasync(file) != 0) return fail(last_errno());
  return Void{};
}

}  // namespace

Result<bool> UndoSlots::Copy::belongs_to(int log_fd) const {
  TRY(const std::optional<std::uint64_t> found, read_undo_serial(log_fd));
  return found == serial;
}

Result<Void> UndoSlots::open(const Brick& brick,
                             const std::function<Result<Void>(const Copy&)>& recover) {
  brick_ = &brick;
  const Descriptor file(::openat(brick.unlink_dir(), file_name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file && errno == ENOENT) return Void{};
  if (!file) return fail(last_errno());
  TRY(const std::optional<std::uint64_t> journaled, read_undo_serial(brick.unlink_dir()));
  serial_ = journaled.value_or(0);
  std::vector<std::byte> bytes(slot_bytes);
  for (;;) {
    TRY(const bool has_slot, get_all(file.get(), bytes, count_ * slot_bytes));
    if (!has_slot) break;
    retired_.push_back(count_++);
    UndoSlotHeader header;
    std::memcpy(&header, bytes.data(), sizeof header);
    if (header.log_bytes > log_bytes_max) continue;
    const auto log = std::span(bytes).subspan(sizeof header, header.log_bytes);
    if (header.hash != header.hash_with(log)) continue;  // unused, or the write had not begun
    serial_ = std::max(serial_, header.serial);
    const Copy copy{header.gfid, header.serial, journaled && header.serial > *journaled, log};
    TRY_VOID(recover(copy));
  }
  if (serial_ == journaled.value_or(0)) return Void{};
  TRY_VOID(write_undo_serial(brick.unlink_dir(), serial_));
  return as_result(brick.commit_metadata());
}

/// Frees the retired slots, and adds new ones. The caller holds `taking_`.
Result<Void> UndoSlots::refill(int file) {
  constexpr std::size_t slots_min = 2, slots_max = 128, growth = 8;
  const std::vector<std::byte> zeros(slot_bytes);
  // On a full disk, the present slots have to do.
  for (const std::size_t wanted = std::clamp(count_ * growth, slots_min, slots_max);
       count_ < wanted && put_all(file, zeros, count_ * slot_bytes);)
    retire(count_++);
  std::unique_lock lock(retiring_);
  const std::ptrdiff_t covered = std::ssize(retired_);
  lock.unlock();
  if (covered == 0) return fail(Errno::busy);
  TRY_VOID(write_undo_serial(brick_->unlink_dir(), serial_));
  TRY_VOID(as_result(brick_->commit_metadata()));
  lock.lock();
  free_.assign(retired_.rend() - covered, retired_.rend());
  retired_.erase(retired_.begin(), retired_.begin() + covered);
  return Void{};
}

Result<UndoSlots::Hold> UndoSlots::store(const Gfid& gfid, int log_fd,
                                         std::span<const std::byte> log) {
  invariant(brick_->has_ordered_journal() && log.size() <= log_bytes_max,
            "a slot takes a short log on a file system with an ordered journal");
  // With a shared descriptor, only one of several syncs would report a failed write-back.
  const Descriptor file(
      ::openat(brick_->unlink_dir(), file_name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return fail(last_errno());
  std::unique_lock lock(taking_);
  if (free_.empty()) TRY_VOID(refill(file.get()));
  const UndoSlotHeader header{.gfid = gfid, .serial = ++serial_, .log_bytes = log.size()};
  TRY_VOID(write_undo_serial(log_fd, header.serial));
  TRY_VOID(write_undo_serial(brick_->unlink_dir(), header.serial));
  const std::size_t slot = free_.back();
  free_.pop_back();
  lock.unlock();
  Hold hold(this, Retire{slot});
  TRY_VOID(write_undo_slot(file.get(), slot, header, log));
  reached("brick: a slot makes an undo log durable");
  return hold;
}

void UndoSlots::retire(std::size_t slot) {
  const std::lock_guard lock(retiring_);
  retired_.push_back(slot);
}

}  // namespace ashlar::posix
