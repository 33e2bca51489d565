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
#include "core/keys.h"

namespace ashlar::recycle {

/// The bin is /.recycle-bin/UID/HOUR.CLIENT/ENTRY.
inline constexpr std::string_view root_name = ".recycle-bin";

/// The gfid of each directory of the bin begins with these bytes. No random gfid does, and all
/// random gfids sort before it.
inline constexpr std::array<std::uint8_t, 8> gfid_prefix = {0xff, 0xff, 0xff, 0xff,
                                                            'r',  'e',  'c',  'y'};
inline bool is_bin(const Gfid& directory) {
  return std::equal(gfid_prefix.begin(), gfid_prefix.end(), directory.bytes.begin());
}

/// In a RENAME or LINK into the bin, with the value 1: the request is part of an unlink. Distribute
/// may replace the salt of the new name. A brick fails such a RENAME with EISDIR for a directory,
/// and applies unlink_keys::no_linkto and create_keys::parent_xattr to it.
inline constexpr KeyName keep_key{"ashlar.recycle.keep"};
/// In the reply to such a request, within the client: the new name, if distribute has changed it.
inline constexpr KeyName name_key{"ashlar.recycle.name"};
/// In an UNLINK or RMDIR, within the client: the name is temporary, or the old name of a rename.
inline constexpr KeyName bypass_key{"ashlar.recycle.bypass"};
/// The xattr with a Record. A long record is the content of its file instead.
inline constexpr KeyName record_xattr{"user.ashlar.recycle"};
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

  std::uint64_t time_ns = 0;  ///< Of the deletion. No two deletions in one directory share it.
  Kind kind = Kind::file;
  Gfid parent;
  std::string name;  ///< text() keeps only its first `name_bytes_max` bytes.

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

}  // namespace ashlar::recycle
