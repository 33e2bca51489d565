// Fops on attributes: stat, setattr, access, readlink and statfs.
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmath>
#include <mutex>

#include "protocol/caller_flags.h"
#include "protocol/inode_keys.h"
#include "protocol/recycle.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/backend/user_form.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {
namespace {

timespec to_timespec(const FileTime& time) {
  return {.tv_sec = time.sec, .tv_nsec = static_cast<long>(time.nsec)};
}

/// chown, chmod, utimes on the backend, in this order. cost  1 syscall for each kind
Errno change(const Node& node, const struct stat& before, const Iatt& wanted, std::uint32_t valid,
             std::uint32_t mode) {
  namespace what = setattr_valid;
  const bool has_owner = (valid & (what::uid | what::gid)) != 0;
  if (has_owner) {
    const Errno owned =
        node.chown(valid & what::uid ? wanted.uid : ~0u, valid & what::gid ? wanted.gid : ~0u);
    if (owned != Errno::ok) return owned;
  }
  if ((valid & what::mode) && !S_ISLNK(before.st_mode))
    if (const Errno moded = node.chmod(mode); moded != Errno::ok) return moded;
  if (valid & (what::atime | what::mtime)) {
    const timespec omitted{.tv_sec = 0, .tv_nsec = UTIME_OMIT};
    const timespec times[2] = {valid & what::atime ? to_timespec(wanted.atime) : omitted,
                               valid & what::mtime ? to_timespec(wanted.mtime) : omitted};
    if (const Errno timed = node.set_times(times); timed != Errno::ok) return timed;
  }
  return valid == 0 ? node.chown(~0u, ~0u) : Errno::ok;
}

/// Applies the same change to the times in the mdata xattr.
Errno change_mdata(const Call& call, const Node& node, MdataCache& times, const Iatt& wanted,
                   std::uint32_t valid) {
  namespace what = setattr_valid;
  std::uint32_t flags = call.time_flags & time_flags::ctime;
  if (valid & (what::atime | what::mtime)) {
    const Errno set =
        times.set_exactly(node, valid & what::atime ? std::optional(wanted.atime) : std::nullopt,
                          valid & what::mtime ? std::optional(wanted.mtime) : std::nullopt,
                          valid & what::ctime ? wanted.ctime : call.time);
    if (set != Errno::ok) return set;
    flags &= valid & (what::mode | what::uid | what::gid) ? ~0u : 0u;
  }
  if (valid & what::ctime)
    if (const Errno set = times.advance_and_flush(node, time_flags::ctime, wanted.ctime);
        set != Errno::ok)
      return set;
  return flags ? times.advance_and_flush(node, flags, call.time) : Errno::ok;
}

/// Returns the attributes to set. Shard reports the time of a write to another block with a delay.
/// Like the time of any write, it must not replace that of a later one.
template <class F>
Iatt wanted_attributes(const Call& call, const F& op, const Iatt& before) {
  Iatt wanted = op.stbuf;
  if (op.valid != setattr_valid::mtime || !(call.time_flags & time_flags::mtime) ||
      !caller_flags::has(call, caller_flags::housekeeping))
    return wanted;
  // An mtime after the ctime is a future date that a program has set.
  if (before.mtime <= before.ctime) wanted.mtime = std::max(wanted.mtime, before.mtime);
  return wanted;
}

/// Whether the request is an application's change of mode that has reached a linkto file. It was
/// meant for a file that has migrated, and would turn the linkto file into an empty file that hides
/// it. The unchanged mode in the reply makes the client repeat the request at the new location.
/// cost  0, or 1 syscall for a file with the mode of a linkto file
template <class F>
Result<bool> would_alter_linkto(const Call& call, const F& op, const Target& target) {
  if (!(op.valid & setattr_valid::mode) || !is_linkto(target.before())) return false;
  if (call.is_internal() || caller_flags::has(call, caller_flags::housekeeping) ||
      op.xdata.contains(keys::internal_fop) || op.xdata.contains(setattr_keys::only_from_mode))
    return false;
  return target.node().has_xattr(names::linkto);
}

}  // namespace

template <class F>
Result<StatReply> Posix::stat_target(Call&, F& op, Target& target) {
  const Settings& settings = *settings_;
  return offload_brief([&]() -> Result<StatReply> {
    TRY_VOID(target.resolve());
    StatReply reply{.stat = target.iatt()};
    if (has_request_keys(op.xdata) || op.xdata.contains(keys::mdata)) {
      Node node = target.node().borrow();
      TRY(reply.xdata, answer({*brick_, settings, op.xdata}, node, target.before(), target.gfid(),
                              target.object().times.value()));
    }
    return reply;
  });
}

/// cost  1 syscall; the first time 1 more for mdata
Result<Stat::Reply> Posix::serve(Call& call, Stat& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return stat_target(call, op, target);
}

/// cost  as stat
Result<Fstat::Reply> Posix::serve(Call& call, Fstat& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return stat_target(call, op, target);
}

