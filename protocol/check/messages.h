// The requests of the volume check, and their replies (docs/internals/volume-check.md).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/xlator.h"
#include "protocol/encoding/fields.h"
#include "protocol/fops/gone.h"
#include "protocol/keys.h"

namespace ashlar::fsck {

/// The values of Ipc::op. Bricks answer the first three, and only to trusted clients. The others
/// stay within the client.
inline constexpr std::uint32_t scan_ipc = 0x41434b01,  ///< ScanRequest and ScanReply.
    probe_ipc = 0x41434b02,                            ///< Gfid and Probe.
    examine_handle_ipc = 0x41434b03,                   ///< Examination and Verdict.
    list_names_ipc = 0x41434b11,                       ///< NamesRequest and NamesReply.
    examine_name_ipc = 0x41434b12,                     ///< Examination and Verdict.
    list_shards_ipc = 0x41434b21,                      ///< ShardsRequest and ShardsReply.
    examine_shard_ipc = 0x41434b22;                    ///< Examination and Verdict.

constexpr bool is_for_brick(std::uint32_t op) { return op >= scan_ipc && op <= examine_handle_ipc; }
constexpr bool is_for_distribute(std::uint32_t op) {
  return op == list_names_ipc || op == examine_name_ipc;
}
constexpr bool is_for_shard(std::uint32_t op) {
  return op == list_shards_ipc || op == examine_shard_ipc;
}

enum class Mode : std::uint8_t { report, repair, purge };

enum class Kind : std::uint8_t {
  orphan_shard,
  nameless_file,
  dangling_handle,
  missing_handle,
  stale_linkto,
  missing_linkto,
  duplicate_name,
  shard_size,
  leftover,
};

inline std::string_view name_of(Kind kind) {
  constexpr std::array<std::string_view, 9> names = {
      "orphan-shard",   "nameless-file",  "dangling-handle", "missing-handle", "stale-linkto",
      "missing-linkto", "duplicate-name", "shard-size",      "leftover"};
  const auto index = static_cast<std::size_t>(kind);
  return index < names.size() ? names[index] : "unknown";
}

/// What a scan has seen without locks. It may be an operation in progress.
struct Suspect {
  Kind kind = Kind::leftover;
  Gfid gfid = {};    ///< For shards, that of their file. Null for a name without a gfid.
  Gfid parent = {};  ///< With `name`, if the suspect is a name.
  std::string name = {};
  std::string path = {};
  bool is_directory = false;
  std::int64_t age_s = 0;                  ///< Only bricks set this.
  std::vector<std::uint64_t> shards = {};  ///< Indexes, in ascending order.
};
void fields(auto& io, encoding::Is<Suspect> auto& s) {
  io(s.kind, s.gfid, s.parent, s.name, s.path, s.is_directory, s.age_s, s.shards);
}

/// What removes a finding.
enum class Remedy : std::uint8_t { repair, purge, manual };

/// A suspect that an examination has confirmed.
struct Finding {
  Kind kind = Kind::leftover;
  Remedy remedy = Remedy::repair;
  std::string path = {};
  std::uint64_t bytes = 0;
  std::string condition = {};
  /// The objects whose age, retention and pending heal decide whether the finding counts.
  std::vector<Gfid> objects = {};
  std::string action = {};  ///< What was done about it, if anything.
  bool is_repaired = false;

