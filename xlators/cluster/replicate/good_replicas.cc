// Assesses replicas by their changelogs, caches the result, and implements the read policy.
#include "xlators/cluster/replicate/good_replicas.h"

#include <algorithm>

#include "core/process.h"
#include "core/runtime/reached.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/replicate/keys.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

Witnesses witnesses_of(const ReplicaStates& seen) {
  Witnesses witnesses(seen.size());
  for (std::size_t child = 0; child < seen.size(); ++child)
    if (seen[child]) witnesses[child] = seen[child]->witness;
  return witnesses;
}

std::optional<Direction> direction_of(const Group& group, const Witnesses& witnesses,
                                      ChangeType type) {
  return find_direction(witnesses, type, group.all(), group.quorum(), group.arbiters());
}

ChildSet answered(const ReplicaStates& seen) {
  return ChildSet::first_of(seen.size()).where([&](std::size_t child) {
    return seen[child].has_value();
  });
}

ChildSet with_loss(const ReplicaStates& seen) {
  return answered(seen).where([&](std::size_t child) { return seen[child]->loss != 0; });
}

namespace {

/// The replicas whose link count differs from the majority's. One of the file's names is not healed
/// there yet, which the file's own changelog does not show.
ChildSet with_other_nlink(const ReplicaStates& seen, ChildSet replicas) {
  for (const std::size_t child : replicas) {
    const ChildSet odd = replicas.where(
        [&](std::size_t other) { return seen[other]->stat.nlink != seen[child]->stat.nlink; });
    if (odd.size() * 2 < replicas.size()) return odd;
  }
  return {};
}

}  // namespace

Readable assess(const ReplicaStates& seen, ChildSet arbiters) {
  ChildSet candidates;
  bool is_dir = false;
  for (std::size_t child = 0; child < seen.size(); ++child) {
    const auto& one = seen[child];
    if (!one) continue;
    if (one->is_bad || arbiters.contains(child)) continue;
    candidates.add(child);
    is_dir = is_dir || one->stat.is_dir();
  }
  const Witnesses witnesses = witnesses_of(seen);
  const ChangeType data = is_dir ? ChangeType::entry : ChangeType::data;
  Readable readable{.data = candidates - accused(witnesses, data),
                    .metadata = candidates - accused(witnesses, ChangeType::metadata)};
  if (const ChildSet rivals = answered(seen) - accused(witnesses, ChangeType::metadata);
      rivals.size() > 1)
    for (const std::size_t child : rivals)
      readable.has_dirty_attributes |= seen[child]->witness.dirty[ChangeType::metadata] != 0;
  if (has_unverified(seen)) {
    readable.has_unverified = true;
    if (is_dir) readable.with_names_in_doubt = with_names_in_doubt(seen, arbiters);
    readable.data -= judge_unverified(seen, readable.data, arbiters, data).distrusted;
    readable.metadata -=
        judge_unverified(seen, readable.metadata, arbiters, ChangeType::metadata).distrusted;
  }
  readable.stale_arbiters = arbiters - (answered(seen) - accused(witnesses, ChangeType::metadata));
  if (!is_dir) readable.metadata -= with_other_nlink(seen, answered(seen));
  if (const ChildSet intact = readable.data - with_loss(seen); !intact.empty())
    readable.data = intact;
  // A shorter replica lacks a write that is under way, or was just created by heal.
  std::uint64_t size_max = 0;
  for (const std::size_t child : readable.data)
    size_max = std::max(size_max, seen[child]->stat.size);
  for (const std::size_t child : readable.data)
    if (seen[child]->stat.is_regular() && seen[child]->stat.size != size_max)
      readable.data.remove(child);
  if (!is_dir && !readable.has_unverified && !readable.data.empty() && has_dirty(witnesses, data)) {
    const ChildSet absent = seen[readable.data.front()]->down - answered(seen) - arbiters;
    const ChildSet rivals = readable.data | (absent - accused(witnesses, data));
    if (rivals.size() > 1) readable.rivals = rivals;
  }
  return readable;
}

// --- Learning -----------------------------------------------------------------------------------

void GoodReplicas::request(Dict& xdata) const {
  group_.names().request(xdata);
  recovery_keys::request(xdata);
  xdata.set_int(lost_writes::loss_key, 1);
}

ReplicaState GoodReplicas::read(const Lookup::Reply& reply) const {
  return {.stat = reply.stat,
          .witness = Witness::read(group_.names(), reply.xdata),
          .is_bad = reply.xdata.contains(keys::bad_inode),
          .has_bad_blocks = reply.xdata.contains(bitrot::damage_key),
          .loss = lost_writes::loss_in(reply.xdata),
          .brick = BrickState::read(reply.xdata),
          .down = group_.all() - group_.up() - group_.lead().given_up()};
}

