// Merges the children's answers to a lookup into one, and heals the name if they differ.
#include "core/manual.h"
#include "core/runtime/reached.h"
#include "protocol/delegation.h"
#include "xlators/cluster/common/gfid2path.h"
#include "xlators/cluster/common/settled_name.h"
#include "xlators/cluster/replicate/replicate.h"
#include "xlators/cluster/replicate/torn_layout.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view landfill = ".landfill";

/// The children that have the same object as `chosen`. The type counts too: a child that was down
/// may still have distribute's linkto file for a symbolic link, with the link's gfid.
ChildSet same_object(const Answers<Lookup>& answers, std::size_t chosen) {
  const Iatt& wanted = (*answers[chosen])->stat;
  ChildSet same;
  for (const std::size_t child : succeeded(answers)) {
    const Iatt& stat = (*answers[child])->stat;
    if (stat.gfid == wanted.gfid && stat.type() == wanted.type()) same.add(child);
  }
  return same;
}

ChildSet with_content(const Answers<Lookup>& answers, ChildSet children) {
  return children & succeeded_with(answers, keys::content);
}

bool has_entry_lock(const Answers<Lookup>& answers) {
  for (const auto& answer : answers)
    if (answer && xdata_of(*answer).get_int(keys::parent_entrylk).value_or(0) > 0) return true;
  return false;
}

/// Different answers for a locked name normally mean a change in progress, and the lookup returns
/// one of them. If they are unchanged after a name heal, they are waiting for a brick instead. The
/// lock may then be the caller's own or another heal's, and the caller must not act on a guess.
void forget_locks_if_unchanged(const Answers<Lookup>& before, Answers<Lookup>& now) {
  const ChildSet having = succeeded(now);
  if (having != succeeded(before)) return;
  for (const std::size_t child : having)
    if ((*now[child])->stat.gfid != (*before[child])->stat.gfid) return;
  for (const std::size_t child : having) (*now[child])->xdata.erase(keys::parent_entrylk);
}

/// Whether the link counts differ, which means that a child has missed a change of another name of
/// the file.
bool differ_in_nlink(const Lookup& op, const Answers<Lookup>& answers) {
  const ChildSet having = succeeded(answers);
  if (!op.loc.is_named()) return false;
  for (const std::size_t child : having) {
    const Iatt& stat = (*answers[child])->stat;
    if (!stat.is_dir() && stat.nlink != (*answers[having.front()])->stat.nlink) return true;
  }
  return false;
}

/// A brick that has just replaced another has an empty root, which is not blamed yet. It lacks the
/// mdata xattr, so it is not read while a replica with that xattr is readable.
void leave_out_new(const Answers<Lookup>& answers, Readable& readable) {
  const ChildSet with_times = succeeded_with(answers, keys::mdata);
  if (!(readable.data & with_times).empty()) readable.data &= with_times;
  if (!(readable.metadata & with_times).empty()) readable.metadata &= with_times;
}

/// Among replicas that blame each other, one may have the mode of a linkto file but not its xattr.
/// Distribute would take it for the data file, so another is preferred.
std::size_t prefer_linkto(const Answers<Lookup>& answers, ChildSet having, std::size_t chosen) {
  const auto has_mode = [&](std::size_t child) {
    return (*answers[child])->stat.mode == (S_IFREG | S_ISVTX);
  };
  if (!has_mode(chosen)) return chosen;
  for (const std::size_t child : having)
    if (has_mode(child) && (*answers[child])->xdata.contains(keys::dht_linkto)) return child;
  return chosen;
}

/// Fails if some children have removed a file, but others may still have it. Heal can undo or
/// complete a removal that was interrupted, and without the name that cannot be ruled out.
Result<Void> check_no_return(Group& group, const Answers<Lookup>& answers) {
  const ChildSet having = succeeded(answers), lacking = without_object(answers);
  const ChildSet named =
      having.where([&](std::size_t child) { return (*answers[child])->stat.nlink > 0; });
  if (named.empty() || named == (having | lacking)) {
    if (lacking.empty() || lacking == group.all()) return Void{};
    if (!having.empty() && group.quorum().is_met(having)) return Void{};
  }
  return group.raise(Errno::notconn,
                     "a brick may still have the removed file; start the bricks that are down, and "
                     "let self-heal run");
}

