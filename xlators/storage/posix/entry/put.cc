// PUT, which creates a file with its content.
//
// The atomic form completes the file before it links it, so no reader and no crash can leave a name
// that leads to a part of it. The handle follows the name, as for every new file: a lookup repairs
// a missing handle, whereas nothing would remove a handle without a name.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <optional>
#include <string>

#include "core/storage/file_read.h"
#include "protocol/compound/atomic_put.h"
#include "xlators/storage/posix/backend/user_form.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/entry/entry.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"
#include "xlators/storage/posix/fragments/tail_checksum.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

constexpr std::uint32_t put_time_flags = time_flags::ctime | time_flags::mtime | time_flags::atime;

Result<Void> outcome_of_step(const Creation& creation, Errno code) {
  if (code != Errno::ok) return creation.brick.fail(code);
  return Void{};
}

/// A new file without a name in the volume. It is an O_TMPFILE. If the file system has none or
/// links them slowly, it has a temporary name in .glusterfs/unlink, which each start empties.
class UnnamedFile {
 public:
  UnnamedFile(const Creation& creation, const Target& parent)
      : creation_(creation), parent_(parent) {}

  Result<Void> create(std::uint32_t mode) {
    if (!creation_.brick.file_system().commits_to_link_tmpfile) {
      file_ = Descriptor(::openat(parent_.fd(), ".", O_TMPFILE | O_RDWR | O_CLOEXEC, mode));
      if (file_) return Void{};
      if (errno != EOPNOTSUPP) return creation_.brick.fail(last_errno());
    }
    TRY(const bool inherits, parent_.node().has_xattr(names::acl_default));
    if (inherits && !creation_.xdata.contains(names::acl_access))
      return creation_.brick.fail(Errno::opnotsupp, "the file must inherit its directory's ACL");
    const int staging = creation_.brick.unlink_dir();
    temporary_ = creation_.gfid.text() + ".new";
    file_ = Descriptor(
        ::openat(staging, temporary_.c_str(), O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, mode));
    if (!file_) return creation_.brick.fail(last_errno());
    remove_temporary_.emplace(staging, temporary_, 0, creation_.log);
    // That directory may have passed on an ACL of its own.
    const Errno removed = node().remove_xattr(names::acl_access);
    const bool had_none = removed == Errno::nodata || removed == Errno::opnotsupp;
    return outcome_of_step(creation_, had_none ? Errno::ok : removed);
  }
  Node node() const { return Node::of_fd(file_.get()); }

  /// errors  exist · opnotsupp: the file cannot get a name, but one that is created in place can
  Result<Void> link(const std::string& name) {
    const auto link_from = [&](int dirfd, const std::string& path, int flags) {
      return ::linkat(dirfd, path.c_str(), parent_.fd(), name.c_str(), flags) == 0 ? Errno::ok
                                                                                   : last_errno();
    };
    Errno linked = remove_temporary_ ? link_from(creation_.brick.unlink_dir(), temporary_, 0)
                                     : link_from(file_.get(), "", AT_EMPTY_PATH);
    // AT_EMPTY_PATH needs CAP_DAC_READ_SEARCH, which a container may lack.
    if (linked == Errno::noent && !remove_temporary_)
      linked = link_from(AT_FDCWD, fmt::format("/proc/self/fd/{}", file_.get()), AT_SYMLINK_FOLLOW);
    remove_temporary_.reset();
    // A link cannot cross the border of a project quota.
    return outcome_of_step(creation_, linked == Errno::xdev ? Errno::opnotsupp : linked);
  }

 private:
  const Creation& creation_;
  const Target& parent_;
  Descriptor file_;
  std::string temporary_;
  std::optional<UndoName> remove_temporary_;
};

/// Checks this before anything is stored under the gfid, because a request that is sent again must
/// not disturb the checksums and times of the file that it has already created.
Result<Void> check_file_is_new(const Creation& creation, const Target& parent) {
  struct stat st{};
  const Errno found = Node::of_name(parent.fd(), creation.name).stat(st);
  if (found != Errno::noent) return creation.brick.fail(found == Errno::ok ? Errno::exist : found);
  if (creation.brick.checksums().epochs().is_enabled() &&
      creation.brick.handle(creation.gfid).stat(st) == Errno::ok && st.st_nlink > 1)
    return creation.brick.fail(Errno::exist, "a file with this gfid has another name");
  return Void{};
}

