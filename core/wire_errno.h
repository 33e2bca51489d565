// Errno: the error codes of fops and of the wire protocol.
#pragma once

#include <cerrno>
#include <cstdint>
#include <string_view>

namespace ashlar {

/// The protocol's platform-neutral error codes; on Linux they equal errno.
/// Any 32-bit value may arrive from a peer, so values without an enumerator are legal.
enum class Errno : std::int32_t {
  ok = 0,
  perm = EPERM,
  noent = ENOENT,
  srch = ESRCH,
  intr = EINTR,
  io = EIO,
  nxio = ENXIO,
  toobig = E2BIG,
  badf = EBADF,
  again = EAGAIN,
  nomem = ENOMEM,
  acces = EACCES,
  fault = EFAULT,
  busy = EBUSY,
  exist = EEXIST,
  xdev = EXDEV,
  nodev = ENODEV,
  notdir = ENOTDIR,
  isdir = EISDIR,
  inval = EINVAL,
  nfile = ENFILE,
  mfile = EMFILE,
  txtbsy = ETXTBSY,
  fbig = EFBIG,
  nospc = ENOSPC,
  spipe = ESPIPE,
  rofs = EROFS,
  mlink = EMLINK,
  pipe = EPIPE,
  range = ERANGE,
  deadlk = EDEADLK,
  nametoolong = ENAMETOOLONG,
  nolck = ENOLCK,
  nosys = ENOSYS,
  notempty = ENOTEMPTY,
  loop = ELOOP,
  nodata = ENODATA,
  proto = EPROTO,
  badmsg = EBADMSG,
  overflow = EOVERFLOW,
  badfd = EBADFD,
  remote = EREMOTE,
  opnotsupp = EOPNOTSUPP,
  addrinuse = EADDRINUSE,
  connreset = ECONNRESET,
  notconn = ENOTCONN,
  timedout = ETIMEDOUT,
  connrefused = ECONNREFUSED,
  hostunreach = EHOSTUNREACH,
  inprogress = EINPROGRESS,
  stale = ESTALE,
  dquot = EDQUOT,
  canceled = ECANCELED,
};

/// The calling thread's errno, to be taken at once after the failed call.
inline Errno last_errno() { return static_cast<Errno>(errno); }

/// Text for people, as strerror(3) gives it; valid for ever.
std::string_view describe(Errno code);

}  // namespace ashlar
