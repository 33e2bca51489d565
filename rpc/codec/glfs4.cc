// Encodes and decodes the requests and replies of all fops.
#include "rpc/codec/glfs4.h"

#include <fcntl.h>

#include <array>

#include "rpc/codec/glfs4_layout.h"

namespace ashlar::glfs4 {
namespace {

// O_SYNC travels as the bit that O_DSYNC has on Linux and means full O_SYNC at the other end.
constexpr std::uint32_t wire_sync = 010000;
constexpr std::uint32_t wire_flags_known = 03 | 040 | 03700 | 04000 | 010000 | 020000 | 040000 |
                                           0100000 | 0200000 | 0400000 | 01000000 | 02000000;

// The protocol has the values of x86. ARM and PowerPC give the same four bits other meanings.
struct MovedFlag {
  std::uint32_t host, wire;
};
constexpr std::uint32_t moved_flags_mask = 0740000;
constexpr std::array<MovedFlag, 4> moved_flags{{
    {O_DIRECT, 040000},
    {O_DIRECTORY, 0200000},
    {O_NOFOLLOW, 0400000},
    // This is the kernel's O_LARGEFILE, which glibc defines as 0 on 64-bit hosts.
    {moved_flags_mask & ~(O_DIRECT | O_DIRECTORY | O_NOFOLLOW), 0100000},
}};
static_assert(((O_DIRECT | O_DIRECTORY | O_NOFOLLOW) & ~moved_flags_mask) == 0 && O_CREAT == 0100 &&
                  O_NONBLOCK == 04000 && O_DSYNC == wire_sync,
              "the other flags of open(2) have the values of x86");

constexpr std::uint32_t move_flags(std::uint32_t flags, std::uint32_t MovedFlag::* from,
                                   std::uint32_t MovedFlag::* to) {
  std::uint32_t moved = flags & ~moved_flags_mask;
  for (const MovedFlag& flag : moved_flags)
    if ((flags & flag.*from) != 0) moved |= flag.*to;
  return moved;
}
std::uint32_t to_wire_bits(std::uint32_t flags) {
  return move_flags(flags, &MovedFlag::host, &MovedFlag::wire);
}
std::uint32_t from_wire_bits(std::uint32_t wire) {
  return move_flags(wire, &MovedFlag::wire, &MovedFlag::host);
}

std::uint32_t to_wire_flags(std::int32_t flags) {
  const std::uint32_t wire =
      to_wire_bits(static_cast<std::uint32_t>(flags)) & wire_flags_known & ~wire_sync;
  return flags & O_SYNC ? wire | wire_sync : wire;
}

std::int32_t from_wire_flags(std::uint32_t wire) {
  const auto flags =
      static_cast<std::int32_t>(from_wire_bits(wire) & wire_flags_known & ~wire_sync);
  return wire & wire_sync ? flags | O_SYNC : flags;
}

class RequestWriting : public xdr::Writing {
 public:
  RequestWriting(XdrWriter& out, FdNumbers& fds) : Writing(out), fds_(fds) {}
  void inode(const Loc& loc) { stream().gfid(loc.gfid()); }
  void parent(const Loc& loc) { stream().gfid(loc.pargfid()); }
  void name(const Loc& loc) { stream().bytes(loc.name); }
  void unused_u32() { stream().u32(0); }
  void open_flags(std::int32_t flags) { stream().u32(to_wire_flags(flags)); }
  void io_flags(std::uint32_t flags) { stream().u32(to_wire_bits(flags)); }
  void bulk_size(const Payload& data) { stream().u32(static_cast<std::uint32_t>(data.size())); }
  void flagged_name(const std::string& name) {
    stream().u32(name.empty() ? 0 : static_cast<std::uint32_t>(name.size()));
    stream().bytes(name);
  }
  void flagged_name64(const std::string& name) {
    stream().u64(name.empty() ? 0 : 1);
    stream().bytes(name);
  }
  void lock(const Flock& flock) {
    stream().u32(flock.type);
    (*this)(flock);
  }
  void fd(const FdPtr& fd) {
    stream().gfid(fd ? fd->gfid() : Gfid::null());
    stream().i64(number_of(fd));
  }
  void two_fds(const FdPtr& from, const FdPtr& to) {
    stream().gfid(from ? from->gfid() : Gfid::null());
    stream().gfid(to ? to->gfid() : Gfid::null());
    stream().i64(number_of(from));
    stream().i64(number_of(to));
  }

