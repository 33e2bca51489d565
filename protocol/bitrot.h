// The requests about block checksums that storage/posix serves. See docs/internals/checksums.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "core/fops.h"
#include "protocol/encoding/big_endian.h"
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

/// Listed as unconfirmed if the brick has computed the file's checksums from the data as it was.
inline constexpr Blocks whole_file_block{name_block.first - 1, name_block.first};

/// In Request::confirm: the bricks disagree about the block, and nothing shows which is right.
inline constexpr std::uint32_t bad_sum = 0xbadb10c5;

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

/// The blocks of a reply to READ for which the brick cannot vouch. See `unconfirmed_key`.
class Unconfirmed {
 public:
  Unconfirmed() = default;
  static Unconfirmed in(const Dict& xdata) {
    Unconfirmed found;
    std::istringstream words{std::string(xdata.get_bytes(unconfirmed_key).value_or(""))};
    for (Blocks range; words >> range.first >> range.end;) found.ranges_.push_back(range);
    return found;
  }
  void add_to(Dict& xdata) const {
    if (ranges_.empty()) return;
    std::ostringstream out;
    for (const Blocks range : ranges_) out << range.first << ' ' << range.end << '\n';
    xdata.set_bytes(unconfirmed_key, out.str());
  }

  void add(Blocks blocks) {
    if (!ranges_.empty() && ranges_.back().end == blocks.first)
      ranges_.back().end = blocks.end;
    else
      ranges_.push_back(blocks);
  }
  bool empty() const { return ranges_.empty(); }
  /// With `whole_file_block`, no block is confirmed, although all may match their checksums.
  bool has(std::uint64_t block) const { return differs(block) || differs(whole_file_block.first); }
  /// Whether the block differs from the checksum that it had before a crash.
  bool differs(std::uint64_t block) const {
    return std::ranges::any_of(ranges_,
                               [&](Blocks one) { return one.overlaps({block, block + 1}); });
  }

 private:
  std::vector<Blocks> ranges_;
};

/// The operation numbers of IPC. protocol/brick/ipc_requests.h says who may send each.
enum class Request : std::uint32_t {  // NOLINT(performance-enum-size): the type of Ipc::op
  list_damage = 0x41534801,           ///< The reply has `damage_key` and `unconfirmed_key`.
  status,                             ///< The reply has the numbers of docs/internals/checksums.md.
  start_scrub,                        ///< errors  busy: one is running
  accept,             ///< Takes the file `gfid_key` as it is. errors  nodata: it is not damaged
  checkpoint,         ///< The file system was synced, beginning after the previous such request.
  failed_checkpoint,  ///< That sync has failed.
  last_scrub,         ///< The reply has `scrub_key`.
  name_restored,      ///< Heal has restored a name of `gfid_key` that the brick had lost.
  /// The blocks of `gfid_key` from `first_key` on must have the checksums `sums_key`.
  confirm,
  confirm_file,  ///< All blocks of `gfid_key` have been compared with the other bricks.
  /// errors  again: the brick has yet to compute the checksums of `gfid_key`, and will then list it
  check_computed,
  /// The unconfirmed block `first_key` of `gfid_key` is about to be rewritten. The brick keeps a
  /// copy of it, because its own checksum does not prove it corrupt.
  outvote,
  postpone,  ///< Takes `gfid_key` off the list of unconfirmed files until the next scrub.
};

inline Ipc request(Request what) { return {.op = static_cast<std::uint32_t>(what)}; }

inline Ipc request(Request what, const Gfid& file) {
  Ipc op = request(what);
  op.xdata.set_gfid(gfid_key, file);
  return op;
}

inline Ipc confirmation(const Gfid& file, std::uint64_t first_block,
                        std::span<const std::uint32_t> sums) {
  Ipc op = request(Request::confirm, file);
  op.xdata.set_uint(first_key, first_block);
  std::string bytes;
  for (const std::uint32_t sum : sums) bytes += to_big_endian(sum, sizeof sum);
  op.xdata.set_bytes(sums_key, std::move(bytes));
  return op;
}

inline Ipc outvoting(const Gfid& file, std::uint64_t block) {
  Ipc op = request(Request::outvote, file);
  op.xdata.set_uint(first_key, block);
  return op;
}

inline std::vector<std::uint32_t> sums_in(const Dict& confirmation) {
  constexpr std::size_t bytes_per_sum = sizeof(std::uint32_t);
  std::vector<std::uint32_t> sums;
  for (std::string_view rest = confirmation.get_bytes(sums_key).value_or("");
       rest.size() >= bytes_per_sum; rest.remove_prefix(bytes_per_sum))
    sums.push_back(static_cast<std::uint32_t>(from_big_endian(rest, bytes_per_sum)));
  return sums;
}

}  // namespace ashlar::bitrot
