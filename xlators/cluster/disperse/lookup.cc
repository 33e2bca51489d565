// Merges the bricks' answers to a lookup or stat, and learns from them which bricks are up to date.
#include <algorithm>
#include <map>

#include "protocol/delegation.h"
#include "xlators/cluster/common/gfid2path.h"
#include "xlators/cluster/common/group_keys.h"
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/read_key.h"
#include "xlators/cluster/common/recovery/name_survey.h"
#include "xlators/cluster/common/settled_name.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

/// The largest subset of `having` that has the same object.
ChildSet alike(const Answers<Lookup>& answers, ChildSet having) {
  return most_alike(having,
                    [&](std::size_t child) { return identity_of((*answers[child])->stat); });
}

/// The bricks with the highest metadata version. Among `needed` bricks, at least one has every
/// acknowledged change.
ChildSet with_latest_attributes(const Answers<Lookup>& answers, ChildSet having) {
  std::uint64_t latest = 0;
  ChildSet best;
  for (const std::size_t child : having) {
    const std::uint64_t version = EcXattrs::read((*answers[child])->xdata).version.metadata;
    if (version > latest) best = {};
    latest = std::max(latest, version);
    if (version == latest) best.add(child);
  }
  return best;
}

/// Whether a client holds the file's lock. The size may then be about to change, or be known only
/// to that client.
bool is_busy(const Answers<Lookup>& answers) {
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->xdata.get_int(ashlar::keys::inodelk_count).value_or(0) > 0) return true;
  return false;
}

/// Whether some bricks may lack a change that the others can still roll back. Taking the lock makes
/// that change final.
bool has_change_in_doubt(const Group& group, const Answers<Lookup>& answers, ChildSet up_to_date) {
  if (up_to_date == group.all()) return false;
  return !(up_to_date & succeeded_with(answers, keys::last_targets)).empty();
}

/// Whether too few bricks can serve the object, because the heal of its name has just created it
/// on the others. Only the heal of the object makes those count.
bool awaits_first_heal(const Group& group, const Answers<Lookup>& answers, ChildSet having) {
  const ChildSet versioned = having.where([&](std::size_t child) {
    return !EcXattrs::read((*answers[child])->xdata).version.is_zero();
  });
  return having == group.all() && !versioned.empty() && !group.is_enough(versioned);
}

/// Whether the bricks found the name, but its object was removed before the lookup finished.
bool lost_race(const Lookup& op, const Answers<Lookup>& answers,
               const Result<Lookup::Reply>& reply) {
  return !reply && reply.error() == Errno::stale && op.loc.is_named() &&
         !succeeded(answers).empty() && !reply.error().xdata.contains(group_keys::gfid_changed);
}

/// The error for a missing name, which tells distribute whether the directory's layout has changed.
/// Among `needed` bricks, at least one has every acknowledged change. If that many confirm the
/// layout, a brick that objects is therefore stale, or has a change that is not complete yet.
Error absence_error(const Group& group, const Answers<Lookup>& answers) {
  ChildSet confirming;
  for (const std::size_t child : failed_with(answers, Errno::noent))
    if (answers[child]->error().xdata.get_int(ashlar::keys::preop_check_failed) == 0)
      confirming.add(child);
  return group.is_enough(confirming) ? answers[confirming.front()]->error() : lookup_error(answers);
}

}  // namespace

/// The size up to which a file's content is returned with its lookup; 0 if the caller wants none.
std::uint64_t Disperse::content_limit(const Lookup& op) const {
  const std::int64_t limit = op.xdata.get_int(ashlar::keys::content).value_or(0);
  return limit > 0 ? static_cast<std::uint64_t>(limit) : 0;
}

/// The bricks that are to send their fragment with the lookup: as many as a file needs.
ChildSet Disperse::content_senders(const Lookup& op) {
  if (content_limit(op) == 0 || !group_.is_enough(group_.up())) return {};
  const ChildSet fast =
      hedges_.prefer_fast_for_content(group_.prefer_verified(group_.up()), group_.needed());
  return group_.choose(fast, group_.needed(), read_key(op.loc));
}

