// features/utime: stamps each operation with the time by the bricks' clocks, so that all replicas
// of an object get the same times.
//
// Place     client graph, above the cluster xlators; one child.
// Promise   each fop leaves with Call::time set to now, and Call::time_flags to the times of the
//           object and its parent that the fop changes. A change of data is stamped later than the
//           file's last known ctime. Objects without stored times (made before the feature) get
//           them after a lookup; when that fails the lookup succeeds all the same.
// source    docs/internals/brick-xattrs.md
#include "core/xlator.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/server_clock.h"
#include "protocol/fops/slow_clock.h"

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

/// The latest ctime that this client has seen of a file, if that was ahead of its clock.
struct LaterCtime final : Slot {
  FileTime time;
};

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
    call.time = server_time(inodes(), lane());
    call.time_flags &= caller_flags::all;
    if constexpr (SetsAttributes<F>) {
      call.time_flags |= times_changed_by_setattr(op.valid);
      correct_present(op, call.time);
      // The caller's "now" was read earlier than ours; both must be the same in the reply.
      if (op.valid & setattr_valid::mtime_now)
        call.time = op.stbuf.mtime;
      else if (op.valid & setattr_valid::atime_now)
        call.time = op.stbuf.atime;
    } else {
      call.time_flags |= times_changed<F>(options_.noatime);
    }
    if constexpr (times_changed<F>(true) == (mtime | ctime) && !std::same_as<F, CopyFileRange>)
      if (Inode* file = target_inode(op)) follow_later_ctime(*file, call.time);
    if constexpr (std::same_as<F, CopyFileRange>)
      if (op.to) follow_later_ctime(*op.to->inode(), call.time);
    if constexpr (AnyOf<F, Write, Fsetattr>)
      if (const Iatt* reported = op.xdata.get_iatt(compound_keys::acknowledged_at)) {
        call.time = reported->ctime;
        op.xdata.erase(compound_keys::acknowledged_at);
      }
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (requires { reply->stat; })
      if (reply) record_ctime(reply->stat, call.time);
    if constexpr (requires { reply->poststat; })
      if (reply) record_ctime(reply->poststat, call.time);
    return reply;
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

 private:
  /// The caller may have taken "now" from a clock of its own, which this one corrects.
  template <class F>
  void correct_present(F& op, const FileTime& now) const {
    const Nanos error =
        ServerClock::since_epoch(lane().wall_time()) - ServerClock::since_epoch(now);
    if (std::chrono::abs(error) < std::chrono::milliseconds(100)) return;
    if (op.valid & setattr_valid::mtime_now) op.stbuf.mtime = now;
    if (op.valid & setattr_valid::atime_now) op.stbuf.atime = now;
  }

  void record_ctime(const Iatt& stat, const FileTime& asked_at) {
    if (stat.ctime <= asked_at || !stat.is_regular() || stat.gfid.is_null()) return;
    if (stat.ctime <= server_time(inodes(), lane())) return;
    FileTime& known = inodes().intern(stat)->slots().get_or_make<LaterCtime>(index()).time;
    known = std::max(known, stat.ctime);
  }

  /// Caches recognize new content by its ctime. The bricks take a stamp that is a little too old
  /// for that of a request which another has overtaken, and would leave the ctime as it is.
  void follow_later_ctime(Inode& file, FileTime& stamp) {
    auto* known = file.slots().get<LaterCtime>(index());
    if (known == nullptr || stamp > known->time || is_from_slow_clock(stamp, known->time)) return;
    stamp = known->time = next_nanosecond(known->time);
  }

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
