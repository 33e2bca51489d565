// Finds the replicas that a session lacks, and raises their pending counters.
#include "xlators/protocol/server/added_replicas.h"

#include <fcntl.h>

#include <algorithm>
#include <mutex>
#include <ranges>
#include <set>
#include <utility>

#include "core/graph.h"
#include "core/log.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/gone.h"
#include "protocol/recovery/requests.h"

namespace ashlar::server {
namespace {

using late_clients::replicas_xattr;

std::set<std::string> replicas_in(std::string_view list) {
  std::set<std::string> names;
  for (const auto name : std::views::split(list, ',')) names.emplace(name.begin(), name.end());
  return names;
}

}  // namespace

bool AddedReplicas::lacks(const Session& session, const std::string& replica) const {
  if (!session.graph_bricks.empty())
    return std::ranges::none_of(
        std::views::split(session.graph_bricks, ' '),
        [&](const auto& name) { return std::string_view(name) == replica; });
  // The brick disconnects a client whose place is outdated.
  if (!session.place.empty()) return session.is_lost;
  // Clients of GlusterFS send only the options of their volfile.
  if (session.known_replicas.contains(replica)) return false;
  const auto own = generation::Generation::parse(session.generation);
  return !own.is_known() || own.is_superseded_by(additions_.at(replica));
}

void AddedReplicas::follow(std::string_view replicas, std::string_view generation) {
  if (replicas.empty()) return;  // the set cannot grow
  const std::set<std::string> old = std::exchange(replicas_, replicas_in(replicas));
  generation_ = generation::Generation::parse(generation);
  std::erase_if(additions_, [&](const auto& added) { return !replicas_.contains(added.first); });
  for (const std::string& name : replicas_)
    if (!old.empty() && !old.contains(name)) additions_.emplace(name, generation_);
}

Result<Void> AddedReplicas::load(Xlator& storage) {
  Call own = caller_flags::for_housekeeping();
  Getxattr get{.loc = Loc::of(storage.graph().inodes().root()),
               .name_ = std::string(replicas_xattr.text)};
  const Result<Getxattr::Reply> found = storage.fop(own, get);
  if (!found && found.error() != Errno::nodata) return std::unexpected(found.error());
  stored_ = found ? found->dict.get_bytes(replicas_xattr).value_or("") : "";
  std::set<std::string> unlisted = replicas_;
  for (const std::string& entry : replicas_in(*stored_)) {
    const std::string name = entry.substr(0, entry.find('='));
    if (unlisted.erase(name) != 0 && name != entry)
      additions_.emplace(name, generation::Generation::parse(entry.substr(name.size() + 1)));
  }
  if (unlisted == replicas_) return Void{};  // the xattr is missing, or that of another volume
  for (const std::string& name : unlisted) additions_.emplace(name, generation_);
  return Void{};
}

Result<Void> AddedReplicas::store(Xlator& storage) {
  std::string text;
  for (const std::string& name : replicas_) {
    text += text.empty() ? name : ',' + name;
    if (additions_.contains(name)) text += '=' + additions_.at(name).text();
  }
  if (text == stored_) return Void{};
  Call own = caller_flags::for_housekeeping();
  const InodePtr root = storage.graph().inodes().root();
  Setxattr set{.loc = Loc::of(root)};
  set.dict.set_bytes(replicas_xattr, text);
  set.xdata.set_text(keys::internal_fop, "yes");  // may use the reserve
  TRY_VOID(storage.fop(own, set));
  Fsyncdir sync{.fd = Fd::anonymous(root, O_DIRECTORY)};
  TRY_VOID(storage.fop(own, sync));
  stored_ = text;
  return Void{};
}

void AddedReplicas::load_and_store(Xlator& brick) {
  if (replicas_.empty()) return;
  // This is no change of the volume, so no translator should refuse, delay or report it.
  Xlator* storage = &brick;
  while (!storage->children().empty()) storage = storage->children().front();
  const std::scoped_lock one_at_a_time(storing_);
  Result<Void> done = stored_ ? Void{} : load(*storage);
  if (done) done = store(*storage);
  if (!done)
    Log("server").error(
        "cannot update {}; remount the clients of GlusterFS after you "
        "raise the replica count: {}",
        replicas_xattr.text, describe(done.error()));
}

void AddedReplicas::learn_from(Session& session, const Dict& requested) const {
  if (!has_unknown_graph(session)) return;
  for (const std::string& name : std::views::keys(additions_))
    if (requested.contains("trusted.afr." + name)) session.known_replicas.insert(name);
}

bool AddedReplicas::is_late(const Session& session) const {
  return std::ranges::any_of(additions_,
                             [&](const auto& added) { return lacks(session, added.first); });
}

void AddedReplicas::blame(Session& session, const Call& call, const Effects& effects) const {
  if (!std::exchange(session.has_late_changes, true))
    Log("server").info(
        "client {} does not know the new replicas; until it has the new volfile, its changes reach "
        "them by self-heal",
        session.client->uid());
  const auto add = [&](Inode* object, bool data, bool metadata, bool entries) {
    if (object == nullptr || !(data || metadata || entries)) return;
    std::string counters;
    for (const bool counts : {data, metadata, entries})
      counters.append(3, '\0').push_back(counts ? '\1' : '\0');
    Xattrop op{.loc = Loc::of(InodePtr(object)),
               .flags = XattropFlags::add32,
               .xdata = late_mark::request()};
    for (const std::string& name : std::views::keys(additions_))
      if (lacks(session, name)) op.dict.set_bytes(DictKey("trusted.afr." + name), counters);
    Call own = caller_flags::for_housekeeping(call);
    own.deadline = never;  // the change has been made, even if its connection has ended
    if (const auto blamed = unless_gone(session.brick->fop(own, op)); !blamed)
      Log("server").error("cannot blame the new replicas for <gfid:{}> yet: {}",
                          object->gfid().text(), describe(blamed.error()));
  };
  // A write can carry a change of attributes.
  const bool has_data = effects.data.has_value();
  add(effects.object, has_data, has_data || effects.attributes || effects.xattrs, false);
  // On a directory, a count of data makes heal compare all names.
  for (const Loc* name : {effects.added, effects.removed})
    if (name != nullptr) add(name->parent.get(), true, false, true);
}

}  // namespace ashlar::server