/// Decodes the fragments that came with a lookup into `reply`, if they have one version and no
/// write is under way. Otherwise the reply has no content, and the caller reads the file.
void Disperse::add_content(const Lookup& op, const Answers<Lookup>& answers, ChildSet up_to_date,
                           std::uint64_t size, Dict& reply) const {
  if (size > content_limit(op)) return;
  // Only the answers to a lock tell whether the fragments of these are sound.
  up_to_date -= group_.unverified();
  for (const std::size_t child : up_to_date)
    if (EcXattrs::read((*answers[child])->xdata).dirty.data != 0) return;
  const std::uint64_t bytes = group_.fragment_bytes(size);
  std::string data(bytes * group_.needed(), '\0');
  if (!io_.decode_inline(answers, up_to_date, bytes, reinterpret_cast<std::byte*>(data.data())))
    return;
  data.resize(size);
  reply.set_bytes(ashlar::keys::content, std::move(data));
}

Lookup Disperse::request_of(const Lookup& op) const {
  Lookup request = op;
  // The bricks' answers are compared with each other first, and then with the caller's inode.
  if (op.loc.is_named()) request.loc.inode = {};
  // Only heal may make a brick assign a gfid.
  request.xdata.erase(ashlar::keys::gfid_req);
  request.xdata.erase(ashlar::keys::content);
  request.xdata.erase(lookup_keys::may_be_old);
  request.xdata.erase(lookup_keys::for_certain);
  request.xdata.erase(lookup_keys::fewest_links);
  request.xdata.set_text(ashlar::keys::inodelk_dom_count, name());
  request.xdata.set_text(ashlar::keys::link_count,
                         std::string(ashlar::keys::xattrop_index_count.text));
  EcXattrs::request(request.xdata);
  recovery_keys::request(request.xdata);
  request.xdata.set_int(ashlar::keys::mdata, 1);
  request.xdata.set_int(keys::last_targets, 1);
  return request;
}

/// Sends the lookup to `children`. `senders` include their fragment if it is small.
/// cost  1 round trip. Suspends.
Answers<Lookup> Disperse::ask(Call& call, const Lookup& op, ChildSet children, ChildSet senders) {
  const Lookup request = request_of(op);
  const std::uint64_t limit = content_limit(op);
  Answers<Lookup> answers = group_.ask_all<Lookup>(children, [&](std::size_t child) {
    Lookup part = request;
    if (senders.contains(child))
      part.xdata.set_uint(ashlar::keys::content, group_.in_fragment(group_.align_up(limit)));
    return hedges_.look_up(child, call, std::move(part), group_.all());
  });
  group_.record_unverified(answers);
  return answers;
}

/// cost  1 round trip. Suspends.
Answers<Lookup> Disperse::send_lookup(Call& call, const Lookup& op) {
  const std::uint64_t asked_at = good_bricks_.epoch();
  const Nanos began = lane().now();
  Answers<Lookup> answers = ask(call, op, group_.up(), content_senders(op));
  record_index_state(answers, asked_at, began);
  if (op.loc.is_named()) finds_names_ = !succeeded(answers).empty();
  return answers;
}

ChildSet Disperse::assess_directory(const Lookup& op, const SendLookup& send) {
  const std::uint64_t asked_at = good_bricks_.epoch();
  const Nanos began = lane().now();
  const Answers<Lookup> answers = send(request_of(op));
  if (succeeded(answers) != group_.up() || !may_list()) return {};
  group_.record_unverified(answers);
  record_index_state(answers, asked_at, began);
  const Known known = learn(*op.loc.inode, answers, group_.up(), asked_at);
  return known.up_to_date - good_bricks_.state(*op.loc.inode).outdated;
}

