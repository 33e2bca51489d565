#pragma once

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Lists open directories: each from one child from the first entry to the last, as positions differ
/// between children. When that child is lost, another one goes on, without what was told already.
class DirectoryReader {
 public:
  explicit DirectoryReader(ChildGroup& group) : group_(group) {}

  /// cost  1 round trip; after a loss 1 for each part that holds nothing new, and 1. Suspends.
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);

 protected:
  ~DirectoryReader() = default;

  /// Enough children are up to tell anything.
  virtual bool may_list() const = 0;
  /// Children that have all names; never empty. May suspend. errors  notconn, io
  virtual Result<ChildSet> good_listings(const Call& call, const InodePtr& directory) = 0;
  /// One of them.
  virtual std::size_t choose_listing(ChildSet good, const Inode& directory) const = 0;
  /// A child failed: what good_listings() knows may be old.
  virtual void invalidate_listings(Inode& directory) = 0;
  /// Takes away what is not to be seen, and attributes that may be wrong on this child.
  virtual void check_listing(const Inode& directory, const Call& call, std::size_t child,
                             std::vector<DirEntry>& entries) = 0;

 private:
  template <class F>
  Result<Readdir::Reply> restart_listing(Call& call, const F& op, ChildSet tried);
  void drop_listed(Fd& fd, std::vector<DirEntry>& entries) const;
  void record_entries(Fd& fd, const Call& call, std::size_t child, std::vector<DirEntry>& entries);

  ChildGroup& group_;
};

}  // namespace ashlar::cluster
