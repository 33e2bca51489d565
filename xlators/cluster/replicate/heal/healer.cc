// Decides which heals an object needs, and provides their common changelog updates.
#include "xlators/cluster/replicate/heal/healer.h"

#include <fcntl.h>

#include <set>

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/heal/estimate.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

// --- Inspection ----------------------------------------------------------------------------------

Needs Healer::needs(const ReplicaStates& seen, ChildSet whom) const {
  const Witnesses witnesses = witnesses_of(seen);
  const auto is_counted = [&](ChangeType type) {
    return is_due(witnesses, type, whom) || has_fault(witnesses, type);
  };
  Needs needs{.data = is_counted(ChangeType::data) || !(with_loss(seen) & whom).empty(),
              .metadata = is_counted(ChangeType::metadata),
              .entry = is_counted(ChangeType::entry)};
  const ReplicaState* first = nullptr;
  std::optional<std::uint64_t> size;
  for (std::size_t child = 0; child < seen.size(); ++child) {
    if (!seen[child]) continue;
    const Iatt& stat = seen[child]->stat;
    if (!first) first = &*seen[child];
    needs.metadata = needs.metadata || stat.uid != first->stat.uid || stat.gid != first->stat.gid ||
                     stat.mode != first->stat.mode;
    if (!stat.is_regular() || group_.arbiters().contains(child)) continue;
    needs.data = needs.data || (size && *size != stat.size);
    size = stat.size;
  }
  if (first && !first->stat.is_dir()) needs.entry = false;
  if (first && is_special(first->stat)) needs.metadata = needs.metadata || needs.data;
  if (first && !first->stat.is_regular()) needs.data = false;
  return needs;
}

Result<Needs> Healer::inspect(const Call& caller, const InodePtr& inode) {
  TRY(const ReplicaStates seen, replicas_.look(own_call(caller), inode));
  return needs(seen, group_.all());
}

Result<Healed> Healer::heal(const Call& caller, const InodePtr& inode, const HealRequest& request) {
  const InodePtr keep = inode;
  const ChildSet present = this->present(request);
  TRY(const ReplicaStates seen, replicas_.look(own_call(caller), inode));
  if (present.empty()) return Healed::incomplete;
  const Needs needs = this->needs(seen, present);
  std::set<std::uint32_t> types;
  for (const auto& one : seen)
    if (one) types.insert(one->stat.type());
  const bool is_dir = types.contains(S_IFDIR);
  if (types.size() > 1 && is_dir)
    return group_.raise(Errno::io, "the bricks have objects of different types");
  // The heal of the name replaces the linkto file that one child still has.
  if (types.size() > 1) return Healed::incomplete;
  // The heal of its name creates it.
  if (!answered(seen).contains(present)) return Healed::incomplete;
  Healed outcome = Healed::clean;
  std::optional<Healed> at_once;
  if (request.op == HealOp::none && needs.data && group_.options().heals_at_once)
    at_once = heal_small_file(caller, inode, present, estimate_heal(group_, seen, true));
  if (at_once) outcome = *at_once;
  // Each brick creates the trash by itself, so no blame shows that a new disk lacks its xattrs.
  if (!at_once && (needs.metadata || inode->gfid() == trash::folder_gfid)) {
    TRY(const Healed healed, heal_metadata(caller, inode, request));
    outcome = worse(outcome, healed);
  }
  if (!at_once && needs.data) {
    TRY(const Healed healed, heal_data(caller, inode, request));
    outcome = worse(outcome, healed);
  }
  const Witnesses witnesses = witnesses_of(seen);
  if (needs.entry || (is_dir && !(accused(witnesses, ChangeType::data) & present).empty())) {
    TRY(const Healed healed, heal_entries(caller, inode));
    // A new brick may have had to keep the blame for its attributes until now, see undo().
    if (group_.thin_arbiter() != nullptr && inode->is_root() && outcome == Healed::incomplete &&
        healed == Healed::healed) {
      TRY(outcome, heal_metadata(caller, inode, request));
    }
    outcome = worse(outcome, healed);
  }
  replicas_.forget(*inode);
  if (outcome != Healed::clean) return outcome;
  // Children that are down still need the heal when they return.
  for (const ChangeType type : all_types)
    if (!present.contains(accused(witnesses, type))) return Healed::incomplete;
  return outcome;
}