/// Caches which bricks are up to date. `asked_at` is GoodBricks::epoch() before they were asked.
Disperse::Known Disperse::learn(Inode& inode, const Answers<Lookup>& answers, ChildSet having,
                                std::uint64_t asked_at) {
  std::vector<EcXattrs> xattrs(group_.size());
  for (const std::size_t child : having) xattrs[child] = EcXattrs::read((*answers[child])->xdata);
  Known known{.up_to_date = most_that_fit(having, xattrs), .size = {}};
  InodeState& state = good_bricks_.state(inode);
  state.has_dirty_attributes = false;
  for (const std::size_t child : known.up_to_date)
    state.has_dirty_attributes |= xattrs[child].dirty.metadata != 0;
  state.is_contended |= !state.held && is_busy(answers);
  if (!group_.is_enough(known.up_to_date)) {
    state.epoch = 0;  // another client changed it on bricks that are not all reachable
    return {};
  }
  good_bricks_.learn(state, known.up_to_date, asked_at);
  state.outdated = inode.is_dir() ? group_.needed_although_reverted(known.up_to_date) : ChildSet();
  for (const std::size_t child : known.up_to_date)
    if (xattrs[child].is_outdated()) state.outdated.add(child);
  if (inode.is_dir())
    state.outdated |= without_late_commit(known.up_to_date - state.outdated,
                                          [&](std::size_t child) { return xattrs[child]; });
  if (const HeldLockPtr held = locks_.present(inode)) known.size = held->size();
  // Without enough verified bricks the file may have to be rolled back, which takes the lock.
  else if (inode.type() != S_IFREG ||
           (!is_busy(answers) && !has_change_in_doubt(group_, answers, known.up_to_date) &&
            group_.is_enough(known.up_to_date - group_.unverified())))
    known.size = xattrs[known.up_to_date.front()].size;
  return known;
}

void Disperse::record_index_state(const Answers<Lookup>& answers, std::uint64_t asked_at,
                                  Nanos began) {
  if (asked_at != good_bricks_.epoch()) return;
  ChildSet clean;
  for (const std::size_t child : group_.all())
    if (answers[child] && xdata_of(*answers[child]).get_int(ashlar::keys::link_count) == 0)
      clean.add(child);
  clean_epoch_ = clean == group_.all() ? asked_at : 0;
  clean_at_ = began;
}

bool Disperse::is_clean() const {
  return clean_epoch_ == good_bricks_.epoch() && lane().now() - clean_at_ < std::chrono::seconds(1);
}

Result<ChildSet> Disperse::good_children(const Call& caller, const InodePtr& inode,
                                         const FdPtr& fd) {
  if (const HeldLockPtr held = locks_.present(*inode); held && group_.is_enough(held->members()))
    return held->members();
  if (const InodeState& state = good_bricks_.state(*inode); good_bricks_.is_known(state))
    return state.up_to_date;
  const std::uint64_t asked_at = good_bricks_.epoch();
  Call own{.pid = caller.pid};
  const Answers<Lookup> answers = send_lookup(own, Lookup{.loc = Loc::of(inode)});
  const Known known = learn(*inode, answers, succeeded(answers), asked_at);
  if (!known.up_to_date.empty() && asked_at == good_bricks_.epoch()) return known.up_to_date;
  // Another client is changing it, or it has no name and only the descriptor reaches it.
  TRY(HeldLockPtr acquired, locks_.acquire_for_reading(inode, fd, own));
  const LockRef held(locks_, std::move(acquired));
  return held->members();
}

Result<StatReply> Disperse::attributes(const Call& caller, const InodePtr& inode, const FdPtr& fd,
                                       const Dict& xdata) {
  TRY(HeldLockPtr acquired, locks_.acquire_for_reading(inode, fd, caller));
  const LockRef held(locks_, std::move(acquired));
  return attributes_locked(*held, fd, xdata);
}

Result<StatReply> Disperse::attributes_locked(const HeldLock& held, const FdPtr& fd,
                                              const Dict& xdata) {
  Call own;
  Answers<Stat> answers(group_.size());
  ChildSet same;
  ChildSet left = group_.most_trusted(held.members());
  if (good_bricks_.state(*held.inode()).has_dirty_attributes)
    left = choose_by_attributes(group_, own, held.inode(), left);
  while (!left.empty() && same.size() < group_.enough_to_agree()) {
    const std::size_t missing = group_.enough_to_agree() - same.size();
    const ChildSet asked =
        group_.choose(hedges_.prefer_fast(left, missing), missing, held.inode()->gfid());
    left -= asked;
    Answers<Stat> more =
        fd ? group_.wind_all(asked, own, Fstat{.fd = fd, .xdata = xdata})
           : group_.wind_all(asked, own, Stat{.loc = Loc::of(held.inode()), .xdata = xdata});
    for (const std::size_t child : asked) answers[child] = std::move(more[child]);
    same = agreeing(answers, succeeded(answers));
  }
  if (same.empty()) return std::unexpected(most_relevant_error(answers));
  StatReply reply = std::move(**answers[group_.choose_one(same, held.inode()->gfid())]);
  if (reply.stat.is_regular()) group_.show_size(reply.stat, held.size());
  drop_internal_keys(reply.xdata);
  return reply;
}

