// The file operations (fops). Each fop is a struct with a nested Reply. `procedure` is its number
// on the wire (docs/internals/wire-protocol.md), and `name` its name in logs and options. Members
// have the protocol's names; offsets and sizes are in bytes.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "core/inode.h"
#include "core/iobuf.h"
#include "core/result.h"

namespace ashlar {

struct StatReply {
  Iatt stat;
  Dict xdata;
};
struct PrePostReply {
  Iatt prestat, poststat;
  Dict xdata;
};
struct ParentReply {
  Iatt preparent, postparent;
  Dict xdata;
};
struct EntryReply {
  Iatt stat, preparent, postparent;
  Dict xdata;
};
struct XdataReply {
  Dict xdata;
};
struct DictReply {
  Dict dict;
  Dict xdata;
};

/// The protocol's byte range.
struct Flock {
  enum Type : std::uint32_t { read = 0, write = 1, unlock = 2 };
  std::uint32_t type = read;
  std::uint32_t whence = 0;
  std::int64_t start = 0;
  std::int64_t len = 0;  ///< 0: to the end of the file.
  std::uint32_t pid = 0;
  LkOwner lk_owner;
  friend bool operator==(const Flock&, const Flock&) = default;
};

/// LK, INODELK.
enum class LockCmd : std::uint32_t {
  getlk,
  setlk,
  setlkw,
  reslk_lck,
  reslk_lckw,
  reslk_unlck,
  getlk_fd
};
/// ENTRYLK.
enum class EntrylkCmd : std::uint32_t { lock, unlock, lock_nb };
enum class EntrylkType : std::uint32_t { read, write };

struct Statvfs {
  std::uint64_t bsize = 0, frsize = 0, blocks = 0, bfree = 0, bavail = 0, files = 0, ffree = 0,
                favail = 0, fsid = 0, flag = 0, namemax = 0;
  friend bool operator==(const Statvfs&, const Statvfs&) = default;
};

struct DirEntry {
  std::uint64_t d_ino = 0;
  std::uint64_t d_off = 0;   ///< Position after this entry.
  std::uint32_t d_type = 0;  ///< DT_…
  std::string name;
  Iatt stat;  ///< READDIRP: all zero when the entry vanished.
  Dict dict;  ///< READDIRP: the xattrs asked for.
};

/// What may be set by SETATTR.
namespace setattr_valid {
inline constexpr std::uint32_t mode = 0x1, uid = 0x2, gid = 0x4, size = 0x8, atime = 0x10,
                               mtime = 0x20, ctime = 0x40, atime_now = 0x80, mtime_now = 0x100;
}

/// XATTROP.
enum class XattropFlags : std::uint32_t {
  add32 = 0,
  add64 = 1,
  or_ = 2,
  and_ = 3,
  get_and_set = 4,
  add32_with_default = 5,
  add64_with_default = 6
};

enum class SeekWhat : std::uint32_t { data = 0, hole = 1 };

struct LeaseData {
  std::uint32_t cmd = 0;
  std::uint32_t lease_type = 0;
  std::array<std::uint8_t, 16> lease_id{};
  std::uint32_t lease_flags = 0;
  friend bool operator==(const LeaseData&, const LeaseData&) = default;
};

struct ActiveLock {
  Flock flock;
  std::string client_uid;
  std::uint32_t lk_flags = 0;
};

#define ASHLAR_FOP(number, text)                     \
  static constexpr std::uint32_t procedure = number; \
  static constexpr std::string_view name = text

// --- By name ------------------------------------------------------------------------------------

struct Lookup {
  ASHLAR_FOP(27, "lookup");
  Loc loc;
  Dict xdata;
  /// `stat` is the object, `postparent` its parent (zero for a nameless lookup).
  struct Reply {
    Iatt stat, postparent;
    Dict xdata;
  };
};
struct Mknod {
  ASHLAR_FOP(3, "mknod");
  Loc loc;
  std::uint64_t dev = 0;  ///< As mknod(2) takes it.
  std::uint32_t mode = 0, umask = 0;
  Dict xdata;
  using Reply = EntryReply;
};
struct Mkdir {
  ASHLAR_FOP(4, "mkdir");
  Loc loc;
  std::uint32_t mode = 0, umask = 0;
  Dict xdata;
  using Reply = EntryReply;
};
struct Unlink {
  ASHLAR_FOP(5, "unlink");
  Loc loc;
  std::uint32_t xflags = 0;
  Dict xdata;
  using Reply = ParentReply;
};
struct Rmdir {
  ASHLAR_FOP(6, "rmdir");
  Loc loc;
  std::uint32_t xflags = 0;
  Dict xdata;
  using Reply = ParentReply;
};
struct Symlink {
  ASHLAR_FOP(7, "symlink");
  Loc loc;
  std::uint32_t umask = 0;
  std::string linkname;
  Dict xdata;
  using Reply = EntryReply;
};
struct Rename {
  ASHLAR_FOP(8, "rename");
  Loc from, to;
  Dict xdata;
  struct Reply {
    Iatt stat, preoldparent, postoldparent, prenewparent, postnewparent;
    Dict xdata;
  };
};
/// `from.inode` gets the name `to`.
struct Link {
  ASHLAR_FOP(9, "link");
  Loc from, to;
  Dict xdata;
  using Reply = EntryReply;
};
struct Create {
  ASHLAR_FOP(23, "create");
  Loc loc;
  std::int32_t flags = 0;
  std::uint32_t mode = 0, umask = 0;
  Dict xdata;
  /// `fd` is open on the new inode.
  struct Reply {
    FdPtr fd;
    Iatt stat, preparent, postparent;
    Dict xdata;
  };
};
struct Put {
  ASHLAR_FOP(55, "put");
  Loc loc;
  std::uint32_t mode = 0, umask = 0, flag = 0;
  std::uint64_t offset = 0;
  Payload data;
  Dict xattr, xdata;
  using Reply = EntryReply;
};
struct Icreate {
  ASHLAR_FOP(53, "icreate");
  Loc loc;
  std::uint32_t mode = 0;
  Dict xdata;
  using Reply = StatReply;
};
struct Namelink {
  ASHLAR_FOP(54, "namelink");
  Loc loc;
  Dict xdata;
  using Reply = ParentReply;
};

// --- By inode -----------------------------------------------------------------------------------

struct Stat {
  ASHLAR_FOP(1, "stat");
  Loc loc;
  Dict xdata;
  using Reply = StatReply;
};
struct Readlink {
  ASHLAR_FOP(2, "readlink");
  Loc loc;
  std::uint32_t size = 0;
  Dict xdata;
  struct Reply {
    std::string path;
    Iatt stat;
    Dict xdata;
  };
};
struct Truncate {
  ASHLAR_FOP(10, "truncate");
  Loc loc;
  std::uint64_t offset = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Open {
  ASHLAR_FOP(11, "open");
  Loc loc;
  std::int32_t flags = 0;
  Dict xdata;
  struct Reply {
    FdPtr fd;
    Dict xdata;
  };
};
struct Opendir {
  ASHLAR_FOP(20, "opendir");
  Loc loc;
  Dict xdata;
  struct Reply {
    FdPtr fd;
    Dict xdata;
  };
};
struct Statfs {
  ASHLAR_FOP(14, "statfs");
  Loc loc;
  Dict xdata;
  struct Reply {
    Statvfs statfs;
    Dict xdata;
  };
};
struct Access {
  ASHLAR_FOP(22, "access");
  Loc loc;
  std::uint32_t mask = 0;
  Dict xdata;
  using Reply = XdataReply;
};
struct Setattr {
  ASHLAR_FOP(38, "setattr");
  Loc loc;
  Iatt stbuf;
  std::uint32_t valid = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Setxattr {
  ASHLAR_FOP(17, "setxattr");
  Loc loc;
  std::uint32_t flags = 0;
  Dict dict, xdata;
  using Reply = XdataReply;
};
/// An empty name lists all.
struct Getxattr {
  ASHLAR_FOP(18, "getxattr");
  Loc loc;
  std::string name_;
  Dict xdata;
  using Reply = DictReply;
};
struct Removexattr {
  ASHLAR_FOP(19, "removexattr");
  Loc loc;
  std::string name_;
  Dict xdata;
  using Reply = XdataReply;
};
struct Xattrop {
  ASHLAR_FOP(33, "xattrop");
  Loc loc;
  XattropFlags flags = XattropFlags::add32;
  Dict dict, xdata;
  using Reply = DictReply;
};
struct Inodelk {
  ASHLAR_FOP(29, "inodelk");
  Loc loc;
  std::string volume;
  LockCmd cmd = LockCmd::setlk;
  Flock flock;
  Dict xdata;
  using Reply = XdataReply;
};
struct Entrylk {
  ASHLAR_FOP(31, "entrylk");
  Loc loc;
  std::string volume;
  std::string basename;  ///< Empty: the whole directory.
  EntrylkCmd cmd = EntrylkCmd::lock;
  EntrylkType type = EntrylkType::write;
  Dict xdata;
  using Reply = XdataReply;
};
struct Lease {
  ASHLAR_FOP(50, "lease");
  Loc loc;
  LeaseData lease;
  Dict xdata;
  struct Reply {
    LeaseData lease;
    Dict xdata;
  };
};
struct Getactivelk {
  ASHLAR_FOP(51, "getactivelk");
  Loc loc;
  Dict xdata;
  struct Reply {
    std::vector<ActiveLock> locks;
    Dict xdata;
  };
};
struct Setactivelk {
  ASHLAR_FOP(52, "setactivelk");
  Loc loc;
  std::vector<ActiveLock> locks;
  Dict xdata;
  using Reply = XdataReply;
};

// --- By open file -------------------------------------------------------------------------------

struct Read {
  ASHLAR_FOP(12, "read");
  FdPtr fd;
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  std::uint32_t flag = 0;
  Dict xdata;
  /// Short data means end of file; `at_end` that the file ends with this data.
  struct Reply {
    Payload data;
    Iatt stat;
    bool at_end = false;
    Dict xdata;
  };
};
struct Write {
  ASHLAR_FOP(13, "write");
  FdPtr fd;
  std::uint64_t offset = 0;
  std::uint32_t flag = 0;
  Payload data;
  Dict xdata;
  struct Reply {
    std::uint32_t written = 0;
    Iatt prestat, poststat;
    Dict xdata;
  };
};
struct Flush {
  ASHLAR_FOP(15, "flush");
  FdPtr fd;
  Dict xdata;
  using Reply = XdataReply;
};
struct Fsync {
  ASHLAR_FOP(16, "fsync");
  FdPtr fd;
  bool datasync = false;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Fsyncdir {
  ASHLAR_FOP(21, "fsyncdir");
  FdPtr fd;
  bool datasync = false;
  Dict xdata;
  using Reply = XdataReply;
};
struct Ftruncate {
  ASHLAR_FOP(24, "ftruncate");
  FdPtr fd;
  std::uint64_t offset = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Fstat {
  ASHLAR_FOP(25, "fstat");
  FdPtr fd;
  Dict xdata;
  using Reply = StatReply;
};
struct Fsetattr {
  ASHLAR_FOP(39, "fsetattr");
  FdPtr fd;
  Iatt stbuf;
  std::uint32_t valid = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Lk {
  ASHLAR_FOP(26, "lk");
  FdPtr fd;
  LockCmd cmd = LockCmd::getlk;
  Flock flock;
  Dict xdata;
  struct Reply {
    Flock flock;
    Dict xdata;
  };
};
struct Readdir {
  ASHLAR_FOP(28, "readdir");
  FdPtr fd;
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  Dict xdata;
  struct Reply {
    std::vector<DirEntry> entries;
    bool at_end = false;
    Dict xdata;
  };
};
struct Readdirp {
  ASHLAR_FOP(40, "readdirp");
  FdPtr fd;
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  Dict xdata;
  using Reply = Readdir::Reply;
};
struct Finodelk {
  ASHLAR_FOP(30, "finodelk");
  FdPtr fd;
  std::string volume;
  LockCmd cmd = LockCmd::setlk;
  Flock flock;
  Dict xdata;
  using Reply = XdataReply;
};
struct Fentrylk {
  ASHLAR_FOP(32, "fentrylk");
  FdPtr fd;
  std::string volume;
  std::string basename;
  EntrylkCmd cmd = EntrylkCmd::lock;
  EntrylkType type = EntrylkType::write;
  Dict xdata;
  using Reply = XdataReply;
};
struct Fxattrop {
  ASHLAR_FOP(34, "fxattrop");
  FdPtr fd;
  XattropFlags flags = XattropFlags::add32;
  Dict dict, xdata;
  using Reply = DictReply;
};
struct Fgetxattr {
  ASHLAR_FOP(35, "fgetxattr");
  FdPtr fd;
  std::string name_;
  Dict xdata;
  using Reply = DictReply;
};
struct Fsetxattr {
  ASHLAR_FOP(36, "fsetxattr");
  FdPtr fd;
  std::uint32_t flags = 0;
  Dict dict, xdata;
  using Reply = XdataReply;
};
struct Fremovexattr {
  ASHLAR_FOP(43, "fremovexattr");
  FdPtr fd;
  std::string name_;
  Dict xdata;
  using Reply = XdataReply;
};
struct Rchecksum {
  ASHLAR_FOP(37, "rchecksum");
  FdPtr fd;
  std::uint64_t offset = 0;
  std::uint32_t len = 0;
  std::uint32_t flags = 0;
  Dict xdata;
  struct Reply {
    std::uint32_t flags = 0, weak_checksum = 0;
    std::string strong_checksum;
    Dict xdata;
  };
};
struct Fallocate {
  ASHLAR_FOP(44, "fallocate");
  FdPtr fd;
  std::uint32_t flags = 0;
  std::uint64_t offset = 0, size = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Discard {
  ASHLAR_FOP(45, "discard");
  FdPtr fd;
  std::uint64_t offset = 0, size = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Zerofill {
  ASHLAR_FOP(46, "zerofill");
  FdPtr fd;
  std::uint64_t offset = 0, size = 0;
  Dict xdata;
  using Reply = PrePostReply;
};
struct Seek {
  ASHLAR_FOP(48, "seek");
  FdPtr fd;
  std::uint64_t offset = 0;
  SeekWhat what = SeekWhat::data;
  Dict xdata;
  struct Reply {
    std::uint64_t offset = 0;
    Dict xdata;
  };
};
struct CopyFileRange {
  ASHLAR_FOP(56, "copy_file_range");
  FdPtr from, to;
  std::uint64_t off_in = 0, off_out = 0;
  std::uint32_t size = 0;
  std::uint32_t flag = 0;
  Dict xdata;
  /// `stat` is the source's, prestat and poststat the destination's.
  struct Reply {
    std::uint32_t copied = 0;
    Iatt stat, prestat, poststat;
    Dict xdata;
  };
};

// --- Other --------------------------------------------------------------------------------------

struct Ipc {
  ASHLAR_FOP(47, "ipc");
  std::uint32_t op = 0;
  Dict xdata;
  using Reply = XdataReply;
};

#undef ASHLAR_FOP

// clang-format off
/// Every fop, once: X(Lookup) X(Mknod) …
#define ASHLAR_EACH_FOP(X)                                                                      \
  X(Lookup) X(Mknod) X(Mkdir) X(Unlink) X(Rmdir) X(Symlink) X(Rename) X(Link)            \
  X(Create) X(Put) X(Icreate) X(Namelink) X(Stat) X(Readlink) X(Truncate) X(Open) X(Opendir)      \
  X(Statfs) X(Access) X(Setattr) X(Setxattr) X(Getxattr) X(Removexattr) X(Xattrop) X(Inodelk)     \
  X(Entrylk) X(Lease) X(Getactivelk) X(Setactivelk) X(Read) X(Write) X(Flush) X(Fsync)            \
  X(Fsyncdir) X(Ftruncate) X(Fstat) X(Fsetattr) X(Lk) X(Readdir) X(Readdirp) X(Finodelk)          \
  X(Fentrylk) X(Fxattrop) X(Fgetxattr) X(Fsetxattr) X(Fremovexattr) X(Rchecksum) X(Fallocate)     \
  X(Discard) X(Zerofill) X(Seek) X(CopyFileRange) X(Ipc)
// clang-format on

template <class... F>
struct FopList {
  static constexpr std::size_t size = sizeof...(F);
};

namespace detail {
struct EndOfList;
template <class... F>
FopList<F...> without_end(FopList<EndOfList, F...>);
}  // namespace detail

#define ASHLAR_LIST_FOP(F) , F
/// The same as a type.
using AllFops =
    decltype(detail::without_end(FopList<detail::EndOfList ASHLAR_EACH_FOP(ASHLAR_LIST_FOP)>{}));
#undef ASHLAR_LIST_FOP

template <class F, class... List>
concept AnyOf = (std::same_as<F, List> || ...);

/// Fops that act on an open file.
template <class F>
concept FdFop = requires(F f) {
  { f.fd } -> std::same_as<FdPtr&>;
};
/// Fops that act on one location.
template <class F>
concept LocFop = requires(F f) {
  { f.loc } -> std::same_as<Loc&>;
};
/// Fops that change the data or attributes of an existing inode.
template <class F>
concept InodeWrite =
    AnyOf<F, Write, Truncate, Ftruncate, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr,
          Fremovexattr, Fallocate, Discard, Zerofill, Xattrop, Fxattrop, CopyFileRange>;
/// Fops that change the names in a directory.
template <class F>
concept EntryWrite = AnyOf<F, Create, Mknod, Mkdir, Unlink, Rmdir, Symlink, Rename, Link>;
/// Fops that make a new inode.
template <class F>
concept NewEntry = AnyOf<F, Create, Mknod, Mkdir, Symlink>;
/// Fops that only look at an inode.
template <class F>
concept InodeRead =
    AnyOf<F, Stat, Fstat, Read, Readlink, Getxattr, Fgetxattr, Access, Seek, Rchecksum>;

/// The inode that a fop acts on first; null when it has none.
template <class F>
Inode* target_inode(const F& op) {
  if constexpr (FdFop<F>)
    return op.fd ? op.fd->inode().get() : nullptr;
  else if constexpr (LocFop<F>)
    return op.loc.inode ? op.loc.inode.get() : op.loc.parent.get();
  else if constexpr (AnyOf<F, Rename, Link>)
    return op.from.inode ? op.from.inode.get() : op.from.parent.get();
  else if constexpr (AnyOf<F, CopyFileRange>)
    return op.from ? op.from->inode().get() : nullptr;
  else
    return nullptr;
}

}  // namespace ashlar
