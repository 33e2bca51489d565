// Orders and sends the renames that give one brick the names of another.
#include "xlators/cluster/common/recovery/repeat_renames.h"

#include <algorithm>

#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/common/heal/copy_attributes.h"

namespace ashlar::cluster {
namespace {

/// The new name for each old one.
using Moves = std::map<EntryName, EntryName>;

Moves plan_moves(const NameSurvey& survey, std::size_t reference, std::size_t sink) {
  Moves moves;
  for (const auto& [to, wanted] : survey.names) {
    const Gfid object = wanted[reference];
    if (object.is_null() || wanted[sink] == object) continue;
    for (const auto& [from, had] : survey.names)
      if (had[sink] == object && had[reference] != object && moves.emplace(from, to).second) break;
  }
  return moves;
}

/// A file that has the new name is replaced in one step, and stays as an anonymous inode.
Result<Void> move_object(ChildGroup& group, Call& call, std::size_t sink, const Rename& op,
                         bool is_dir) {
  AnonymousInodes anonymous(group);
  Lookup look{.loc = op.to};
  look.xdata.set_int(keys::gfidless_lookup, 1);
  TRY(const auto there, unless_gone(group.wind(sink, call, look)));
  const bool replaces = there && !is_dir && !there->stat.is_dir() && !there->stat.gfid.is_null();
  if (there && !replaces) TRY_VOID(anonymous.remove(call, sink, op.to, there->stat));
  Result<Rename::Reply> moved = group.raise(Errno::again);
  const auto send = [&] { moved = group.wind(sink, call, op); };
  if (replaces && anonymous.are_used() && there->stat.nlink == 1) {
    TRY_VOID(anonymous.keep_during(ChildSet::of(sink), group.inodes().intern(there->stat), send));
  } else {
    send();
  }
  TRY_VOID(moved);
  return replaces ? advance_ctime_of_removed(group, call, sink, there->stat) : Void{};
}

}  // namespace

Result<bool> repeat_renames(ChildGroup& group, Call& call, NameSurvey& survey,
                            std::size_t reference, std::size_t sink) {
  Moves moves = plan_moves(survey, reference, sink);
  const bool has_moves = !moves.empty();
  while (!moves.empty()) {
    const std::size_t count = moves.size();
    for (const auto& [from, to] : Moves(moves)) {
      if (moves.contains(to)) continue;  // the object under that name must leave first
      Gfid& gfid = survey.names.at(from)[sink];
      const NameSurvey::Object& object = survey.objects.at(gfid);
      const Rename op{.from = survey.loc_of(from), .to = survey.loc_of(to)};
      const Result<Void> moved = move_object(group, call, sink, op, object.stat.is_dir());
      // The new parent is still below this directory.
      if (!moved && moved.error() == Errno::inval && object.stat.is_dir()) continue;
      TRY_VOID(moved);
      reached("heal: a rename is repeated or undone after a power loss");
      survey.names.at(to)[sink] = std::exchange(gfid, Gfid::null());
      moves.erase(from);
      TRY_VOID(equalize_ctime(group, call, sink, object.stat));
    }
    if (moves.size() < count) continue;
    // Objects have exchanged their names. One makes room, and the caller gives it its new name.
    const EntryName from = moves.extract(moves.begin()).key();
    const Gfid gfid = std::exchange(survey.names.at(from)[sink], Gfid::null());
    AnonymousInodes anonymous(group);
    const Loc place = survey.loc_of(from);
    TRY_VOID(anonymous.can_replace()
                 ? anonymous.set_aside(call, sink, place, gfid)
                 : anonymous.remove(call, sink, place, survey.objects.at(gfid).stat));
  }
  return has_moves;
}

}  // namespace ashlar::cluster
