// The parser for the virtual xattrs that clear locks.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "xlators/features/locks/byte_range.h"

namespace ashlar::locks {

/// A command that is encoded in the name of a virtual xattr:
/// glusterfs.clrlk.t{inode|entry|posix}.k{blocked|granted|all}[.RANGE or .NAME] clears locks;
/// glusterfs.intrlk.tposix.kblocked[.RANGE] cancels waiting requests of the caller's client.
/// RANGE is WHENCE,START-LEN, and WHENCE is ignored. RANGE and NAME must match exactly.
struct ClearCommand {
  enum class Kind : std::uint8_t { inode, entry, posix };

  Kind kind = Kind::posix;
  bool is_interrupt = false;
  bool is_for_same_owner = false;  ///< The request has lock_keys::same_owner.
  bool takes_granted = false, takes_waiting = false;
  std::optional<ByteRange> range;
  std::optional<std::string> name;
  std::size_t granted = 0, waiting = 0;  ///< The numbers of locks cleared.

  /// True if the name has the prefix of a command, whether or not the rest is well-formed.
  static bool is_command(std::string_view name);
  /// errors  inval, saying what is wrong
  static Result<ClearCommand> parse(std::string_view name);

  std::string_view kind_name() const;
  bool matches(const ByteRange& other) const { return !range || *range == other; }
  bool matches(std::string_view other) const { return !name || *name == other; }
};

}  // namespace ashlar::locks
