// features/thin-arbiter: stores, for each replica set, which of its two bricks is stale.
//
// Place    the graph of a thin arbiter, right above storage/posix. One child.
// Promise  the id file of a set never names both bricks, and its creation or change is on disk
//          before the reply. Requests for anything but id files fail with inval.
#include <fcntl.h>

#include <cstddef>
#include <mutex>
#include <string>

#include "core/sync.h"
#include "core/xlator.h"
#include "protocol/encoding/zeros.h"

namespace ashlar {
namespace {

/// What clients send, and what the translators above need for their own state.
template <class F>
concept ThinArbiterFop = AnyOf<F, Lookup, Inodelk, Finodelk, Flush, Getxattr, Ipc, Statfs>;

}  // namespace

class ThinArbiterBrick final : public EveryFopXlator<ThinArbiterBrick> {
 public:
  using EveryFopXlator<ThinArbiterBrick>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
      return add(call, op);
    } else if constexpr (AnyOf<F, Create>) {
      TRY(Create::Reply created, next(call, op));
      TRY_VOID(sync_names(call));
      return created;
    } else {
      if (ThinArbiterFop<F> || !call.client) return next(call, op);
      return raise(Errno::inval, "a thin arbiter stores no files; mount the volume instead");
    }
  }

 private:
  /// errors  inval: the request would record both bricks as stale
  /// cost    1 read of the counters; for a change also 1 write and 2 syncs
  template <class F>
  Result<DictReply> add(Call& call, F& op) {
    const std::lock_guard one_at_a_time(adding_);
    F read = op;
    for (const auto& [key, value] : op.dict)
      read.dict.set_bytes(key,
                          std::string(op.dict.get_bytes(key.text()).value_or("").size(), '\0'));
    TRY(DictReply stored, next(call, read));
    std::size_t stale = 0;
    bool is_change = false, adds_brick = false;
    for (const auto& [key, value] : op.dict) {
      const bool is_added = !has_only_zeros(op.dict.get_bytes(key.text()).value_or(""));
      const bool is_stored = !has_only_zeros(stored.dict.get_bytes(key.text()).value_or(""));
      stale += is_added || is_stored ? 1 : 0;
      is_change = is_change || is_added;
      adds_brick = adds_brick || (is_added && !is_stored);
    }
    if (adds_brick && stale > 1)
      return raise(Errno::inval, "the other brick of this replica set is recorded as stale");
    if (!is_change) return stored;
    TRY(DictReply changed, next(call, op));
    Fsync sync_file{.fd = Fd::anonymous(InodePtr(target_inode(op)), O_RDWR)};
    TRY_VOID(next(call, sync_file));
    TRY_VOID(sync_names(call));
    return changed;
  }

  Result<Fsyncdir::Reply> sync_names(Call& call) {
    Fsyncdir sync{.fd = Fd::anonymous(inodes().root(), O_DIRECTORY)};
    return next(call, sync);
  }

  Mutex adding_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::ThinArbiterBrick, "features/thin-arbiter")
