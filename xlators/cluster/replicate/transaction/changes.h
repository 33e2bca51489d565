// Classifies the fops that change an object, and determines what each must lock.
#pragma once

#include <fcntl.h>

#include "protocol/compound/atomic_put.h"
#include "xlators/cluster/replicate/transaction/lock_policy.h"

namespace ashlar::replicate {

template <class F>
concept DataChange =
    AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill, Fsync, CopyFileRange>;
template <class F>
concept MetadataChange =
    AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr, Xattrop, Fxattrop>;
template <class F>
concept Change = DataChange<F> || MetadataChange<F> || EntryWriteOrPut<F>;
/// Changes whose outcome depends on the previous value.
template <class F>
concept Counts = AnyOf<F, Xattrop, Fxattrop>;
/// Changes that remove a name.
template <class F>
concept RemovesName = AnyOf<F, Unlink, Rmdir, Rename>;

/// Set by distribute on an unlink: remove the file only if it is a linkto file. has_condition()
/// also covers the opposite condition.
using unlink_keys::only_linkto;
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

/// The byte range that a data change affects.
template <DataChange F>
Extent extent_of(const F& op) {
  if constexpr (std::same_as<F, Write>) {
    if (op.fd->flags() & O_APPEND) return Extent::whole(ChangeType::data);
    return Extent::bytes(op.offset, std::max<std::size_t>(op.data.size(), 1));
  } else if constexpr (AnyOf<F, Truncate, Ftruncate>) {
    return Extent::bytes(op.offset, 0);
  } else if constexpr (std::same_as<F, Fsync>) {
    // An empty range does not wait for the writes in flight.
    if (op.xdata.contains(sync_keys::early)) return {.start = 0, .end = 0, .names = {}};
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
inline Lockee of_removed_directory(const InodePtr& directory) {
  return {.inode = directory,
          .fd = {},
          .extent = Extent::whole(ChangeType::entry),
          .uses_changelog = false};
}

}  // namespace detail

/// The locks that the change needs, in the order that all clients use, which prevents deadlock.
template <Change F>
std::vector<Lockee> lockees_of(const F& op) {
  std::vector<Lockee> lockees;
  if constexpr (!EntryWriteOrPut<F>) {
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
    // The source's own directory is locked already. It is not empty, so the bricks refuse.
    if (op.to.inode && op.to.inode->is_dir() && op.to.inode != op.from.parent)
      lockees.push_back(detail::of_removed_directory(op.to.inode));
  } else if constexpr (std::same_as<F, Link>) {
    lockees.push_back(detail::of_name(op.to));
  } else {
    lockees.push_back(detail::of_name(op.loc));
    if constexpr (std::same_as<F, Rmdir>)
      if (op.loc.inode) lockees.push_back(detail::of_removed_directory(op.loc.inode));
  }
  std::ranges::stable_sort(lockees, {}, [](const Lockee& one) { return one.inode->gfid(); });
  return lockees;
}

/// The object that must exist for the change; for an entry operation, the parent directory.
template <Change F>
InodePtr changed_object(const F& op) {
  if constexpr (FdFop<F>)
    return op.fd->inode();
  else if constexpr (std::same_as<F, Link>)
    return op.to.parent;
  else if constexpr (EntryWriteOrPut<F>)
    return op.loc.parent;
  else
    return op.loc.inode;
}

/// The objects that a quorum must have for the change, followed by the name that it removes.
template <Change F>
std::vector<Loc> prerequisites(const F& op) {
  if constexpr (std::same_as<F, Rename>)
    return {Loc::of(op.from.parent), Loc::of(op.to.parent), Loc::of(op.from.parent, op.from.name)};
  else if constexpr (AnyOf<F, Unlink, Rmdir>)
    return {Loc::of(op.loc.parent), Loc::of(op.loc.parent, op.loc.name)};
  else
    return {Loc::of(changed_object(op))};
}

/// Whether the fop identifies the objects that it changes.
template <Change F>
bool is_complete(const F& op) {
  if constexpr (FdFop<F>)
    return static_cast<bool>(op.fd);
  else if constexpr (std::same_as<F, Rename>)
    return op.from.parent && op.to.parent;
  else if constexpr (std::same_as<F, Link>)
    return op.from.inode && op.to.parent;
  else if constexpr (EntryWriteOrPut<F>)
    return static_cast<bool>(op.loc.parent);
  else
    return static_cast<bool>(op.loc.inode);
}

}  // namespace ashlar::replicate
