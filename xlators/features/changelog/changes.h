// What each fop may have changed: the rules that turn a fop and its outcome into records.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/fops.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/effects.h"
#include "protocol/journal.h"
#include "protocol/names/internal_xattrs.h"

namespace ashlar::journal {

/// The bytes of a file that a fop has changed; none if it has changed attributes or xattrs.
using Extent = Effects::Range;
static_assert(Extent::to_end == Ranges::infinity);
inline constexpr Extent whole_file{0, Ranges::infinity};

/// A fop that fails with one of these errors has changed nothing.
inline bool is_refusal(Errno code) {
  return code == Errno::exist || code == Errno::noent || code == Errno::stale ||
         code == Errno::notempty || code == Errno::notdir || code == Errno::isdir ||
         code == Errno::busy || code == Errno::nametoolong || code == Errno::badf;
}

/// The cluster translators keep their own state in these xattrs. Applications do not see them.
inline bool is_cluster_xattr(std::string_view name) {
  return xattr_prefixes::has_trait(name, xattr_prefixes::unjournaled);
}

/// Shard keeps the size of a file by adding to an xattr, and reads it by adding zero.
inline bool changes_shard_size(XattropFlags type, const Dict& operands) {
  return std::ranges::any_of(operands, [type](const Dict::Entry& entry) {
    return entry.first.text().starts_with("trusted.glusterfs.shard.") &&
           changes_value(type, entry.second);
  });
}

/// Returns nothing if the fop has left an existing object as applications see it.
template <class F>
std::optional<Extent> changed_extent(const F& op, const Result<typename F::Reply>& reply) {
  const Effects effects = effects_of(op);
  if (effects.rolls_back) return whole_file;
  if (std::optional<Extent> extent = effects.data) {
    if (extent->end != Extent::to_end) return extent;
    // The file's former end overrides the offset of an append, and is unknown after an error.
    if (!reply && std::same_as<F, Write>) return whole_file;
    if constexpr (requires { reply->prestat; })
      if (reply) extent->begin = std::min(extent->begin, reply->prestat.size);
    return extent;
  }
  bool is_seen = effects.attributes;
  if constexpr (AnyOf<F, Xattrop, Fxattrop>)
    is_seen = changes_shard_size(op.flags, op.dict);
  else if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    for (const auto& [key, value] : op.dict) is_seen |= !is_cluster_xattr(key.text());
  else if constexpr (AnyOf<F, Removexattr, Fremovexattr>)
    is_seen = !is_cluster_xattr(op.name_);
  return is_seen ? std::optional(Extent{}) : std::nullopt;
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
  const Effects effects = effects_of(op);
  const Loc& name = effects.added ? *effects.added : *effects.removed;
  change.name = {name.pargfid(), name.name};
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
