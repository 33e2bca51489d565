// Decides whether heal keeps or removes a name of a dispersed directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "xlators/cluster/common/child_set.h"
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/names/doubt.h"

namespace ashlar::disperse {

using namespace cluster;

/// What heal has found out about an object on which the members of its directory differ.
struct ObjectState {
  ChildSet holders;  ///< The bricks that have it under any name, or may have it.
  /// It is a directory of the trash, which the other bricks may be about to create.
  bool is_new_in_trash = false;
  bool is_lost = false;  ///< An interrupted removal has left too few consistent fragments of it.
};

/// What heal knows about one name.
struct NameState {
  /// The object that each brick has under the name. Its gfid is null if there is none.
  std::vector<Identity> objects;
  std::size_t needed = 0;  ///< The number of fragments that restore a file.
  ChildSet members;        ///< The bricks with the directory's current version; `needed` or more.
  ChildSet down = {};
  ChildSet unfilled = {};  ///< New disks, which may still lack any name.
  ChildSet stale = {};     ///< Members that are known to lack changes, in spite of their version.
  bool awaits_recovery = false;  ///< See needs_name_recovery().
  /// Every change had a record, so a member that lacks an object has lost it through damage.
  bool differs_by_damage = false;
  std::map<Identity, ObjectState> examined = {};
  NameEvidence evidence = {};
};

struct NameDecision {
  enum class Action : std::uint8_t {
    examine,  ///< The caller must add the object of `named` to NameState::examined, and ask again.
    wait,     ///< The name stays as it is until more bricks are up.
    recover,  ///< NameRecovery runs without the lock, and heal then decides again.
    remove,   ///< The bricks that have the name lose it.
    keep,     ///< All bricks get the object of `named`.
  };
  Action action = Action::wait;
  ChildSet named = {};  ///< The trusted bricks that have the object under this name.
  /// The up-to-date bricks that lack a kept object, and so may have carried out its removal.
  ChildSet removers = {};
  bool has_rival = false;  ///< Another object could get the name instead.
};

/// Decides from the versions and from the number of copies, and sends no request.
NameDecision decide_name(const NameState& name);
/// Whether an up-to-date member lacks an object that another one has under the name. Only then can
/// a decision have `removers`.
bool do_current_members_differ(const NameState& name);

}  // namespace ashlar::disperse
