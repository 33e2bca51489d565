// Answers fops that only look from the cache.
#pragma once

#include <cstdint>
#include <optional>

#include "cache.h"
#include "core/xlator.h"
#include "deferred_opens.h"
#include "directories.h"
#include "fetcher.h"
#include "prefetcher.h"

namespace ashlar::delegation {

/// Whether the bricks would grant the caller these rights (acl::read and so on). False if the cache
/// does not know.
bool permits(const Call& call, const Object& object, std::uint32_t rights);
/// Whether the bricks treat the name like any other, so that its absence means ENOENT.
bool is_ordinary_name(const Loc& loc);

/// Each function returns nothing if the fop has to go to the bricks. That includes every denial of
/// permission, so that the bricks choose the error. All may suspend, to renew the leases or to
/// fetch what is missing.
class Answers {
 public:
  template <class F>
  using Answer = std::optional<Result<typename F::Reply>>;

  Answers(Xlator& self, Cache& cache, Directories& directories, Fetcher& fetcher,
          DeferredOpens& opens, Prefetcher& prefetcher)
      : self_(self),
        cache_(cache),
        directories_(directories),
        fetcher_(fetcher),
        opens_(opens),
        prefetcher_(prefetcher) {}

  Answer<Lookup> answer(const Call& call, const Lookup& op);
  Answer<Stat> answer(const Call&, const Stat& op) { return stat(op.loc.gfid()); }
  Answer<Fstat> answer(const Call&, const Fstat& op) { return stat(op.fd->gfid()); }
  Answer<Access> answer(const Call& call, const Access& op);
  Answer<Readlink> answer(const Call& call, const Readlink& op);
  Answer<Getxattr> answer(const Call& call, const Getxattr& op) {
    return xattr(call, op.loc.gfid(), op.name_);
  }
  Answer<Fgetxattr> answer(const Call& call, const Fgetxattr& op) {
    return xattr(call, op.fd->gfid(), op.name_);
  }
  Answer<Open> answer(const Call& call, const Open& op);
  Answer<Opendir> answer(const Call& call, const Opendir& op);
  Answer<Read> answer(const Call& call, const Read& op);
  Answer<Readdirp> answer(const Call& call, const Readdirp& op);

 private:
  /// The object with valid attributes, if the leases run.
  Object* current(const Gfid& gfid);
  /// The same, after fetching the attributes and xattrs if necessary, if the caller has the rights.
  Object* permitted(const Call& call, const Gfid& gfid, std::uint32_t rights);
  Answer<Stat> stat(const Gfid& gfid);
  Answer<Getxattr> xattr(const Call& call, const Gfid& gfid, const std::string& name);
  Answer<Getxattr> all_xattrs(const Call& call, const Gfid& gfid);
  Answer<Getxattr> real_filename(const Call& call, const Gfid& gfid, const std::string& name);
  std::shared_ptr<const Listing> begin_listing(const Gfid& gfid, const Dict& request);

  Xlator& self_;
  Cache& cache_;
  Directories& directories_;
  Fetcher& fetcher_;
  DeferredOpens& opens_;
  Prefetcher& prefetcher_;
};

}  // namespace ashlar::delegation