/// unsynced  is present for a fragment of a dispersed file
Result<Void> write_content(const Creation& creation, const Node& node, const Payload& data,
                           const std::optional<UnsyncedWrite>& unsynced) {
  const write_ranges::Range whole{.offset = 0, .size = data.size()};
  if (unsynced)
    TRY_VOID(prepare_unsynced_write(creation.brick, creation.gfid, node, *unsynced, {&whole, 1}));
  const DataFile file(creation.brick, creation.gfid, node);
  std::uint64_t offset = 0;
  for (const IoBuf& part : data.buffers()) {
    TRY_VOID(outcome_of_step(creation, file.write_all(part.bytes(), offset)));
    offset += part.size();
  }
  return Void{};
}

/// Sets the times of the backend and of the mdata xattr, after the last write.
Result<Void> store_put_times(const Creation& creation, const Node& node, const Call& call,
                             const atomic_put::Attributes& attributes, Object& object) {
  namespace what = setattr_valid;
  const Iatt& wanted = attributes.wanted;
  const auto backend_time = [&](std::uint32_t bit, const FileTime& time) {
    return attributes.has(bit) ? timespec{.tv_sec = time.sec, .tv_nsec = time.nsec}
                               : timespec{.tv_sec = 0, .tv_nsec = UTIME_OMIT};
  };
  if (attributes.has(what::atime | what::mtime)) {
    const timespec times[2] = {backend_time(what::atime, wanted.atime),
                               backend_time(what::mtime, wanted.mtime)};
    TRY_VOID(outcome_of_step(creation, node.set_times(times)));
  }
  if (!creation.settings.options.ctime || (call.time_flags & put_time_flags) == 0) return Void{};
  const Mdata times{.ctime = attributes.has(what::ctime) ? wanted.ctime : call.time,
                    .mtime = attributes.has(what::mtime) ? wanted.mtime : call.time,
                    .atime = attributes.has(what::atime) ? wanted.atime : call.time};
  return outcome_of_step(creation, object.times.merge(node, times));
}

/// Corrects the owner and the mode, if the directory's group or ACL has changed them. `st` receives
/// the file's attributes.
Result<Void> enforce_rights(const Creation& creation, const Node& node, const Ownership& owner,
                            std::optional<std::uint32_t> mode, struct stat& st) {
  TRY_VOID(outcome_of_step(creation, node.stat(st)));
  const bool has_owner = st.st_uid == owner.uid && st.st_gid == owner.gid;
  const bool has_mode = !mode || (st.st_mode & 07777) == *mode;
  if (has_owner && has_mode) return Void{};
  if (!has_owner) TRY_VOID(outcome_of_step(creation, node.chown(owner.uid, owner.gid)));
  if (!has_mode) TRY_VOID(outcome_of_step(creation, node.chmod(*mode)));
  return outcome_of_step(creation, node.stat(st));
}

std::optional<UnsyncedWrite> unsynced_write_of(const Put& op) {
  UnsyncedWrite write = UnsyncedWrite::of(op.xdata);
  if (!write.base) return std::nullopt;
  const auto number = [&](KeyName key) {
    return from_big_endian(op.xdata.get_bytes(key).value_or(""));
  };
  const write_ranges::Range whole{.offset = 0, .size = op.data.size()};
  write.checksum_change =
      tail_checksum::of_state(number(disperse_keys::version), number(disperse_keys::size)) +
      tail_checksum::of_write({&whole, 1}, op.data);
  return write;
}

}  // namespace

