// Finds the RemoteFds of one connection, all of them or those of one file.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "xlators/protocol/client/remote_fd.h"

namespace ashlar::client {

/// Lists each RemoteFd for as long as it exists, and does not keep it alive. Fds are returned in
/// the order of their creation.
///
/// Invariant: an fd that has a POSIX lock is among the lockers of its file. A lock request or a
/// flush therefore visits no other fds, however many are open.
class FdRegistry {
 public:
  RemoteFdPtr make(const Gfid& file);
  /// Returns the fd's locks for a change that may add one.
  HeldLocks& add_locker(RemoteFd& fd);

  bool empty() const { return tables_->all.empty(); }
  std::vector<RemoteFdPtr> all() const { return listed(tables_->all); }
  /// The open fds of the file.
  std::vector<RemoteFdPtr> of_file(const Gfid& file) const;
  /// The fds of the file through which a lock has ever been granted, including closed ones.
  std::vector<RemoteFdPtr> lockers_of(const Gfid& file) const;
  /// Whether a usable fd has a lock. cost  at most a pass over all lockers
  bool has_locks() const;
  /// The number of fds that the functions above have visited.
  std::uint64_t visits() const { return visits_; }

 private:
  using Fds = std::map<std::uint64_t, std::weak_ptr<RemoteFd>>;  // by RemoteFd::serial
  using FdsByFile = std::map<Gfid, Fds>;
  struct Tables {
    Fds all;
    FdsByFile by_file, lockers;
  };

  std::vector<RemoteFdPtr> listed(const Fds& fds) const;
  std::vector<RemoteFdPtr> listed(const FdsByFile& table, const Gfid& file) const;

  /// An fd removes its entries when it ends, which can be after this object has ended.
  const std::shared_ptr<Tables> tables_ = std::make_shared<Tables>();
  std::uint64_t last_serial_ = 0;
  mutable std::uint64_t visits_ = 0;
};

}  // namespace ashlar::client
