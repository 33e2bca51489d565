// Keeps .glusterfs/indices/data-changes.
#include "xlators/storage/posix/checksums/running_changes.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <span>
#include <utility>

#include "core/process/single_user.h"
#include "core/runtime/invariant.h"

namespace ashlar::posix {
namespace {

constexpr const char* data_changes_path = "indices/data-changes";

struct DataSlot {
  std::uint32_t kind, count;
  IntendedChange::Header header;
  std::array<std::uint32_t, IntendedChange::sums_max> sums;
};
/// A slot lies within one page, so a process cannot die after writing only a part of it.
constexpr std::size_t data_slot_bytes = 2048;
static_assert(sizeof(DataSlot) == 2000, "the slot has no padding");

}  // namespace

Result<std::vector<IntendedChange>> RunningChanges::open(const Brick& brick) {
  std::vector<IntendedChange> changes;
  if (file_.is_open()) return changes;
  ::mkdirat(brick.private_dir(), "indices", record_directory_mode());  // or else the open fails
  TRY(const std::vector<std::byte> content,
      file_.open(brick.private_dir(), data_changes_path, slots_max * data_slot_bytes, true));
  for (std::size_t at = slots_max; at-- > 0;) {
    DataSlot slot{};
    std::memcpy(&slot, content.data() + (at * data_slot_bytes), sizeof slot);
    const auto kind = static_cast<IntendedChange::Kind>(slot.kind);
    if (kind == IntendedChange::Kind::none) continue;
    leftovers_.push_back(at);
    const auto sums = std::span(slot.sums).first(std::min(slot.sums.size(), size_t{slot.count}));
    changes.push_back({.kind = kind, .header = slot.header, .sums = {sums.begin(), sums.end()}});
  }
  return changes;
}

Errno RunningChanges::replace(const Brick& brick) {
  if (::unlinkat(brick.private_dir(), data_changes_path, 0) != 0) return last_errno();
  const auto opened = open(brick);
  return opened ? Errno::ok : opened.error().code;
}

Errno RunningChanges::erase_leftovers() {
  for (; !leftovers_.empty(); leftovers_.pop_back())
    if (const Errno erased = erase(leftovers_.back()); erased != Errno::ok) return erased;
  return Errno::ok;
}

Errno RunningChanges::erase(std::size_t slot) const {
  constexpr std::array<std::byte, sizeof(DataSlot::kind)> no_change{};
  return file_.write(slot * data_slot_bytes, no_change);
}

RunningChanges::Entry::Entry(RunningChanges& changes, const IntendedChange& change)
    : changes_(changes) {
  invariant(changes_.file_.is_open(), "a brick that keeps checksums lists its changes of data");
  changes_.free_slots_.acquire();
  {
    const std::lock_guard lock(changes_.mutex_);
    slot_ = static_cast<std::size_t>(std::countr_one(changes_.taken_));
    changes_.taken_ |= std::uint64_t{1} << slot_;
  }
  const bool fits = change.sums.size() <= IntendedChange::sums_max;
  const IntendedChange::Kind kind = fits ? change.kind : IntendedChange::Kind::other;
  // The next change overwrites the first slot, and completing a write twice does no harm.
  may_stay_ = slot_ == 0 && kind == IntendedChange::Kind::write;
  DataSlot slot;  // NOLINT(*-member-init): the unused checksums are not written
  slot.kind = std::to_underlying(kind);
  slot.count = fits ? static_cast<std::uint32_t>(change.sums.size()) : 0;
  slot.header = change.header;
  std::copy_n(change.sums.begin(), slot.count, slot.sums.begin());
  const std::size_t bytes = offsetof(DataSlot, sums) + (slot.count * sum_bytes);
  outcome_ = changes_.file_.write(slot_ * data_slot_bytes,
                                  std::as_bytes(std::span(&slot, 1)).first(bytes));
}

RunningChanges::Entry::~Entry() {
  if (!may_stay_) changes_.erase(slot_);  // otherwise the next start examines the file needlessly
  {
    const std::lock_guard lock(changes_.mutex_);
    changes_.taken_ &= ~(std::uint64_t{1} << slot_);
  }
  changes_.free_slots_.release();
}

}  // namespace ashlar::posix
