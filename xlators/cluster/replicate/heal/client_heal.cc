// The heals that a client runs itself: in the background if the options ask for it, and before a
// fop that needs one.
#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/heal/deleted_copy.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

/// Whether too few replicas of a directory have good attributes. These include the layout, against
/// which new names are checked.
bool has_few_layouts(const Group& group, const Inode& inode, const ReplicaStates& seen) {
  return inode.is_dir() && !group.quorum().is_met(assess(seen, {}).metadata);
}

}  // namespace

/// Starts the heals that a lookup found necessary. Metadata is healed before the lookup returns,
/// the rest in the background.
void Replicate::heal_if_wanted(const Call& call, const InodePtr& inode, const ReplicaStates& seen) {
  const Options& options = group_.options();
  const bool wants_attributes = options.metadata_heal || has_few_layouts(group_, *inode, seen);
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

/// A quorum can lack an object that nobody has removed: the first of two bricks is a quorum by
/// itself, and may have lost the object with its power or its disk.
/// Heal proceeds from the root down, because a name can be healed only if every reachable brick has
/// its directory. The result comes from the bricks, not from what that heal reports.
/// cost  1 round trip; to heal, 1 more and as Healer::heal_paths(). Suspends.
bool Replicate::heal_if_missing(const Call& call, const Loc& loc) {
  if (!healer_.can_begin() || call.pid == pids::heal_info || call.pid == pids::self_heal)
    return false;
  Call own{.pid = call.pid};
  Lookup op{.loc = loc};
  if (!loc.is_named() && loc.inode->open_fds() > 0) op.xdata.set_int(keys::unlinked_lookup, 1);
  const auto is_on_quorum = [&](const Answers<Lookup>& answers) {
    return !succeeded(answers).empty() && group_.quorum().is_met(succeeded(answers));
  };
  const Answers<Lookup> answers = group_.wind_all(group_.up(), own, op);
  if (lacks_quorum(op, answers)) {
    restore_missing(call, op.loc.inode, answers);
  } else if (differ(op, answers)) {
    if (!loc.parent->is_root()) healer_.heal_paths(call, loc.parent, succeeded(answers).front());
    (void)heal_name_if_possible(own, op, answers);  // it logs its error
  } else {
    return is_on_quorum(answers);
  }
  return is_on_quorum(group_.wind_all(group_.up(), own, op));
}

/// Creates the replicas that `answers` lack. A deleted file gets them only while it is open.
/// cost  as Healer::heal_paths(), or up to 4 round trips. Suspends.
void Replicate::restore_missing(const Call& call, const InodePtr& inode,
                                const Answers<Lookup>& answers) {
  if (!cluster::is_deleted(answers)) {
    healer_.heal_paths(call, inode, succeeded(answers).front());
    return;
  }
  Call own = deleted_files::reaching({.pid = call.pid});
  Lookup op{.loc = Loc::of(inode)};
  op.xdata.set_int(keys::open_fd_count, 0);
  const Answers<Lookup> counts = group_.wind_all(succeeded(answers), own, op);
  bool is_open = false;
  for (const std::size_t child : succeeded(counts))
    is_open |= (*counts[child])->xdata.get_int(keys::open_fd_count).value_or(0) > 0;
  if (!is_open) return;
  if (const Result<Void> made = healer_.restore_deleted(call, inode); !made)
    log_.warning("<gfid:{}> is deleted but open, and cannot get another replica: {}",
                 inode->gfid().text(), describe(made.error()));
}

/// Must precede an answer from replicas whose attributes are dirty. If they differ without blame, a
/// change is under way or was interrupted, and only the holder of the lock may choose between them.
/// The object stays readable if a further failure prevents that. Returns false if the caller's
/// earlier answers are still valid.
/// cost  0 for this client's own change; else 1 round trip, and as heal_metadata. Suspends.
bool Replicate::settle_attributes(const Call& call, const InodePtr& inode) {
  if (call.pid == pids::heal_info || call.pid == pids::self_heal || !healer_.can_begin())
    return false;
  if (const HeldLockPtr held = locks_.find_open(*inode, ChangeType::metadata);
      held && !held->dirty_on().empty() && !held->has_found_doubt())
    return false;
  Call own{.pid = call.pid};
  const Answers<Lookup> answers = group_.wind_all(
      group_.up(), own, request_of({.loc = Loc::of(inode), .xdata = request_attributes()}));
  Witnesses witnesses(group_.size());
  for (const std::size_t child : succeeded(answers))
    witnesses[child] = replicas_.read(**answers[child]).witness;
  const ChildSet rivals = succeeded(answers) - accused(witnesses, ChangeType::metadata);
  bool are_alike = true;
  for (const std::size_t child : rivals)
    are_alike &= have_same_attributes(**answers[rivals.front()], **answers[child]);
  if (!are_alike) {
    reached("replicate: a reader settles attributes that differ without blame");
    const Result<Healed> healed = healer_.heal_metadata(call, inode, {.is_awaited = true});
    if (healed != Healed::healed && healed != Healed::clean)
      log_.warning(
          "<gfid:{}>: its replicas have different attributes, and cannot be healed yet; check "
          "\"gluster volume heal VOLNAME info\"",
          inode->gfid().text());
  }
  Readable& known = replicas_.state(*inode).readable;
  known.has_dirty_attributes = false;
  if (!rivals.contains(known.metadata & succeeded(answers))) replicas_.forget(*inode);
  return true;
}

/// As settle_attributes(), before a read of these blocks. A dirty counter alone may be that of a
/// client at work, but a brick that knows of an interrupted change also reports a pending heal. The
/// file stays readable if the client cannot write, as in a snapshot.
/// cost  0, or as Healer::settle_range. Suspends.
bool Replicate::settle_data(const Call& call, const InodePtr& file, bitrot::Blocks blocks) {
  constexpr Nanos pause_after_failure = std::chrono::seconds(10);
  const InodeState& known = replicas_.state(*file);
  if (known.readable.rivals.empty() || pending_heal_.empty() || lane().now() < known.settles_after)
    return false;
  if (call.pid == pids::heal_info || call.pid == pids::self_heal || !healer_.can_begin())
    return false;
  if (const HeldLockPtr held = locks_.find_open(*file, ChangeType::data);
      held && !held->dirty_on().empty() && !held->has_found_doubt())
    return false;
  const Result<Void> settled = healer_.settle_range(call, file, known.readable.rivals, blocks);
  if (settled || settled.error() == Errno::notconn) return true;
  replicas_.state(*file).settles_after = lane().now() + pause_after_failure;
  log_.warning("<gfid:{}>: its replicas may differ by an interrupted write until heal: {}",
               file->gfid().text(), describe(settled.error()));
  return true;
}

/// Heals metadata after an xattrop was refused because an earlier one was interrupted. The caller
/// then reads the counter again and repeats the xattrop.
/// cost  as heal_metadata. Suspends.
/// errors  notconn: heal waits for a brick
Result<Void> Replicate::make_equal(const Call& call, const InodePtr& inode) {
  TRY(const Healed healed, healer_.heal_metadata(call, inode, {.is_awaited = true}));
  if (healed == Healed::clean || healed == Healed::healed) return Void{};
  return raise(Errno::notconn,
               "a change of attributes was interrupted, and its heal needs a brick that is down");
}

/// Heals metadata after a conditional unlink was refused. The condition depends on the file's mode,
/// on which the replicas disagree if a client died while changing it. Returns true if they agree
/// now.
/// cost  2 round trips, and as heal_metadata. Suspends.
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

/// The heal of a name creates an empty replica. If it has undone an interrupted operation, no brick
/// has been away, and the daemon would restore the file's redundancy only after its timeout.
void Replicate::fill_restored_file(const Call& call, const ReplicaStates& parent,
                                   const Answers<Lookup>& found) {
  const Witnesses directory = witnesses_of(parent);
  if (call.pid == pids::heal_info || call.pid == pids::self_heal ||
      succeeded(found) != group_.all() || has_pending(directory, ChangeType::entry) ||
      !has_dirty(directory, ChangeType::entry))
    return;
  const Iatt& stat = (*found[0])->stat;
  if (!stat.is_regular() || stat.gfid.is_null()) return;
  reached("replicate: a client fills the file whose name it has restored");
  heal_in_background(inodes().intern(stat), {.data = true, .metadata = true});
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

/// Heals an object that has a quorum but no good replica, as when one brick returned and another
/// missed a change before the first was healed. The caller waits rather than fails. The data of
/// a file is healed only if less than a quorum blames some replica, or by a favorite-child policy.
/// The pauses grow, because a heal that needs an absent brick fails again at once.
/// cost  as the heal, and a round trip for each pause. Suspends.
bool Replicate::heal_first(ChangeType type, const Call& call, const InodePtr& inode) {
  constexpr Nanos timeout = std::chrono::seconds(10), pause_max = std::chrono::seconds(1);
  const InodePtr keep = inode;
  const bool is_metadata = type == ChangeType::metadata;
  const bool is_data = !is_metadata && !keep->is_dir();
  if (call.pid == pids::heal_info || call.pid == pids::self_heal) return false;
  if (is_data && group_.options().favorite_child == "none") {
    const Result<ReplicaStates> seen = replicas_.look(call, keep);
    if (!seen) return false;
    const Witnesses witnesses = witnesses_of(*seen);
    // A replica may be unusable for another reason than blame, which heal cannot remove.
    if (!accused(witnesses, type).contains(group_.all() - group_.arbiters())) return false;
    const std::optional<Direction> direction = direction_of(group_, witnesses, type);
    if (!direction || direction->is_split_brain()) return false;
  }
  const Needs needs{.data = is_data, .metadata = is_metadata, .entry = !is_metadata && !is_data};
  const Nanos end = lane().now() + timeout;
  for (Nanos pause = std::chrono::milliseconds(10);
       lane().now() < end && group_.quorum().may_heal(group_.up());
       pause = std::min(pause + pause / 2, pause_max)) {
    heal_in_background(keep, needs);
    if (this_fiber::sleep_for(pause) == Wake::canceled) return false;
    if (replicas_.good_now(type, call, keep)) return true;
    const InodeState& state = replicas_.state(*keep);
    if (!state.waits_for_heal && state.is_split_brain) return false;
  }
  return false;
}

}  // namespace ashlar::replicate
