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

/// `path` may also be a gfid. Returns false if the brick has no such damaged file.
Result<bool> accept_file(Graph& graph, const std::string& path) {
  std::optional<Gfid> gfid = Gfid::parse(path);
  if (!gfid) {
    const Result<InodePtr> inode = find_path(graph, path);
    if (!inode && (inode.error() == Errno::noent || inode.error() == Errno::notdir)) return false;
    if (!inode) return std::unexpected(inode.error());
    gfid = (*inode)->gfid();
  }
  Ipc op = bitrot::request(bitrot::Request::accept);
  op.xdata.set_gfid(bitrot::gfid_key, *gfid);
  const Result<Dict> accepted = ask_posix(graph, std::move(op));
  if (!accepted && accepted.error() != Errno::nodata) return std::unexpected(accepted.error());
  return accepted.has_value();
}

}  // namespace

Result<nlohmann::json> answer_bitrot_question(Graph& graph, const nlohmann::json& question) {
  const std::string action = question.at("action");
  nlohmann::json answer = nlohmann::json::object();
  if (action == "accept") {
    TRY(answer["is_accepted"], accept_file(graph, question.at("path")));
    return answer;
  }
  if (action == "scrub") {
    const Result<Dict> started = ask_posix(graph, bitrot::request(bitrot::Request::start_scrub));
    if (!started && started.error() != Errno::busy) return std::unexpected(started.error());
    answer["is_started"] = started.has_value();
    return answer;
  }
  if (action != "status" && action != "damage")
    return fail(Errno::opnotsupp, "brick",
                "this brick does not support the bitrot action " + action +
                    "; restart it so that it runs the same release as glusterd");
  TRY(const Dict status, ask_posix(graph, bitrot::request(bitrot::Request::status)));
  for (const auto& [key, value] : status)
    answer[std::string(key.text())] = status.get_int(key.text()).value_or(0);
  if (action == "damage") {
    TRY(answer["files"], damaged_files(graph));
  }
  return answer;
}

}  // namespace ashlar
