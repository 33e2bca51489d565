// Makes changes in the cache alone, and logs them, under write delegations.
#pragma once

#include <optional>

#include "answers.h"
#include "cache.h"
#include "change_log.h"
#include "deferred_opens.h"
#include "directories.h"
#include "fetcher.h"

namespace ashlar::delegation {

/// A change is logged only if the cache proves that the bricks will accept it, and can predict its
/// result. Otherwise each function returns nothing, and the change goes to the bricks. All may
/// suspend, to acquire a write delegation or while the log is full.
class LocalChanges {
 public:
  template <class F>
  using Answer = Answers::Answer<F>;

  LocalChanges(Xlator& self, Cache& cache, Directories& directories, Fetcher& fetcher,
               DeferredOpens& opens, ChangeLog& log)
      : self_(self),
        cache_(cache),
        directories_(directories),
        fetcher_(fetcher),
        opens_(opens),
        log_(log) {}

  Answer<Create> apply(const Call& call, const Create& op);
  Answer<Mkdir> apply(const Call& call, const Mkdir& op);
  Answer<Symlink> apply(const Call& call, const Symlink& op);
  Answer<Unlink> apply(const Call& call, const Unlink& op);
  Answer<Rmdir> apply(const Call& call, const Rmdir& op);
  /// Only of a file, and within one directory.
  Answer<Rename> apply(const Call& call, const Rename& op);
  Answer<Setattr> apply(const Call& call, const Setattr& op);
  Answer<Fsetattr> apply(const Call& call, const Fsetattr& op) {
    return apply(call, Setattr{.loc = Loc::of(op.fd->inode()),
                               .stbuf = op.stbuf,
                               .valid = op.valid,
                               .xdata = op.xdata});
  }
  Answer<Write> apply(const Call& call, const Write& op);

 private:
  /// Does everything that suspends, so that the checks and the change that follow are atomic.
  bool prepare(const Gfid& directory, const Gfid& object);
  bool is_writable(const Gfid& directory);
  /// The directory in which the caller may add or remove this name, or null.
  Directory* parent_for(const Call& call, const Loc& loc);
  /// The object that has the name, if the caller may take the name from it; otherwise null. The
  /// caller has checked parent_for().
  Object* removable_entry(const Call& call, const Loc& loc);
  template <class F>
  std::optional<EntryReply> add_entry(const Call& call, const F& op, Iatt stat);
  template <class F>
  Answer<F> remove_entry(const Call& call, F op);
  ParentReply change_parent(const Call& call, const Loc& loc, int subdirectories);

  Xlator& self_;
  Cache& cache_;
  Directories& directories_;
  Fetcher& fetcher_;
  DeferredOpens& opens_;
  ChangeLog& log_;
};

}  // namespace ashlar::delegation
