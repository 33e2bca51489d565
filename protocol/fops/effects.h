// Effects: what a fop changes, for translators that cache, record, restrict or announce changes.
#pragma once

#include <fcntl.h>
#include <linux/falloc.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>

#include "core/fops.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/inode_keys.h"
#include "protocol/recycle.h"

namespace ashlar {

/// The fops that can change an existing object, and those that change the names in a directory.
template <class F>
concept ChangesObject = InodeWrite<F> || std::same_as<F, Open>;
template <class F>
concept ChangesNames = EntryWrite<F> || AnyOf<F, Put, Namelink>;
/// The fops with which an application changes attributes or xattrs.
template <class F>
concept ChangesAttributes =
    AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr>;

/// The inode of a fop's fd or loc. Unlike target_inode(), it does not fall back to the parent.
template <class F>
InodePtr inode_of(const F& op) {
  if constexpr (FdFop<F>)
    return op.fd ? op.fd->inode() : InodePtr();
  else
    return op.loc.inode;
}

/// What a fop may change, as far as its request tells. The pointers refer to that request.
struct Effects {
  /// A range of bytes that reaches `to_end` begins at the file's former end if that is lower.
  struct Range {
    static constexpr std::uint64_t to_end = std::numeric_limits<std::uint64_t>::max();
    static Range of(std::uint64_t offset, std::uint64_t size = to_end) {
      return {offset, offset + std::min(size, to_end - offset)};
    }
    std::uint64_t begin = 0, end = 0;
  };

  /// The object to which the next members apply. It is null if the request has only its name.
  Inode* object = nullptr;
  Fd* fd = nullptr;  ///< Null unless the request reaches the object through a descriptor.
  std::optional<Range> data = {};
  bool attributes = false, xattrs = false;
  /// Disperse restores an earlier version of its fragment. This repair can alter any byte on the
  /// brick, but it is no change by an application.
  bool rolls_back = false;

  /// An object that has the added name already may be replaced or truncated.
  const Loc *added = nullptr, *removed = nullptr;
  /// An application deletes a name. This includes a rename or a link into the recycle bin.
  bool is_deletion = false;
};

/// Whether an xattrop may change the xattr with this operand. Translators read counters by adding
/// zero, but zero does overwrite a value that is set or masked.
inline bool changes_value(XattropFlags type, const DictValue& operand) {
  const auto* value = std::get_if<DictBytes>(&operand);
  return type == XattropFlags::get_and_set || type == XattropFlags::and_ || !value ||
         value->bytes.find_first_not_of('\0') != std::string::npos;
}

/// Returns nothing if the fop leaves the data and the size of existing files as they are.
template <class F>
std::optional<Effects::Range> changed_range(const F& op) {
  if constexpr (std::same_as<F, Write>) {
    const bool is_open_ended = append_keys::is_append(op) || write_ranges::has_list(op);
    return is_open_ended ? Effects::Range::of(op.offset)
                         : Effects::Range::of(op.offset, op.data.size());
  } else if constexpr (AnyOf<F, Truncate, Ftruncate>) {
    return Effects::Range::of(op.offset);
  } else if constexpr (std::same_as<F, Fallocate>) {
    const bool shifts = (op.flags & (FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE)) != 0;
    return shifts ? Effects::Range::of(op.offset) : Effects::Range::of(op.offset, op.size);
  } else if constexpr (AnyOf<F, Discard, Zerofill>) {
    return Effects::Range::of(op.offset, op.size);
  } else if constexpr (std::same_as<F, CopyFileRange>) {
    return Effects::Range::of(op.off_out, op.size);
  } else if constexpr (std::same_as<F, Open>) {
    if ((op.flags & O_TRUNC) != 0) return Effects::Range::of(0);
  }
  return std::nullopt;
}

template <class F>
Effects effects_of(const F& op) {
  Effects effects;
  if constexpr (ChangesObject<F>) {
    if constexpr (std::same_as<F, CopyFileRange>)
      effects.fd = op.to.get();
    else if constexpr (FdFop<F>)
      effects.fd = op.fd.get();
    else
      effects.object = op.loc.inode.get();
    if (effects.fd) effects.object = effects.fd->inode().get();
    effects.data = changed_range(op);
    effects.attributes = AnyOf<F, Setattr, Fsetattr>;
    effects.xattrs = AnyOf<F, Setxattr, Fsetxattr, Removexattr, Fremovexattr>;
  }
  if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    for (const auto& [key, operand] : op.dict) effects.xattrs |= changes_value(op.flags, operand);
    effects.rolls_back = op.xdata.contains(disperse_keys::roll_back);
  } else if constexpr (AnyOf<F, Setxattr, Fsetxattr>) {
    effects.rolls_back = op.dict.contains(disperse_keys::undo_last_write);
  } else if constexpr (AnyOf<F, Rename, Link>) {
    effects.added = &op.to;
    effects.removed = std::same_as<F, Rename> ? &op.from : nullptr;
    effects.is_deletion = op.xdata.contains(recycle::keep_key) && recycle::is_bin(op.to.pargfid());
  } else if constexpr (AnyOf<F, Unlink, Rmdir>) {
    effects.removed = &op.loc;
    effects.is_deletion = true;
  } else if constexpr (ChangesNames<F>) {
    effects.added = &op.loc;
  }
  return effects;
}

/// Whether the fop may change data, attributes, xattrs or names.
template <class F>
bool is_change(const F& op) {
  const Effects effects = effects_of(op);
  return effects.data || effects.attributes || effects.xattrs || ChangesNames<F>;
}

}  // namespace ashlar
