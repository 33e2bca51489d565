// Resolves the directories of limits, reads GlusterFS's limits, and passes other requests to
// features/accounting.
#include "glusterfsd/admin/quota_ops.h"

#include <endian.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "glusterfsd/admin/brick_files.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/quota_keys.h"
#include "protocol/recycle.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

/// Nothing if the directory or the xattr does not exist.
Result<std::optional<std::string>> read_directory_xattr(Graph& graph, const std::string& gfid,
                                                        const std::string& name) {
  const std::optional<Gfid> parsed = Gfid::parse(gfid);
  if (!parsed || parsed->is_null()) return fail(Errno::inval, "brick", gfid + " is not a gfid");
  Call call;
  Getxattr op{.loc = Loc::of(graph.inodes().intern(*parsed)), .name_ = name};
  const Result<Getxattr::Reply> reply = brick_xlator(graph).fop(call, op);
  if (reply) return std::string(reply->dict.get_bytes(name).value_or(""));
  const Errno code = reply.error().code;
  if (code == Errno::noent || code == Errno::stale || code == Errno::nodata) return std::nullopt;
  return std::unexpected(reply.error());
}

Result<Json> resolve_directories(Graph& graph, const Json& question) {
  Json found = Json::object();
  for (const std::string name : question.at("names")) {
    if (!name.starts_with('/')) {
      TRY(const auto path, read_directory_xattr(graph, name, "glusterfs.gfidtopath"));
      if (path) found[name] = path->c_str();  // without a terminating NUL
    } else if (const Result<InodePtr> inode = find_path(graph, name)) {
      found[name] = ((*inode)->is_dir() ? (*inode)->gfid() : Gfid::null()).text();
    } else if (inode.error() != Errno::noent && inode.error() != Errno::notdir) {
      return std::unexpected(inode.error());
    }
  }
  return found;
}

Result<Json> read_limit_xattrs(Graph& graph, const Json& question) {
  Json found = Json::object();
  for (const std::string gfid : question.at("names")) {
    for (const std::string xattr : question.at("xattrs")) {
      TRY(const auto value, read_directory_xattr(graph, gfid, xattr));
      std::array<std::uint64_t, 2> numbers{};
      if (!value || value->size() != sizeof numbers) continue;
      std::memcpy(numbers.data(), value->data(), sizeof numbers);
      found[gfid][xattr] = Json::array({static_cast<std::int64_t>(be64toh(numbers[0])),
                                        static_cast<std::int64_t>(be64toh(numbers[1]))});
    }
  }
  return found;
}

/// Finds the directories that have the lineage of one in the question, and maps their gfids to the
/// gfid in the question. All their handles are in one directory of the brick.
Result<Json> find_lineages(Graph& graph, const Json& question) {
  const auto storage = std::ranges::find(graph.spec(), "storage/posix", &XlatorSpec::type);
  if (storage == graph.spec().end()) return fail(Errno::opnotsupp, "brick", "it has no storage");
  const std::string handles = storage->options.at("directory") + "/.glusterfs";
  Json found = Json::object();
  std::istringstream names(question.at("directories").get<std::string>());
  for (std::string name; names >> name;) {
    const std::optional<Gfid> removed = Gfid::parse(name);
    if (!removed) return fail(Errno::inval, "brick", name + " is not a gfid");
    const std::uint32_t position = HandleWalk::position_of(*removed);
    TRY(const std::vector<Gfid> candidates,
        offload([&] { return HandleWalk(handles, position, position + 1).next(); }));
    for (const Gfid& gfid : candidates) {
      if (!recycle::is_same_lineage(gfid, *removed)) continue;
      TRY(const auto path, read_directory_xattr(graph, gfid.text(), "glusterfs.gfidtopath"));
      if (path) found[gfid.text()] = name;
    }
  }
  return found;
}

}  // namespace

Result<Json> answer_quota_question(Graph& graph, const Json& question) {
  if (question.at("request") == "resolve") return resolve_directories(graph, question);
  if (question.at("request") == "xattrs") return read_limit_xattrs(graph, question);
  if (question.at("request") == "lineages") return find_lineages(graph, question);
  for (const auto& xlator : graph.xlators()) {
    if (xlator->type() != "features/accounting") continue;
    Ipc op{.op = quota_keys::control_ipc};
    for (const auto& field : question.items())
      op.xdata.set_text(DictKey(field.key()), field.value().get<std::string>());
    return ipc_as_json(*xlator, std::move(op));
  }
  return fail(Errno::opnotsupp, "brick", "the brick's volfile has no features/quota");
}

}  // namespace ashlar