ReplicaState GoodReplicas::read(const Answers<Lookup>& answers, std::size_t child) const {
  ReplicaState replica = read(**answers[child]);
  replica.down |= ((group_.all() - succeeded(answers) - failed(answers)) |
                   failed_with(answers, Errno::notconn)) -
                  group_.lead().given_up();
  return replica;
}

void GoodReplicas::learn(Inode& inode, const ReplicaStates& seen, std::uint64_t asked_at) {
  learn(inode, assess(seen, group_.arbiters()), asked_at);
}

void GoodReplicas::learn(Inode& inode, const Readable& readable, std::uint64_t asked_at) {
  if (asked_at != epoch()) return doubt(inode, readable);
  if (!is_whole(readable)) outdate_hints();
  InodeState& known = state(inode);
  if (!readable.data.empty()) known.merged_in = 0;
  known.is_doubted = !is_whole(readable);
  known.readable = readable;
  known.generation = group_.generation();
  known.known_until = never;
  known.checked_at = group_.lane().now();
}

bool GoodReplicas::is_whole(const Readable& readable) const {
  const ChildSet replicas = group_.all() - group_.arbiters();
  return !readable.has_unverified && (readable.data & readable.metadata).contains(replicas);
}

void GoodReplicas::doubt(Inode& inode, const Readable& readable) {
  if (!is_whole(readable)) outdate_hints();
  InodeState* known = find_state(inode);
  if (known && readable.has_dirty_attributes) known->readable.has_dirty_attributes = true;
  if (known) known->readable.rivals |= readable.rivals;
  if (known && !(readable.data.contains(known->readable.data) &&
                 readable.metadata.contains(known->readable.metadata)))
    known->generation = 0;
}

bool GoodReplicas::trust_all(Inode& inode, Nanos end) {
  const ChildSet replicas = group_.all() - group_.arbiters();
  const Readable all{.data = replicas, .metadata = replicas};
  InodeState& known = state(inode);
  known.readable.rivals = {};  // a brick would have reported an interrupted write
  if (is_known(known) && known.readable != all) return false;
  if (is_known(known) && known.known_until == never) return true;
  known.readable = all;
  known.generation = group_.generation();
  known.known_until = end;
  return true;
}

void GoodReplicas::forget(Inode& inode) {
  ++forgotten_;
  outdate_hints();
  if (InodeState* known = find_state(inode)) {
    known->generation = 0;
    known->is_doubted = true;
  }
}

/// The time of the last doubt covers inodes that the table has dropped since. The flag in the inode
/// covers a delegation that was granted while this client was still recording the blame.
GoodReplicas::Presumption::Presumption(GoodReplicas& replicas, Inode* inode,
                                       std::optional<delegation::Agreement> hint)
    : replicas_(replicas) {
  if (!inode || !hint || hint->since <= replicas.doubted_at_) return;
  const InodeState& known = replicas.state(*inode);
  if (replicas.is_known(known) || known.is_doubted) return;
  if (!replicas.trust_all(*inode, hint->until)) return;
  inode_ = InodePtr(inode);
  until_ = hint->until;
}

/// The delegation may be recalled before its lease ends, so later fops need a hint of their own.
GoodReplicas::Presumption::~Presumption() {
  InodeState* known = inode_ ? replicas_.find_state(*inode_) : nullptr;
  if (known && known->known_until == until_) known->generation = 0;
}

Result<ReplicaStates> GoodReplicas::look(const Call& caller, const InodePtr& inode,
                                         const Dict& more) {
  const InodePtr keep = inode;
  const std::uint64_t asked_at = epoch();
  Call call{.pid = caller.pid};
  Lookup op{.loc = Loc::of(inode), .xdata = more};
  request(op.xdata);
  // An unlinked file may still be open.
  op.xdata.set_int(keys::unlinked_lookup, 1);
  // This assessment postpones recheck_blame(), from which a listing would learn of pending heals.
  op.xdata.set_text(keys::link_count, std::string(keys::xattrop_index_count.text));
  const auto answers = group_.wind_all(group_.up(), call, op);
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->xdata.get_int(keys::link_count).value_or(0) != 0) on_pending_heal(child);
  if (succeeded(answers).empty()) {
    const ChildSet lacking = without_object(answers);
    // A child may have been down when the object was created.
    if (!lacking.empty() && !group_.quorum().is_met(lacking)) return group_.raise(Errno::notconn);
    return std::unexpected(most_relevant_error(answers));
  }
  ReplicaStates seen(group_.size());
  for (const std::size_t child : succeeded(answers)) seen[child] = read(answers, child);
  const ChildSet lacking = without_object(answers);
  const std::size_t holder = answered(seen).front();
  // A replica that has the vote, and blames the other one for this file, needs no further evidence.
  const auto is_proven = [&] {
    return group_.quorum().is_met(answered(seen)) &&
           seen[holder]->witness.pending[lacking.front()][ChangeType::data] != 0;
  };
  if (group_.thin_arbiter() != nullptr && !lacking.empty() && seen[holder]->stat.nlink == 0 &&
      !is_proven())
    TRY_VOID(adopt_sole_holder(*keep, holder));
  else if (InodeState* known = find_state(*keep); known && answered(seen) == group_.all())
    known->sole_holder = {};
  // The replicas that are left of a removed file must not be served from the cache later.
  if (!lacking.empty() && group_.quorum().is_met(lacking) &&
      !group_.is_quorum(answered(seen), *keep))
    forget(*keep);
  else
    learn(*keep, seen, asked_at);
  return seen;
}

