// Heals that a client does by itself: beside its fops, where the options want it, and before a change that needs it.
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {

/// Most copies of a directory lack its attributes. One of them is its layout, which new names are checked against.
bool Replicate::has_few_layouts(const Inode& inode, const ReplicaStates& seen) const {
  return inode.is_dir() && !group_.quorum().is_met(assess(seen, {}).metadata);
}

/// What a lookup saw. Attributes are healed before it is answered, the rest behind its back.
void Replicate::heal_if_wanted(const Call& call, const InodePtr& inode, const ReplicaStates& seen) {
  const Options& options = group_.options();
  const bool wants_attributes = options.metadata_heal || has_few_layouts(*inode, seen);
  if (!wants_attributes && !options.entry_heal && !options.data_heal_on_lookup()) return;
  if (!healer_.can_begin() || call.pid == pids::heal_info) return;
  Needs needs = healer_.needs(seen, group_.up());
  if (needs.metadata && wants_attributes) {
    if (const auto healed = healer_.heal_metadata(call, inode); !healed)
      log_.warning("<gfid:{}>: attributes are not healed: {}", inode->gfid().text(),
                   describe(healed.error()));
  }
  needs.metadata = false;
  needs.data = needs.data && options.data_heal_on_lookup();
  needs.entry = needs.entry && options.entry_heal;
  heal_in_background(inode, needs);
}

/// For a change that was refused because a former one was cut short. Its caller then repeats it, with what he reads now.
/// cost  as heal_metadata. Suspends. errors  notconn: heal waits for a brick
Result<Void> Replicate::make_equal(const Call& call, const InodePtr& inode) {
  TRY(const Healed healed, healer_.heal_metadata(call, inode));
  if (healed == Healed::clean || healed == Healed::healed) return Void{};
  return raise(Errno::notconn, "a change of attributes was cut short, and heal waits for a brick");
}

/// For a name that did not go, as that depends on what the file is, and its copies do not agree: who changed its mode died
/// before all had it. True: they do now. cost  2 round trips, and as heal_metadata. Suspends.
bool Replicate::heal_file_mode(const Call& call, const Loc& name) {
  Call own{.pid = call.pid};
  const auto found =
      group_.wind_all(group_.up(), own, Lookup{.loc = Loc::of(name.parent, name.name)});
  if (succeeded(found).empty()) return false;
  const InodePtr file = inodes().intern((*found[succeeded(found).front()])->stat);
  const Result<Needs> needs = healer_.inspect(call, file);
  if (!needs || !needs->metadata) return false;
  const Result<Healed> healed = healer_.heal_metadata(call, file);
  return healed && *healed == Healed::healed;
}

void Replicate::heal_in_background(const InodePtr& inode, Needs needs) {
  InodeState& state = replicas_.state(*inode);
  const Options& options = group_.options();
  if (!needs.any() || state.waits_for_heal) return;
  state.waits_for_heal =
      heals_.add({.running = options.background_heals_max, .waiting = options.waiting_heals_max},
                 [this, inode, needs] {
                   const Call call{.pid = pids::self_heal};
                   Result<Healed> healed = Healed::clean;
                   if (needs.data) healed = healer_.heal_data(call, inode);
                   if (needs.entry) healed = healer_.heal_entries(call, inode);
                   if (needs.metadata && healed) healed = healer_.heal_metadata(call, inode);
                   if (!healed)
                     log_.warning("<gfid:{}> is not healed: {}", inode->gfid().text(),
                                  describe(healed.error()));
                   InodeState& after = replicas_.state(*inode);
                   after.is_split_brain = !healed || *healed == Healed::split_brain;
                   after.waits_for_heal = false;
                 });
}

/// Enough bricks are there, and no copy is good: one came back, and another missed something before it was healed. That lasts as
/// long as heal does, and a caller would rather wait than fail. For a file's data only split brains get so far, and only a
/// favorite-child policy ends these.
/// cost  as the heal, and a round trip each `pause`. Suspends.
bool Replicate::heal_first(ChangeType type, const Call& call, const InodePtr& inode) {
  constexpr Nanos timeout = std::chrono::seconds(10), pause = std::chrono::milliseconds(10);
  const InodePtr keep = inode;
  const bool is_metadata = type == ChangeType::metadata;
  const bool is_data = !is_metadata && !keep->is_dir();
  if (is_data && group_.options().favorite_child == "none") return false;
  if (call.pid == pids::heal_info || call.pid == pids::self_heal) return false;
  const Needs needs{.data = is_data, .metadata = is_metadata, .entry = !is_metadata && !is_data};
  const Nanos end = lane().now() + timeout;
  while (lane().now() < end && group_.quorum().may_heal(group_.up())) {
    heal_in_background(keep, needs);
    if (this_fiber::sleep_for(pause) == Wake::canceled) return false;
    if (replicas_.good_now(type, call, keep)) return true;
    const InodeState& state = replicas_.state(*keep);
    if (!state.waits_for_heal && state.is_split_brain) return false;
  }
  return false;
}

}  // namespace ashlar::replicate