/// cost  a file of root with default options: 14 syscalls (fstat parent, stat name, open,
///       gfid2path, gfid, write, utimens, mdata, fstat, link name, link handle, the parent's mdata,
///       fstat parent, close), 1 more for another owner
Result<Put::Reply> Posix::put_atomically(Call& call, Put& op) {
  const auto attributes = atomic_put::Attributes::of(op);
  const bool sets_mode = attributes.has(setattr_valid::mode);
  const std::uint32_t asked =
      sets_mode ? attributes.wanted.mode & 07777 : masked(op.mode, op.umask);
  if (op.offset != 0 || !op.xattr.empty() || ((asked | op.mode) & 07000) != 0)
    return raise(Errno::inval,
                 "an atomic put takes no offset, xattrs, set-ID bit or sticky bit; use create");
  TRY_VOID(check_mode_is_storable(*brick_, log_, settings_->file_mode(asked)));
  TRY_VOID(check_entry(op.loc));
  TRY_VOID(check_space(call, op.xdata));
  TRY(const Gfid gfid, requested_gfid(call, op.xdata));
  Target parent(*this, op.loc.parent);
  NewObject made(*this, gfid);
  const Settings& settings = *settings_;
  const std::uint32_t mode = settings.file_mode(asked);
  const std::optional<UnsyncedWrite> unsynced = unsynced_write_of(op);
  Call unstamped = call;  // the file's times are written once, when they are final
  unstamped.time_flags &= ~put_time_flags;
  const Creation creation{*brick_,  settings, log_,          unstamped,
                          op.xdata, gfid,     parent.gfid(), op.loc.name};
  Put::Reply reply;
  struct stat st{};
  auto work = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    TRY_VOID(check_file_is_new(creation, parent));
    TRY_VOID(check_parent_xattr(parent.node(), op.xdata, name()));
    const Ownership usual = ownership_below(parent.before(), call);
    const Ownership owner{.uid = attributes.uid_or(usual.uid), .gid = attributes.gid_or(usual.gid)};
    const Checksums::Reservation reservation(brick_->checksums(), gfid);
    UnnamedFile file(creation, parent);
    TRY_VOID(file.create(mode));
    const Node node = file.node();
    TRY_VOID(initialize_object(creation, node, mode | S_IFREG, owner, made.object));
    TRY_VOID(write_content(creation, node, op.data, unsynced));
    TRY_VOID(store_put_times(creation, node, call, attributes, made.object));
    TRY_VOID(
        enforce_rights(creation, node, owner, sets_mode ? std::optional(mode) : std::nullopt, st));
    const NameChange change(*brick_, {{gfid, parent.gfid(), op.loc.name}});
    TRY_VOID(file.link(op.loc.name));
    UndoName undo(parent.fd(), op.loc.name, 0, log_);
    TRY_VOID(brick_->link_handle(parent.fd(), op.loc.name.c_str(), gfid, st.st_dev, st.st_ino));
    undo.keep();
    // The links have changed the backend's ctime, which clients see if the file has no mdata.
    if (made.object.times.value() || node.stat(st) != Errno::ok) st.st_nlink = 2;
    return report_creation(call, creation, node, st, made.object, parent, reply);
  };
  TRY_VOID(op.data.size() > brief_bytes_max ? offload(work, call.priority) : offload_brief(work));
  made.made(st);
  if (!op.data.empty())
    writeback_errors_.record_write(made.gfid, writer_of(call),
                                   writeback_errors_.last_failure(made.gfid));
  return reply;
}

/// GlusterFS's form runs create, write and fsetxattr in turn, and is not atomic.
Result<Put::Reply> Posix::serve(Call& call, Put& op) {
  if (atomic_put::is_requested(op)) return put_atomically(call, op);
  Create create{.loc = op.loc,
                .flags = O_CREAT | O_RDWR | static_cast<std::int32_t>(op.flag & O_EXCL),
                .mode = op.mode,
                .umask = op.umask,
                .xdata = op.xdata};
  TRY(Create::Reply created, serve(call, create));
  Write write{.fd = created.fd, .offset = op.offset, .data = op.data};
  Fsetxattr set{.fd = created.fd, .dict = op.xattr};
  Fstat stat{.fd = created.fd};
  if (const auto capture = capture_) capture->preserve(write);  // the file may have existed
  if (!op.data.empty()) TRY_VOID(serve(call, write));
  if (!op.xattr.empty()) TRY_VOID(serve(call, set));
  TRY(Fstat::Reply now, serve(call, stat));
  return Put::Reply{
      .stat = now.stat, .preparent = created.preparent, .postparent = created.postparent};
}

}  // namespace ashlar::posix
