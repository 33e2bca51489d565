// Classifies fops for performance/io-threads.
#pragma once

#include "core/call.h"
#include "core/fops.h"

namespace ashlar {

/// Fops that can wait for another caller: for a lock, or for the release of locks on the object
/// that they remove. They take no permit, because that other caller may need it.
template <class F>
concept WaitsForOthers =
    AnyOf<F, Lk, Inodelk, Finodelk, Entrylk, Fentrylk, Lease, Unlink, Rmdir, Rename>;

/// The priority of a fop from an ordinary client.
template <class F>
constexpr Priority fop_priority() {
  if constexpr (AnyOf<F, Open, Stat, Fstat, Lookup, Access, Readlink, Opendir, Statfs, Readdir,
                      Readdirp, Getactivelk, Setactivelk, Icreate, Namelink>)
    return Priority::high;
  else if constexpr (AnyOf<F, Read, Write, Fsync, Truncate, Ftruncate, Fsyncdir, Xattrop, Fxattrop,
                           Rchecksum, Fallocate, Discard, Zerofill, Seek, CopyFileRange>)
    return Priority::low;
  else
    return Priority::normal;
}

}  // namespace ashlar