// --- Lookup -------------------------------------------------------------------------------------

/// Resolves a name on whose existence or object the bricks differ. The bricks that have every
/// change of the directory are trusted. Returns those of them that have the name.
/// cost  3 round trips while the name is being changed. Suspends.
/// errors  noent · io: the name waits for heal
Result<ChildSet> Disperse::choose_trusted(Call& call, const Lookup& op, Answers<Lookup>& answers) {
  for (const bool is_last : {false, true}) {
    TRY(ChildSet right, good_children(call, op.loc.parent));
    std::optional<LockRef> held;
    if (is_last) {
      // A change of the name may have been under way.
      TRY(HeldLockPtr acquired, locks_.acquire(op.loc.parent, {}, call, false));
      held.emplace(locks_, std::move(acquired));
      if (needs_name_recovery(group_, **held)) {
        held.reset();
        const Result<ChildSet> healed = heal_and_look_up(call, op, answers);
        if (healed) return healed;
        // If enough bricks agree, their answer shows no half of a rename either.
        TRY(acquired, locks_.acquire(op.loc.parent, {}, call, false));
        held.emplace(locks_, std::move(acquired));
      }
      right = (*held)->members();
      answers = send_lookup(call, op);
    }
    right = group_.prefer_verified(right);
    const ChildSet having = succeeded(answers) & right;
    const ChildSet lacking = without_object(answers) & right;
    const ChildSet same = alike(answers, having);
    if (same == having && lacking.empty() && group_.is_enough(same)) {
      heal_name_in_background(op.loc);
      return same;
    }
    // Without the lock, a few bricks may have answered before heal created the name there, and be
    // up to date since.
    if (having.empty() && (is_last ? !lacking.empty() : group_.is_enough(lacking)))
      return std::unexpected(absence_error(group_, answers));
    if (!is_last) continue;
    // Heal may complete a change that few bricks have, so only its decision is certain.
    if (op.xdata.contains(lookup_keys::for_certain)) break;
    // A change was interrupted, or a brick has lost the name. The state on enough bricks counts.
    if (group_.is_enough(same)) {
      (*held)->request_heal(ChangeType::entry);
      heal_name_in_background(op.loc);
      return same;
    }
    if (group_.is_enough(lacking)) return std::unexpected(absence_error(group_, answers));
  }
  // The bricks do not show whether the name exists.
  return heal_and_look_up(call, op, answers);
}

/// Heals the name, repeats the lookup, and returns the bricks that have the name. Suspends.
/// errors  noent · io: the name waits for bricks that are down · those of the heal
Result<ChildSet> Disperse::heal_and_look_up(Call& call, const Lookup& op,
                                            Answers<Lookup>& answers) {
  TRY_VOID(healer_.heal_name(call, op.loc.parent, op.loc.name));
  answers = send_lookup(call, op);
  if (const ChildSet made = alike(answers, succeeded(answers)); group_.is_enough(made)) {
    // Heal the object too, so that the bricks that just got it count at once.
    (void)healer_.heal(call, inodes().intern((*answers[made.front()])->stat));
    answers = send_lookup(call, op);
  }
  const ChildSet having = alike(answers, succeeded(answers));
  if (group_.is_enough(having)) return having;
  if (having.empty()) return std::unexpected(group_.relevant_error(answers));
  return raise(Errno::io, fmt::format("{}: the bricks differ, and too few are up to heal the name; "
                                      "start the bricks that are down",
                                      describe(op.loc)));
}

/// The link count. Bricks that missed an entry change count a removed link or lack a new one. The
/// majority of the bricks with an up-to-date directory decides; on a tie, the lower count wins.
/// cost  0, or if they differ that of good_children(). Suspends.
std::uint32_t Disperse::count_links(const Call& call, const Loc& loc,
                                    const Answers<Lookup>& answers, ChildSet having) {
  const auto links = [&](std::size_t child) { return (*answers[child])->stat.nlink; };
  having = group_.prefer_verified(having);
  if (most_alike(having, links) == having) return links(having.front());
  if (loc.parent)
    if (const auto right = good_children(call, loc.parent); right && !(having & *right).empty())
      having &= *right;
  std::map<std::uint32_t, std::size_t> votes;
  for (const std::size_t child : having) ++votes[links(child)];
  return std::ranges::max_element(votes, {}, [](const auto& one) { return one.second; })->first;
}

