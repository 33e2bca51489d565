#pragma once

#include <fcntl.h>

#include "protocol/entry_keys.h"
#include "xlators/cluster/replicate/eager_lock.h"

// What the fops that change something have in common, and where they differ.
namespace ashlar::replicate {

template <class F>
concept DataChange = AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill, Fsync>;
template <class F>
concept MetadataChange =
    AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr, Xattrop, Fxattrop>;
template <class F>
concept Change = DataChange<F> || MetadataChange<F> || EntryWrite<F>;
/// Changes whose outcome depends on what was there.
template <class F>
concept Counts = AnyOf<F, Xattrop, Fxattrop>;
/// Changes that take a name away.
template <class F>
concept RemovesName = AnyOf<F, Unlink, Rmdir, Rename>;

/// Distribute's, of an unlink: only a linkto file, or none, may go.
inline constexpr KeyName only_linkto{"unlink-only-if-dht-linkto-file"};
inline bool has_condition(const Dict& xdata) {
  return xdata.contains(only_linkto) || xdata.contains(unlink_keys::no_linkto);
}
inline void drop_condition(Dict& xdata) {
  xdata.erase(only_linkto);
  xdata.erase(unlink_keys::no_linkto);
}

template <class F>
constexpr ChangeType change_type = DataChange<F>       ? ChangeType::data
                                   : MetadataChange<F> ? ChangeType::metadata
                                                       : ChangeType::entry;

/// The bytes, for a change of data.
template <DataChange F>
Extent extent_of(const F& op) {
  if constexpr (std::same_as<F, Write>) {
    if (op.fd->flags() & O_APPEND) return Extent::whole(ChangeType::data);
    return Extent::bytes(op.offset, std::max<std::size_t>(op.data.size(), 1));
  } else if constexpr (AnyOf<F, Truncate, Ftruncate>) {
    return Extent::bytes(op.offset, 0);
  } else if constexpr (std::same_as<F, Fsync>) {
    return Extent::whole(ChangeType::data);
  } else {
    return Extent::bytes(op.offset, op.size);
  }
}

namespace detail {

inline Lockee of_name(const Loc& loc) {
  return {.inode = loc.parent,
          .fd = {},
          .extent = Extent::of_names({loc.name}),
          .index_names = {loc.name}};
}
inline Lockee of_victim(const InodePtr& directory) {
  return {
      .inode = directory, .fd = {}, .extent = Extent::whole(ChangeType::entry), .has_marks = false};
}

}  // namespace detail

/// In the order in which every client takes them, so that none waits for another in a circle.
template <Change F>
std::vector<Lockee> lockees_of(const F& op) {
  std::vector<Lockee> lockees;
  if constexpr (!EntryWrite<F>) {
    Lockee one;
    if constexpr (FdFop<F>) {
      one.inode = op.fd->inode();
      one.fd = op.fd;
    } else {
      one.inode = op.loc.inode;
    }
    if constexpr (DataChange<F>)
      one.extent = extent_of(op);
    else
      one.extent = Extent::whole(ChangeType::metadata);
    lockees.push_back(std::move(one));
  } else if constexpr (std::same_as<F, Rename>) {
    if (op.from.parent == op.to.parent) {
      Lockee both = detail::of_name(op.from);
      both.extent = Extent::of_names({op.from.name, op.to.name});
      both.index_names = both.extent.names;
      lockees.push_back(std::move(both));
    } else {
      lockees.push_back(detail::of_name(op.from));
      lockees.push_back(detail::of_name(op.to));
    }
    if (op.to.inode && op.to.inode->is_dir()) lockees.push_back(detail::of_victim(op.to.inode));
  } else if constexpr (std::same_as<F, Link>) {
    lockees.push_back(detail::of_name(op.to));
  } else {
    lockees.push_back(detail::of_name(op.loc));
    if constexpr (std::same_as<F, Rmdir>)
      if (op.loc.inode) lockees.push_back(detail::of_victim(op.loc.inode));
  }
  std::ranges::stable_sort(lockees, {}, [](const Lockee& one) { return one.inode->gfid(); });
  return lockees;
}

/// Without it, there is nothing to change: for names, their directory.
template <Change F>
InodePtr changed_object(const F& op) {
  if constexpr (FdFop<F>)
    return op.fd->inode();
  else if constexpr (std::same_as<F, Link>)
    return op.to.parent;
  else if constexpr (EntryWrite<F>)
    return op.loc.parent;
  else
    return op.loc.inode;
}

/// Refuses what names no object.
template <Change F>
bool is_complete(const F& op) {
  if constexpr (FdFop<F>)
    return static_cast<bool>(op.fd);
  else if constexpr (std::same_as<F, Rename>)
    return op.from.parent && op.to.parent;
  else if constexpr (std::same_as<F, Link>)
    return op.from.inode && op.to.parent;
  else if constexpr (EntryWrite<F>)
    return static_cast<bool>(op.loc.parent);
  else
    return static_cast<bool>(op.loc.inode);
}

}  // namespace ashlar::replicate
