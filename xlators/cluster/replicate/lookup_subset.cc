// Lookups that one child answers alone, while no brick has anything to heal.
//
// Another client that cannot reach that child may have changed the object, and blamed the child on
// the others. Only two kinds of callers therefore get such an answer: those that cache it for a
// second anyway, as the kernel does, and those that look up an absent name while this client has
// locked the whole directory. After several such misses the client lists the directory, and answers
// further misses itself.
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/common/read_key.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {

/// Records from the answers to any lookup which bricks have an empty heal index.
void Replicate::record_indices(const Answers<Lookup>& answers, const Sessions& sessions,
                               Nanos asked_at) {
  // A brick may have answered before the change whose blame another reply has shown.
  const bool is_overtaken = asked_at < pending_seen_at_;
  ChildSet clean;
  for (std::size_t child = 0; child < answers.size(); ++child) {
    if (!answers[child]) continue;
    const Dict& xdata = xdata_of(*answers[child]);
    const auto has_index = xdata.get_int(keys::link_count);
    if (has_index == 0) clean.add(child);
    if (has_index && has_index != 0) {
      clean_.remove(child);
      pending_heal_.add(child);
      pending_seen_at_ = lane().now();
    }
  }
  if (is_overtaken) return;
  clean = group_.same_session(clean, sessions);
  clean_ |= clean;
  pending_heal_ -= clean;
  if (clean == group_.all()) clean_at_ = asked_at;
}

/// As record_indices(), for a caller's lookup, which also tells what to expect of the next one.
void Replicate::record_index_state(const Answers<Lookup>& answers, const Sessions& sessions,
                                   Nanos asked_at) {
  record_indices(answers, sessions, asked_at);
  const ChildSet with_times = succeeded_with(answers, keys::mdata);
  for (const std::size_t child : succeeded(answers))
    disk_waits_.read((*answers[child])->xdata, lane().now());
  finds_names_ = !succeeded(answers).empty();
  if (finds_names_) has_times_ = with_times.contains(succeeded(answers));
}

/// Returns the parent's lock if no other client can change its entries, and no earlier one has left
/// blame.
HeldLockPtr Replicate::directory_lock(const Loc& loc) const {
  // A brick that has just replaced another has an empty root.
  if (!loc.is_named() || loc.parent->is_root()) return {};
  HeldLockPtr held = locks_.find_open(*loc.parent, ChangeType::entry);
  if (!held || held->members() != group_.all() || clean_at_ <= held->began_at()) return {};
  return held;
}

/// A directory that has been locked since its creation has only the names that this client made.
bool Replicate::is_known_absent(const Call& call, const Lookup& op) const {
  if (!op.loc.is_named() || !op.loc.parent || call.is_internal()) return false;
  if (op.xdata.contains(heal_names::op)) return false;
  const HeldLockPtr held = locks_.find_open(*op.loc.parent, ChangeType::entry);
  return held && held->is_from_creation && held->known_names.lack(op.loc.name);
}

/// Predicts from the last lookup whether the name exists.
bool Replicate::may_use_subset(const Call& call, const Lookup& op) const {
  const Options& options = group_.options();
  if (!are_indices_empty()) return false;
  if (options.consistent_metadata || options.metadata_heal || call.is_internal()) return false;
  if (op.xdata.contains(heal_names::op)) return false;
  if (op.loc.is_named() && !finds_names_) return directory_lock(op.loc) != nullptr;
  if (disk_waits_.is_recent(lane().now())) return false;
  return has_times_ && op.xdata.contains(lookup_keys::may_be_old);
}

/// Lists the directory, so that further names are known to be absent without asking.
/// cost  2 round trips; 3 with checksums. Suspends.
void Replicate::learn_names(Call& call, HeldLock& held, std::size_t child) {
  constexpr std::uint32_t bytes_max = 131072;
  const auto opened = group_.wind(child, call, Opendir{.loc = Loc::of(held.inode())});
  if (!opened) return held.known_names.give_up();
  Readdir list{.fd = opened->fd, .size = bytes_max};
  const auto listed = group_.wind_opened(child, call, list);
  if (!listed || !listed->at_end) return held.known_names.give_up();
  if (group_.options().has_checksums &&
      !have_same_digest(group_, call, held.inode(), group_.all() - group_.arbiters(),
                        listing_keys::Digest::names))
    return held.known_names.give_up();
  held.known_names.complete(listed->entries);
}

/// Returns nothing if the lookup must go to all children.
/// cost  1 round trip; none for a name that is absent from a directory which only this client
///       changes. Suspends.
std::optional<Result<Lookup::Reply>> Replicate::lookup_on_subset(Call& call, const Lookup& op) {
  const ChildSet replicas = group_.all() - group_.arbiters();
  const std::uint64_t asked_at = replicas_.epoch();
  const HeldLockPtr held = directory_lock(op.loc);
  if (held && held->known_names.lack(op.loc.name)) return raise(Errno::noent);
  const std::size_t child =
      replicas_.choose(hedges_.prefer_fast_for_content(replicas, 1), read_key(op.loc), false);
  // One brick may have lost the name, so with checksums only all of them show that it is absent.
  const bool trusts_miss = !group_.options().has_checksums;
  if (held && !trusts_miss && !finds_names_) {
    if (held->known_names.count_miss()) learn_names(call, *held, child);
    return {};
  }
  Result<Lookup::Reply> reply = hedges_.look_up(child, call, request_of(op), replicas);
  const Dict& xdata = xdata_of(reply);
  if (asked_at != replicas_.epoch() || xdata.get_int(keys::link_count) != 0) return {};
  if (!reply) {
    const bool is_absent = reply.error() == Errno::noent && held && trusts_miss;
    if (!is_absent || directory_lock(op.loc) != held) return {};
    if (held->known_names.count_miss()) learn_names(call, *held, child);
    return reply;
  }
  finds_names_ = true;
  disk_waits_.read(xdata, lane().now());
  if (!op.xdata.contains(lookup_keys::may_be_old) || !xdata.contains(keys::mdata)) return {};
  const ReplicaState seen = replicas_.read(*reply);
  if (seen.witness.has_any() || seen.is_bad || seen.loss != 0 || seen.stat.nlink == 0) return {};
  if (op.loc.inode && op.loc.gfid() != seen.stat.gfid) return {};
  const InodePtr inode = inodes().intern(seen.stat);
  if (!replicas_.trust_all(*inode, clean_at_ + clean_for)) return {};
  for (const std::string& counter : group_.names().pending) reply->xdata.erase(counter);
  reply->xdata.erase(group_.names().dirty);
  return reply;
}

}  // namespace ashlar::replicate
