// What each fop may have changed: the rules that turn a fop and its outcome into records.
#pragma once

#include <fcntl.h>
#include <linux/falloc.h>

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/fops.h"
#include "protocol/caller_flags.h"
#include "protocol/disperse_keys.h"
#include "protocol/entry_keys.h"
#include "protocol/journal.h"

namespace ashlar::journal {

/// The bytes of a file that a fop has changed; none if it has changed attributes or xattrs.
struct Extent {
  std::uint64_t begin = 0, end = 0;
};
inline constexpr Extent whole_file{0, Ranges::infinity};

/// A fop that fails with one of these errors has changed nothing.
inline bool is_refusal(Errno code) {
  return code == Errno::exist || code == Errno::noent || code == Errno::stale ||
         code == Errno::notempty || code == Errno::notdir || code == Errno::isdir ||
         code == Errno::busy || code == Errno::nametoolong || code == Errno::badf;
}

/// The cluster translators keep their own state in these xattrs. Applications do not see them.
inline bool is_cluster_xattr(std::string_view name) {
  return name.starts_with("trusted.afr.") || name.starts_with("trusted.ec.") ||
         name.starts_with(keys::dht_layout.text);
}

/// Shard keeps the size of a file by adding to an xattr, and reads it by adding zero.
inline bool changes_shard_size(const Dict& increments) {
  return std::ranges::any_of(increments, [](const Dict::Entry& entry) {
    return entry.first.text().starts_with("trusted.glusterfs.shard.") &&
           on_disk(entry.second).find_first_not_of('\0') != std::string::npos;
  });
}

/// Returns nothing if the fop has left an existing object as applications see it.
template <class F>
std::optional<Extent> changed_extent(const F& op, const Result<typename F::Reply>& reply) {
  if constexpr (std::same_as<F, Write>) {
    // The file's end overrides the offset of an append.
    const bool appends = ((op.fd->flags() | static_cast<std::int32_t>(op.flag)) & O_APPEND) != 0;
    if (!appends) return Extent{op.offset, op.offset + op.data.size()};
    return Extent{reply ? std::min(op.offset, reply->prestat.size) : 0, Ranges::infinity};
  } else if constexpr (AnyOf<F, Truncate, Ftruncate>) {
    return Extent{reply ? std::min(op.offset, reply->prestat.size) : op.offset, Ranges::infinity};
  } else if constexpr (std::same_as<F, Fallocate>) {
    const bool shifts = (op.flags & (FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE)) != 0;
    return Extent{op.offset, shifts ? Ranges::infinity : op.offset + op.size};
  } else if constexpr (AnyOf<F, Discard, Zerofill>) {
    return Extent{op.offset, op.offset + op.size};
  } else if constexpr (std::same_as<F, CopyFileRange>) {
    return Extent{op.off_out, op.off_out + op.size};
  } else if constexpr (std::same_as<F, Open>) {
    return (op.flags & O_TRUNC) != 0 ? std::optional(whole_file) : std::nullopt;
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    if (op.xdata.contains(disperse_keys::roll_back)) return whole_file;
    return changes_shard_size(op.dict) ? std::optional(Extent{}) : std::nullopt;
  } else if constexpr (AnyOf<F, Setxattr, Fsetxattr>) {
    if (op.dict.contains(disperse_keys::undo_last_write)) return whole_file;
    const auto is_hidden = [](const Dict::Entry& entry) {
      return is_cluster_xattr(entry.first.text());
    };
    return std::ranges::all_of(op.dict, is_hidden) ? std::nullopt : std::optional(Extent{});
  } else if constexpr (AnyOf<F, Removexattr, Fremovexattr>) {
    return is_cluster_xattr(op.name_) ? std::nullopt : std::optional(Extent{});
  } else {
    static_assert(AnyOf<F, Setattr, Fsetattr>);
    return Extent{};
  }
}

/// Fills in all but the client and the brick's time.
template <class F>
NameChange name_change(const Call& call, const F& op, const Result<typename F::Reply>& reply) {
  using Fop = NameChange::Fop;
  NameChange change{.error = reply ? Errno::ok : reply.error().code,
                    .uid = call.uid,
                    .pid = call.pid,
                    .client_time = call.time};
  if constexpr (std::same_as<F, Rename>) {
    change.fop = Fop::rename;
    change.old_name = {op.from.pargfid(), op.from.name};
  } else if constexpr (std::same_as<F, Link>) {
    const std::optional<Gfid> old_parent = op.xdata.get_gfid(rename_keys::old_parent);
    change.fop = old_parent ? Fop::rename_link : Fop::link;
    change.old_name.parent = old_parent.value_or(Gfid::null());
  } else if constexpr (AnyOf<F, Mkdir, Rmdir>) {
    change.fop = std::same_as<F, Mkdir> ? Fop::mkdir : Fop::rmdir;
    change.is_directory = true;
  } else if constexpr (std::same_as<F, Unlink>) {
    change.fop = Fop::unlink;
  }
  if constexpr (AnyOf<F, Rename, Link>)
    change.name = {op.to.pargfid(), op.to.name};
  else
    change.name = {op.loc.pargfid(), op.loc.name};
  if constexpr (requires { reply->stat; }) {
    if (reply) change.gfid = reply->stat.gfid;
    if (reply && reply->stat.is_dir()) change.is_directory = true;
  }
  // The steps of a user's rename can have the mark of an internal fop.
  const bool is_rename = change.fop == Fop::rename || change.fop == Fop::rename_link;
  change.is_internal = call.is_internal() || caller_flags::has(call, caller_flags::housekeeping) ||
                       (!is_rename && op.xdata.contains(keys::internal_fop));
  return change;
}

}  // namespace ashlar::journal
