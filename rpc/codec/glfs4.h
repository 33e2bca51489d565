// The interface of the fop codec (docs/internals/wire-protocol.md).
#pragma once

#include "core/fops.h"
#include "rpc/codec/xdr.h"

/// File operations v400: requests and replies as bytes. Works for every F
/// of AllFops. Bulk data (WRITE and PUT requests, READ replies) is not part of the encoded bytes:
/// it follows them in the record, and decode takes it as `bulk`.
namespace ashlar::glfs4 {

/// The peer's number of an open file; -1: none, -2: anonymous.
inline constexpr std::int64_t no_fd = -1, anonymous_fd = -2;

/// Client side: maps an fd to the brick's number for it.
class FdNumbers {
 public:
  virtual ~FdNumbers() = default;
  virtual std::int64_t number(Fd& fd) = 0;
};

/// Brick side: resolves the gfids and fd numbers of a request.
class RequestResolver {
 public:
  virtual ~RequestResolver() = default;
  /// `gfid` is not null.
  virtual InodePtr inode(const Gfid& gfid) = 0;
  /// errors  badf: the number is not open · inval: an anonymous fd without a gfid
  virtual Result<FdPtr> fd(std::int64_t number, const Gfid& gfid) = 0;
};

template <class F>
void encode_request(XdrWriter& out, const F& op, FdNumbers& fds);

/// A null gfid leaves loc.inode or loc.parent empty. An fd that the resolver rejects leaves `fd`
/// empty and stores the error in `fd_error`. The caller must handle both cases.
/// errors  badmsg: the bytes are not a valid request
template <class F>
Result<F> decode_request(XdrReader& in, RequestResolver& resolver, Payload bulk, Error& fd_error);

/// `fd_number`: for replies that carry one (open, opendir, create).
template <class F>
void encode_reply(XdrWriter& out, const Result<typename F::Reply>& reply, std::int64_t fd_number);

/// Returns the peer's reply or error. `fd_number` receives the number of a newly opened file; the
/// reply's FdPtr is left empty.
/// errors  the peer's error · badmsg: the bytes are not a valid reply
template <class F>
Result<typename F::Reply> decode_reply(XdrReader& in, Payload bulk, std::int64_t& fd_number);

}  // namespace ashlar::glfs4
