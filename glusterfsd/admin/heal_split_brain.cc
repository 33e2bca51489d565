// Resolves split brains by the policy or the source brick that the administrator chose.
#include "glusterfsd/admin/heal_split_brain.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <nlohmann/json.hpp>

#include "core/text/text_parts.h"
#include "glusterfsd/admin/heal_index.h"
#include "glusterfsd/admin/name_conflicts.h"
#include "protocol/fops/file_client.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

constexpr std::string_view gfid_prefix = "gfid:";

class Resolver {
 public:
  Resolver(Graph& graph, HealOp op, std::string child) : graph_(graph) {
    xdata_.set_int(DictKey(heal_names::op), static_cast<int>(op));
    if (!child.empty()) xdata_.set_text(DictKey(heal_names::child), std::move(child));
  }

  /// Returns null if the replica set does not have the file. The lookups resolve any gfid split
  /// brain on the path, and set `was_healed` if they do.
  Result<InodePtr> find(Xlator& group, std::string_view path, bool& was_healed) const {
    if (path.starts_with(gfid_prefix)) {
      const auto gfid = Gfid::parse(std::string(path.substr(gfid_prefix.size())));
      if (!gfid) return fail(Errno::inval, {}, "the text after \"gfid:\" is not a valid gfid");
      return look_up(group, Loc::of(graph_.inodes().intern(*gfid)), was_healed);
    }
    InodePtr inode = graph_.inodes().root();
    for (const std::string_view name : nonempty_parts(path, '/')) {
      if (!inode) break;
      TRY(inode, look_up(group, Loc::of(inode, name), was_healed));
    }
    return inode;
  }

  /// Heals the file. Returns the reason for a failure, or an empty string.
  std::string heal(Xlator& group, const InodePtr& inode) const {
    const Result<Dict> answer = get_xattr(group, inode, heal_names::split_brain, xdata_);
    if (!answer) return describe(answer.error());
    return std::string(answer->get_text(heal_names::failure).value_or(""));
  }

  /// Resolves the gfid split brains among the names that `source` has in a directory. Returns
  /// whether there were any; false also if `inode` is not a directory.
  /// errors  the last one, after all names were tried
  Result<bool> heal_names_in(Xlator& group, Xlator& source, const InodePtr& inode) const {
    const FileClient brick(source, heal_tool_call());
    const Result<Lookup::Reply> found = brick.send(Lookup{.loc = Loc::of(inode)});
    if (!found || !found->stat.is_dir()) return false;  // heal() reports a failed lookup
    bool was_healed = false;
    Result<Void> outcome = Void{};
    TRY_VOID(brick.read_directory(inode, Readdir{.size = listing_bytes}, [&](DirEntry& entry) {
      if (auto healed = look_up(group, Loc::of(inode, entry.name), was_healed); !healed)
        outcome = std::unexpected(std::move(healed).error());
    }));
    TRY_VOID(outcome);
    return was_healed;
  }

 private:
  Result<InodePtr> look_up(Xlator& group, const Loc& loc, bool& was_healed) const {
    TRY(const auto found, FileClient(group, heal_tool_call()).find({.loc = loc, .xdata = xdata_}));
    if (!found) return InodePtr();
    // A linkto file: distribute stores the real file on another subvolume.
    if (found->stat.is_regular() && (found->stat.mode & 07777) == S_ISVTX && found->stat.size == 0)
      return InodePtr();
    was_healed = was_healed || found->xdata.contains(heal_names::gfid_message);
    return graph_.inodes().intern(found->stat);
  }

  Graph& graph_;
  Dict xdata_;
};

Json file_result(std::string name, const std::string& failure) {
  Json file = {{"name", std::move(name)}};
  if (!failure.empty()) file["failure"] = failure;
  return file;
}

/// A directory exists in every replica set, a file in only one.
Result<Json> resolve_file(const Resolver& resolver, const std::vector<Xlator*>& groups,
                          const std::string& file) {
  bool is_known = false, was_healed = false;
  std::string failure;
  for (Xlator* group : groups) {
    TRY(const InodePtr inode, resolver.find(*group, file, was_healed));
    if (!inode) continue;
    is_known = true;
    const std::string said = resolver.heal(*group, inode);
    was_healed = was_healed || said.empty();
    if (said.empty()) continue;
    failure = said;
    if (!inode->is_dir() || was_healed) continue;
    // heal info lists a directory in place of its names that are in split brain.
    if (const auto conflict = describe_name_conflict(*group, inode, file);
        conflict && !conflict->empty())
      return Json{{"files", Json::array({file_result(file, *conflict)})}};
  }
  if (!is_known)
    return fail(Errno::noent, {},
                fmt::format("Lookup failed on {}:No such file or directory.", file));
  return Json{{"files", Json::array({file_result(file, was_healed ? std::string() : failure)})}};
}

Result<Json> resolve_all(Graph& graph, const Resolver& resolver, Xlator& group, Xlator& leaf) {
  TRY(const std::vector<Gfid> gfids, indexed_objects(graph, leaf));
  Json files = Json::array();
  for (const Gfid& gfid : gfids) {
    const InodePtr inode = graph.inodes().intern(gfid);
    std::string failure = resolver.heal(group, inode);
    if (const Result<bool> had_names = resolver.heal_names_in(group, leaf, inode); !had_names)
      failure = describe(had_names.error());
    else if (*had_names)
      failure.clear();
    files.push_back(file_result(fmt::format("gfid:{}", gfid.text()), failure));
  }
  return Json{{"files", std::move(files)}};
}

}  // namespace

Result<Json> resolve_split_brain(Graph& graph, HealOp op, const Json& question) {
  TRY(std::vector<Xlator*> groups, replica_sets(graph));
  const std::string file = question.value("file", "");
  if (op != HealOp::source_brick) {
    const std::string_view type =
        op == accept_fragments_op ? "cluster/disperse" : "cluster/replicate";
    std::erase_if(groups, [&](const Xlator* set) { return set->type() != type; });
    return resolve_file(Resolver(graph, op, {}), groups, file);
  }
  const auto number = question.at("group").get<std::size_t>();
  const auto child = question.at("child").get<std::size_t>();
  if (number >= groups.size() || child >= groups[number]->children().size())
    return fail(Errno::inval, "glustershd", "there is no such brick in the graph");
  Xlator& group = *groups[number];
  Xlator& leaf = *group.children()[child];
  const Resolver resolver(graph, op, leaf.name());
  if (file.empty()) return resolve_all(graph, resolver, group, leaf);
  return resolve_file(resolver, {&group}, file);
}

}  // namespace ashlar
