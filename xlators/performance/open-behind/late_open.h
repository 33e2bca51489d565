// The state of the opens that performance/open-behind has deferred.
#pragma once

#include <list>
#include <vector>

#include "core/fops.h"
#include "core/sync.h"

namespace ashlar {

class LateOpen;

/// The fds whose open is deferred, and the inodes for which deferral is currently banned.
class Unopened {
 public:
  /// `inode_slot` is the index of the slot that holds an inode's counts.
  explicit Unopened(std::size_t inode_slot) : inode_slot_(inode_slot) {}

  bool empty() const { return fds_.empty(); }
  std::size_t size() const { return fds_.size(); }
  std::uint32_t count(const InodePtr& inode) const {
    const auto* counts = inode->slots().get<Counts>(inode_slot_);
    return counts ? counts->fds : 0;
  }
  /// False while a Ban covers the inode.
  bool may_add(const InodePtr& inode) const {
    const auto* counts = inode->slots().get<Counts>(inode_slot_);
    return bans_ == 0 && !(counts && counts->bans > 0);
  }
  /// Returns the deferred fds of one inode, or of all inodes if it is null.
  std::vector<FdPtr> of(const InodePtr& inode) const;

  /// Prevents deferred opens of this inode, or of all inodes if it is null, while it exists.
  class Ban {
   public:
    Ban(Unopened& unopened, InodePtr inode);
    ~Ban();
    Ban(const Ban&) = delete;
    Ban& operator=(const Ban&) = delete;

   private:
    Unopened& unopened_;
    const InodePtr inode_;
  };

 private:
  friend class LateOpen;
  struct Counts final : Slot {
    std::uint32_t fds = 0;
    std::uint32_t bans = 0;
  };
  using Place = std::list<Fd*>::iterator;

  Place add(Fd& fd);
  void remove(Place place);

  const std::size_t inode_slot_;
  std::list<Fd*> fds_;
  std::uint32_t bans_ = 0;  ///< Bans that cover all inodes.
};

/// The slot of an fd that was returned to the caller before the child has opened the file.
class LateOpen final : public Slot {
 public:
  LateOpen(Unopened& unopened, Fd& fd, const Call& caller, const Open& op)
      : caller_(caller), op_(op), unopened_(unopened), place_(unopened.add(fd)) {
    caller_.deadline = never;
  }
  ~LateOpen() override {
    if (!real_) unopened_.remove(place_);
  }

  /// The child's fd; null until the file is open.
  const FdPtr& real() const { return real_; }
  bool is_opening() const { return is_opening_; }
  /// Begins the real open, which sends op() with the credentials of the original caller().
  void begin() { is_opening_ = true; }
  const Call& caller() const { return caller_; }
  const Open& op() const { return op_; }
  void end(Result<Open::Reply> outcome);
  /// Waits for an open that has begun. Suspends.
  /// errors  canceled · those of the open
  Result<FdPtr> wait();

 private:
  Call caller_;
  Open op_;
  Unopened& unopened_;
  Unopened::Place place_;
  FdPtr real_;
  bool is_opening_ = false;
  Error failure_;
  Condition ended_;
};

}  // namespace ashlar
