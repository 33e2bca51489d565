// Change records, with which a brick can roll back the last change of a disperse client.
#pragma once

#include <array>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "core/storage/record_file.h"

namespace ashlar::posix {

/// Describes how to roll back one change. On disk, the bytes that the change replaced follow it.
struct ChangeRecord {
  using Version = std::array<char, 16>;  ///< As in trusted.ec.version.
  /// The saved bytes are those of one range, which begins at `offset`.
  static constexpr std::uint64_t format = 0x3143'4c48'5341;
  /// The first `offset` saved bytes are a list of write_ranges::encode(), and the bytes of those
  /// ranges follow.
  static constexpr std::uint64_t format_with_ranges = 0x3243'4c48'5341;

  /// Records of other formats are ignored.
  bool has_known_format() const { return magic == format || magic == format_with_ranges; }

  std::uint64_t magic = format;
  Version before{}, after{};
  std::uint64_t size_before = 0, size_after = 0;  ///< Of the whole file, not of the fragment.
  std::uint64_t offset = 0, saved_bytes = 0;      ///< In the fragment.
  std::uint64_t length = 0;                       ///< Of the fragment, before the change.
  std::uint64_t has_data = 0;                     ///< 0: only the version changes.
  std::uint64_t targets = 0;                      ///< Bit mask of the bricks sent the change.
  std::uint64_t hash = 0;                         ///< Of this record and the saved bytes.
};

/// Keeps one record for each object whose last change may have to be rolled back. The records
/// survive a kill of the process at any point. A small record takes a slot in one preallocated
/// file, which is mirrored in memory. A large record, or one that finds no free slot, gets a file
/// of its own: .glusterfs/last-changes/GFID.
///
/// Any thread. The callers must serialize the access to the record of one object.
class ChangeRecords {
 public:
  static constexpr std::size_t slots_max = 256, slot_bytes = 4096;

  ChangeRecords() = default;
  ChangeRecords(const ChangeRecords&) = delete;
  ChangeRecords& operator=(const ChangeRecords&) = delete;

  /// Finds the records that the last process left below `private_dir`, which stays open. Blocks.
  Errno open(int private_dir);
  std::vector<Gfid> all() const;
  bool has(const Gfid& gfid) const { return find(gfid) || is_in_file(gfid); }

  /// Replaces the object's record. cost  1 or 2 syscalls, or 3 for a file
  /// errors  those of the file system; nospc: the record was only partly written
  Errno write(const Gfid& gfid, ChangeRecord& record, std::span<const std::byte> saved);
  /// Returns nothing if there is no record, or a torn one: in that case the change had not begun.
  /// errors  those of reading a record that has a file of its own
  Result<std::optional<ChangeRecord>> load(const Gfid& gfid, std::vector<std::byte>& saved) const;
  /// As load(), for callers that may treat an unreadable record as a missing one.
  std::optional<ChangeRecord> read(const Gfid& gfid, std::vector<std::byte>& saved) const {
    return load(gfid, saved).value_or(std::nullopt);
  }
  /// Removes the object's record, if any. cost  none without one, else 2 syscalls, or 1 for a file
  void remove(const Gfid& gfid);

 private:
  struct RecordSlot {
    static constexpr std::size_t saved_max = slot_bytes - sizeof(ChangeRecord);
    ChangeRecord record;
    std::array<std::byte, saved_max> saved;
  };

  Errno load_slots(bool may_create);
  std::optional<std::uint32_t> find(const Gfid& gfid) const;
  std::optional<std::uint32_t> allocate_slot(const Gfid& gfid);
  Errno store_owner(std::uint32_t slot, const Gfid& gfid) const;
  Errno store_slot(std::uint32_t slot, std::size_t bytes) const;
  bool is_in_file(const Gfid& gfid) const;
  void release_slot(const Gfid& gfid);
  Errno write_file(const Gfid& gfid, const ChangeRecord& record, std::span<const std::byte> saved);
  Result<std::optional<ChangeRecord>> read_file(const Gfid& gfid,
                                                std::vector<std::byte>& saved) const;

  int private_dir_ = -1;
  RecordFile slots_file_;
  std::once_flag slots_created_;
  mutable std::mutex mutex_;  ///< Guards the members below, but not the content of a slot.
  std::vector<RecordSlot> slots_;
  std::vector<std::uint32_t> free_;
  std::unordered_map<Gfid, std::uint32_t, GfidHash> taken_;
  std::unordered_set<Gfid, GfidHash> files_;
};

}  // namespace ashlar::posix
