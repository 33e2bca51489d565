// The recycle bin's format and keys, which clients, bricks, glusterd and gluster-recycle share
// (docs/internals/recycle-bin.md).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/dict.h"
#include "core/gfid.h"
#include "core/iatt.h"
#include "protocol/keys.h"

namespace ashlar::recycle {

/// The bin is /.recycle-bin/UID/HOUR.CLIENT/ENTRY.
inline constexpr std::string_view root_name = ".recycle-bin";

/// CLIENT begins with this letter if the entries of the directory have an Entry::deleter().
inline constexpr char deleters_mark = 'p';

/// The gfid of each directory of the bin begins with these bytes. No random gfid does, and all
/// random gfids sort before it.
inline constexpr std::array<std::uint8_t, 8> gfid_prefix = {0xff, 0xff, 0xff, 0xff,
                                                            'r',  'e',  'c',  'y'};
inline bool is_bin(const Gfid& directory) {
  return std::equal(gfid_prefix.begin(), gfid_prefix.end(), directory.bytes.begin());
}

/// A virtual xattr, followed by a gfid: the object's paths, or nothing if it does not exist.
inline constexpr std::string_view path_xattr_prefix = "glusterfs.recycle.path.";

/// The --process-name of the daemon that expires entries.
inline constexpr std::string_view daemon_name = "recycled";
/// An IPC within that daemon. The reply has its counters.
inline constexpr std::uint32_t status_ipc = 0x41524301;

/// The name of an entry: SALT.TIME.KIND.PARENT.NAME.
struct Entry {
  enum class Kind : char {
    file = 'f',       ///< The deleted file itself. The other kinds are Records.
    directory = 'd',  ///< A removed directory.
    link = 'l',       ///< A removed name of a file that had other names.
    name = 'n',       ///< The whole name of the file entry with the same time.
  };
  static constexpr std::size_t salt_bytes = 4, name_bytes_max = 194;
  /// The lowest bits of the time are those of the pid of the process that has made the deletion.
  static constexpr std::uint64_t deleter_mask = (1 << 14) - 1;

  std::uint64_t time_ns = 0;  ///< Of the deletion. No two deletions in one directory share it.
  Kind kind = Kind::file;
  Gfid parent;
  std::string name;  ///< text() keeps only its first `name_bytes_max` bytes.

  std::uint64_t deleter() const { return time_ns & deleter_mask; }
  std::string text() const;
  static std::optional<Entry> parse(std::string_view text);
};

/// Replaces the salt in the text of an Entry.
void set_salt(std::string& entry, std::uint16_t salt);

/// What the name of an entry cannot hold.
struct Record {
  std::string name;
  Iatt stat;  ///< Only the gfid, mode, owner, atime and mtime are stored.
  Dict xattrs;

  std::string encode() const;
  static std::optional<Record> decode(std::string_view bytes);
};

// How a directory comes back from the recycle bin (docs/internals/recycle-bin.md).

/// The mode of a restored directory until it is finished: sticky, and private to its owner.
inline constexpr unsigned unfinished_mode = 01700;

/// A restored directory is the *successor* of the removed one. It has a new gfid, so that no brick
/// or cache can confuse the two, but that gfid begins with this many bytes of the old one.
inline constexpr std::size_t lineage_bytes = 10;

/// Whether the two are one directory, or one is a successor of the other.
inline bool is_same_lineage(const Gfid& a, const Gfid& b) {
  return std::equal(a.bytes.begin(), a.bytes.begin() + lineage_bytes, b.bytes.begin());
}

inline Gfid successor_gfid(const Gfid& removed, Gfid random) {
  std::copy_n(removed.bytes.begin(), lineage_bytes, random.bytes.begin());
  return random;
}

// The two kinds of rename into the recycle bin (docs/internals/recycle-bin.md).

/// A value of keep_key: the client has looked the file up.
inline constexpr std::int64_t examined = 1;
/// A value of keep_key: the client knows only the name, and takes no lock. The request fails with
/// EBUSY if the file needs more than that, for example because it has other names.
inline constexpr std::int64_t unexamined = 2;

inline bool is_unexamined(const Dict& xdata) { return xdata.get_int(keep_key) == unexamined; }

}  // namespace ashlar::recycle
