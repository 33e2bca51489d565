// features/worm: write once, read many.
//
// Place     brick graph, in the place of read-only. One child.
// Promise   with option worm on, a user can write a file only through the descriptor that created
//           it. Removing, renaming and linking files fail with rofs. The pool's heal and
//           rebalance pass. With option worm-file-level on, the rules of retention.h apply.
#include <fcntl.h>
#include <unistd.h>

#include <utility>

#include "core/xlator.h"
#include "protocol/brick/protections.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/clones.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/fops/effects.h"
#include "protocol/recycle.h"
#include "xlators/features/worm/retention.h"

namespace ashlar {
namespace {

bool opens_for_writing(std::int32_t flags) {
  return (flags & O_ACCMODE) != O_RDONLY || (flags & (O_TRUNC | O_APPEND)) != 0;
}

template <class F>
bool is_refused(const Call& call, const F& op) {
  // A client reopens the creator's descriptor, and writes that file's shards, as housekeeping.
  const bool is_housekeeping = caller_flags::has(call, caller_flags::housekeeping);
  if (is_housekeeping && op.xdata.contains(worm_keys::is_opened)) return false;
  if constexpr (AnyOf<F, Open>)
    return is_housekeeping ? (op.flags & O_TRUNC) != 0 : opens_for_writing(op.flags);
  // Distribute must be able to undo the first step of a rename that is refused.
  if constexpr (AnyOf<F, Unlink>)
    return op.xdata.get_int(unlink_keys::only_linkto).value_or(0) == 0;
  const Effects effects = effects_of(op);
  // Only create gives descriptors for writing.
  if (effects.data) return !effects.fd || effects.fd->is_anonymous();
  return AnyOf<F, Rename, Link>;
}

}  // namespace

class Worm final : public EveryFopXlator<Worm> {
 public:
  struct Options {
    bool worm = false;
    bool file_level = false;
    bool files_deletable = true;
    Seconds retention{120}, auto_commit{180};
    std::string mode = "relax";
    static constexpr auto keys = std::tuple{
        key("worm", &Options::worm, "Files are written once, and not removed"),
        key("worm-file-level", &Options::file_level, "Commit and retain each new file"),
        key("worm-files-deletable", &Options::files_deletable,
            "Committed files may be removed after their retention"),
        key("default-retention-period", &Options::retention, "How long a file is retained")
            .range(0, 1e12),
        key("auto-commit-period", &Options::auto_commit,
            "Idle time after which a file is committed")
            .range(0, 1e12),
        key("retention-mode", &Options::mode, "With enterprise, a retention cannot be shortened")
            .one_of("relax|enterprise")};
  };
  Worm(Setup setup, Options options)
      : EveryFopXlator<Worm>(std::move(setup)), options_(std::move(options)) {}

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (is_exempt_from_protections<F>(call)) return next(call, op);
    // The rules for a new file and for a change of its attributes apply to the separate steps.
    if constexpr (AnyOf<F, Put>)
      if ((options_.worm || options_.file_level) && atomic_put::is_requested(op))
        return raise(Errno::opnotsupp, "with WORM, a file is created before it is written");
    if (options_.worm) {
      // A clone would migrate to its source, where its creator could not open it for writing.
      if constexpr (AnyOf<F, Ipc>)
        if (clones::is_query(op))
          return clones::answer(
              std::min(clones::support_in(next(call, op)), clones::Support::copies));
      if (is_refused(call, op)) return raise(Errno::rofs);
      // Disperse checks a write-only open in this way, and then opens the file as housekeeping.
      if constexpr (AnyOf<F, Access>)
        if ((op.mask & W_OK) != 0) {
          Stat ask{.loc = op.loc};
          TRY(const Stat::Reply object, next(call, ask));
          if (object.stat.is_regular()) return raise(Errno::rofs);
        }
      if constexpr (AnyOf<F, Create>) {
        if (opens_for_writing(op.flags)) return create_new(call, op, op.flags);
      } else if constexpr (AnyOf<F, Put>) {
        return create_new(call, op, op.flag);
      }
    }
    if constexpr (InodeWrite<F> || EntryWrite<F> || AnyOf<F, Open, Put, Access>)
      if (options_.file_level) return under_retention(call, op);
    return next(call, op);
  }

