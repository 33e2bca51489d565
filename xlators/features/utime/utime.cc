// features/utime: stamps each operation with the client's clock, so that all replicas of an object
// get the same times.
//
// Place     client graph, above the cluster xlators; one child.
// Promise   each fop leaves with Call::time set to now, and Call::time_flags to the times of the
//           object and its parent that the fop changes. Objects without stored times (made before
//           the feature) get them after a lookup; when that fails the lookup succeeds all the same.
// source    docs/internals/brick-xattrs.md
#include "core/xlator.h"
#include "protocol/caller_flags.h"
#include "protocol/compound_steps.h"

namespace ashlar {
namespace {

using namespace time_flags;  // NOLINT(google-build-using-namespace): constants of core/call.h

/// Returns the times that a fop changes, whatever its arguments, as on a local file system.
/// GlusterFS's client omits some of them. With `noatime`, reading changes none.
template <class F>
constexpr std::uint32_t times_changed(bool noatime) {
  if constexpr (NewEntry<F>)
    return atime | ctime | mtime | parent_ctime | parent_mtime;
  else if constexpr (AnyOf<F, Unlink, Rmdir, Link, Rename>)
    return ctime | parent_ctime | parent_mtime;
  else if constexpr (AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Zerofill, Discard>)
    return mtime | ctime;
  else if constexpr (AnyOf<F, CopyFileRange>)  // atime of the source, the rest of the target
    return noatime ? mtime | ctime : mtime | ctime | atime;
  else if constexpr (AnyOf<F, Setxattr, Fsetxattr, Removexattr, Fremovexattr>)
    return ctime;
  else if constexpr (AnyOf<F, Open, Opendir, Read>)
    return noatime ? 0 : atime;
  else
    return 0;
}

template <class F>
concept SetsAttributes = AnyOf<F, Setattr, Fsetattr>;

std::uint32_t times_changed_by_setattr(std::uint32_t valid) {
  constexpr std::uint32_t owner = setattr_valid::mode | setattr_valid::uid | setattr_valid::gid;
  return valid == 0 || (valid & owner) != 0 ? ctime : 0;
}

}  // namespace

class Utime final : public EveryFopXlator<Utime> {
 public:
  struct Options {
    bool noatime = true;
    static constexpr auto keys =
        std::tuple{key("noatime", &Options::noatime, "Reading does not change the access time")};
  };
  Utime(Setup setup, Options options)
      : EveryFopXlator<Utime>(std::move(setup)), options_(options) {}

  using EveryFopXlator<Utime>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override {
    op.xdata.set_int(keys::mdata, 1);
    TRY(Lookup::Reply reply, every(call, op));
    if (!reply.xdata.contains(keys::mdata)) store_times(call, op.loc, reply.stat);
    return reply;
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    call.time = lane().wall_time();
    call.time_flags &= caller_flags::all;
    if constexpr (SetsAttributes<F>) {
      call.time_flags |= times_changed_by_setattr(op.valid);
      // The caller's "now" was read earlier than ours; both must be the same in the reply.
      if (op.valid & setattr_valid::mtime_now)
        call.time = op.stbuf.mtime;
      else if (op.valid & setattr_valid::atime_now)
        call.time = op.stbuf.atime;
    } else {
      call.time_flags |= times_changed<F>(options_.noatime);
    }
    if constexpr (AnyOf<F, Write, Fsetattr>)
      if (const Iatt* reported = op.xdata.get_iatt(compound_keys::acknowledged_at)) {
        call.time = reported->ctime;
        op.xdata.erase(compound_keys::acknowledged_at);
      }
    return next(call, op);
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

 private:
  /// Makes the bricks store the times that they report now. Suspends.
  /// cost  1 round trip, once for each object
  void store_times(const Call& call, const Loc& loc, const Iatt& stat) {
    if (!stat.is_valid()) return;
    Call own = call;
    own.uid = own.gid = 0;
    own.groups.clear();
    own.pid = pids::set_utime;
    own.time_flags = 0;
    Setxattr set{.loc = loc};
    set.loc.inode = inodes().intern(stat);
    set.dict.set(keys::set_ctime_mdata,
                 MdataIatt{.atime = stat.atime, .mtime = stat.mtime, .ctime = stat.ctime});
    // The lookup has its answer without it, and the next lookup tries again.
    if (Result<Setxattr::Reply> done = next(own, set); !done)
      log_.debug("cannot store the times of <gfid:{}>: {}", stat.gfid.text(),
                 describe(done.error()));
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Utime, "features/utime")
