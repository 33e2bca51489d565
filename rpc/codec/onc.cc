// Encodes and decodes ONC RPC headers and credentials.
#include "rpc/codec/onc.h"

#include <endian.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstring>

namespace ashlar::onc {
namespace {

constexpr std::uint32_t rpc_version = 2;
/// One unit for each group and for each byte of the lock owner.
constexpr std::size_t units_max_v2 = 95, units_max_v3 = 91;
constexpr std::size_t groups_max_v1 = 16;

LkOwner owner_or_pid(const Call& caller) {
  if (caller.lk_owner.size > 0) return caller.lk_owner;
  LkOwner owner{.size = 4};
  const auto pid = static_cast<std::uint32_t>(caller.pid);
  for (unsigned i = 0; i < 4; ++i) owner.bytes[i] = static_cast<std::uint8_t>(pid >> (8 * i));
  return owner;
}

void write_groups_and_owner(XdrWriter& out, const Call& caller, std::size_t units_max) {
  const LkOwner owner = owner_or_pid(caller);
  const std::size_t count = std::min(caller.groups.size(), units_max - owner.size);
  out.u32(static_cast<std::uint32_t>(count));
  for (std::size_t i = 0; i < count; ++i) out.u32(caller.groups[i]);
  out.bytes(owner.view());
}

void write_credential(XdrWriter& out, Flavor flavor, const Call& caller) {
  if (flavor == Flavor::none) return;
  out.i32(caller.pid);
  out.u32(caller.uid);
  out.u32(caller.gid);
  if (flavor == Flavor::glusterfs_v3) {
    out.u32(caller.time_flags);
    out.u32(caller.time.nsec);
    out.i64(caller.time.sec);
  }
  write_groups_and_owner(out, caller, flavor == Flavor::glusterfs_v3 ? units_max_v3 : units_max_v2);
}

void read_groups(XdrReader& in, std::size_t count, Call& caller) {
  if (count > in.left() / 4) return in.fail();
  caller.groups.resize(count);
  for (std::uint32_t& group : caller.groups) group = in.u32();
}

void read_gluster(XdrReader& in, bool is_v3, Call& caller, bool& owner_too_big) {
  caller.pid = in.i32();
  caller.uid = in.u32();
  caller.gid = in.u32();
  if (is_v3) {
    caller.time_flags = in.u32();
    caller.time.nsec = in.u32();
    caller.time.sec = in.i64();
  }
  read_groups(in, in.u32(), caller);
  const std::string_view owner = in.bytes();
  owner_too_big = owner.size() > LkOwner::bytes_max;
  if (owner_too_big) return;
  caller.lk_owner.size = static_cast<std::uint8_t>(owner.size());
  std::ranges::copy(owner, caller.lk_owner.bytes.begin());
}

void read_gluster_v1(XdrReader& in, Call& caller) {
  caller.lk_owner = LkOwner::from_number(in.u64());
  caller.pid = in.i32();
  caller.uid = in.u32();
  caller.gid = in.u32();
  const std::size_t count = in.u32();
  if (count > groups_max_v1) return in.fail();
  read_groups(in, count, caller);
}

void read_unix(XdrReader& in, Call& caller) {
  in.u32();    // stamp
  in.bytes();  // machine name
  caller.uid = in.u32();
  caller.gid = in.u32();
  read_groups(in, in.u32(), caller);
}

}  // namespace

void begin_call(XdrWriter& out, ProgramId program, std::uint32_t procedure, Flavor flavor,
                const Call& caller) {
  for (std::uint32_t word :
       {0u, 0u, static_cast<std::uint32_t>(MessageType::call), rpc_version, program.number,
        program.version, procedure, static_cast<std::uint32_t>(flavor)})
    out.u32(word);
  const std::size_t length_at = out.size();
  out.u32(0);
  write_credential(out, flavor, caller);
  out.patch_u32(length_at, static_cast<std::uint32_t>(out.size() - length_at - 4));
  out.u32(0);  // verifier: none, empty
  out.u32(0);
}

void begin_reply(XdrWriter& out, std::uint32_t xid, AcceptStatus status) {
  for (std::uint32_t word : {0u, xid, static_cast<std::uint32_t>(MessageType::reply), 0u, 0u, 0u,
                             static_cast<std::uint32_t>(status)})
    out.u32(word);
}

void write_auth_error(XdrWriter& out, std::uint32_t xid) {
  constexpr std::uint32_t rejected = 1, auth_error = 1, rejected_credential = 2;
  for (std::uint32_t word : {0u, xid, static_cast<std::uint32_t>(MessageType::reply), rejected,
                             auth_error, rejected_credential})
    out.u32(word);
}

void finish(XdrWriter& out, std::size_t payload_bytes) {
  const std::size_t bytes = out.size() - mark_bytes + payload_bytes;
  out.patch_u32(0, last_fragment | static_cast<std::uint32_t>(bytes));
}

void finish(XdrWriter& out, std::size_t payload_bytes, std::uint32_t xid) {
  finish(out, payload_bytes);
  out.patch_u32(mark_bytes, xid);
}

void mark_lent(IoBuf& message, std::size_t places_bytes) {
  const std::size_t bytes = message.size() - mark_bytes + places_bytes;
  const std::uint32_t mark =
      htobe32(last_fragment | lent_payload | static_cast<std::uint32_t>(bytes));
  std::memcpy(message.data(), &mark, sizeof mark);
}

Result<CallHeader> read_call_header(XdrReader& in) {
  CallHeader header;
  header.xid = in.u32();
  in.u32();  // the message type, which the caller has checked
  if (const std::uint32_t version = in.u32(); in.ok() && version != rpc_version)
    return fail(Errno::badmsg, "rpc", fmt::format("a call of RPC version {}", version));
  header.program.number = in.u32();
  header.program.version = in.u32();
  header.procedure = in.u32();
  header.flavor = static_cast<Flavor>(in.u32());
  const std::string_view credential = in.bytes();
  in.u32();  // verifier flavor
  const std::string_view verifier = in.bytes();
  if (!in.ok() || credential.size() > credential_bytes_max ||
      verifier.size() > credential_bytes_max)
    return fail(Errno::badmsg, "rpc", "a call with a malformed header");
  header.credential = std::as_bytes(std::span(credential));
  return header;
}

Result<ReplyHeader> read_reply_header(XdrReader& in) {
  ReplyHeader header;
  header.xid = in.u32();
  in.u32();
  header.is_accepted = in.u32() == 0;
  if (header.is_accepted) {
    in.u32();  // verifier flavor
    in.bytes();
  }
  header.status = in.u32();
  if (!in.ok()) return fail(Errno::badmsg, "rpc", "a reply with a malformed header");
  return header;
}

Result<Void> read_credential(Flavor flavor, std::span<const std::byte> bytes, Call& caller) {
  XdrReader in(bytes);
  bool owner_too_big = false;
  switch (flavor) {
    case Flavor::glusterfs_v3:
    case Flavor::glusterfs_v2:
      read_gluster(in, flavor == Flavor::glusterfs_v3, caller, owner_too_big);
      break;
    case Flavor::glusterfs:
      read_gluster_v1(in, caller);
      break;
    case Flavor::unix_style:
      read_unix(in, caller);
      break;
    case Flavor::none:
    default:
      break;
  }
  if (owner_too_big) return fail(Errno::toobig, "rpc", "a lock owner of more than 91 bytes");
  if (!in.ok()) return fail(Errno::badmsg, "rpc", "a malformed credential");
  return Void{};
}

}  // namespace ashlar::onc