 private:
  template <class F>
  Result<typename F::Reply> under_retention(Call& call, F& op) {
    worm::Retention retention(
        *this,
        {.auto_commit_s = options_.auto_commit.count,
         .period_s = options_.retention.count,
         .is_enterprise = options_.mode == "enterprise",
         .allows_removal = options_.files_deletable},
        [this](const Gfid& gfid) { notify_parents(CacheInvalidation{.gfid = gfid}); });
    const Loc target = Loc::of(InodePtr(target_inode(op)));
    if (!target.inode) return next(call, op);  // malformed; the brick rejects it
    // The kernel's NFS server creates files with mknod. So does distribute, for linkto files.
    if constexpr (AnyOf<F, Mknod>)
      if (S_ISREG(op.mode) && op.mode != (S_IFREG | S_ISVTX) &&
          !op.xdata.contains(keys::internal_fop))
        retention.mark_new(call, op.xdata);
    if constexpr (AnyOf<F, Create>) {
      return create_retained(retention, call, op);
    } else if constexpr (AnyOf<F, Setattr, Fsetattr>) {
      return retention.set_attributes(call, op);
    } else {
      if (const Effects effects = effects_of(op); effects.data && effects.object && !AnyOf<F, Open>)
        TRY_VOID(retention.check_write(call, Loc::of(InodePtr(effects.object))));
      // After a reconnect a client reopens its files, and may go on reading them.
      if constexpr (AnyOf<F, Open>)
        if ((op.flags & O_TRUNC) != 0 ||
            (opens_for_writing(op.flags) && !caller_flags::has(call, caller_flags::housekeeping)))
          TRY_VOID(retention.check_change(call, target));
      // Disperse checks a write-only open in this way, and then opens the file as housekeeping.
      if constexpr (AnyOf<F, Access>)
        if ((op.mask & W_OK) != 0) TRY_VOID(retention.check_access(call, target));
      if constexpr (AnyOf<F, Put>) TRY_VOID(retention.check_change(call, op.loc));
      if constexpr (AnyOf<F, Rename, Link>) TRY_VOID(check_new_name(retention, call, op));
      if constexpr (AnyOf<F, Rename>) TRY_VOID(retention.check_removal(call, op.to));
      if constexpr (AnyOf<F, Unlink>)
        if (!recycle::is_bin(op.loc.pargfid())) TRY_VOID(retention.check_removal(call, op.loc));
      if constexpr (AnyOf<F, Removexattr, Fremovexattr>)
        if (worm::Retention::is_own_xattr(op.name_)) return raise(Errno::perm);
      if constexpr (AnyOf<F, Setxattr, Fsetxattr>) {
        for (const auto& [key, value] : op.dict)
          if (worm::Retention::is_own_xattr(key.text())) return raise(Errno::perm);
        // Distribute sets these first if a rename on another subvolume is to replace the file.
        if (op.dict.contains(keys::dht_linkto) || op.dict.contains("trusted.glusterfs.dht.rename"))
          TRY_VOID(retention.check_removal(call, target));
      }
      return next(call, op);
    }
  }

  /// A move into the recycle bin is a removal. A file in the bin has passed that check, so it may
  /// be restored or purged whatever its state has become since.
  template <class F>
  static Result<Void> check_new_name(worm::Retention& retention, const Call& call, const F& op) {
    if (effects_of(op).is_deletion) return retention.check_removal(call, op.from);
    if (recycle::is_bin(op.xdata.get_gfid(rename_keys::old_parent).value_or(op.from.pargfid())))
      return Void{};
    return retention.check_change(call, op.from);
  }

  /// Only a new file gets the xattrs. An existing one is checked as for an open.
  Result<Create::Reply> create_retained(worm::Retention& retention, Call& call, Create& op) {
    Create exclusive = op;
    exclusive.flags |= O_EXCL;
    retention.mark_new(call, exclusive.xdata);
    Result<Create::Reply> reply = next(call, exclusive);
    if (reply || reply.error() != Errno::exist || (op.flags & O_EXCL) != 0) return reply;
    if (opens_for_writing(op.flags)) TRY_VOID(retention.check_change(call, op.loc));
    return next(call, op);
  }

  /// Without O_EXCL the brick would open an existing file for writing. `flags` is part of `op`.
  template <class F, class Flags>
  Result<typename F::Reply> create_new(Call& call, F& op, Flags& flags) {
    if ((flags & O_EXCL) != 0) return next(call, op);
    const Flags asked = std::exchange(flags, flags | O_EXCL);
    Result<typename F::Reply> reply = next(call, op);
    flags = asked;
    if (!reply && reply.error() == Errno::exist) return raise(Errno::rofs);
    return reply;
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Worm, "features/worm")