/// Leaves the bricks behind on which the name does not lead to `gfid`, including those that are
/// down (settled_name.h).
/// cost  2 round trips, and 1 more unless all bricks agree. Suspends.
/// errors  notconn: the other bricks are no quorum
Result<Void> Disperse::settle_name(Call& call, const Loc& name, const Gfid& gfid) {
  const Shield shield;
  Result<HeldLockPtr> acquired = locks_.acquire(name.parent, {}, call, false);
  if (!acquired) {
    if (is_gone(acquired.error()) && gfid.is_null()) return Void{};
    return std::unexpected(acquired.error());
  }
  const LockRef held(locks_, *std::move(acquired));
  const Turn turn(good_bricks_.state(*name.parent).names, Extent::of_names({name.name}));
  const Answers<Lookup> answers = send_lookup(call, Lookup{.loc = Loc::of(name.parent, name.name)});
  const ChildSet right = cluster::confirming(answers, gfid) & held->members();
  if (!group_.is_quorum(right))
    return raise(Errno::notconn,
                 fmt::format("{}: too few up-to-date bricks agree on this name; start the bricks "
                             "that are down, and let self-heal run",
                             describe(name)));
  return held->confirm(right, ChangeType::entry);
}

/// A brick that has not returned from a power loss may be the only one that has kept the removal of
/// this file. It falls behind in the file's directories, so that the removal cannot take the writes
/// that follow. The file stays usable if that fails, because a loss needs a further failure.
/// cost  0; after such a power loss 1 round trip, and 2 more once for each directory. Suspends.
void Disperse::settle_names_of(const Call& caller, const InodePtr& file) {
  if (group_.up() == group_.all() || !are_names_in_doubt(group_, group_.up())) return;
  const Shield shield;
  const std::uint32_t generation = group_.generation();
  if (good_bricks_.state(*file).names_settled_in == generation) return;
  Call call{.pid = caller.pid};
  Lookup look{.loc = Loc::of(file)};
  look.xdata.set_int(lookup_keys::all_gfid2path, 0);
  const auto settle = [&]() -> Result<Void> {
    const Answers<Lookup> answers = send_lookup(call, look);
    if (!group_.is_enough(succeeded(answers) | without_object(answers)))
      return std::unexpected(group_.relevant_error(answers));
    Dict references;
    merge_gfid2path(look, answers, succeeded(answers), references);
    for (const cluster::EntryName& name : cluster::recorded_names_in(references)) {
      const InodePtr directory = inodes().intern(name.directory, S_IFDIR);
      InodeState& state = good_bricks_.state(*directory);
      if (state.names_settled_in == generation ||
          name.directory == cluster::anonymous_directory_gfid(group_))
        continue;
      TRY(auto acquired, unless_gone(locks_.acquire(directory, {}, call, false)));
      if (!acquired) continue;
      const LockRef held(locks_, *std::move(acquired));
      TRY_VOID(held->prepare(ChangeType::entry));
      state.names_settled_in = generation;
    }
    good_bricks_.state(*file).names_settled_in = generation;
    return Void{};
  };
  if (const Result<Void> settled = settle(); !settled)
    log_.warning(
        "<gfid:{}>: cannot record that the bricks which are down are stale for its directory; "
        "start or replace them: {}",
        file->gfid().text(), describe(settled.error()));
}

Result<Lookup::Reply> Disperse::fop(Call& call, Lookup& op) {
  if (!group_.is_enough(group_.up())) return raise(Errno::notconn);
  if (op.loc.is_named() && op.loc.parent && is_private(*op.loc.parent, op.loc.name))
    return raise(Errno::noent);
  if (cluster::is_hidden_by_gfid(group_, call, op.loc)) return raise(Errno::noent);
  if (cluster::settles_name(op))
    return cluster::lookup_and_settle(
        *this, call, op, [&](const Gfid& gfid) { return settle_name(call, op.loc, gfid); });
  if (is_known_absent(call, op)) return raise(Errno::noent);
  if (may_use_subset(call, op))
    if (auto answered = lookup_on_subset(call, op)) return *std::move(answered);
  return group_.retry_while_undecided([&] { return ask_all(call, op); });
}

