// Passes glusterd's requests about checksums to storage/posix.
#include "glusterfsd/admin/brick_bitrot.h"

#include <nlohmann/json.hpp>
#include <string>

#include "glusterfsd/admin/brick_files.h"
#include "protocol/bitrot.h"

namespace ashlar {
namespace {

constexpr std::size_t damaged_files_shown = 1000;

Result<Dict> ask_posix(Graph& graph, Ipc op) {
  Call call;
  TRY(Ipc::Reply reply, brick_xlator(graph).fop(call, op));
  return std::move(reply.xdata);
}

Result<nlohmann::json> damaged_files(Graph& graph) {
  TRY(const Dict reply, ask_posix(graph, bitrot::request(bitrot::Request::list_damage)));
  nlohmann::json files = nlohmann::json::array();
  for (const auto& [gfid, ranges] :
       bitrot::decode_damage(reply.get_bytes(bitrot::damage_key).value_or(""))) {
    if (files.size() == damaged_files_shown) break;
    files.push_back({{"gfid", gfid.text()}, {"path", path_of(graph, gfid)}});
  }
  return files;
}

}  // namespace

Result<nlohmann::json> bitrot_status(Graph& graph, const nlohmann::json& question) {
  TRY(nlohmann::json status,
      ipc_as_json(brick_xlator(graph), bitrot::request(bitrot::Request::status)));
  if (question.at("action") == "damage") {
    TRY(status["files"], damaged_files(graph));
  }
  return status;
}

Result<nlohmann::json> start_scrub(Graph& graph, const nlohmann::json&) {
  const Result<Dict> started = ask_posix(graph, bitrot::request(bitrot::Request::start_scrub));
  if (!started && started.error() != Errno::busy) return std::unexpected(started.error());
  return nlohmann::json{{"is_started", started.has_value()}};
}

Result<nlohmann::json> accept_damage(Graph& graph, const nlohmann::json& question) {
  const std::string path = question.at("path");
  std::optional<Gfid> gfid = Gfid::parse(path);
  if (!gfid) {
    const Result<InodePtr> inode = find_path(graph, path);
    if (!inode && (inode.error() == Errno::noent || inode.error() == Errno::notdir))
      return nlohmann::json{{"is_accepted", false}};
    if (!inode) return std::unexpected(inode.error());
    gfid = (*inode)->gfid();
  }
  Ipc op = bitrot::request(bitrot::Request::accept);
  op.xdata.set_gfid(bitrot::gfid_key, *gfid);
  const Result<Dict> accepted = ask_posix(graph, std::move(op));
  if (!accepted && accepted.error() != Errno::nodata) return std::unexpected(accepted.error());
  return nlohmann::json{{"is_accepted", accepted.has_value()}};
}

}  // namespace ashlar