HealWork::Policy Healer::heal_policy() const {
  const Options& options = group_.options();
  return {.is_enabled = options.heal_daemon_enabled,
          .timeout_s = options.heal_timeout.count,
          .threads = options.heal_threads,
          .node_uuid = options.node_uuid,
          .repairs_damage = options.has_checksums,
          .without_data = group_.arbiters()};
}

Result<HealEstimate> Healer::estimate(const Call& caller, const InodePtr& inode) {
  TRY(const ReplicaStates seen, replicas_.look(own_call(caller), inode));
  // Until a child has the name, only the ordinary heal can help it.
  HealEstimate estimate = estimate_heal(group_, seen, needs(seen, group_.up()).data);
  if (answered(seen) != group_.up()) estimate.small_source.reset();
  return estimate;
}

/// Only a complete heal is final. In any other case, heal_object() finds out what is left.
Result<Healed> Healer::heal_examined(const Call& call, const InodePtr& inode,
                                     const HealEstimate& estimate) {
  const ChildSet present = this->present({});
  if (estimate.small_source && group_.options().heals_at_once && !present.empty() &&
      heal_small_file(call, inode, present, estimate) == Healed::healed)
    return Healed::healed;
  return heal_object(call, inode);
}

Xattrop Healer::zeros(const InodePtr& inode) const {
  return {
      .loc = Loc::of(inode), .dict = group_.names().zeros(), .xdata = keeping_name_index(*inode)};
}

Result<Healed> Healer::heal_object(const Call& call, const InodePtr& inode) {
  TRY(Healed outcome, heal(call, inode));
  // A brick may lack a file although its directory counts as healed, and so may it lack a directory
  // of the trash, which each brick creates by itself. No other heal would create the name.
  const bool may_lack_name = !inode->is_dir() || group_.options().has_trash;
  if (outcome == Healed::incomplete && may_lack_name && group_.up() == group_.all() &&
      !deleted_files::reaches(call)) {
    Call own = own_call(call);
    const auto answers = group_.wind_all(group_.all(), own, Lookup{.loc = Loc::of(inode)});
    if (!succeeded(answers).empty() && !without_object(answers).empty()) {
      heal_paths(call, inode, succeeded(answers).front());
      TRY(outcome, heal(call, inode));
    }
  }
  if (outcome == Healed::clean && inode->is_dir()) clear_name_index(call, inode);
  return outcome;
}

// --- Changelog -----------------------------------------------------------------------------------

/// Syncs an object of the file type `type` on `children`, with its attributes and, for a directory,
/// its names. This precedes undo(): otherwise a power loss could take the repair, and leave no
/// blame. Returns the children that succeeded.
/// cost  1 round trip. Suspends.
ChildSet Healer::make_durable(Call& call, const InodePtr& inode, std::uint32_t type,
                              ChildSet children) {
  if (!group_.options().ensure_durability) return children;
  if (type == S_IFREG)
    return succeeded(group_.wind_all(children, call, Fsync{.fd = Fd::anonymous(inode, O_RDWR)}));
  // Other types cannot be opened. The sync of any directory commits all earlier metadata of its
  // brick.
  const InodePtr directory = type == S_IFDIR ? inode : group_.inodes().root();
  const Fsyncdir op{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY)};
  return succeeded(group_.wind_all(children, call, op));
}

/// These replicas may be intact, so heal waits for them if its source is damaged.
ChildSet Healer::absent_and_unblamed(const ReplicaStates& seen) const {
  return group_.all() - group_.arbiters() - answered(seen) -
         accused(witnesses_of(seen), ChangeType::data);
}

