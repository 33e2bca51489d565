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
#include "core/record_file.h"
#include "core/result.h"

namespace ashlar::posix {

/// How to take a change back; behind it lie the bytes that it has replaced.
struct ChangeRecord {
  using Version = std::array<char, 16>;                      ///< As the xattr has it.
  static constexpr std::uint64_t format = 0x3143'4c48'5341;  ///< Of another one nothing is known.

  std::uint64_t magic = format;
  Version before{}, after{};
  std::uint64_t size_before = 0, size_after = 0;  ///< Of the file; what a brick has is shorter.
  std::uint64_t offset = 0, saved_bytes = 0;      ///< On this brick.
  std::uint64_t length = 0;                       ///< On this brick, before.
  std::uint64_t has_data = 0;                     ///< 0: only the version changes.
  std::uint64_t targets = 0;                      ///< Bricks that are asked for it, bit by bit.
  std::uint64_t hash = 0;                         ///< Of all this, and of the saved bytes.
};

/// One record for each object whose last change may have to be taken back. They survive this process, whenever it is
/// killed. Small ones have a place in one preallocated file, of which a copy is kept in memory; large ones,
/// and those that find no place there, in files of their own: .glusterfs/last-changes/GFID.
///
/// Any thread; the callers agree on who writes and reads the record of one object.
class ChangeRecords {
 public:
  static constexpr std::size_t places_max = 256, place_bytes = 4096;

  ChangeRecords() = default;
  ChangeRecords(const ChangeRecords&) = delete;
  ChangeRecords& operator=(const ChangeRecords&) = delete;

  /// Finds the records that the last process left below `private_dir`, which stays open. Blocks.
  Errno open(int private_dir);
  std::vector<Gfid> all() const;

  /// Replaces the object's record. cost  1 or 2 syscalls, or 3 for a file
  /// errors  whatever the system gives; nospc: there is a part of it
  Errno write(const Gfid& gfid, ChangeRecord& record, std::span<const std::byte> saved);
  /// Empty where there is none, or where it was cut short: then its change had not begun.
  /// errors  those of reading a record that has a file of its own
  Result<std::optional<ChangeRecord>> load(const Gfid& gfid, std::vector<std::byte>& saved) const;
  /// As load(), for callers that may treat an unreadable record as a missing one.
  std::optional<ChangeRecord> read(const Gfid& gfid, std::vector<std::byte>& saved) const {
    return load(gfid, saved).value_or(std::nullopt);
  }
  /// There may be none. cost  none if so, else 2 syscalls, or 1 for a file
  void remove(const Gfid& gfid);

 private:
  struct Place {
    static constexpr std::size_t saved_max = place_bytes - sizeof(ChangeRecord);
    ChangeRecord record;
    std::array<std::byte, saved_max> saved;
  };

  Errno load_places(bool may_create);
  std::optional<std::uint32_t> find(const Gfid& gfid) const;
  std::optional<std::uint32_t> take(const Gfid& gfid);
  Errno store_owner(std::uint32_t place, const Gfid& gfid) const;
  Errno store_place(std::uint32_t place, std::size_t bytes) const;
  bool is_in_file(const Gfid& gfid) const;
  void give_back(const Gfid& gfid);
  Errno write_file(const Gfid& gfid, const ChangeRecord& record, std::span<const std::byte> saved);
  Result<std::optional<ChangeRecord>> read_file(const Gfid& gfid,
                                                std::vector<std::byte>& saved) const;

  int private_dir_ = -1;
  RecordFile places_file_;
  std::once_flag places_created_;
  mutable std::mutex mutex_;  ///< Guards the members below, but not the content of a place.
  std::vector<Place> places_;
  std::vector<std::uint32_t> free_;
  std::unordered_map<Gfid, std::uint32_t, GfidHash> taken_;
  std::unordered_set<Gfid, GfidHash> files_;
};

}  // namespace ashlar::posix