 private:
  std::int64_t number_of(const FdPtr& fd) { return fd ? fds_.number(*fd) : no_fd; }
  FdNumbers& fds_;
};

class RequestReading : public xdr::Reading {
 public:
  RequestReading(XdrReader& in, RequestResolver& resolver, Payload bulk, Error& fd_error)
      : Reading(in), resolver_(resolver), bulk_(std::move(bulk)), fd_error_(fd_error) {}
  void inode(Loc& loc) { loc.inode = read_inode(); }
  void parent(Loc& loc) { loc.parent = read_inode(); }
  void name(Loc& loc) { loc.name = stream().text(); }
  void unused_u32() { stream().u32(); }
  void open_flags(std::int32_t& flags) { flags = from_wire_flags(stream().u32()); }
  void io_flags(std::uint32_t& flags) { flags = from_wire_bits(stream().u32()); }
  void bulk_size(Payload& data) {
    if (stream().u32() != bulk_.size()) return stream().fail();
    data = std::move(bulk_);
  }
  void flagged_name(std::string& name) {
    const bool is_named = stream().u32() != 0;
    const std::string_view text = stream().text();
    if (is_named) name = text;
  }
  void flagged_name64(std::string& name) {
    const bool is_named = stream().u64() != 0;
    const std::string_view text = stream().text();
    if (is_named) name = text;
  }
  void lock(Flock& flock) {
    const std::uint32_t type = stream().u32();
    (*this)(flock);
    flock.type = type;
  }
  void fd(FdPtr& fd) {
    const Gfid gfid = stream().gfid();
    resolve(fd, stream().i64(), gfid);
  }
  void two_fds(FdPtr& from, FdPtr& to) {
    const Gfid from_gfid = stream().gfid(), to_gfid = stream().gfid();
    const std::int64_t from_number = stream().i64(), to_number = stream().i64();
    resolve(from, from_number, from_gfid);
    resolve(to, to_number, to_gfid);
  }

 private:
  InodePtr read_inode() {
    const Gfid gfid = stream().gfid();
    return gfid.is_null() ? InodePtr() : resolver_.inode(gfid);
  }
  void resolve(FdPtr& fd, std::int64_t number, const Gfid& gfid) {
    if (!stream().ok()) return;
    Result<FdPtr> found = resolver_.fd(number, gfid);
    if (found)
      fd = std::move(*found);
    else
      fd_error_ = found.error();
  }
  RequestResolver& resolver_;
  Payload bulk_;
  Error& fd_error_;
};

class ReplyWriting : public xdr::Writing {
 public:
  ReplyWriting(XdrWriter& out, std::int64_t fd_number, bool with_attributes)
      : Writing(out), fd_number_(fd_number), with_attributes_(with_attributes) {}
  void no_iatts(int count) {
    for (int i = 0; i < count; ++i) (*this)(Iatt{});
  }
  void fd_number() { stream().i64(fd_number_); }
  void bulk_size(const Payload& data) { stream().u32(static_cast<std::uint32_t>(data.size())); }
  void opaque(const std::string& bytes) { stream().bytes(bytes); }
  void entries(const std::vector<DirEntry>& list) {
    for (const DirEntry& entry : list) {
      stream().u32(1);
      stream().u64(entry.d_ino);
      stream().u64(entry.d_off);
      stream().u32(static_cast<std::uint32_t>(entry.name.size()));
      stream().u32(entry.d_type);
      stream().bytes(entry.name);
      if (with_attributes_) (*this)(entry.stat, entry.dict);
    }
    stream().u32(0);
  }

 private:
  std::int64_t fd_number_;
  bool with_attributes_;
};

class ReplyReading : public xdr::Reading {
 public:
  ReplyReading(XdrReader& in, Payload bulk, std::int64_t& fd_number, bool with_attributes)
      : Reading(in),
        bulk_(std::move(bulk)),
        fd_number_(fd_number),
        with_attributes_(with_attributes) {}
  void no_iatts(int count) {
    Iatt ignored;
    for (int i = 0; i < count; ++i) (*this)(ignored);
  }
  void fd_number() { fd_number_ = stream().i64(); }
  void bulk_size(Payload& data) {
    if (stream().u32() != bulk_.size()) return stream().fail();
    data = std::move(bulk_);
  }
  void opaque(std::string& bytes) { bytes = stream().bytes(); }
  void entries(std::vector<DirEntry>& list) {
    while (stream().ok() && stream().u32() == 1) {
      DirEntry& entry = list.emplace_back();
      entry.d_ino = stream().u64();
      entry.d_off = stream().u64();
      stream().u32();  // the name's length, which is encoded with the name again
      entry.d_type = stream().u32();
      entry.name = stream().text();
      if (with_attributes_) (*this)(entry.stat, entry.dict);
    }
  }

