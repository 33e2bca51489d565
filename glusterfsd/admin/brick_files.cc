// Runs administrative fops on the brick's own graph.
#include "glusterfsd/admin/brick_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <variant>

#include "protocol/fops/file_client.h"
#include "protocol/heal.h"

namespace ashlar {
namespace {

Result<std::string> get_text(Graph& graph, InodePtr inode, const std::string& name) {
  const FileClient brick(brick_xlator(graph), {});
  TRY(const auto reply, brick.send(Getxattr{.loc = Loc::of(std::move(inode)), .name_ = name}));
  const auto text = reply.dict.get_text(name);
  if (!text) return fail(Errno::nodata, "brick", fmt::format("no answer to {}", name));
  return std::string(*text);
}

}  // namespace

Xlator& brick_xlator(Graph& graph) {
  Xlator& top = graph.top();
  return top.type() == "protocol/server" && !top.children().empty() ? *top.children().front() : top;
}

Result<nlohmann::json> ipc_as_json(Xlator& xlator, Ipc op, Call call) {
  TRY(const Ipc::Reply reply, xlator.fop(call, op));
  nlohmann::json fields = nlohmann::json::object();
  for (const auto& [key, value] : reply.xdata) {
    if (const auto* text = std::get_if<DictText>(&value))
      fields[std::string(key.text())] = text->text;
    else
      fields[std::string(key.text())] = reply.xdata.get_int(key.text()).value_or(0);
  }
  return fields;
}

Result<InodePtr> find_path(Graph& graph, std::string_view path) {
  if (!path.starts_with('/')) return fail(Errno::inval, "brick", "the path is not absolute");
  const FileClient brick(brick_xlator(graph), {});
  InodePtr at = graph.inodes().root();
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string_view name = path.substr(0, path.find('/'));
    path.remove_prefix(name.size());
    if (name.empty()) continue;
    TRY(const Lookup::Reply reply, brick.send(Lookup{.loc = Loc::of(at, name)}));
    at = graph.inodes().intern(reply.stat);
  }
  return at;
}

std::string path_of(Graph& graph, const Gfid& gfid) {
  const Result<std::string> path =
      get_text(graph, graph.inodes().intern(gfid), "glusterfs.gfidtopath");
  return path ? *path : fmt::format("<gfid:{}>", gfid.text());
}

Result<std::string> clear_locks(Graph& graph, const LocksToClear& what) {
  TRY(InodePtr inode, find_path(graph, what.path));
  std::string name = fmt::format("glusterfs.clrlk.t{}.k{}", what.type, what.kind);
  if (!what.range.empty()) name += (what.type == "entry" ? "/" : ".") + what.range;
  return get_text(graph, std::move(inode), name);
}

Result<Void> blame_replicas(Graph& graph, const std::vector<std::string>& counters,
                            bool is_granular) {
  std::string everything;  // 32 bits each, in network order
  for (const std::uint32_t changes : all_changes(is_granular))
    everything.append(3, '\0').push_back(static_cast<char>(changes));
  Xattrop op{.loc = Loc::of(graph.inodes().root())};
  for (const std::string& name : counters) op.dict.set_bytes(DictKey(name), everything);
  return FileClient(brick_xlator(graph), {.pid = pids::self_heal}).perform(std::move(op));
}

}  // namespace ashlar