template <class F>
Result<PrePostReply> Posix::set_attributes(Call& call, F& op, Target& target) {
  const Settings& settings = *settings_;
  std::vector<EntryLocation> retired;
  Result<PrePostReply> outcome = offload_brief([&]() -> Result<PrePostReply> {
    std::lock_guard lock(target.object().update);
    TRY_VOID(target.resolve());
    PrePostReply reply{.prestat = target.iatt()};
    TRY(const bool is_misdirected, would_alter_linkto(call, op, target));
    if (is_misdirected || !setattr_keys::applies_to(op.xdata, reply.prestat.mode)) {
      reply.poststat = reply.prestat;
      return reply;
    }
    std::uint32_t mode = op.stbuf.mode & 07777;
    // A forced mode must not open the recycle bin or its records to other users.
    if (!recycle::is_bin(target.gfid()) && call.pid != pids::trash)
      mode = target.is_dir() ? settings.directory_mode(mode) : settings.file_mode(mode);
    if (op.valid & setattr_valid::mode)
      TRY_VOID(check_mode_is_storable(*brick_, log_, (reply.prestat.mode & S_IFMT) | mode));
    if ((op.valid & setattr_valid::mode) && mode == S_ISVTX && reply.prestat.is_regular() &&
        !is_linkto(target.before())) {
      TRY(retired, recorded_names(target.node()));
    }
    const Iatt wanted = wanted_attributes(call, op, reply.prestat);
    const Errno changed = change(target.node(), target.before(), wanted, op.valid, mode);
    if (changed != Errno::ok) return fail(changed, name());
    if (settings.options.ctime) {
      const Errno timed =
          change_mdata(call, target.node(), target.object().times, wanted, op.valid);
      if (timed != Errno::ok) return fail(timed, name());
    }
    TRY(reply.poststat, target.iatt_now());
    if (has_request_keys(op.xdata)) {
      Node node = target.node().borrow();
      TRY(reply.xdata, answer({*brick_, settings, op.xdata}, node, target.before(), target.gfid(),
                              target.object().times.value()));
    }
    return reply;
  });
  // The source of a migration stays as a linkto file if its name hashes to this brick.
  for (const EntryLocation& entry : retired)
    removal_log_.add(entry.parent, entry.name, lane().now());
  return outcome;
}

/// cost  3 syscalls for one kind of attribute (stat, change, stat); times also the mdata xattr
Result<Setattr::Reply> Posix::serve(Call& call, Setattr& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return set_attributes(call, op, target);
}

/// cost  as setattr
Result<Fsetattr::Reply> Posix::serve(Call& call, Fsetattr& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return set_attributes(call, op, target);
}

/// Checks the access of the brick process only; features/access-control checks that of users.
/// cost  2 syscalls
Result<Access::Reply> Posix::serve(Call& call, Access& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return offload_brief([&]() -> Result<Access::Reply> {
    TRY_VOID(target.resolve());
    const int mask = static_cast<int>(op.mask & 7u);
    const Node& node = target.node();
    const int outcome = node.is_open()
                            ? ::faccessat(node.fd(), "", mask, AT_EMPTY_PATH)
                            : ::faccessat(node.dirfd(), node.name(), mask, AT_SYMLINK_NOFOLLOW);
    if (outcome != 0) return fail(last_errno(), name());
    return Access::Reply{};
  });
}

/// cost  2 syscalls
Result<Readlink::Reply> Posix::serve(Call& call, Readlink& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return offload_brief([&]() -> Result<Readlink::Reply> {
    TRY_VOID(target.resolve());
    if (!S_ISLNK(target.before().st_mode)) return fail(Errno::inval, name());
    const auto wanted = std::min<std::size_t>(op.size ? op.size : PATH_MAX, PATH_MAX);
    Readlink::Reply reply{.path = std::string(wanted, '\0')};
    const ssize_t got =
        ::readlinkat(target.node().dirfd(), target.node().name(), reply.path.data(), wanted);
    if (got < 0) return fail(last_errno(), name());
    reply.path.resize(static_cast<std::size_t>(got));
    reply.stat = target.iatt();
    return reply;
  });
}

namespace {

/// Returns the size of storage.reserve in blocks.
std::uint64_t reserved_blocks(const struct statvfs& st, const Settings& settings) {
  if (settings.reserve_bytes > 0)
    return st.f_bsize ? (settings.reserve_bytes + st.f_bsize - 1) / st.f_bsize : 0;
  return static_cast<std::uint64_t>(
      std::llround(static_cast<double>(st.f_blocks) * settings.reserve_percent / 100));
}

}  // namespace

/// cost  1 syscall
Result<Statfs::Reply> Posix::serve(Call&, Statfs&) {
  const Settings& settings = *settings_;
  return offload_brief([&]() -> Result<Statfs::Reply> {
    struct statvfs st;
    if (::fstatvfs(brick_->root(), &st) != 0) return fail(last_errno(), name());
    // Salvage yields to every write, so its space counts as free.
    const std::uint64_t kept_blocks = std::min<std::uint64_t>(
        st.f_frsize ? brick_->salvage().bytes() / st.f_frsize : 0, st.f_blocks - st.f_bfree);
    const auto kept_files =
        std::min<std::uint64_t>(brick_->salvage().files(), st.f_files - st.f_ffree);
    st.f_bfree += kept_blocks;
    st.f_bavail += kept_blocks;
    st.f_ffree += kept_files;
    st.f_favail += kept_files;
    const std::uint64_t reserved = reserved_blocks(st, settings);
    Statfs::Reply reply;
    Statvfs& out = reply.statfs;
    out = {.bsize = st.f_bsize,
           .frsize = st.f_frsize,
           .blocks = st.f_blocks,
           .bfree = st.f_bfree > reserved ? st.f_bfree - reserved : 0,
           .bavail = st.f_bavail,
           .files = st.f_files,
           .ffree = st.f_ffree,
           .favail = st.f_favail,
           .fsid = st.f_fsid,
           .flag = st.f_flag,
           .namemax = st.f_namemax};
    out.bavail = std::min(out.bavail, out.bfree);
    const std::uint64_t brick_count = std::max(1u, settings.options.shared_brick_count);
    for (std::uint64_t* count :
         {&out.blocks, &out.bfree, &out.bavail, &out.files, &out.ffree, &out.favail})
      *count = settings.options.export_statfs_size ? *count / brick_count : 0;
    return reply;
  });
}

}  // namespace ashlar::posix