  Finding repaired(std::string how) const {
    Finding done = *this;
    done.action = std::move(how);
    done.is_repaired = true;
    return done;
  }
};
void fields(auto& io, encoding::Is<Finding> auto& f) {
  io(f.kind, f.remedy, f.path, f.bytes, f.condition, f.objects, f.action, f.is_repaired);
}

/// Asks to examine a suspect under its locks, and to repair it as far as the mode allows.
struct Examination {
  Suspect suspect;
  Mode mode = Mode::report;
};
void fields(auto& io, encoding::Is<Examination> auto& e) { io(e.suspect, e.mode); }

/// Empty if nothing is wrong with the suspect.
using Verdict = std::optional<Finding>;

/// What one step of a pass has seen.
struct Step {
  std::uint64_t objects = 0;
  std::vector<Suspect> suspects;
  std::vector<std::string> problems;  ///< What could not be read, and why.
};
void fields(auto& io, encoding::Is<Step> auto& s) { io(s.objects, s.suspects, s.problems); }

struct ScanRequest {
  std::uint32_t position = 0;  ///< See HandleWalk.
  Gfid gfid = {};              ///< The first handle to examine.
  std::int64_t offset = 0;     ///< Where to continue the listing of that directory.
  bool is_single = false;      ///< Examine no other handle.
};
void fields(auto& io, encoding::Is<ScanRequest> auto& r) {
  io(r.position, r.gfid, r.offset, r.is_single);
}
struct ScanReply {
  Step step;
  std::optional<ScanRequest> next;
};
void fields(auto& io, encoding::Is<ScanReply> auto& r) { io(r.step, r.next); }

struct Entry {
  Gfid gfid;
  std::string name;
};
void fields(auto& io, encoding::Is<Entry> auto& e) { io(e.gfid, e.name); }

/// What one brick has under a gfid.
struct Probe {
  bool has_handle = false;
  bool is_nameless = false;
  bool is_unlinked = false;  ///< It is open, and in .glusterfs/unlink.
  bool is_linkto = false;
  bool is_empty = false;      ///< A regular file without data, in shards or elsewhere.
  bool is_retained = false;   ///< File-level WORM applies to it.
  bool is_read_only = false;  ///< The whole brick is read-only or under WORM.
  std::uint64_t bytes = 0;
  std::int64_t age_s = 0;         ///< Since the ctime of the brick's file system.
  std::vector<Entry> names = {};  ///< The parents and names that its xattrs record.
  std::string path = {};          ///< Of one of these, which need not exist any more.
  std::string target = {};        ///< Of a symbolic link without a name.
};
void fields(auto& io, encoding::Is<Probe> auto& p) {
  io(p.has_handle, p.is_nameless, p.is_unlinked, p.is_linkto, p.is_empty, p.is_retained,
     p.is_read_only, p.bytes, p.age_s, p.names, p.path, p.target);
}

struct NamesRequest {
  Gfid directory;
  std::string path;  ///< Empty for the root.
  bool is_sharded = false;
};
void fields(auto& io, encoding::Is<NamesRequest> auto& r) { io(r.directory, r.path, r.is_sharded); }
struct NamesReply {
  Step step;
  std::vector<Entry> subdirectories;
};
void fields(auto& io, encoding::Is<NamesReply> auto& r) { io(r.step, r.subdirectories); }

struct ShardsRequest {
  Gfid first = {};               ///< The range of files begins with this gfid.
  std::vector<Gfid> files = {};  ///< To be examined even if they have no shards.
  std::uint64_t names_max = 0;   ///< The range ends before it has more shards than this.
};
void fields(auto& io, encoding::Is<ShardsRequest> auto& r) { io(r.first, r.files, r.names_max); }
struct ShardsReply {
  Step step;
  std::optional<Gfid> next;
};
void fields(auto& io, encoding::Is<ShardsReply> auto& r) { io(r.step, r.next); }

template <class Message>
Dict to_xdata(const Message& message) {
  std::string bytes;
  encoding::Encoder encoder(bytes);
  encoder(message);
  Dict xdata;
  xdata.set_bytes(message_key, std::move(bytes));
  return xdata;
}

/// errors  badmsg
template <class Message>
Result<Message> from_xdata(const Dict& xdata) {
  encoding::Decoder decoder(xdata.get_bytes(message_key).value_or(""));
  Message message{};
  decoder(message);
  if (!decoder.is_valid()) return fail(Errno::badmsg, {}, "a message of the check is malformed");
  return message;
}

/// Sends a request and decodes the reply. Suspends.
template <class Reply, class Request>
Result<Reply> ask(Xlator& xlator, Call call, std::uint32_t number, const Request& request) {
  Ipc op{.op = number, .xdata = to_xdata(request)};
  TRY(const Ipc::Reply reply, xlator.fop(call, op));
  return from_xdata<Reply>(reply.xdata);
}

/// Decodes a request, and encodes what `handler` returns for it.
template <class Request, class Handler>
Result<Ipc::Reply> answer(const Ipc& op, Handler handler) {
  TRY(const Request request, from_xdata<Request>(op.xdata));
  TRY(const auto reply, handler(request));
  return Ipc::Reply{.xdata = to_xdata(reply)};
}

/// Sends a fop with its own copy of the call. Suspends.
template <class F>
Result<typename F::Reply> send(Xlator& xlator, Call call, F op) {
  return xlator.fop(call, op);
}

inline std::string gfid_path(const Gfid& gfid) { return "<gfid:" + gfid.text() + ">"; }

}  // namespace ashlar::fsck