/// A brick drops an unlinked file when it restarts, and the blame of the other replica with it. The
/// client therefore relies on what it knew about the remaining replica.
/// errors  stale: that replica was not good, or may have missed changes since
Result<Void> GoodReplicas::adopt_sole_holder(Inode& file, std::size_t holder) {
  InodeState& known = state(file);
  if (!known.readable.data.contains(holder) || known.checked_at < group_.connected_at[holder]) {
    known.sole_holder = {};
    forget(file);
    return group_.raise(Errno::stale);
  }
  reached("replicate: one brick serves an unlinked file without the vote of the thin arbiter");
  known.sole_holder = ChildSet::of(holder);
  return Void{};
}

bool GoodReplicas::has_quorum(const Call& caller, const InodePtr& inode, ChildSet having,
                              ChildSet lacking) {
  if (group_.is_quorum(having, *inode)) return true;
  return group_.thin_arbiter() != nullptr && !having.empty() && !lacking.empty() &&
         look(caller, inode) && group_.is_quorum(having, *inode);
}

Result<ChildSet> GoodReplicas::distrust_unverified(ChangeType type, const Call& caller,
                                                   const InodePtr& inode) {
  const InodePtr keep = inode;
  if (const InodeState& known = state(*keep); is_known(known) && !known.readable.has_unverified)
    return ChildSet();
  const std::uint64_t asked_at = epoch();
  const Result<ReplicaStates> seen = look(caller, keep);
  // The change itself finds out whether the object is gone or too few children are left.
  if (!seen || !has_unverified(*seen)) return ChildSet();
  Readable readable = assess(*seen, group_.arbiters());
  const bool is_missing = is_blame_missing(group_, *seen);
  if (is_missing) TRY_VOID(blame_unverified(group_, keep, *seen, BlameSync::at_once));
  readable.has_unverified = false;
  learn(*keep, readable, asked_at);
  return is_missing ? answered(*seen) - readable.of(type) - group_.arbiters() : ChildSet();
}

bool GoodReplicas::is_gone(const Call& caller, const InodePtr& inode) {
  constexpr int looks_max = 10;
  constexpr Nanos pause = std::chrono::milliseconds(20);
  const InodePtr keep = inode;
  Call call{.pid = caller.pid};
  Lookup op{.loc = Loc::of(inode)};
  op.xdata.set_int(keys::unlinked_lookup, 1);
  for (int look = 0; look < looks_max; ++look) {
    if (look > 0) this_fiber::sleep_for(pause);
    const auto answers = group_.wind_all(group_.up(), call, op);
    const ChildSet lacking = without_object(answers), having = succeeded(answers);
    if (lacking.empty()) return false;
    if (group_.quorum().is_met(lacking)) return true;
    if (group_.thin_arbiter() != nullptr && !having.empty() &&
        (*answers[having.front()])->stat.nlink == 0) {
      if (group_.is_sole_holder(having, *keep)) return false;
      // Only adopt_sole_holder() may decide that the remaining replica is useless.
      const Result<ReplicaStates> seen = this->look(caller, keep);
      return !seen && seen.error() == Errno::stale;
    }
  }
  return false;
}

Result<ReplicaStates> GoodReplicas::look_at_quorum(const Call& caller, const InodePtr& inode) {
  constexpr int looks_max = 2;
  const InodePtr keep = inode;
  for (int i = 0; i < looks_max; ++i) {
    TRY(ReplicaStates seen, look(caller, keep));
    if (group_.is_quorum(answered(seen), *keep)) return seen;
    if (is_gone(caller, keep)) return group_.raise(Errno::stale);
    if (group_.up() != group_.all()) break;
  }
  return group_.raise(Errno::notconn);
}