/// Returns the `good` children if they agree on a name, or else those that agree with a quorum.
/// errors  `failure`: there are none
Result<ChildSet> with_name_of_quorum(const Group& group, const Answers<Lookup>& answers,
                                     ChildSet good, const Error& failure) {
  const auto target = [&](std::size_t child) {
    return *answers[child] ? (*answers[child])->stat.gfid : Gfid::null();
  };
  const ChildSet known = succeeded(answers) | without_object(answers);
  if (most_alike(good & known, target) == (good & known)) return good;
  const ChildSet most = most_alike(known, target);
  if (!group.quorum().is_met(most)) return std::unexpected(failure);
  return good & most;
}

/// One of two bricks is enough to keep a file that is unlinked but open, and with it its shards.
std::optional<Lookup::Reply> find_at_sole_holder(const Group& group, const Lookup& op,
                                                 const Answers<Lookup>& answers) {
  const ChildSet having = succeeded(answers);
  if (group.size() != 2 || !op.xdata.contains(keys::unlinked_lookup) || having.size() != 1 ||
      without_object(answers).empty())
    return std::nullopt;
  const Lookup::Reply& reply = **answers[having.front()];
  return reply.stat.nlink == 0 ? std::optional(reply) : std::nullopt;
}

}  // namespace

bool Replicate::is_hidden(const Inode& parent, std::string_view entry, const Call& call) const {
  if (!parent.is_root()) return false;
  if (entry == landfill) return call.pid != pids::gsyncd;
  const bool is_healer = call.pid == pids::self_heal || call.pid == pids::heal_info;
  if (!is_healer) return entry.starts_with(anonymous_prefix);
  return !group_.options().volume_id.empty() &&
         entry == std::string(anonymous_prefix) + group_.options().volume_id;
}

bool Replicate::is_hidden(const Loc& loc, const Call& call) const {
  return cluster::is_hidden_by_gfid(group_, call, loc) ||
         (loc.is_named() && loc.parent && is_hidden(*loc.parent, loc.name, call));
}

/// The lookup that is sent to the children.
Lookup Replicate::request_of(const Lookup& op) const {
  Lookup request = op;
  // The bricks' answers are compared with each other first, and then with the caller's inode.
  if (op.loc.is_named()) request.loc.inode = {};
  // Only heal may make a brick assign a gfid.
  request.xdata.erase(keys::gfid_req);
  request.xdata.erase(lookup_keys::may_be_old);
  request.xdata.erase(lookup_keys::for_certain);
  request.xdata.erase(lookup_keys::fewest_links);
  request.xdata.erase(cluster::settle_name_key);
  request.xdata.erase(cluster::before_setxattr_key);
  if (op.xdata.contains(lookup_keys::may_be_old)) request.xdata.set_int(lookup_keys::disk_wait, 1);
  replicas_.request(request.xdata);
  request.xdata.set_text(keys::link_count, std::string(keys::xattrop_index_count.text));
  return request;
}

