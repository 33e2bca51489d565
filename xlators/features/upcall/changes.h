// Maps each fop to the objects that it changes, and to the invalidation flags for them.
#pragma once

#include <fcntl.h>

#include <vector>

#include "core/event.h"
#include "protocol/fops/effects.h"

namespace ashlar {

/// The flags of a cache invalidation, with the values that they have on the wire.
namespace changed {
inline constexpr std::uint32_t nlink = 0x1, mode = 0x2, own = 0x4, size = 0x8, times = 0x10,
                               perm = 0x40, rename = 0x80, forget = 0x100, parent_times = 0x200,
                               xattr = 0x400, xattr_rm = 0x800, inval_attr = 0x2000;
inline constexpr std::uint32_t data = size | times;
inline constexpr std::uint32_t attributes = size | times | own | mode | perm;
inline constexpr std::uint32_t names = nlink | times | parent_times;
}  // namespace changed

template <class F>
concept SetsAttributes = AnyOf<F, Setattr, Fsetattr>;
template <class F>
concept SetsXattrs = AnyOf<F, Setxattr, Fsetxattr>;
template <class F>
concept RemovesXattr = AnyOf<F, Removexattr, Fremovexattr>;
template <class F>
concept CountsInXattrs = AnyOf<F, Xattrop, Fxattrop>;
/// Fops whose reply a client may cache.
template <class F>
concept Looks = InodeRead<F> || AnyOf<F, Lookup, Open, Opendir, Readdir, Readdirp>;
template <class F>
concept AddsName = NewEntry<F> || AnyOf<F, Put, Namelink>;
template <class F>
concept RemovesName = AnyOf<F, Unlink, Rmdir>;

/// One object that a fop changed; `event.client` and `event.gfid` are left to the sender.
struct Change {
  InodePtr inode;  ///< Null if it is unknown; then no client is notified.
  CacheInvalidation event;
};
using Changes = std::vector<Change>;

/// Facts that are collected before a fop, because its reply lacks them.
struct Before {
  Dict xattrs;      ///< The xattrs that it changes, as far as clients cache them.
  InodePtr victim;  ///< The object that loses a name.
};

/// The xattrs, with their values as far as known, that a fop is about to change or may change.
template <class F>
Dict xattrs_to_change(const F& op) {
  if constexpr (SetsXattrs<F>) {
    return op.dict;
  } else if constexpr (RemovesXattr<F>) {
    Dict one;
    one.set_bytes(DictKey(op.name_), {});
    return one;
  } else if constexpr (CountsInXattrs<F>) {
    Dict counted;
    for (const auto& [key, value] : op.dict)
      if (changes_value(op.flags, value)) counted.set(key, value);
    return counted;
  } else if constexpr (SetsAttributes<F>) {
    Dict acl;  // a mode shows in the ACL
    if (op.valid & setattr_valid::mode) acl.set_bytes(keys::acl_access, {});
    return acl;
  } else {
    return {};
  }
}

template <class F>
Changes xattr_changes(const F& op, const typename F::Reply& reply, const Before& before) {
  CacheInvalidation event{.flags = RemovesXattr<F> ? changed::xattr_rm : changed::xattr,
                          .xdata = before.xattrs};
  if constexpr (CountsInXattrs<F>) {
    // The reply to get_and_set has the former values, and the operands are the new ones.
    if (op.flags != XattropFlags::get_and_set)
      for (const auto& [key, value] : before.xattrs)
        if (const DictValue* now = reply.dict.find(key.text())) event.xdata.set(key, *now);
  } else if (const Iatt* after = reply.xdata.get_iatt(keys::poststat)) {
    event.stat = *after;
    event.flags |= changed::times;
  }
  // An ACL shows in the mode bits too, which every client caches.
  if constexpr (SetsXattrs<F>)
    if (op.dict.contains(keys::acl_access)) event.flags |= changed::mode | changed::perm;
  const bool is_seen = !event.xdata.empty() || (event.flags & changed::mode);
  if (!is_seen) return {};
  return {{InodePtr(target_inode(op)), std::move(event)}};
}

/// The objects that lose or get a name, and the directories around it.
template <class F>
Changes name_changes(InodeTable& inodes, const F& op, const typename F::Reply& reply,
                     const Before& before) {
  using namespace changed;  // NOLINT(google-build-using-namespace): the flags above
  if constexpr (AddsName<F>) {
    return {{op.loc.parent, {.flags = times, .stat = reply.postparent}}};
  } else if constexpr (RemovesName<F>) {
    return {{before.victim, {.flags = names, .parent_stat = reply.postparent}},
            {op.loc.parent, {.flags = times, .stat = reply.postparent}}};
  } else if constexpr (std::same_as<F, Link>) {
    return {{op.from.inode, {.flags = names, .stat = reply.stat, .parent_stat = reply.postparent}},
            {op.to.parent, {.flags = times, .stat = reply.postparent}}};
  } else {
    Changes all = {{op.from.parent, {.flags = times, .stat = reply.postoldparent}},
                   {before.victim, {.flags = names, .parent_stat = reply.postnewparent}}};
    if (op.to.parent != op.from.parent)
      all.push_back({op.to.parent, {.flags = times, .stat = reply.postnewparent}});
    if (reply.stat.is_valid())
      all.push_back({inodes.intern(reply.stat),
                     {.flags = rename | parent_times,
                      .stat = reply.stat,
                      .parent_stat = reply.postnewparent,
                      .oldparent_stat = reply.postoldparent}});
    return all;
  }
}

/// Returns the changes that a successful fop has made; none for a fop that only reads.
template <class F>
Changes changes_of(InodeTable& inodes, const F& op, const typename F::Reply& reply,
                   const Before& before) {
  if constexpr (SetsAttributes<F>) {
    CacheInvalidation event{.flags = changed::attributes, .stat = reply.poststat};
    if (reply.prestat.mode != reply.poststat.mode && !before.xattrs.empty()) {
      event.flags |= changed::xattr;
      event.xdata = before.xattrs;
    }
    return {{InodePtr(target_inode(op)), std::move(event)}};
  } else if constexpr (SetsXattrs<F> || RemovesXattr<F> || CountsInXattrs<F>) {
    return xattr_changes(op, reply, before);
  } else if constexpr (ChangesObject<F>) {
    const Effects effects = effects_of(op);
    if (!effects.data) return {};
    CacheInvalidation event{.flags = changed::data};
    if constexpr (requires { reply.poststat; }) event.stat = reply.poststat;
    return {{InodePtr(effects.object), std::move(event)}};
  } else if constexpr (ChangesNames<F>) {
    Changes all = name_changes(inodes, op, reply, before);
    if constexpr (std::same_as<F, Create>)
      if (op.flags & O_TRUNC)  // the file may have been there
        all.push_back({reply.fd ? reply.fd->inode() : InodePtr(),
                       {.flags = changed::data, .stat = reply.stat}});
    return all;
  } else {
    return {};
  }
}

}  // namespace ashlar
