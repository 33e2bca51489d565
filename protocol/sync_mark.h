// What a brick of a dispersed volume records about the durability of a fragment.
// docs/internals/erasure-coding.md describes how clients use it after a power loss.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/encoding/big_endian.h"

namespace ashlar {

/// A state of a file's data that was durable on all bricks that took part.
struct SyncPoint {
  std::uint64_t version = 0;  ///< The data version.
  std::uint64_t size = 0;     ///< Of the file.
  std::uint64_t length = 0;   ///< Of each fragment.
  friend auto operator<=>(const SyncPoint&, const SyncPoint&) = default;

  std::string encode() const;
  /// Empty if `bytes` is absent or malformed.
  static std::optional<SyncPoint> decode(std::optional<std::string_view> bytes);
};

/// When a fragment was last written, in the WriteEpochs of its brick.
struct WriteStamp {
  std::uint64_t generation = 0, epoch = 0;
  bool has_earlier_writes = false;  ///< Some writes after the base belong to an earlier epoch.
  friend bool operator==(const WriteStamp&, const WriteStamp&) = default;
};

/// The value of disperse_keys::sync_mark. A fragment without it has no unsynced writes.
struct SyncMark {
  std::optional<SyncPoint> base;    ///< The brick can roll the fragment back to this state.
  std::optional<SyncPoint> synced;  ///< The fragment is durable in this state, and unchanged since.
  bool has_failed = false;          ///< The fragment may differ from what its version says.
  bool is_unreadable = false;       ///< A read failed; the other parts are still right.
  bool is_rolled_back = false;      ///< `synced` is the content of `base` under a new version.
  std::optional<WriteStamp> stamp = {};
  /// The bricks that took no part in the last write or sync; see disperse_keys::left_behind.
  std::optional<std::uint64_t> left_behind = {};
  /// Of the bytes beyond `base`, the version and the size. Empty if a write has replaced bytes of
  /// the base. See xlators/storage/posix/fragments/tail_checksum.h.
  std::optional<std::uint32_t> tail_checksum = {};
  /// The brick has lost its cache since `stamp`, and has then found that the checksum matches.
  bool is_intact = false;

  // The marks of release 0.4.0 and earlier have these in place of a stamp, and those of 0.5.0 have
  // both. A mark with neither says that the fragment is on the disk.
  /// The brick's recovery_keys::token at the first write after `base`; 0 if it was verified.
  std::uint64_t token = 0;
  /// By the brick's clock, the writes after `base` began at the first time. A checkpoint that began
  /// after the second time has covered them.
  std::uint64_t first_write_s = 0, last_write_s = 0;
  friend bool operator==(const SyncMark&, const SyncMark&) = default;

  /// Numbers have variable length, so that the xattr of a new file fits in its inode.
  std::string encode() const;
  /// A malformed value counts as that of a failed fragment.
  static SyncMark decode(std::string_view bytes);
};

namespace sync_mark_format {

enum Flag : std::uint16_t {
  has_base = 1,
  is_synced = 2,
  has_failed = 4,
  is_unreadable = 8,
  is_rolled_back = 16,
  has_left_behind = 64,
  has_stamp = 128,
  has_earlier_writes = 256,
  has_tail_checksum = 512,
  is_intact = 1024
};

inline void put(std::string& out, std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) out.push_back(static_cast<char>(number | 0x80));
  out.push_back(static_cast<char>(number));
}

inline bool take(std::string_view& in, std::uint64_t& number) {
  number = 0;
  for (unsigned shift = 0; shift < 64 && !in.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(in.front());
    in.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

inline bool take(std::string_view& in, SyncPoint& point) {
  return take(in, point.version) && take(in, point.size) && take(in, point.length);
}

inline bool take(std::string_view& in, WriteStamp& stamp) {
  return take(in, stamp.generation) && take(in, stamp.epoch);
}

}  // namespace sync_mark_format

inline std::string SyncPoint::encode() const {
  std::string out;
  for (const std::uint64_t number : {version, size, length}) sync_mark_format::put(out, number);
  return out;
}

inline std::optional<SyncPoint> SyncPoint::decode(std::optional<std::string_view> bytes) {
  SyncPoint point;
  if (!bytes || !sync_mark_format::take(*bytes, point) || !bytes->empty()) return std::nullopt;
  return point;
}

inline std::string SyncMark::encode() const {
  namespace format = sync_mark_format;
  std::string out;
  const auto flag = [](bool is_set, format::Flag bit) { return is_set ? std::uint64_t{bit} : 0; };
  format::put(
      out, flag(base.has_value(), format::has_base) | flag(synced.has_value(), format::is_synced) |
               flag(has_failed, format::has_failed) | flag(is_unreadable, format::is_unreadable) |
               flag(is_rolled_back && synced, format::is_rolled_back) |
               flag(left_behind.has_value(), format::has_left_behind) |
               flag(stamp.has_value(), format::has_stamp) |
               flag(stamp && stamp->has_earlier_writes, format::has_earlier_writes) |
               flag(tail_checksum.has_value(), format::has_tail_checksum) |
               flag(is_intact, format::is_intact));
  for (const std::uint64_t number : {token, first_write_s, last_write_s - first_write_s})
    format::put(out, number);
  if (base) out += base->encode();
  if (synced) out += synced->encode();
  // Earlier releases ignore what follows the sync points.
  if (left_behind) format::put(out, *left_behind);
  if (stamp) format::put(out, stamp->generation);
  if (stamp) format::put(out, stamp->epoch);
  if (tail_checksum) out += to_big_endian(*tail_checksum, sizeof *tail_checksum);
  return out;
}

inline SyncMark SyncMark::decode(std::string_view bytes) {
  namespace format = sync_mark_format;
  SyncMark mark;
  std::uint64_t flags = 0;
  const bool is_valid =
      format::take(bytes, flags) && format::take(bytes, mark.token) &&
      format::take(bytes, mark.first_write_s) && format::take(bytes, mark.last_write_s) &&
      ((flags & format::has_base) == 0 || format::take(bytes, mark.base.emplace())) &&
      ((flags & format::is_synced) == 0 || format::take(bytes, mark.synced.emplace())) &&
      ((flags & format::has_left_behind) == 0 || format::take(bytes, mark.left_behind.emplace())) &&
      ((flags & format::has_stamp) == 0 || format::take(bytes, mark.stamp.emplace())) &&
      ((flags & format::has_tail_checksum) == 0 || bytes.size() >= sizeof(std::uint32_t));
  if (!is_valid) return {.base = {}, .synced = {}, .has_failed = true};
  if ((flags & format::has_tail_checksum) != 0)
    mark.tail_checksum =
        static_cast<std::uint32_t>(from_big_endian(bytes.substr(0, sizeof(std::uint32_t))));
  mark.is_intact = (flags & format::is_intact) != 0;
  if (mark.stamp) mark.stamp->has_earlier_writes = (flags & format::has_earlier_writes) != 0;
  mark.last_write_s += mark.first_write_s;
  mark.has_failed = (flags & format::has_failed) != 0;
  mark.is_unreadable = (flags & format::is_unreadable) != 0;
  mark.is_rolled_back = (flags & format::is_rolled_back) != 0;
  return mark;
}

}  // namespace ashlar
