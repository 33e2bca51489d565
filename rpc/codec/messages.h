#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rpc/codec/xdr.h"

/// Messages of all programs but the file operations, by `spec/wire.md` §2, §4, §7, §9.4. Each has a
/// layout function that xdr::write and xdr::read use; the member order is the wire's.
namespace ashlar::msg {

using xdr::DictBlob;

struct ProgramId {
  std::uint32_t number;
  std::uint32_t version;
  friend bool operator==(const ProgramId&, const ProgramId&) = default;
};

namespace programs {
inline constexpr ProgramId dump{123451501, 1}, portmap{34123456, 1}, handshake{14398633, 2},
    glfs4{1298437, 400}, callback{52743234, 1}, brick_op{4867634, 2},
    local{1634953324, 1};  // of Ashlar only
}

enum DumpProc : std::uint32_t { dump_dump = 1, dump_ping = 2 };
enum LocalProc : std::uint32_t {
  local_offer = 1,
  local_use = 2,
  local_memory = 3,
  local_rings = 4
};
enum PortmapProc : std::uint32_t { port_by_brick = 1, sign_in = 4, sign_out = 5 };
enum HandshakeProc : std::uint32_t {
  setvolume = 1,
  getspec = 2,
  handshake_ping = 3,
  set_lk_ver = 4,
  event_notify = 5,
  get_volume_info = 6,
  get_snapshot_info = 7
};
enum CallbackProc : std::uint32_t {
  fetchspec = 1,
  ino_flush = 2,
  cb_event_notify = 3,
  get_snaps = 4,
  cache_invalidation = 5,
  child_up = 6,
  child_down = 7,
  recall_lease = 8,
  statedump = 9,
  inodelk_contention = 10,
  entrylk_contention = 11
};
enum BrickOpProc : std::uint32_t {
  terminate = 1,
  xlator_info = 2,
  xlator_op = 3,
  brick_status = 4,
  brick_operation = 5,
  xlator_defrag = 6,
  node_profile = 7,
  node_status = 8,
  volume_barrier = 9,
  brick_barrier = 10,
  node_bitrot = 11,
  brick_attach = 12,
  dump_metrics = 13
};

inline constexpr std::uint64_t dump_gfs_id = 0xcaed;

struct Empty {};
struct DumpRequest {
  std::uint64_t gfs_id = dump_gfs_id;
};
struct DumpProgram {
  std::string progname;
  std::uint64_t prognum = 0, progver = 0;
};
struct DumpReply {
  std::uint64_t gfs_id = 0;
  std::int32_t op_ret = 0, op_errno = 0;
  std::vector<DumpProgram> programs;
};
/// Replies that say only how it went: PING among them.
struct CommonReply {
  std::int32_t op_ret = 0, op_errno = 0;
  DictBlob xdata;
};

struct PortByBrickRequest {
  std::string brick;
};
struct PortByBrickReply {
  std::int32_t op_ret = 0, op_errno = 0, status = 0, port = 0;
};
struct SignInRequest {
  std::string brick;
  std::int32_t port = 0, pid = 0;
};
struct SignOutRequest {
  std::string brick;
  std::int32_t port = 0, rdma_port = 0;
};
struct SignReply {
  std::int32_t op_ret = 0, op_errno = 0;
};

struct SetvolumeRequest {
  DictBlob dict;
};
struct SetvolumeReply {
  std::int32_t op_ret = 0, op_errno = 0;
  DictBlob dict;
};
struct GetspecRequest {
  std::uint32_t flags = 0;
  std::string key;
  DictBlob xdata;
};
struct GetspecReply {
  std::int32_t op_ret = 0, op_errno = 0;
  std::string spec;
  DictBlob xdata;
};
struct SetLkVerRequest {
  std::string uid;
  std::int32_t lk_ver = 0;
};
struct SetLkVerReply {
  std::int32_t op_ret = 0, op_errno = 0, lk_ver = 0;
};
struct EventNotifyRequest {
  std::int32_t op = 0;
  DictBlob dict;
};
struct EventNotifyReply {
  std::int32_t op_ret = 0, op_errno = 0;
  DictBlob dict;
};
/// GET_VOLUME_INFO and GET_SNAPSHOT_INFO.
struct GetInfoRequest {
  DictBlob dict;
};
struct GetInfoReply {
  std::int32_t op_ret = 0, op_errno = 0;
  std::string op_errstr;
  DictBlob dict;
};

struct BrickOpRequest {
  std::string name;
  std::int32_t op = 0;
  DictBlob input;
  DictBlob dict;
};
struct BrickOpReply {
  std::int32_t op_ret = 0, op_errno = 0;
  DictBlob output;
  std::string op_errstr;
};

struct CacheInvalidationBody {
  std::string gfid;  ///< 36 characters of text.
  std::uint32_t event_type = 1, flags = 0, expire_time_attr = 0;
  Iatt stat, parent_stat, oldparent_stat;
  DictBlob xdata;
};
struct RecallLeaseBody {
  Gfid gfid;
  std::uint32_t lease_type = 0;
  std::array<std::uint8_t, 16> tid{};
  DictBlob xdata;
};
struct InodelkContentionBody {
  Gfid gfid;
  Flock flock;
  std::uint32_t pid = 0;
  std::string domain;
  DictBlob xdata;
};
struct EntrylkContentionBody {
  Gfid gfid;
  std::uint32_t type = 0, pid = 0;
  std::string name, domain;
  DictBlob xdata;
};
/// Where one end of a pair of sockets is to be had; `pid` 0: there is none.
struct LocalLink {
  std::int32_t pid = 0;
  std::int32_t descriptor = -1;
  Gfid token;
};
struct ShmMemory {
  std::int32_t pid = 0;
  std::int32_t memory = -1;
  std::int32_t ledger = -1;
  Gfid token;
};
struct ShmRings {
  std::int32_t pid = 0;
  std::int32_t memory = -1;
  std::int32_t bell_of_client = -1;
  std::int32_t bell_of_server = -1;
  Gfid token;
};
struct StatedumpBody {
  std::uint32_t pid = 0;
};

// clang-format off
void layout(auto&, Empty&) {}
void layout(auto&, const Empty&) {}
template <class M, class T> concept Is = std::same_as<std::remove_const_t<M>, T>;
void layout(auto& x, Is<DumpRequest> auto& m) { x(m.gfs_id); }
void layout(auto& x, Is<DumpProgram> auto& m) { x(m.progname, m.prognum, m.progver); }
void layout(auto& x, Is<DumpReply> auto& m) { x(m.gfs_id, m.op_ret, m.op_errno, m.programs); }
void layout(auto& x, Is<CommonReply> auto& m) { x(m.op_ret, m.op_errno, m.xdata); }
void layout(auto& x, Is<PortByBrickRequest> auto& m) { x(m.brick); }
void layout(auto& x, Is<PortByBrickReply> auto& m) { x(m.op_ret, m.op_errno, m.status, m.port); }
void layout(auto& x, Is<SignInRequest> auto& m) { x(m.brick, m.port, m.pid); }
void layout(auto& x, Is<SignOutRequest> auto& m) { x(m.brick, m.port, m.rdma_port); }
void layout(auto& x, Is<SignReply> auto& m) { x(m.op_ret, m.op_errno); }
void layout(auto& x, Is<SetvolumeRequest> auto& m) { x(m.dict); }
void layout(auto& x, Is<SetvolumeReply> auto& m) { x(m.op_ret, m.op_errno, m.dict); }
void layout(auto& x, Is<GetspecRequest> auto& m) { x(m.flags, m.key, m.xdata); }
void layout(auto& x, Is<GetspecReply> auto& m) { x(m.op_ret, m.op_errno, m.spec, m.xdata); }
void layout(auto& x, Is<SetLkVerRequest> auto& m) { x(m.uid, m.lk_ver); }
void layout(auto& x, Is<SetLkVerReply> auto& m) { x(m.op_ret, m.op_errno, m.lk_ver); }
void layout(auto& x, Is<EventNotifyRequest> auto& m) { x(m.op, m.dict); }
void layout(auto& x, Is<EventNotifyReply> auto& m) { x(m.op_ret, m.op_errno, m.dict); }
void layout(auto& x, Is<GetInfoRequest> auto& m) { x(m.dict); }
void layout(auto& x, Is<GetInfoReply> auto& m) { x(m.op_ret, m.op_errno, m.op_errstr, m.dict); }
void layout(auto& x, Is<BrickOpRequest> auto& m) { x(m.name, m.op, m.input, m.dict); }
void layout(auto& x, Is<BrickOpReply> auto& m) { x(m.op_ret, m.op_errno, m.output, m.op_errstr); }
void layout(auto& x, Is<RecallLeaseBody> auto& m) { x(m.gfid, m.lease_type, m.tid, m.xdata); }
void layout(auto& x, Is<InodelkContentionBody> auto& m) { x(m.gfid, m.flock, m.pid, m.domain, m.xdata); }
void layout(auto& x, Is<EntrylkContentionBody> auto& m) { x(m.gfid, m.type, m.pid, m.name, m.domain, m.xdata); }
void layout(auto& x, Is<LocalLink> auto& m) { x(m.pid, m.descriptor, m.token); }
void layout(auto& x, Is<ShmMemory> auto& m) { x(m.pid, m.memory, m.ledger, m.token); }
void layout(auto& x, Is<ShmRings> auto& m) { x(m.pid, m.memory, m.bell_of_client, m.bell_of_server, m.token); }
void layout(auto& x, Is<StatedumpBody> auto& m) { x(m.pid); }
// clang-format on
void layout(auto& x, Is<CacheInvalidationBody> auto& m) {
  x(m.gfid, m.event_type, m.flags, m.expire_time_attr);
  for (auto* iatt : {&m.stat, &m.parent_stat, &m.oldparent_stat}) {
    if constexpr (std::remove_reference_t<decltype(x)>::reading)
      xdr::read_iatt_old(x.stream(), *iatt);
    else
      xdr::write_iatt_old(x.stream(), *iatt);
  }
  x(m.xdata);
}

}  // namespace ashlar::msg