/// cost  1 round trip. Suspends.
Answers<Lookup> Replicate::send_lookup(Call& call, const Lookup& op) {
  Lookup request = request_of(op);
  request.xdata.set_uint(keys::entrylk_count, 0);
  request.xdata.set_uint(keys::parent_entrylk, 0);
  if (group_.options().metadata_heal) request.xdata.set_int(keys::list_xattr, 1);
  // A mount needs the root, although a waiting brick cannot decide the changes of names in it.
  if (op.loc.inode && op.loc.inode->is_root() && group_.is_waiting())
    request.xdata.set_int(name_votes::undecided_key, 1);
  const Sessions sessions = group_.sessions();
  const Nanos asked_at = lane().now();
  const Gfid removed = request.xdata.get_gfid(compound_keys::before_rmdir).value_or(Gfid::null());
  const ChildSet replicas = group_.up() - group_.arbiters();
  const ChildSet avoided = replicas - hedges_.prefer_fast_for_content(replicas, 1);
  const auto ask = [&](std::size_t child) {
    Lookup own = request;
    if (avoided.contains(child)) own.xdata.erase(keys::content);
    return hedges_.look_up(child, call, std::move(own), replicas);
  };
  Nursery ahead;
  if (const std::optional<Gfid> changed = op.xdata.get_gfid(cluster::before_setxattr_key))
    if (const InodePtr file = inodes().find(*changed))
      ahead.spawn([this, file, own = call] { locks_.lock_attributes_ahead(file, own); });
  Answers<Lookup> answers = removed.is_null() ? group_.ask_all<Lookup>(group_.up(), ask)
                                              : send_before_rmdir(call, request, removed);
  record_index_state(answers, sessions, asked_at);
  ahead.join();
  return answers;
}

/// The answers keep compound_keys::before_rmdir only if every child has confirmed it.
/// cost  as EagerLocks::lock_with_lookup. Suspends.
Answers<Lookup> Replicate::send_before_rmdir(Call& call, const Lookup& request,
                                             const Gfid& directory) {
  Answers<Lookup> answers =
      locks_.lock_with_lookup(inodes().intern(directory, S_IFDIR), call, request);
  const ChildSet confirming = succeeded_with(answers, compound_keys::before_rmdir);
  if (confirming != group_.all())
    for (const std::size_t child : confirming)
      (*answers[child])->xdata.erase(compound_keys::before_rmdir);
  return answers;
}

/// A torn layout is left to an ordinary lookup, which repairs it.
ChildSet Replicate::assess_directory(const Lookup& op, const SendLookup& send) {
  const std::uint64_t epoch = replicas_.epoch();
  const Sessions sessions = group_.sessions();
  const Nanos asked_at = lane().now();
  const Answers<Lookup> answers = send(request_of(op));
  if (succeeded(answers) != group_.up() || group_.up().empty()) return {};
  record_index_state(answers, sessions, asked_at);
  ReplicaStates seen(group_.size());
  for (const std::size_t child : group_.up()) seen[child] = replicas_.read(**answers[child]);
  Readable readable = assess(seen, group_.arbiters());
  leave_out_new(answers, readable);
  replicas_.learn(*op.loc.inode, readable, epoch);
  return find_torn_layout(answers) ? ChildSet() : readable.data & readable.metadata;
}

bool Replicate::differ(const Lookup& op, const Answers<Lookup>& answers) const {
  const ChildSet having = succeeded(answers);
  if (!op.loc.is_named() || having.empty()) return false;
  return !without_object(answers).empty() || same_object(answers, having.front()) != having;
}

/// Whether a lookup by gfid found the object on less than a quorum: new replicas are not filled
/// yet, or the object is gone.
bool Replicate::lacks_quorum(const Lookup& op, const Answers<Lookup>& answers) const {
  const ChildSet having = succeeded(answers);
  return !op.loc.is_named() && !having.empty() && !without_object(answers).empty() &&
         !group_.quorum().is_met(having);
}

/// Whether the name leads to the remains of a failed creation, which a quorum of `trusted` children
/// lacks under any name. Every fop on that object would report that it is gone. A linkto file does
/// not count, because its lookup is all that distribute needs.
/// cost  0, or as GoodReplicas::is_gone(). Suspends.
bool Replicate::is_failed_creation(const Call& call, const Answers<Lookup>& answers,
                                   ChildSet trusted) {
  const ChildSet having = succeeded(answers);
  if (having.empty() || group_.quorum().is_met(having) ||
      !group_.quorum().is_met(without_object(answers) & trusted))
    return false;
  const Iatt& stat = (*answers[having.front()])->stat;
  return stat.mode != (S_IFREG | S_ISVTX) && replicas_.is_gone(call, inodes().intern(stat));
}

