// Support for the kernel's single retry of a system call after ESTALE.
#pragma once

#include <fcntl.h>

#include <map>
#include <optional>
#include <vector>

#include "core/fops.h"
#include "core/sync.h"
#include "xlators/mount/fuse/node_table.h"

namespace ashlar::fuse {

class Bridge;
class Request;

/// Makes the kernel's second attempt at a system call succeed.
///
/// When a request fails with ESTALE, the kernel looks up every component of the path again and
/// repeats the system call, but only once. Another client could replace the file again between
/// that lookup and the open. So the thread that was given ESTALE is remembered, and its next lookup
/// of a regular file also opens the file on the bricks (pins it). The open then takes that handle.
///
/// The kernel does not say when a system call ends, so a record can outlive its call. That is
/// harmless: the name of a pinned file is not cached, so a later call looks it up and pins anew.
class PathRetries {
 public:
  /// What an open inherits from the earlier requests of its thread.
  struct Attempt {
    bool was_refused = false;    ///< This file's open was refused, and no lookup has followed.
    bool was_looked_up = false;  ///< This system call has just looked the file up on all bricks.
    std::uint64_t handle = 0;    ///< Opened with the right flags, and now the caller's; 0: none.
  };

  explicit PathRetries(Bridge& bridge) : bridge_(bridge) {}

  /// The thread is given ESTALE. Unless it is retrying already, a read-only open is expected next.
  void begin(pid_t thread);
  /// The thread is given ESTALE for an open of `node` with these flags.
  void begin_open(pid_t thread, std::uint64_t node, int flags);
  bool has(pid_t thread) const { return retries_.contains(thread); }
  void end(pid_t thread);
  /// A record does not age while its thread waits for a reply, however slow the bricks are.
  void request_began(pid_t thread);
  void request_ended(pid_t thread, Nanos began);

  /// Sends a lookup of a thread that is retrying, and pins what it finds. Suspends.
  /// cost  2 round trips, repeated if the file is replaced between them
  Result<Lookup::Reply> look_up(Request& request, const EntryName& name, const Lookup& op);
  /// Ends the thread's retry, if it has one.
  Attempt take(pid_t thread, std::uint64_t node, int flags);
  /// The target of the symbolic link that the thread's retry looked up last, if it is `link`.
  std::optional<std::string> link_target(pid_t thread, const Gfid& link) const;

  /// A retry in progress, for the next client of the mount. Its pin is in the table.
  struct Saved {
    pid_t thread = 0;
    int flags = 0;
    std::uint64_t refused_node = 0, pinned_node = 0, handle = 0;
  };
  std::vector<Saved> save() const;
  void restore(const std::vector<Saved>& saved);

  /// Releases everything. Suspends.
  void close();

 private:
  struct Retry {
    Nanos until{0};
    bool awaits_reply = false;
    int flags = O_RDONLY;
    std::uint64_t refused_node = 0;
    EntryName file_name;  ///< Under which a regular file was found; parent 0: none yet.
    std::uint64_t pinned_node = 0;
    std::uint64_t handle = 0;
    Gfid link;
    std::string link_target;
  };
  Retry* find(pid_t thread);
  Result<Void> pin_file(Request& request, const EntryName& name, const Iatt& stat);
  Result<Void> pin_link(Request& request, const Iatt& stat);
  void unpin(Retry& retry);
  void expire();

  Bridge& bridge_;
  std::map<pid_t, Retry> retries_;
  bool is_expiring_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::fuse
