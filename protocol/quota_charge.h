// What one object on a brick counts towards quotas, derived from its attributes and xattrs alone
// (docs/internals/quota.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "core/gfid.h"
#include "core/iatt.h"
#include "core/result.h"
#include "core/storage/brick_xattrs.h"
#include "protocol/quota.h"

namespace ashlar::quota {

/// The xattr with the length of a sharded file. See docs/internals/sharding.md.
inline constexpr std::string_view shard_size_xattr = "trusted.glusterfs.shard.file-size";

/// The facts about an object that determine its usage, and the accounts that pay for it. The
/// default value describes an object that does not exist.
struct Charge {
  std::uint32_t mode = 0;  ///< As st_mode.
  std::uint32_t uid = 0, gid = 0;
  std::uint32_t names = 0;      ///< Hard links, without the gfid handle.
  std::uint64_t length = 0;     ///< Of the file on this brick.
  std::uint64_t allocated = 0;  ///< The bytes that the brick's file system has allocated to it.
  /// The directories that contain the object, in ascending order. A name in the recycle bin is
  /// left out if the file has a name elsewhere.
  Gfid parent;
  std::vector<Gfid> other_parents = {};
  /// The file has more names than the brick could find.
  bool has_unknown_names = false;
  /// Why the file's xattrs could not be read in full, for example because they are too many.
  Errno xattr_error = Errno::ok;
  /// A directory that applications do not see, such as /.shard.
  bool is_internal = false;
  bool has_linkto = false;

  std::uint32_t data_fragments = 1;  ///< In a disperse set.
  std::uint32_t stripe_index = 0, stripe_count = 1;
  std::uint64_t stripe_chunk_bytes = 0;
  bool is_coalesced = true;
  std::uint64_t shard_block_bytes = 0;  ///< 0 if the file is not sharded.
  std::uint64_t sharded_length = 0;
  std::uint64_t sharded_blocks = 0;  ///< Of all shards, in units of 512 bytes.

  bool exists() const { return mode != 0; }
  bool is_directory() const { return S_ISDIR(mode); }
  /// The sum over one brick of each set is the usage that applications see.
  Usage usage() const;

  /// The bytes that usage() leaves out because the brick's file system has not allocated them.
  std::int64_t hole_bytes() const;
  std::vector<Gfid> parents() const;

  /// Records that the object also has a name in `directory`.
  void add_parent(const Gfid& directory);
  /// Takes the mode, the owner, the length and the allocation.
  void set_attributes(const Iatt& stat);
  /// Takes the xattrs for which is_relevant() holds, and ignores the others.
  void set_xattrs(const Dict& xattrs);
  friend bool operator==(const Charge&, const Charge&) = default;
};

/// Whether an xattr of this name can change a file's usage.
bool is_relevant(std::string_view xattr);

/// Reads the big-endian number in the first 8 bytes; 0 if there are fewer.
std::uint64_t leading_number(std::string_view bytes);

/// The number of allocated blocks in a value of `shard_size_xattr`; 0 if the value is too short.
std::uint64_t sharded_blocks_in(std::string_view sizes);

/// The path of a gfid handle below the brick's directory.
std::string handle_path(const std::string& brick, const Gfid& gfid);

/// Reads the charge of the object at `path` on `brick`. If the path is the handle of a directory,
/// the result lacks the owner and the permissions, which only the directory has. Blocks.
/// unrecorded  names ("PARENT-GFID/NAME") that the file may have although its xattrs do not list
///             them. Those that the xattrs list, or that the file does not have, are removed
/// errors      those of the file system, except that a missing object is not an error
/// cost        1 syscall if it is missing, 2 for a directory, else 3 and 1 for each further xattr
Result<Charge> read_charge(BrickXattrs access, const std::string& brick, const std::string& path,
                           std::vector<std::string>& unrecorded);
Result<Charge> read_charge(BrickXattrs access, const std::string& brick, const std::string& path);

}  // namespace ashlar::quota
