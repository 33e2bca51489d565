#pragma once

#include "core/fops.h"
#include "rpc/codec/xdr.h"

/// File operations v400: requests and replies as bytes (`spec/wire.md` §3.5–3.7). Works for every F
/// of AllFops. Bulk data (WRITE and PUT requests, READ replies) is not part of the encoded bytes:
/// it follows them in the record, and decode takes it as `bulk`.
namespace ashlar::glfs4 {

/// The peer's number of an open file; -1: none, -2: anonymous (`spec/wire.md` §5.4).
inline constexpr std::int64_t no_fd = -1, anonymous_fd = -2;

/// Client side: what the brick calls an fd.
class FdNumbers {
 public:
  virtual ~FdNumbers() = default;
  virtual std::int64_t number(Fd& fd) = 0;
};

/// Brick side: what a request's gfids and fd numbers mean.
class RequestResolver {
 public:
  virtual ~RequestResolver() = default;
  /// `gfid` is not null.
  virtual InodePtr inode(const Gfid& gfid) = 0;
  /// errors  badf, noent as `spec/wire.md` §5.3
  virtual Result<FdPtr> fd(std::int64_t number, const Gfid& gfid) = 0;
};

template <class F>
void encode_request(XdrWriter& out, const F& op, FdNumbers& fds);

/// A null gfid leaves loc.inode (or loc.parent) empty; an fd that the resolver refuses leaves `fd`
/// empty and gives its error in `fd_error`: both are the caller's to answer.
/// errors  badmsg: the bytes are no such request
template <class F>
Result<F> decode_request(XdrReader& in, RequestResolver& resolver, Payload bulk, Error& fd_error);

/// `fd_number`: for replies that carry one (open, opendir, create).
template <class F>
void encode_reply(XdrWriter& out, const Result<typename F::Reply>& reply, std::int64_t fd_number);

/// The outcome that the peer sent, and in `fd_number` the number that it gave a new fd; the reply's
/// FdPtr is left empty. errors  what the peer answered; badmsg: the bytes are no such reply
template <class F>
Result<typename F::Reply> decode_reply(XdrReader& in, Payload bulk, std::int64_t& fd_number);

}  // namespace ashlar::glfs4