Result<Healed> Replicate::heal_name_if_possible(Call& call, const Lookup& op,
                                                const Answers<Lookup>& answers) {
  if (!healer_.can_begin()) return Healed::incomplete;
  if ((succeeded(answers) | without_object(answers) | without_gfid(answers)) != group_.up())
    return Healed::incomplete;
  Result<Healed> healed =
      healer_.heal_name(call, op.loc.parent, op.loc.name, HealRequest::read(group_, op.xdata));
  if (!healed) log_.debug("{} is not healed: {}", describe(op.loc), describe(healed.error()));
  return healed;
}

/// Runs after a gfid split brain was resolved. The operator's command waits until the new replicas
/// are filled and the directory has left heal info.
/// cost  as heal. Suspends.
void Replicate::finish_resolution(Call& call, const Lookup& op, Lookup::Reply& reply) {
  reply.xdata.set_text(DictKey(heal_names::gfid_message), "GFID split-brain resolved");
  for (const InodePtr& inode : {op.loc.parent, inodes().intern(reply.stat)})
    if (const Result<Healed> healed = healer_.heal(call, inode); !healed)
      log_.warning("<gfid:{}> is left to the self-heal daemon: {}", inode->gfid().text(),
                   describe(healed.error()));
}

Error Replicate::name_in_split_brain(const Loc& name) const {
  reached("replicate: the lookup of a name in split brain fails");
  return raise(Errno::io,
               fmt::format("{}: the bricks have different objects of this name: resolve the gfid "
                           "split brain; if sizes or times are equal, use source-brick; if the "
                           "types differ, see " ASHLAR_DOC_DIR "docs/guide/heal-and-split-brain.md",
                           describe(name)))
      .error();
}

/// Each child may have missed a different name of the file, so that the majority's link count is
/// wrong too. Heals the paths of the children with more links than others. If that is not possible
/// yet, returns the count including the names in doubt; otherwise 0. A count that is too high is
/// harmless, but with one too low an editor would replace a file that has other names.
/// cost  0 if no heal is pending; else as heal_paths() for each such child. Suspends.
std::uint32_t Replicate::heal_other_names(const Call& call, const Answers<Lookup>& answers) {
  if (clean_ == group_.all() || !healer_.can_begin() || call.pid == pids::heal_info) return 0;
  const ChildSet having = succeeded(answers);
  const auto names = [&](std::size_t child) { return (*answers[child])->stat.nlink; };
  auto least = names(having.front());
  for (const std::size_t child : having) least = std::min(least, names(child));
  const InodePtr file = inodes().intern((*answers[having.front()])->stat);
  std::uint32_t missed = 0;
  for (const std::size_t child : having)
    if (names(child) > least)
      missed =
          std::max(missed, std::min(healer_.heal_paths(call, file, child), names(child) - least));
  return missed == 0 ? 0 : least + missed;
}

/// Returns the object if it needs settle_attributes(), or null.
InodePtr Replicate::find_dirty_attributes(const Answers<Lookup>& answers) {
  const ChildSet having = succeeded(answers);
  bool is_dirty = false;
  for (const std::size_t child : having)
    if (const auto dirty = (*answers[child])->xdata.get_bytes(group_.names().dirty))
      is_dirty |= Counter::decode(*dirty)[ChangeType::metadata] != 0;
  if (!is_dirty || same_object(answers, having.front()) != having) return {};
  ReplicaStates seen(group_.size());
  for (const std::size_t child : having) seen[child] = replicas_.read(answers, child);
  if (!assess(seen, group_.arbiters()).has_dirty_attributes) return {};
  return inodes().intern(seen[having.front()]->stat);
}

