// Finds the replicas that a session lacks, and raises their pending counters.
#include "xlators/protocol/server/added_replicas.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "core/log.h"
#include "protocol/brick/late_mark.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/gone.h"

namespace ashlar::server {
namespace {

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
  // Clients of GlusterFS and of releases before 0.4.0 send only the options of their volfile.
  const auto own = generation::Generation::parse(session.generation);
  return !own.is_known() || own.is_superseded_by(additions_.at(replica));
}

void AddedReplicas::follow(std::string_view before, std::string_view after,
                           std::string_view generation) {
  const std::set<std::string> old = replicas_in(before), current = replicas_in(after);
  std::erase_if(additions_, [&](const auto& added) { return !current.contains(added.first); });
  if (old.empty()) return;  // the volfile came from an earlier release
  for (const std::string& name : current)
    if (!old.contains(name)) additions_.emplace(name, generation::Generation::parse(generation));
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
