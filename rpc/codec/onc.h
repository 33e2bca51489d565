// ONC RPC headers and credentials (docs/internals/wire-protocol.md).
#pragma once

#include <cstdint>
#include <span>

#include "core/call.h"
#include "core/result.h"
#include "rpc/codec/messages.h"
#include "rpc/codec/xdr.h"

/// ONC RPC headers (RFC 5531) as GlusterFS uses them. A message is built
/// in one XdrWriter: record mark, header, body; finish() fills in what is known at the end.
namespace ashlar::onc {

using msg::ProgramId;

inline constexpr std::size_t mark_bytes = 4;
inline constexpr std::uint32_t last_fragment = 0x80000000u;
/// A bit of the record mark: the record carries references to shared memory instead of its payload.
/// It is valid only on connections that have negotiated it (rpc/shm/memory.h).
inline constexpr std::uint32_t lent_payload = 0x40000000u;
inline constexpr std::size_t credential_bytes_max = 400;
/// xid, type, RPC version, program, version, procedure, flavor, length of the credential.
inline constexpr std::size_t call_prefix_bytes = 32;
/// An accepted reply's header with an empty verifier.
inline constexpr std::size_t reply_header_bytes = 24;

enum class MessageType : std::uint32_t { call = 0, reply = 1 };

enum class Flavor : std::uint32_t {
  none = 0,
  unix_style = 1,
  glusterfs = 5,
  glusterfs_v2 = 390039,
  glusterfs_v3 = 390040
};

enum class AcceptStatus : std::uint32_t {
  success = 0,
  program_unavailable = 1,
  program_mismatch = 2,
  procedure_unavailable = 3,
  garbage_arguments = 4,
  system_error = 5
};

struct CallHeader {
  std::uint32_t xid = 0;
  ProgramId program{0, 0};
  std::uint32_t procedure = 0;
  Flavor flavor = Flavor::none;
  std::span<const std::byte> credential = {};
};

struct ReplyHeader {
  std::uint32_t xid = 0;
  bool is_accepted = false;
  /// Of an accepted reply; otherwise the reject status.
  std::uint32_t status = 0;
  bool is_success() const { return is_accepted && status == 0; }
};

/// Starts a call: record mark, header and `caller`'s credential in the form of `flavor`; the xid
/// comes with finish(). Groups that do not fit the 400 bytes are left out, and an empty lock owner
/// is sent as the pid in 4 little-endian bytes.
void begin_call(XdrWriter& out, ProgramId program, std::uint32_t procedure, Flavor flavor,
                const Call& caller);
/// Starts an accepted reply. program_mismatch is followed by the versions, which the caller adds.
void begin_reply(XdrWriter& out, std::uint32_t xid, AcceptStatus status);
/// Writes a whole rejected reply: AUTH_ERROR with auth_stat 2.
void write_auth_error(XdrWriter& out, std::uint32_t xid);
/// Fills in the length of the one fragment; `payload_bytes` follow the written bytes.
void finish(XdrWriter& out, std::size_t payload_bytes);
/// As above for a call, whose xid is now known.
void finish(XdrWriter& out, std::size_t payload_bytes, std::uint32_t xid);
/// Changes the record mark of a finished message: `places_bytes` of references to shared memory
/// follow instead of the payload.
void mark_lent(IoBuf& message, std::size_t places_bytes);

/// Reads a call header from its first byte on; the reader then stands at the arguments. The
/// credential is a view into the reader's bytes.
/// errors  badmsg: too short, a credential over 400 bytes, or another RPC version
Result<CallHeader> read_call_header(XdrReader& in);
/// errors  badmsg
Result<ReplyHeader> read_reply_header(XdrReader& in);

/// Fills uid, gid, groups, pid, lock owner and time stamp of `caller`. A flavor that is not known
/// counts as none: uid and gid 0.
/// errors  badmsg: the bytes are no such credential; toobig: a lock owner over 91 bytes
/// cost    one allocation when there are groups
Result<Void> read_credential(Flavor flavor, std::span<const std::byte> bytes, Call& caller);

}  // namespace ashlar::onc