Result<Lookup::Reply> Disperse::ask_all(Call& call, const Lookup& op) {
  std::uint64_t asked_at = good_bricks_.epoch();
  Answers<Lookup> answers = send_lookup(call, op);
  if (op.loc.is_named() && op.loc.parent && !without_gfid(answers).empty()) {
    if (const auto healed = healer_.heal_name(call, op.loc.parent, op.loc.name); !healed)
      log_.info("{} is not healed: {}", describe(op.loc), describe(healed.error()));
    answers = send_lookup(call, op);
  }
  Result<Lookup::Reply> reply = merge_replies(call, op, answers, asked_at);
  // The file was removed while the lookup waited for its lock. The name may lead to another file
  // now.
  constexpr int looks_max = 3;
  for (int look = 1; look < looks_max && lost_race(op, answers, reply); ++look) {
    asked_at = good_bricks_.epoch();
    answers = send_lookup(call, op);
    reply = merge_replies(call, op, answers, asked_at);
  }
  return reply;
}

/// Whether too few bricks agree on the metadata version of an object other than a regular file, for
/// which a lookup normally takes no lock.
bool Disperse::has_undecided_attributes(const Answers<Lookup>& answers, ChildSet having) const {
  if ((*answers[having.front()])->stat.is_regular()) return false;
  const auto version = [&](std::size_t child) {
    return EcXattrs::read((*answers[child])->xdata).version;
  };
  // An object that heal has just created has no version, and takes no part in the decision.
  const ChildSet versioned =
      having.where([&](std::size_t child) { return !version(child).is_zero(); });
  return versioned.size() > 1 && !group_.is_enough(most_alike(versioned, [&](std::size_t child) {
    return version(child).metadata;
  }));
}

/// Versions do not cover every difference: a brick may have lost a change, or an attribute may have
/// been changed on the brick itself.
ChildSet Disperse::with_common_attributes(const Answers<Lookup>& answers, ChildSet having) const {
  having = group_.most_trusted(having);
  return with_latest_times(answers, agreeing(answers, having));
}

/// Whether bricks with the same version differ nevertheless. While the object is locked, only the
/// holder can tell, and only by the length of the fragments between its writes.
bool Disperse::has_divergent_brick(Inode& inode, const Answers<Lookup>& answers,
                                   ChildSet up_to_date, std::uint64_t size) const {
  const bool may_be_changing = is_busy(answers);
  if (may_be_changing) {
    const HeldLockPtr held = locks_.present(inode);
    if (!held || held->writing.is_locked()) return false;
    // The file may have grown since the bricks answered.
    size = std::min(size, EcXattrs::read((*answers[up_to_date.front()])->xdata).size);
  }
  for (const std::size_t child : up_to_date) {
    const Lookup::Reply& reply = **answers[child];
    if (reply.stat.is_regular() && reply.stat.size < group_.fragment_bytes(size)) return true;
    if (!may_be_changing && !have_same_status(reply, **answers[up_to_date.front()])) return true;
  }
  return false;
}

/// Turns the attributes of a fragment into those of the file.
/// cost  0, or that of attributes(). Suspends.
Result<Void> Disperse::complete_size(Call& call, const Lookup& op, const Known& known,
                                     std::uint64_t asked_at, Lookup::Reply& reply) {
  if (known.size) {
    group_.show_size(reply.stat, *known.size);
    return Void{};
  }
  const Result<StatReply> now = attributes(call, inodes().intern(reply.stat));
  if (now) {
    reply.stat = now->stat;
    return Void{};
  }
  // A brick that is down, or has just connected, may have more of the file.
  const bool may_change = group_.up() != group_.all() || good_bricks_.epoch() != asked_at;
  const bool has_agreed_size = !known.up_to_date.empty() && now.error() == Errno::io;
  // Only a lookup finds a deleted file without an fd, and its caller must not take it for gone.
  const bool is_deleted = reply.stat.nlink == 0 && is_gone(now.error());
  if (may_change && !has_agreed_size && !is_deleted) return std::unexpected(now.error());
  // The file can be seen and removed, though not read.
  log_.info("{}: {}", describe(op.loc), describe(now.error()));
  group_.show_size(reply.stat, EcXattrs::read(reply.xdata).size);
  delegation::set_uncacheable(reply.xdata);
  return Void{};
}

