// Files and directories that were opened from the cache, and are not yet open on the bricks.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "cache.h"
#include "change_log.h"
#include "core/xlator.h"

namespace ashlar::delegation {

class DeferredOpens;

/// The slot of an fd that this translator has made.
struct DeferredFd final : Slot {
  DeferredFd(DeferredOpens& owner_, Fd& fd_) : owner(owner_), fd(fd_) {}
  ~DeferredFd() override;

  DeferredOpens& owner;
  Fd& fd;
  FdPtr real;  ///< The child's fd; null until it is needed.
  Mutex opening;
  /// Of a directory: the listing that this fd is reading, if it began in the cache.
  std::shared_ptr<const Listing> listing;
  std::size_t next_entry = 0;
  /// Of a file: the directory whose delegation keeps other clients from removing it.
  Gfid parent;
  bool is_creator = false;    ///< Of a logged file, whose record waits for the end of this fd.
  Errno failure = Errno::ok;  ///< Of the last attempt to open it, which is repeated each second.
  Nanos opened_at{0};
  std::optional<std::list<DeferredFd*>::iterator> place;
};

/// An open file must outlive its name. So a file is opened on the bricks before its delegation is
/// returned, before this client removes a name in its directory, and after a second at the latest,
/// while the lease still runs. A directory is opened only when a fop needs it.
class DeferredOpens {
 public:
  DeferredOpens(Xlator& self, Nursery& nursery, ChangeLog& log)
      : self_(self), nursery_(nursery), log_(log) {}

  FdPtr open_file(const InodePtr& inode, std::int32_t flags, std::int32_t pid, const Gfid& parent);
  /// real  the child's fd, if there is one already
  FdPtr open_directory(const InodePtr& inode, std::int32_t pid, FdPtr real);
  /// Null for an fd of the child.
  DeferredFd* find(const FdPtr& fd) const;
  bool is_unopened(const FdPtr& fd) const;
  /// Returns the fd to pass to the child. Suspends for 1 round trip if it has to be opened.
  Result<FdPtr> real(const FdPtr& fd);

  /// Syncs a directory that is_unopened(). Suspends for 1 round trip.
  Result<Fsyncdir::Reply> sync_directory(Call& call, Fsyncdir op);

  bool has_file(const Gfid& file) const;
  bool has_files_in(const Gfid& directory) const;
  /// Opens all deferred files of the directory. Suspends.
  void open_files_in(const Gfid& directory);
  /// The same for the directory of `name`. Fails if the file of that name may not be open.
  Result<Void> prepare_removal(const Loc& name);

 private:
  friend struct DeferredFd;

  void enlist(DeferredFd& deferred);
  void unlist(DeferredFd& deferred);
  void open_all(const std::vector<FdPtr>& fds);
  void open_in_time();

  Xlator& self_;
  Nursery& nursery_;
  ChangeLog& log_;
  std::list<DeferredFd*> files_;  ///< Oldest first.
  bool has_timer_ = false;
};

}  // namespace ashlar::delegation
