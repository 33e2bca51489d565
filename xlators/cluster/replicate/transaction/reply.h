// Builds the reply to a successful transaction from the answers of the children.
#pragma once

#include "xlators/cluster/replicate/transaction/transaction.h"

namespace ashlar::replicate {

/// A child with the right names or mode may still lack the data, because heal fills files after
/// creating them.
/// cost  0, or 1 round trip if the good replicas are not cached. May suspend.
template <Change F>
ReplySources Transaction<F>::reply_sources(const Answers<F>& answers, ChildSet good) {
  if constexpr (Counts<F>) {
    // A replica whose xattrs are not healed yet has counted from zero.
    const Result<Readable> replicas = replicas_.readable(call_, refs_.front().held->inode());
    const ChildSet good_metadata = replicas ? good & replicas->metadata : good;
    return good_metadata.empty() ? ReplySources(good, good)
                                 : ReplySources(good_metadata, good_metadata);
  }
  if (std::same_as<F, Rename> && op_.xdata.contains(recycle::keep_key) && pending_heal_.empty())
    return {good, good};  // no application sees the attributes
  const Iatt* stat = attributes_in(std::as_const(**answers[good.front()]));
  if (!stat || !stat->is_valid() || !stat->is_regular()) return {good, good};
  if constexpr (NewEntryOrPut<F>)
    if (is_new_object(op_, *stat)) return {good, good};
  if constexpr (std::same_as<F, Unlink>)
    if (const ChildSet full = good - group_.arbiters(); have_same_removed_file(answers, full))
      return {full, full};
  const ChildSet unblamed = DataChange<F> ? good & this->good() : good;
  return sources_for_file(group_, replicas_, call_, *stat, modes_in(answers), good, unblamed);
}

template <Change F>
Result<typename F::Reply> Transaction<F>::merge(Answers<F>& answers, ChildSet good) {
  good = good - with_old_file(op_, answers, good);
  const Inode& about = *refs_.front().held->inode();
  const auto [attributes, size] = reply_sources(answers, good);
  const std::size_t child = replicas_.choose(attributes, about.gfid(), about.is_dir());
  Reply reply = std::move(**answers[child]);
  if (!size.contains(child))
    take_sizes(reply, **answers[replicas_.choose(size, about.gfid(), about.is_dir())]);
  if constexpr (NewEntryOrPut<F>) {
    const InodePtr made = group_.inodes().intern(reply.stat);
    const ChildSet replicas = good - group_.arbiters();
    // An existing file may be stale on some of the children.
    if (is_new_object(op_, reply.stat))
      replicas_.learn(
          *made,
          {.data = replicas, .metadata = replicas, .stale_arbiters = group_.arbiters() - good},
          replicas_.epoch());
    if constexpr (std::same_as<F, Put>) {
      if (!replicas.empty() && !replicas.contains(child))
        reply.stat = (*answers[replicas.front()])->stat;  // an arbiter's file is empty
      group_.missed_changes(*made)->add(group_.all() - good);
    }
    if constexpr (std::same_as<F, Create>) {
      if (!reply.fd) return group_.raise(Errno::io, "the brick's reply has no fd");
      std::array<FdPtr, children_max> fds;
      fds[child] = std::move(reply.fd);
      for (const std::size_t other : good)
        if (other != child) fds[other] = std::move((*answers[other])->fd);
      reply.fd = group_.make_fd(made, op_.flags, call_.pid, std::move(fds));
    }
  }
  return reply;
}

}  // namespace ashlar::replicate