Result<Lookup::Reply> Disperse::merge_replies(Call& call, const Lookup& op,
                                              Answers<Lookup>& answers, std::uint64_t asked_at) {
  ChildSet having = succeeded(answers);
  const ChildSet lacking = without_object(answers);
  if (!group_.is_enough(having | lacking)) return std::unexpected(group_.relevant_error(answers));
  if (having.empty()) return std::unexpected(absence_error(group_, answers));
  const bool differ = !lacking.empty() || alike(answers, having) != having;
  if (differ && op.loc.is_named() && op.loc.parent) {
    TRY(having, choose_trusted(call, op, answers));
  } else {
    if (differ) having = alike(answers, having);
    if (!group_.is_enough(having)) return std::unexpected(group_.relevant_error(answers));
  }
  const Iatt& first = (*answers[having.front()])->stat;
  if (op.loc.inode && op.loc.gfid() != first.gfid) return group_keys::gfid_changed_error(name());
  const InodePtr inode = inodes().intern(first);
  const bool needs_heal = !call.is_internal() && awaits_first_heal(group_, answers, having);
  if (needs_heal || has_undecided_attributes(answers, having)) {
    // If this fails, the object can still be seen and removed.
    if (needs_heal) (void)healer_.heal(call, inode);
    // An interrupted change may have the latest version. Taking the lock rolls it back; if that
    // fails, the latest version still counts.
    (void)attributes(call, inode);
    asked_at = good_bricks_.epoch();
    answers = send_lookup(call, op);
    having &= succeeded(answers);
    if (!group_.is_enough(having)) return std::unexpected(group_.relevant_error(answers));
  }
  const Known known = learn(*inode, answers, having, asked_at);
  const auto& [up_to_date, size] = known;
  // The version of a brick that differs from enough others can be higher without being newer.
  const ChildSet candidates = up_to_date.empty() ? having : up_to_date & having;
  const ChildSet best = with_latest_attributes(answers, candidates);
  const bool is_behind = (size || up_to_date.empty()) && up_to_date != having;
  const bool is_divergent = size && has_divergent_brick(*inode, answers, up_to_date, *size);
  const bool is_outdated = !good_bricks_.state(*inode).outdated.empty();
  if ((is_behind || is_divergent || is_outdated) && !call.is_internal()) heal_in_background(inode);
  ChildSet senders = best.empty() ? having : best;
  if (good_bricks_.state(*inode).has_dirty_attributes)
    senders = with_prevailing_attributes(answers, senders, group_);
  senders = with_common_attributes(answers, senders);
  Lookup::Reply reply = **answers[group_.choose_one(senders, inode->gfid())];
  const std::uint32_t links = count_links(call, op.loc, answers, having);
  if (reply.stat.is_regular()) TRY_VOID(complete_size(call, op, known, asked_at, reply));
  if (!reply.stat.is_dir()) reply.stat.nlink = links;
  drop_internal_keys(reply.xdata);
  if (op.xdata.contains(lookup_keys::fewest_links)) {
    std::uint32_t fewest = links;
    for (const std::size_t child : having) fewest = std::min(fewest, (*answers[child])->stat.nlink);
    reply.xdata.set_uint(lookup_keys::fewest_links, fewest);
  }
  merge_gfid2path(op, answers, having, reply.xdata);
  if (reply.stat.is_regular() && size && !locks_.present(*inode))
    add_content(op, answers, up_to_date, *size, reply.xdata);
  return reply;
}

// --- Attributes ---------------------------------------------------------------------------------

/// cost  1 round trip; 3 when another client has the file locked. Suspends.
Result<Stat::Reply> Disperse::fop(Call& call, Stat& op) {
  if (!op.loc.inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  Lookup look{.loc = Loc::of(op.loc.inode), .xdata = op.xdata};
  TRY(Lookup::Reply found, fop(call, look));
  return Stat::Reply{.stat = found.stat, .xdata = std::move(found.xdata)};
}

/// As stat. An unlinked file is examined under its lock.
Result<Fstat::Reply> Disperse::fop(Call& call, Fstat& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  if (!locks_.present(*inode)) {
    Lookup look{.loc = Loc::of(inode), .xdata = op.xdata};
    Result<Lookup::Reply> found = fop(call, look);
    if (found) return Fstat::Reply{.stat = found->stat, .xdata = std::move(found->xdata)};
    if (!is_gone(found.error())) return std::unexpected(std::move(found.error()));
  }
  return attributes(call, inode, fd, op.xdata);
}

}  // namespace ashlar::disperse