/// A failed write-back discards data that the brick has acknowledged, and only a sync reveals it.
/// Heal syncs a source before the other replicas depend on it. If its disk fails, the source is
/// blamed, and the next heal uses another one of `good`. The damage of the last good replica is
/// accepted. cost  1 round trip; 2 more to blame. Suspends.
Healer::Source Healer::verify_source(Call& call, const InodePtr& inode, std::size_t source,
                                     ChildSet good, const ReplicaStates& seen) {
  if (!group_.options().ensure_durability && with_loss(seen).empty()) return Source::intact;
  good |= absent_and_unblamed(seen);
  const bool is_last = (good - group_.arbiters() - ChildSet::of(source)).empty();
  Fsync op{.fd = Fd::anonymous(inode, O_RDWR)};
  if (is_last) op.xdata.set_int(lost_writes::accepted_key, 1);
  const auto synced = group_.wind(source, call, std::move(op));
  if (synced && lost_writes::loss_in(synced->xdata) == 0) return Source::intact;
  const bool is_damaged = synced || is_disk_error(synced.error().code);
  if (is_damaged && is_last) return Source::damaged_but_last;
  group_.log().warning("<gfid:{}>: brick {} cannot sync it, so heal does not copy from there: {}",
                       inode->gfid().text(), group_[source].xlator->name(),
                       synced ? "an earlier write-back has failed" : describe(synced.error()));
  if (is_damaged) blame_unless_last(group_, replicas_, inode, ChildSet::of(source));
  return Source::unusable;
}

/// The sync of the last source has failed, and may have discarded data that `sinks` have received.
/// Their dirty count makes the next heal compare the replicas and prefer them. Returns the sinks
/// that are marked or have no data. cost  1 round trip. Suspends.
ChildSet Healer::keep_dirty(Call& call, const InodePtr& inode, ChildSet sinks) {
  Xattrop op{.loc = Loc::of(inode)};
  group_.names().set_dirty(op.dict, Counter::of(ChangeType::data, 1));
  const ChildSet arbiters = sinks & group_.arbiters();
  return succeeded(group_.wind_all(sinks - arbiters, call, op)) | arbiters;
}

/// As look(), but first blames the replicas that a failed write-back has damaged, if an intact one
/// is left. The caller has locked the whole file. cost  1 round trip; 3 more to blame. Suspends.
Inspection Healer::look_and_blame_damaged(Call& call, const InodePtr& inode, ChildSet present) {
  Inspection found = look(call, Loc::of(inode), {}, present);
  const ChildSet damaged = with_loss(found.seen) - accused(found.witnesses, ChangeType::data);
  if (damaged.empty() || blame_unless_last(group_, replicas_, inode, damaged).empty()) return found;
  return look(call, Loc::of(inode), {}, present);
}

/// Prepares a heal, see Healer. All present children blame a child that is down if one of them
/// blames it, or if a dirty xattr shows a change that may have reached only that child. `torn` are
/// the sinks that are inconsistent until the heal ends, and blame themselves; with all children up,
/// only if a client could otherwise read them after losing the source.
/// before  the changelogs as they were read; updated to the new values
/// cost    0 if no blame is missing, else 1 round trip. Suspends.
/// errors  a child's; the heal must not proceed then
Result<Void> Healer::blame_absent(Call& call, const InodePtr& inode, ChangeType type,
                                  Witnesses& before, ChildSet torn) {
  const ChildSet present = present_in(before), absent = group_.all() - present;
  if (absent.empty()) torn = readable_by_mistake(torn, before, type);
  if (absent.empty() && torn.empty()) return Void{};
  std::vector<ChangeType> words = {type};
  if (type == ChangeType::entry) words.push_back(ChangeType::data);  // asks for a full crawl
  Witnesses after = before;
  const auto blame = [&](std::size_t child, std::size_t other, ChangeType word) {
    std::uint32_t& count = after[child]->pending[other][word];
    count = std::max(count, 1u);
  };
  for (const std::size_t child : torn) blame(child, child, type);
  for (const ChangeType word : words)
    for (const std::size_t other : has_dirty(before, word) ? absent : absent& accused(before, word))
      for (const std::size_t child : present) blame(child, other, word);
  Shield shield;
  const auto answers = group_.ask_all<Xattrop>(present, [&](std::size_t child) {
    Dict counters;
    for (std::size_t other = 0; other < group_.size(); ++other) {
      Counter more;
      for (const ChangeType word : words)
        more[word] = after[child]->pending[other][word] - before[child]->pending[other][word];
      if (!more.is_zero()) group_.names().set_pending(counters, other, more);
    }
    if (counters.empty()) return Result<DictReply>(DictReply{});
    return group_.wind(child, call, Xattrop{.loc = Loc::of(inode), .dict = counters});
  });
  if (succeeded(answers) != present) return std::unexpected(most_relevant_error(answers));
  if (!torn.empty()) reached("replicate heal: a sink blames itself until it is complete");
  if (!(absent & accused(before, type)).empty())
    reached("replicate heal: all present bricks keep the blame of an absent brick");
  else if (!absent.empty() && has_dirty(before, type))
    reached("replicate heal: an absent brick is blamed for a change in doubt");
  before = std::move(after);
  return Void{};
}