/// Returns the directory if its good replicas have different layouts (torn_layout.h), or null.
InodePtr Replicate::find_torn_layout(const Answers<Lookup>& answers) {
  const ChildSet having = succeeded(answers);
  if (with_minority_layout(answers, having).empty()) return {};
  if (same_object(answers, having.front()) != having) return {};
  Witnesses witnesses(group_.size());
  for (const std::size_t child : having)
    witnesses[child] = replicas_.read(**answers[child]).witness;
  if (with_minority_layout(answers, having - accused(witnesses, ChangeType::metadata)).empty())
    return {};
  return inodes().intern((*answers[having.front()])->stat);
}

/// Heals a torn layout and repeats the lookup. Waits briefly if a change or another heal holds the
/// lock. Returns the epoch at which `answers` were requested, if they are new.
/// cost  none unless the layout is torn; then as heal_metadata, and 1 round trip. Suspends.
std::optional<std::uint64_t> Replicate::repair_torn_layout(Call& call, const Lookup& op,
                                                           Answers<Lookup>& answers) {
  constexpr int attempts_max = 8;
  constexpr Nanos pause = std::chrono::milliseconds(5);
  std::optional<std::uint64_t> asked_at;
  if (call.pid == pids::heal_info || call.pid == pids::self_heal) return asked_at;
  for (int attempt = 0; attempt < attempts_max && healer_.can_begin(); ++attempt) {
    const InodePtr directory = find_torn_layout(answers);
    if (!directory || (attempt > 0 && this_fiber::sleep_for(pause) == Wake::canceled)) break;
    if (const Result<Healed> healed = healer_.heal_metadata(call, directory); !healed)
      log_.warning("<gfid:{}>: its replicas have different layouts, and heal failed: {}",
                   directory->gfid().text(), describe(healed.error()));
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  return asked_at;
}

/// The error for a name that no child has. It tells distribute whether the directory's layout has
/// changed, so it must not come from a child with a stale directory.
/// cost  0, or 1 round trip if they differ in that. Suspends.
Error Replicate::absence_error(Call& call, const Lookup& op, const Answers<Lookup>& answers) {
  const ChildSet lacking = without_object(answers);
  ChildSet objecting;
  for (const std::size_t child : lacking)
    if (answers[child]->error().xdata.get_int(keys::preop_check_failed).value_or(0) != 0)
      objecting.add(child);
  if (objecting.empty() || objecting == lacking || !op.loc.parent) return lookup_error(answers);
  const Result<ChildSet> good = replicas_.good_now(ChangeType::metadata, call, op.loc.parent);
  const ChildSet trusted = good ? *good & lacking : ChildSet();
  if (trusted.empty()) return lookup_error(answers);
  const ChildSet right = trusted & objecting;
  return answers[right.empty() ? trusted.front() : right.front()]->error();
}

/// A child is trusted for a name if its replica of the directory was good both before and after the
/// lookup. Checking only afterwards would trust a name that heal removed in between.
/// cost  1 round trip. If the children differ, a name heal and 3 more, and as much for each other
///       name of the file on which they differ. Suspends.
Result<Lookup::Reply> Replicate::fop(Call& call, Lookup& op) {
  if (is_hidden(op.loc, call)) return raise(Errno::noent);
  if (group_.up().empty()) return raise(Errno::notconn);
  group_.seek_quorum(group_.up());  // the answers are judged by the vote that precedes them
  if (cluster::settles_name(op))
    return cluster::lookup_and_settle(
        *this, call, op, [&](const Gfid& gfid) { return healer_.settle_name(call, op.loc, gfid); });
  if (is_known_absent(call, op)) return raise(Errno::noent);
  if (may_use_subset(call, op))
    if (auto answered = lookup_on_subset(call, op)) return *std::move(answered);
  std::uint64_t asked_at = replicas_.epoch();
  Answers<Lookup> answers = send_lookup(call, op);
  if (lacks_quorum(op, answers) && healer_.can_begin() && call.pid != pids::heal_info) {
    restore_missing(call, op.loc.inode, answers);
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  if (auto held = find_at_sole_holder(group_, op, answers)) return *std::move(held);
  if (op.xdata.contains(cluster::settle_name_key)) TRY_VOID(check_no_return(group_, answers));
  if (op.loc.is_named() && !without_gfid(answers).empty()) {
    const Result<Healed> healed = heal_name_if_possible(call, op, answers);
    if (healed == Healed::split_brain) return std::unexpected(name_in_split_brain(op.loc));
    // Only distribute can choose a directory's gfid, and a rebalance would skip an absent name.
    if (!healed && healed.error() == Errno::io && succeeded(answers).empty() &&
        call.pid == pids::rebalance)
      return raise(Errno::nodata, healed.error().detail);
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  asked_at = repair_torn_layout(call, op, answers).value_or(asked_at);
  if (const InodePtr dirty = find_dirty_attributes(answers);
      dirty && settle_attributes(call, dirty)) {
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  ChildSet good_before = group_.all();
  bool had_gfids = false;
  std::uint32_t names_min = 0;
  if (differ(op, answers)) {
    const ChildSet having = succeeded(answers);
    had_gfids = same_object(answers, having.front()) != having;
    const Result<Healed> healed = heal_name_if_possible(call, op, answers);
    if (healed == Healed::split_brain && !has_entry_lock(answers))
      return std::unexpected(name_in_split_brain(op.loc));
    TRY(const ReplicaStates parent, replicas_.look_at_quorum(call, op.loc.parent));
    good_before = assess(parent, {}).data;
    asked_at = replicas_.epoch();
    const Answers<Lookup> before = std::exchange(answers, send_lookup(call, op));
    if (!healed && healed.error() == Errno::nospc && is_failed_creation(call, answers, good_before))
      return op.xdata.contains(lookup_keys::for_certain) ? std::unexpected(healed.error())
                                                         : raise(Errno::noent);
    // A renamed file must not show under both names, so only a quorum can answer without heal.
    if (!healed && are_names_in_doubt(parent, group_.arbiters())) {
      TRY(good_before, with_name_of_quorum(group_, answers, good_before, healed.error()));
    }
    if (group_.up() != group_.all()) forget_locks_if_unchanged(before, answers);
    if (healed == Healed::healed) fill_restored_file(call, parent, answers);
  } else if (differ_in_nlink(op, answers)) {
    names_min = heal_other_names(call, answers);
    TRY(const ReplicaStates parent, replicas_.look(call, op.loc.parent));
    good_before = assess(parent, {}).data;
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  TRY(Lookup::Reply reply, merge_replies(call, op, answers, good_before, asked_at));
  if (good_before.empty() && differ_in_nlink(op, answers))
    reply.stat.nlink = std::max(reply.stat.nlink, names_min);
  if (had_gfids && op.xdata.contains(heal_names::op)) finish_resolution(call, op, reply);
  return reply;
}

/// While children are down, only a child whose directory is good and not dirty proves that a name
/// is gone. The others may have missed an interrupted removal, and would bring the name back.
/// A change in progress makes the directory dirty too, so a dirty one is examined again under its
/// lock, which leaves only this client's own count.
/// cost  1 round trip; up to 2 more if the directory is dirty. Suspends.
/// errors  notconn: no such child is up
Result<Void> Replicate::confirm_absence(const Call& call, const InodePtr& directory) {
  const auto confirm = [&](ChildSet own_dirty) -> Result<Void> {
    TRY(const ReplicaStates seen, replicas_.look(call, directory));
    for (const std::size_t child : assess(seen, {}).data)
      if (seen[child] &&
          seen[child]->witness.dirty[ChangeType::entry] == (own_dirty.contains(child) ? 1u : 0u))
        return Void{};
    return raise(
        Errno::notconn,
        "no reachable brick has every change of the directory; start the bricks that are down");
  };
  if (Result<Void> confirmed = confirm({}); confirmed || confirmed.error() != Errno::notconn)
    return confirmed;
  Shield shield;
  const Lockee whole{.inode = directory,
                     .fd = {},
                     .extent = Extent::whole(ChangeType::entry),
                     .uses_changelog = false};
  TRY(EagerLocks::LockRef lock, locks_.acquire(whole, call));
  Result<Void> confirmed = confirm(lock.held->dirty_on());
  locks_.release(std::move(lock), false);
  return confirmed;
}

/// Returns the trusted children among those that have the name.
/// cost  1 round trip. Suspends.
/// errors  noent: the good replicas of the directory lack the name · io: none is up, or the name is
///         in split brain · notconn: the directory has no quorum
Result<ChildSet> Replicate::choose_trusted(Call& call, const Lookup& op,
                                           const Answers<Lookup>& answers, ChildSet good_before) {
  ChildSet having = succeeded(answers);
  // Another client may have recorded blame since the last assessment.
  TRY(const ReplicaStates parent, replicas_.look_at_quorum(call, op.loc.parent));
  const ChildSet trusted = assess(parent, {}).data & good_before;
  if (trusted.empty())
    return raise(Errno::io, "no brick with a good replica of the directory is up");
  const bool is_trusted = !(trusted & having).empty();
  if (!(trusted & without_object(answers)).empty()) {
    if (!is_trusted) return raise(Errno::noent);
    if (has_entry_lock(answers) && !group_.quorum().is_met(having)) return raise(Errno::noent);
  }
  if (is_trusted) having &= trusted;
  const bool is_ambiguous = !same_object(answers, having.front()).contains(having);
  if (is_ambiguous && !has_entry_lock(answers)) return std::unexpected(name_in_split_brain(op.loc));
  return having;
}

/// In a lookup by gfid, bricks may return objects of different types. The blamed ones have the old
/// type.
/// errors  io: unblamed replicas differ too
Result<ChildSet> Replicate::of_one_type(const Lookup& op, const Answers<Lookup>& answers) const {
  const ChildSet having = succeeded(answers);
  if (same_object(answers, having.front()) == having) return having;
  Witnesses witnesses(group_.size());
  for (const std::size_t child : having)
    witnesses[child] = replicas_.read(**answers[child]).witness;
  const ChildSet good = having - accused(witnesses, ChangeType::metadata);
  if (!good.empty() && same_object(answers, good.front()).contains(good)) return good;
  return raise(Errno::io,
               fmt::format("{}: the bricks have objects of different types", describe(op.loc)));
}

Result<Lookup::Reply> Replicate::merge_replies(Call& call, const Lookup& op,
                                               Answers<Lookup>& answers, ChildSet good_before,
                                               std::uint64_t asked_at) {
  ChildSet having = succeeded(answers);
  const ChildSet lacking = without_object(answers);
  if (having.empty()) {
    // Without a quorum, the absence is not certain.
    if (!lacking.empty() && !group_.quorum().is_met(lacking)) return raise(Errno::notconn);
    if (op.xdata.contains(lookup_keys::for_certain) && lacking != group_.all() && op.loc.parent)
      TRY_VOID(confirm_absence(call, op.loc.parent));
    return std::unexpected(absence_error(call, op, answers));
  }
  // A child that was down may still have a removed object, possibly as an anonymous inode.
  const bool is_gone = !group_.quorum().is_met(having) && group_.quorum().is_met(lacking);
  if (!op.loc.is_named() && is_gone) return std::unexpected(lookup_error(answers));
  // Less than a quorum may all be stale. The root is exempt: it exists everywhere, and a mount
  // needs it first.
  const bool is_root = op.loc.inode && op.loc.inode->is_root();
  if (!is_root && !group_.quorum().is_met(having | lacking)) return raise(Errno::notconn);
  if (group_.arbiters().contains(having) && lacking.empty())
    return raise(Errno::notconn,
                 "only the arbiter is reachable, and it has no data; start a data brick");
  if (differ(op, answers)) {
    TRY(having, choose_trusted(call, op, answers, good_before));
  } else if (!op.loc.is_named()) {
    TRY(having, of_one_type(op, answers));
  }
  const std::size_t chosen = replicas_.choose(having, (*answers[having.front()])->stat.gfid, false);
  const Iatt& stat = (*answers[chosen])->stat;
  const ChildSet same = same_object(answers, chosen);
  if (op.loc.inode && op.loc.gfid() != stat.gfid) return group_keys::gfid_changed_error(name());
  ReplicaStates seen(group_.size());
  for (const std::size_t child : same) seen[child] = replicas_.read(answers, child);
  const InodePtr inode = inodes().intern(stat);
  Readable readable = assess(seen, group_.arbiters());
  leave_out_new(answers, readable);
  if (same == succeeded(answers))
    replicas_.learn(*inode, readable, asked_at);
  else
    replicas_.doubt(*inode, readable);
  heal_if_wanted(call, inode, seen);
  const bool is_healer = call.pid == pids::self_heal || call.pid == pids::heal_info;
  const bool has_heard_all = (having | lacking) == group_.all() || is_healer;
  TRY(Lookup::Reply reply,
      reply_from(answers, seen, readable, {chosen, good_before, has_heard_all}));
  merge_gfid2path(op, answers, same, reply.xdata);
  if (op.xdata.contains(lookup_keys::fewest_links)) {
    std::uint32_t fewest = reply.stat.nlink;
    for (const std::size_t child : same) fewest = std::min(fewest, (*answers[child])->stat.nlink);
    reply.xdata.set_uint(lookup_keys::fewest_links, fewest);
  }
  return reply;
}

/// Builds the reply from the attributes and content of good replicas.
Result<Lookup::Reply> Replicate::reply_from(const Answers<Lookup>& answers,
                                            const ReplicaStates& seen, const Readable& readable,
                                            const Sources& sources) {
  std::size_t chosen = sources.chosen;
  const Iatt stat = (*answers[chosen])->stat;
  const ChildSet best = readable.data & readable.metadata;
  // An arbiter has attributes.
  ChildSet attributes = best.empty() ? assess(seen, {}).metadata : best;
  const ChildSet data = best.empty() ? readable.data : best;
  const bool is_blamed = attributes.empty() || (stat.is_regular() && data.empty());
  if (is_blamed && !sources.has_heard_all)
    return raise(Errno::notconn,
                 "every reachable brick lacks changes; start the bricks that are down");
  if (!(attributes & sources.good_for_names).empty()) attributes &= sources.good_for_names;
  if (const ChildSet senders = with_content(answers, attributes); !senders.empty())
    attributes = senders;
  if (!attributes.empty()) chosen = replicas_.choose(attributes, stat.gfid, stat.is_dir());
  if (attributes.empty()) chosen = prefer_linkto(answers, answered(seen), chosen);
  Lookup::Reply reply = **answers[chosen];
  if (is_blamed) delegation::set_uncacheable(reply.xdata);  // other fops must fail
  if (!data.empty() && !data.contains(chosen) && stat.is_regular())
    take_sizes(reply, **answers[replicas_.choose(data, stat.gfid, false)]);
  // A replica that missed a rename may have both names. If every replica is stale, that is the
  // likely reason for a higher count.
  const ChildSet with_names = answered(seen) & sources.good_for_names;
  if (with_names.empty() && stat.is_regular())
    for (const std::size_t child : answered(seen))
      reply.stat.nlink = std::min(reply.stat.nlink, seen[child]->stat.nlink);
  else if (!with_names.empty() && !with_names.contains(chosen))
    reply.stat.nlink = seen[with_names.front()]->stat.nlink;
  const auto content = reply.xdata.get_bytes(keys::content);
  const bool is_partial = content && content->size() != reply.stat.size;
  const bool is_unsettled = !readable.rivals.empty() && !pending_heal_.empty();
  if (is_partial || is_unsettled || !readable.data.contains(chosen) ||
      readable.data != answered(seen) - group_.arbiters())
    reply.xdata.erase(keys::content);
  for (const std::string& counter : group_.names().pending) reply.xdata.erase(counter);
  reply.xdata.erase(group_.names().dirty);
  return reply;
}

}  // namespace ashlar::replicate