 private:
  Payload bulk_;
  std::int64_t& fd_number_;
  bool with_attributes_;
};

/// The op_ret of a successful reply.
std::int32_t op_ret_of(const auto&) { return 0; }
std::int32_t op_ret_of(const Read::Reply& r) { return static_cast<std::int32_t>(r.data.size()); }
std::int32_t op_ret_of(const Write::Reply& r) { return static_cast<std::int32_t>(r.written); }
std::int32_t op_ret_of(const CopyFileRange::Reply& r) {
  return static_cast<std::int32_t>(r.copied);
}
std::int32_t op_ret_of(const Readlink::Reply& r) {
  return static_cast<std::int32_t>(r.path.size());
}
std::int32_t op_ret_of(const Readdir::Reply& r) {
  return static_cast<std::int32_t>(r.entries.size());
}
std::int32_t op_ret_of(const Getactivelk::Reply& r) {
  return static_cast<std::int32_t>(r.locks.size());
}
/// op_errno of a success: ENOENT signals the end of a file or directory.
std::int32_t op_errno_of(const auto&) { return 0; }
std::int32_t op_errno_of(const Read::Reply& r) { return r.at_end ? ENOENT : 0; }
std::int32_t op_errno_of(const Readdir::Reply& r) { return r.at_end ? ENOENT : 0; }

void take_status(auto&, std::int32_t, std::int32_t) {}
void take_status(Read::Reply& r, std::int32_t, std::int32_t op_errno) {
  r.at_end = op_errno == ENOENT;
}
void take_status(Readdir::Reply& r, std::int32_t, std::int32_t op_errno) {
  r.at_end = op_errno == ENOENT;
}
void take_status(Write::Reply& r, std::int32_t op_ret, std::int32_t) {
  r.written = static_cast<std::uint32_t>(op_ret);
}
void take_status(CopyFileRange::Reply& r, std::int32_t op_ret, std::int32_t) {
  r.copied = static_cast<std::uint32_t>(op_ret);
}

template <class F>
constexpr bool lists_attributes = std::same_as<F, Readdirp>;

}  // namespace

template <class F>
void encode_request(XdrWriter& out, const F& op, FdNumbers& fds) {
  RequestWriting writing(out, fds);
  request(writing, op);
}

template <class F>
Result<F> decode_request(XdrReader& in, RequestResolver& resolver, Payload bulk, Error& fd_error) {
  F op;
  RequestReading reading(in, resolver, std::move(bulk), fd_error);
  request(reading, op);
  if (!in.ok())
    return fail(Errno::badmsg, "glfs4",
                std::string("a malformed request: ") + std::string(F::name));
  return op;
}

template <class F>
void encode_reply(XdrWriter& out, const Result<typename F::Reply>& outcome,
                  std::int64_t fd_number) {
  ReplyWriting writing(out, fd_number, lists_attributes<F>);
  if (outcome) {
    out.i32(op_ret_of(*outcome));
    out.i32(op_errno_of(*outcome));
    return reply(writing, *outcome);
  }
  typename F::Reply empty;
  empty.xdata = outcome.error().xdata;
  out.i32(-1);
  out.i32(static_cast<std::int32_t>(outcome.error().code));
  reply(writing, empty);
}

template <class F>
Result<typename F::Reply> decode_reply(XdrReader& in, Payload bulk, std::int64_t& fd_number) {
  const std::int32_t op_ret = in.i32(), op_errno = in.i32();
  typename F::Reply result;
  ReplyReading reading(in, std::move(bulk), fd_number, lists_attributes<F>);
  reply(reading, result);
  if (!in.ok())
    return fail(Errno::badmsg, "glfs4", std::string("a malformed reply: ") + std::string(F::name));
  if (op_ret < 0) {
    Error error(op_errno ? static_cast<Errno>(op_errno) : Errno::io, "brick");
    error.xdata = std::move(result.xdata);
    return std::unexpected(std::move(error));
  }
  take_status(result, op_ret, op_errno);
  return result;
}

#define ASHLAR_INSTANTIATE(F)                                                          \
  template void encode_request<F>(XdrWriter&, const F&, FdNumbers&);                   \
  template Result<F> decode_request<F>(XdrReader&, RequestResolver&, Payload, Error&); \
  template void encode_reply<F>(XdrWriter&, const Result<F::Reply>&, std::int64_t);    \
  template Result<F::Reply> decode_reply<F>(XdrReader&, Payload, std::int64_t&);
// clang-format off: it does not see that these are calls
#define ASHLAR_INSTANTIATE_ALL(X) \
  X(Lookup) X(Mknod) X(Mkdir) X(Unlink) X(Rmdir) X(Symlink) X(Rename) X(Link) X(Create) X(Put) \
  X(Icreate) X(Namelink) X(Stat) X(Readlink) X(Truncate) X(Open) X(Opendir) X(Statfs) \
  X(Access) X(Setattr) X(Setxattr) X(Getxattr) X(Removexattr) X(Xattrop) X(Inodelk) X(Entrylk) \
  X(Lease) X(Getactivelk) X(Setactivelk) X(Read) X(Write) X(Flush) X(Fsync) X(Fsyncdir) \
  X(Ftruncate) X(Fstat) X(Fsetattr) X(Lk) X(Readdir) X(Readdirp) X(Finodelk) X(Fentrylk) \
  X(Fxattrop) X(Fgetxattr) X(Fsetxattr) X(Fremovexattr) X(Rchecksum) X(Fallocate) X(Discard) \
  X(Zerofill) X(Seek) X(CopyFileRange) X(Ipc)
// clang-format on
ASHLAR_INSTANTIATE_ALL(ASHLAR_INSTANTIATE)

}  // namespace ashlar::glfs4
