// The question what has become of the changes of a file that bricks have acknowledged to this
// client but not synced. It never leaves the client. See docs/internals/reconnect.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/xlator.h"

namespace ashlar::unsynced {

/// protocol/client answers this request with a Fate, and features/shard with a list of gfids.
/// Neither suspends or passes the request on.
inline constexpr std::uint32_t query_ipc = 0x41555702;
/// In the request: the gfid of the file.
inline constexpr KeyName file_key{"ashlar.unsynced.file"};
inline constexpr KeyName fate_key{"ashlar.unsynced.fate"};  ///< In the reply: a Fate.
/// In the reply of features/shard: the gfids of the shards with unsynced writes, as text.
inline constexpr KeyName shards_key{"ashlar.unsynced.shards"};

enum class Fate : std::uint8_t {
  unknown,  ///< Neither of the others can be said.
  kept,     ///< The brick is connected, and has never lost a change of the file with its cache.
  at_risk,  ///< The brick is disconnected with recent changes, or a loss is not yet reported.
};

inline Ipc request(const Gfid& file) {
  Ipc op{.op = query_ipc};
  op.xdata.set_gfid(file_key, file);
  return op;
}
inline Gfid file_in(const Ipc& op) { return op.xdata.get_gfid(file_key).value_or(Gfid::null()); }
inline Ipc::Reply reply(Fate fate) {
  Ipc::Reply made;
  made.xdata.set_int(fate_key, static_cast<std::int64_t>(fate));
  return made;
}

/// Returns `unknown` unless `brick` is a protocol/client.
inline Fate fate_on(Xlator& brick, const Gfid& file) {
  if (brick.type() != "protocol/client") return Fate::unknown;
  Call call;
  Ipc op = request(file);
  const Result<Ipc::Reply> answer = brick.fop(call, op);
  return answer ? static_cast<Fate>(answer->xdata.get_int(fate_key).value_or(0)) : Fate::unknown;
}

/// Returns nothing unless `shard` is a features/shard.
inline std::vector<Gfid> shards_of(Xlator& shard, const Gfid& file) {
  std::vector<Gfid> shards;
  if (shard.type() != "features/shard") return shards;
  Call call;
  Ipc op = request(file);
  const Result<Ipc::Reply> answer = shard.fop(call, op);
  const std::string_view list = answer ? answer->xdata.get_bytes(shards_key).value_or("") : "";
  for (std::size_t at = 0; at < list.size(); at += Gfid::text_length)
    if (const auto gfid = Gfid::parse(list.substr(at, Gfid::text_length))) shards.push_back(*gfid);
  return shards;
}

}  // namespace ashlar::unsynced
