// Lists the gfids in a brick's heal indices.
#include "glusterfsd/admin/heal_index.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/fops/file_client.h"
#include "protocol/heal.h"

namespace ashlar {
namespace {

constexpr std::uint32_t readdir_bytes = 1 << 16;
/// Reads one brick's indices through its protocol/client.
class IndexReader {
 public:
  IndexReader(Graph& graph, Xlator& leaf) : graph_(graph), leaf_(leaf) {}

  /// Returns the distinct gfids in the three index directories.
  Result<std::vector<Gfid>> read() {
    for (const KeyName& list : index_keys::lists) {
      Result<Void> added = add(list.text);
      // A brick that never recorded such a change does not have the directory.
      if (!added && !is_gone(added.error()) && added.error() != Errno::nodata)
        return std::unexpected(added.error());
    }
    std::ranges::sort(gfids_);
    gfids_.erase(std::ranges::unique(gfids_).begin(), gfids_.end());
    return std::move(gfids_);
  }

 private:
  Result<Void> add(std::string_view directory) {
    TRY(const Dict dict, get_xattr(leaf_, graph_.inodes().root(), directory));
    const auto bytes = dict.get_bytes(directory);
    Gfid gfid;
    if (!bytes || bytes->size() != gfid.bytes.size())
      return fail(Errno::nodata, leaf_.name(), "the brick has no index");
    std::ranges::copy(*bytes, gfid.bytes.begin());
    const auto add_object = [&](const DirEntry& entry) {
      if (const auto object = Gfid::parse(entry.name)) gfids_.push_back(*object);
    };
    const FileClient brick(leaf_, heal_tool_call());
    return brick.read_directory(graph_.inodes().intern(gfid, S_IFDIR),
                                Readdir{.size = readdir_bytes}, add_object);
  }

  Graph& graph_;
  Xlator& leaf_;
  std::vector<Gfid> gfids_;
};

}  // namespace

Result<Dict> get_xattr(Xlator& xlator, const InodePtr& inode, std::string_view name,
                       const Dict& xdata) {
  Call call = heal_tool_call();
  Getxattr op{.loc = Loc::of(inode), .name_ = std::string(name), .xdata = xdata};
  TRY(Getxattr::Reply reply, xlator.fop(call, op));
  return std::move(reply.dict);
}

Result<std::vector<Xlator*>> replica_sets(Graph& graph) {
  std::vector<Xlator*> groups = graph.top().children();
  for (const Xlator* group : groups) {
    if (group->type() == "cluster/replicate" || group->type() == "cluster/disperse") continue;
    return fail(
        Errno::opnotsupp, "glustershd",
        fmt::format("{} is of type {}, for which there is no heal", group->name(), group->type()));
  }
  return groups;
}

Result<std::vector<Gfid>> indexed_objects(Graph& graph, Xlator& leaf) {
  return IndexReader(graph, leaf).read();
}

}  // namespace ashlar
