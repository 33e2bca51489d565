// The credentials with which a libgfapi call is made.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/call.h"
#include "core/fops/lease.h"

namespace ashlar::gfapi {

/// The credentials of one call. They are the calling thread's effective ids, which may differ from
/// the process's and from those of the previous call, unless glfs_setfsuid() and its siblings have
/// overridden them for this thread.
struct Caller {
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::vector<std::uint32_t> groups;
  std::optional<LeaseId> lease;
  /// The thread's effective uid, regardless of overrides.
  uid_t thread_user = 0;

  /// cost  3 non-blocking system calls
  static Caller current();
  /// For calls on an open file, which do not depend on root's groups.
  /// cost  1 system call for root
  static Caller with_open_file();
  /// Returns a Call with these credentials and `pid`.
  Call call(std::int32_t pid) const;
};

/// The overrides of one thread. For an empty member, the thread's effective id applies.
struct ThreadIdentity {
  std::optional<std::uint32_t> uid, gid;
  std::optional<std::vector<std::uint32_t>> groups;
  std::optional<LeaseId> lease;

  static ThreadIdentity& of_this_thread();
};

}  // namespace ashlar::gfapi