Result<Readable> GoodReplicas::readable(const Call& caller, const InodePtr& inode) {
  if (!group_.seek_quorum(group_.up())) return group_.raise(Errno::notconn);
  const InodeState& known = state(*inode);
  if (is_known(known)) return known.readable;
  TRY(const ReplicaStates seen, look_at_quorum(caller, inode));
  if (group_.arbiters().contains(answered(seen)))
    return group_.raise(Errno::notconn,
                        "only the arbiter is reachable, and it has no data; start a data brick");
  return assess(seen, group_.arbiters());
}

Result<ChildSet> GoodReplicas::good_for(ChangeType type, const Call& caller,
                                        const InodePtr& inode) {
  Result<ChildSet> good = good_now(type, caller, inode);
  if (!good && good.error() == Errno::stale && heal_if_missing &&
      heal_if_missing(caller, Loc::of(inode)))
    good = good_now(type, caller, inode);
  const bool may_get_one = !good && good.error() == Errno::io && heal_first;
  return may_get_one && heal_first(type, caller, inode) ? good_now(type, caller, inode) : good;
}

Result<ChildSet> GoodReplicas::good_now(ChangeType type, const Call& caller,
                                        const InodePtr& inode) {
  const bool is_old = is_known(state(*inode));
  TRY(Readable readable, this->readable(caller, inode));
  if (is_old && (readable.of(type) & group_.up()).empty()) {
    // The object may have been healed since it was assessed.
    forget(*inode);
    TRY(readable, this->readable(caller, inode));
  }
  const ChildSet good = readable.of(type) & group_.up();
  if (!good.empty()) return good;
  if (type == ChangeType::entry && is_merged(*inode)) return group_.all() - group_.arbiters();
  const InodeState& known = state(*inode);
  if (known.choice && group_.lane().now() < known.choice_ends &&
      group_.up().contains(*known.choice))
    return ChildSet::of(*known.choice);
  if (readable.has_unverified) group_.lead().report_unverified_leader();
  return group_.raise(readable.of(type).empty() ? Errno::io : Errno::notconn);
}

// --- Choosing -----------------------------------------------------------------------------------

std::uint32_t read_hash(const Gfid& gfid) {
  std::uint32_t hash = 16;
  for (std::size_t at = 0; at < gfid.bytes.size(); at += 4) {
    auto half = [&](std::size_t i) {
      return static_cast<std::uint32_t>(gfid.bytes[i] | gfid.bytes[i + 1] << 8);
    };
    hash += half(at);
    const std::uint32_t mixed = half(at + 2) << 11 ^ hash;
    hash = hash << 16 ^ mixed;
    hash += hash >> 11;
  }
  hash ^= hash << 3;
  hash += hash >> 5;
  hash ^= hash << 4;
  hash += hash >> 17;
  hash ^= hash << 25;
  hash += hash >> 6;
  return hash;
}

namespace {

Gfid mixed_with_pid(const Lane& lane, Gfid gfid, bool is_dir) {
  if (is_dir) return Gfid::null();
  std::uint32_t word = 0;
  std::memcpy(&word, gfid.bytes.data(), sizeof word);
  word ^= static_cast<std::uint32_t>(process_number(lane));
  std::memcpy(gfid.bytes.data(), &word, sizeof word);
  return gfid;
}

}  // namespace

std::size_t GoodReplicas::choose(ChildSet good, const Gfid& gfid, bool is_dir) const {
  const Options& options = group_.options();
  if (!(good - group_.arbiters()).empty()) good -= group_.arbiters();
  std::optional<std::size_t> wanted = group_.find(options.read_subvolume);
  if (options.read_subvolume_index >= 0)
    wanted = static_cast<std::size_t>(options.read_subvolume_index);
  if (wanted && good.contains(*wanted)) return *wanted;
  if (options.choose_local && !(good & group_.local()).empty())
    return (good & group_.local()).front();
  if (options.read_hash_mode == 1 || options.read_hash_mode == 2) {
    const Gfid key =
        options.read_hash_mode == 1 ? gfid : mixed_with_pid(group_.lane(), gfid, is_dir);
    const std::size_t hashed = read_hash(key) % group_.size();
    return good.contains(hashed) ? hashed : good.front();
  }
  auto burden = [&](std::size_t child) -> std::uint64_t {
    const auto reading = std::uint64_t{group_[child].reading};
    const auto latency = static_cast<std::uint64_t>(group_[child].latency.count());
    switch (options.read_hash_mode) {
      case 3:
        return reading;
      case 4:
        return latency;
      case 5:
        return (reading + 1) * latency;
      default:
        return 0;
    }
  };
  std::size_t best = good.front();
  for (const std::size_t child : good)
    if (burden(child) < burden(best)) best = child;
  return best;
}

}  // namespace ashlar::replicate