/// Subtracts the counts in `before`, in these `words`, for the present children that are healed
/// now. The dirty counts stay while they are the only sign that one of `unhealed` differs.
/// update  sends the counters to a child, instead of a plain XATTROP
/// cost  1 round trip, for entries 2. Suspends.
Result<Void> Healer::undo(Call& call, const InodePtr& inode, Words words, const Witnesses& before,
                          ChildSet unhealed, const Update& update) {
  Shield shield;
  if (ThinArbiter* arbiter = group_.thin_arbiter(); arbiter != nullptr && inode->is_root())
    TRY_VOID(arbiter->guard_new_brick(before, std::ranges::count(words, ChangeType::entry) > 0));
  const ChildSet present = present_in(before), healed = present - unhealed;
  const auto negated = [&](const Counter& counter) {
    Counter out;
    for (const ChangeType word : words) out[word] = counter[word];
    return out.negated();
  };
  ChildSet unblamed = unhealed, self_accused;
  for (const ChangeType word : words) unblamed -= accused(before, word);
  for (const std::size_t child : present)
    if (!before[child]->pending[child].is_zero()) self_accused.add(child);
  const auto subtract = [&](std::size_t child) {
    Dict counters = group_.names().zeros();
    for (const std::size_t other : healed)
      group_.names().set_pending(counters, other, negated(before[child]->pending[other]));
    if (healed.contains(child) && unblamed.empty())
      group_.names().set_dirty(counters, negated(before[child]->dirty));
    if (update) return update(child, counters);
    return group_.wind(
        child, call,
        Xattrop{.loc = Loc::of(inode), .dict = counters, .xdata = keeping_name_index(*inode)});
  };
  // Children that blame themselves come first. If one fails, the others' indices still list the
  // object.
  Answers<Xattrop> answers = group_.ask_all<Xattrop>(self_accused, subtract);
  if (succeeded(answers) != self_accused) return std::unexpected(most_relevant_error(answers));
  Answers<Xattrop> others = group_.ask_all<Xattrop>(present - self_accused, subtract);
  for (const std::size_t child : present - self_accused) answers[child] = std::move(others[child]);
  if (succeeded(answers) != present) return std::unexpected(most_relevant_error(answers));
  const bool has_names = std::ranges::find(words, ChangeType::entry) != words.end();
  if (has_names && group_.options().granular_entry_heal) {
    // Changes that ran beside the heal and left blame or dirt still need their indexed names.
    Witnesses after(group_.size());
    for (const std::size_t child : present)
      after[child] = Witness::read(group_.names(), (*answers[child])->dict);
    if (!is_due(after, ChangeType::entry, group_.all())) purge_name_index(call, inode, present);
  }
  return Void{};
}

/// Withdraws the blame of a child that was chosen as the source, before anything is copied. It then
/// remains the source even if the heal is interrupted. All others but `spared` are blamed.
/// cost  1 round trip. Suspends.
Result<Void> Healer::make_source(Call& call, const InodePtr& inode, ChangeType type,
                                 std::size_t source, const Witnesses& before, ChildSet spared) {
  Shield shield;
  const ChildSet present = present_in(before);
  const auto answers = group_.ask_all<Xattrop>(present, [&](std::size_t child) {
    Dict counters = group_.names().zeros();
    group_.names().set_pending(counters, source,
                               Counter::of(type, before[child]->pending[source][type]).negated());
    // All children blame the sinks. If only the source did, a client that cannot reach it would
    // take a partly written sink for a good replica.
    for (const std::size_t other : group_.all() - spared)
      if (other != source && other != child && before[child]->pending[other][type] == 0)
        group_.names().set_pending(counters, other, Counter::of(type, 1));
    return group_.wind(child, call, Xattrop{.loc = Loc::of(inode), .dict = counters});
  });
  if (succeeded(answers) != present) return std::unexpected(most_relevant_error(answers));
  return Void{};
}

}  // namespace ashlar::replicate
