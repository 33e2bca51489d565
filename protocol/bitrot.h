// The requests about block checksums that storage/posix serves. See docs/internals/checksums.md.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::bitrot {

inline constexpr std::uint64_t block_bytes = 4096;

/// The blocks [first, end) of a file on a brick.
struct Blocks {
  static constexpr std::uint64_t infinity =
      std::numeric_limits<std::int64_t>::max() / block_bytes + 1;
  std::uint64_t first = 0, end = infinity;

  /// The blocks that the bytes touch.
  static Blocks of_bytes(std::uint64_t offset, std::uint64_t size) {
    const std::uint64_t first = offset / block_bytes;
    return {first, size == 0 ? first : (offset + size - 1) / block_bytes + 1};
  }
  std::uint64_t count() const { return end > first ? end - first : 0; }
  bool overlaps(Blocks other) const { return first < other.end && other.first < end; }
};

/// Listed as bad if the file has lost its name on the brick. No file has data in this block.
inline constexpr Blocks name_block{Blocks::infinity - 1, Blocks::infinity};

/// The bad blocks of a brick, in ascending order for each file.
using Damage = std::map<Gfid, std::vector<Blocks>>;

/// As text: "GFID FIRST END" on each line.
inline std::string encode(const Damage& damage) {
  std::ostringstream out;
  for (const auto& [gfid, ranges] : damage)
    for (const Blocks range : ranges)
      out << gfid.text() << ' ' << range.first << ' ' << range.end << '\n';
  return out.str();
}

/// Stops at the first malformed line.
inline Damage decode_damage(std::string_view text) {
  Damage damage;
  std::istringstream in{std::string(text)};
  std::string name;
  for (Blocks range; in >> name >> range.first >> range.end;) {
    const auto gfid = Gfid::parse(name);
    if (!gfid || range.count() == 0 || range.end > Blocks::infinity) break;
    damage[*gfid].push_back(range);
  }
  return damage;
}

/// The operation numbers of IPC. A brick serves `list_damage`, `last_scrub` and `name_restored`
/// also to the self-heal daemon, and the others only within its own process.
enum class Request : std::uint32_t {  // NOLINT(performance-enum-size): the type of Ipc::op
  list_damage = 0x41534801,           ///< The reply has `damage_key`.
  status,                             ///< The reply has the numbers of docs/internals/checksums.md.
  start_scrub,                        ///< errors  busy: one is running
  accept,             ///< Takes the file `gfid_key` as it is. errors  nodata: it is not damaged
  checkpoint,         ///< The file system was synced, beginning after the previous such request.
  failed_checkpoint,  ///< That sync has failed.
  last_scrub,         ///< The reply has `scrub_key`.
  name_restored,      ///< Heal has restored a name of `gfid_key` that the brick had lost.
};

inline Ipc request(Request what) { return {.op = static_cast<std::uint32_t>(what)}; }

}  // namespace ashlar::bitrot
