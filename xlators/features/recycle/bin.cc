// Creates the directories and records of the recycle bin.
#include "bin.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "protocol/brick/salvage_requests.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/server_clock.h"

namespace ashlar::recycle {
namespace {

/// A name that hashes to a subvolume which is down is replaced by another one this often.
constexpr std::uint16_t name_attempts = 32;

/// The hidden part of a record is encoded like the open one, and divided among numbered xattrs that
/// only root can read.
std::string hidden_part_xattr(std::size_t number) {
  return fmt::format("trusted.recycle.hidden.{}", number);
}

/// Returns the size of the hidden part.
std::size_t add_hidden_part(const FullRecord& record, Dict& xattrs) {
  constexpr std::size_t piece_bytes = 32 << 10;
  if (record.hidden_xattrs.empty()) return 0;
  const std::string bytes = Record{.name = "-", .xattrs = record.hidden_xattrs}.encode();
  for (std::size_t at = 0; at < bytes.size(); at += piece_bytes)
    xattrs.set_bytes(DictKey(hidden_part_xattr(at / piece_bytes)), bytes.substr(at, piece_bytes));
  return bytes.size();
}

}  // namespace

Call Bin::own_call() const {
  return caller_flags::for_housekeeping(
      {.pid = pid_, .time = server_time(owner_.inodes(), owner_.lane())});
}

/// The volume's create masks and forced modes also apply to the bin's objects.
Result<Void> Bin::set_mode(const Iatt& stat, std::uint32_t mode) {
  if ((stat.mode & 0777) == mode) return Void{};
  const Loc loc = Loc::of(owner_.inodes().intern(stat));
  return files().perform(
      Setattr{.loc = loc, .stbuf = {.mode = mode}, .valid = setattr_valid::mode});
}

/// Accepts a directory that another client has created.
Result<InodePtr> Bin::make_directory(Call call, const Loc& name, std::uint32_t mode) {
  Gfid gfid = owner_.lane().new_gfid();
  std::ranges::copy(gfid_prefix, gfid.bytes.begin());
  const auto find = [&]() -> Result<Iatt> {
    Lookup look{.loc = name};
    look.xdata.set_gfid(keys::gfid_req, gfid);  // a crash of the brick may have left it without one
    TRY(const Lookup::Reply found, owner_.next(call, look));
    return found.stat;
  };
  const auto make = [&]() -> Result<Iatt> {
    Mkdir op{.loc = name, .mode = mode};
    op.xdata.set_gfid(keys::gfid_req, gfid);
    TRY(const Mkdir::Reply made, owner_.next(call, op));
    if (!name.parent->is_root()) return made.stat;
    // The bin must not inherit the default ACL of the volume's root.
    for (const KeyName acl : {keys::acl_default, keys::acl_access}) {
      Removexattr drop{.loc = Loc::of(owner_.inodes().intern(made.stat)),
                       .name_ = std::string(acl.text)};
      const Result<Removexattr::Reply> dropped = owner_.next(call, drop);
      if (!dropped && dropped.error() != Errno::nodata && dropped.error() != Errno::opnotsupp)
        return std::unexpected(dropped.error());
    }
    return made.stat;
  };
  Result<Iatt> stat = find();
  if (!stat && stat.error() == Errno::noent) stat = make();
  if (!stat && stat.error() == Errno::exist) stat = find();
  if (!stat) return std::unexpected(std::move(stat).error());
  if (!stat->is_dir() || !is_bin(stat->gfid))
    return fail(Errno::perm, owner_.name(),
                fmt::format("\"{}\" exists but is not part of the recycle bin; rename it as root",
                            name.name));
  TRY_VOID(set_mode(*stat, mode));
  return owner_.inodes().intern(*stat);
}

Result<InodePtr> Bin::user_directory(const Call& user) {
  Call call = own_call();
  TRY(const InodePtr root, make_directory(call, Loc::of(owner_.inodes().root(), root_name), 0755));
  call.uid = user.uid;
  call.gid = user.gid;
  return make_directory(call, Loc::of(root, std::to_string(user.uid)), 0700);
}

Result<InodePtr> Bin::current_directory(const Call& caller) {
  const std::int64_t hour = server_time(owner_.inodes(), owner_.lane()).sec / seconds_per_hour;
  const auto cached = [&] {
    const auto found = current_.find(caller.uid);
    return found != current_.end() && found->second.hour == hour ? found->second.directory
                                                                 : InodePtr();
  };
  if (InodePtr directory = cached()) return directory;
  const std::lock_guard lock(making_);
  if (InodePtr directory = cached()) return directory;
  TRY(const InodePtr parent, user_directory(caller));
  Call call = own_call();
  call.uid = caller.uid;
  call.gid = caller.gid;
  Result<InodePtr> made = fail(Errno::notconn);
  for (int i = 0; i < name_attempts && !made && made.error() == Errno::notconn; ++i)
    made = make_directory(
        call,
        Loc::of(parent, fmt::format("{}.{}{:016x}", hour, deleters_mark, owner_.lane().random())),
        0700);
  std::erase_if(current_, [&](const auto& one) { return one.second.hour != hour; });
  if (made) current_[caller.uid] = {.hour = hour, .directory = *made};
  return made;
}

/// A record belongs to root, so that the user can read it but not change it.
Result<Void> Bin::make_record(const Loc& name, const FullRecord& record) {
  constexpr std::size_t xattr_bytes_max = 2000;  // ext4 has 4 KiB for all xattrs of a file
  constexpr std::uint32_t mode = 0444;
  const FileClient own = files();
  Dict xdata;
  xdata.set_gfid(keys::gfid_req, owner_.lane().new_gfid());
  const std::string bytes = record.open.encode();
  if (bytes.size() + add_hidden_part(record, xdata) <= xattr_bytes_max) {
    xdata.set_bytes(record_xattr, bytes);
    Mknod make{.loc = name, .mode = S_IFREG | mode, .xdata = std::move(xdata)};
    TRY(const Mknod::Reply made, own.send(std::move(make)));
    return set_mode(made.stat, mode);
  }
  Create create{
      .loc = name, .flags = O_WRONLY | O_CREAT | O_EXCL, .mode = mode, .xdata = std::move(xdata)};
  TRY(const Create::Reply made, own.send(std::move(create)));
  Write write{.fd = made.fd, .data = Payload(IoBuf::copy_of(bytes))};
  TRY(const Write::Reply written, own.send(std::move(write)));
  if (written.written != bytes.size()) return fail(Errno::nospc, owner_.name());
  TRY_VOID(own.send(Flush{.fd = made.fd}));
  return set_mode(made.stat, mode);
}

Result<Loc> Bin::add_record(const Call& caller, const Entry& entry, const FullRecord& record) {
  for (std::uint16_t attempt = 1;; ++attempt) {
    TRY(InodePtr directory, current_directory(caller));
    Loc name = Loc::of(std::move(directory), entry.text());
    set_salt(name.name, attempt);
    const Result<Void> made = make_record(name, record);
    if (made) return name;
    if (is_gone(made.error())) forget(caller);
    if (attempt == name_attempts || !(is_gone(made.error()) || made.error() == Errno::notconn))
      return std::unexpected(made.error());
  }
}

Result<FullRecord> Bin::read_record(const Iatt& file) {
  constexpr std::uint32_t read_bytes = 128 << 10;
  const FileClient own = files();
  const Loc loc = Loc::of(owner_.inodes().intern(file));
  TRY(const Getxattr::Reply xattrs, own.send(Getxattr{.loc = loc}));
  std::string open_part(xattrs.dict.get_bytes(record_xattr).value_or(""));
  if (open_part.empty()) {
    TRY(const Open::Reply opened, own.send(Open{.loc = loc, .flags = O_RDONLY}));
    for (std::size_t got = read_bytes; got == read_bytes;) {
      Read read{.fd = opened.fd, .offset = open_part.size(), .size = read_bytes};
      TRY(const Read::Reply piece, own.send(std::move(read)));
      open_part += piece.data.to_string();
      got = piece.data.size();
    }
  }
  std::string hidden_part;
  for (std::size_t i = 0; const auto piece = xattrs.dict.get_bytes(hidden_part_xattr(i)); ++i)
    hidden_part += *piece;
  std::optional<Record> open = Record::decode(open_part);
  std::optional<Record> hidden = hidden_part.empty() ? Record{} : Record::decode(hidden_part);
  if (!open || !hidden) return fail(Errno::inval, owner_.name(), "the record is damaged");
  return FullRecord{.open = *std::move(open), .hidden_xattrs = std::move(hidden->xattrs)};
}

Result<Void> Bin::remove(const Loc& name, Dict xdata) {
  salvage::exempt(xdata);
  TRY_VOID(unless_gone(files().send(Unlink{.loc = name, .xdata = std::move(xdata)})));
  return Void{};
}

}  // namespace ashlar::recycle
