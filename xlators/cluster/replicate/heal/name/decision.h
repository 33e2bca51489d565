// Decides whether heal keeps or removes a name of a replicated directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "xlators/cluster/common/names/doubt.h"
#include "xlators/cluster/replicate/heal/split_brain.h"

namespace ashlar::replicate {

/// What heal knows about one name.
struct NameState {
  const ReplicaStates& objects;  ///< The object that each child has under the name, if any.
  ChildSet present;              ///< The children that are up, all of which have answered.
  ChildSet arbiters = {};
  /// The sources of the directory's entries, which follow from its blame (find_direction).
  ChildSet sources = {};
  /// The stale children whose object no source is known to have removed.
  ChildSet with_unique_object = {};
  ChildSet contested = {};  ///< Those of them for which is_removal_contested() holds.
  bool keeps_anonymous_inodes = true;
  std::string_view policy = "none";  ///< cluster.favorite-child-policy
  HealRequest request = {};
  cluster::NameEvidence evidence = {};
};

struct NameDecision {
  enum class Action : std::uint8_t {
    wait,         ///< The name stays as it is until more children are up.
    recover,      ///< NameRecovery runs without the lock, and heal then decides again.
    remove,       ///< The children that have the name lose it.
    identify,     ///< The object has no gfid. It is removed, or gets one, and heal decides again.
    keep,         ///< All children get the object of `source`.
    split_brain,  ///< The name stays as it is until an operator chooses an object.
  };
  Action action = Action::wait;
  ChildSet trusted = {};  ///< The children whose state of the name counts.
  std::size_t source = 0;
  /// A file that loses this name first gets the other names that it has on these children.
  ChildSet keepers = {};
  ChildSet renamed_first = {};  ///< That also applies on these children, although they are blamed.
};

/// Decides from blame alone, and sends no request. A rule for interrupted changes can ask for the
/// decision that follows if the children in `overruling` are trusted instead of the sources.
NameDecision decide_name(const NameState& name, std::optional<ChildSet> overruling = {});
/// The decision that the name leads to the object of `source`.
NameDecision keep_object(const NameState& name, ChildSet trusted, std::size_t source);
/// The children whose object has the same gfid as that of `child`.
ChildSet with_same_gfid(const ReplicaStates& objects, std::size_t child);

}  // namespace ashlar::replicate
