// Decides what heal an object needs, excludes other healers, heals attributes, and finishes each
// heal.
#include "xlators/cluster/disperse/heal/healer.h"

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_files.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/heal/holes.h"
#include "xlators/cluster/disperse/agreement.h"

namespace ashlar::disperse {

/// A brick drops heal's locks with the connection, so this call's requests fail on a later one.
Call Healer::own_call(const Call& caller) const {
  const bool only_looks = caller.pid == pids::heal_info;
  return {.pid = only_looks ? caller.pid : pids::self_heal,
          .time_flags = caller.time_flags & deleted_files::reaching_flag,
          .priority = Priority::least,
          .locks_since = group_.lane().now()};
}

HealWork::Policy Healer::heal_policy() const {
  const Options& options = group_.options();
  return {.is_enabled = options.heal_daemon_enabled,
          .timeout_s = options.heal_timeout.count,
          .threads = options.heal_threads,
          .children_min = group_.needed() + 1,
          .node_uuid = options.node_uuid,
          .begins_at_root = true,
          .repairs_damage = options.has_checksums};
}

Xattrop Healer::zeros(const InodePtr& inode) const {
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  op.dict.set_bytes(keys::dirty, encode(Counters{}));
  return op;
}

// --- Inspection ----------------------------------------------------------------------------------

Healer::Inspection Healer::inspect(Call& call, const InodePtr& inode) {
  Lookup look{.loc = Loc::of(inode)};
  look.xdata.set_text(ashlar::keys::inodelk_dom_count, group_.domain());
  EcXattrs::request(look.xdata);
  recovery_keys::request(look.xdata);
  for (const KeyName key : {keys::sync_mark, ashlar::keys::mdata}) look.xdata.set_int(key, 1);
  Inspection found{.answers = group_.wind_all(group_.up(), call, look), .xattrs = {}};
  group_.record_unverified(found.answers);
  found.xattrs.resize(group_.size());
  found.having = succeeded(found.answers);
  found.lacking = without_object(found.answers);
  for (const std::size_t child : found.having) {
    const Lookup::Reply& reply = **found.answers[child];
    EcXattrs& xattrs = found.xattrs[child];
    xattrs = EcXattrs::read(reply.xdata);
    found.differs_in_access |= !have_same_status(reply, **found.answers[found.having.front()]);
    if (const auto bytes = reply.xdata.get_bytes(keys::sync_mark)) {
      const SyncMark mark = SyncMark::decode(*bytes);
      if (mark.has_failed) found.damaged.add(child);
      if (mark.is_unreadable) found.unreadable.add(child);
    }
    if (reply.stat.is_regular() && reply.stat.size < group_.fragment_bytes(xattrs.size))
      found.damaged.add(child);
    found.type = reply.stat.type();
    found.dirty_max = std::max({found.dirty_max, xattrs.dirty.data, xattrs.dirty.metadata});
    found.is_busy =
        found.is_busy || reply.xdata.get_int(ashlar::keys::inodelk_count).value_or(0) > 0;
  }
  found.alike = most_that_fit(found.having, found.xattrs);
  return found;
}

Result<HealEstimate> Healer::estimate(const Call& caller, const InodePtr& inode) {
  Call call = own_call(caller);
  const Inspection found = inspect(call, inode);
  const ChildSet good = found.alike - found.damaged;
  if (good.empty()) return std::unexpected(group_.relevant_error(found.answers));
  const bool has_sinks = found.type == S_IFREG && good != group_.all();
  std::uint64_t bytes = 0;
  for (const std::size_t child : found.having)
    bytes = std::max(bytes, cluster::allocated_bytes((*found.answers[child])->stat));
  bytes = std::min(bytes * group_.needed(), found.xattrs[good.front()].size);
  return HealEstimate{.margin = good.size() - std::min(good.size(), group_.needed()),
                      .bytes = has_sinks ? bytes : 0,
                      .work_bytes = has_sinks || !found.unreadable.empty() ? bytes : 0};
}

/// While a client holds the lock, a dirty count of one belongs to its current change. Attributes
/// are compared too: in an empty volume all counters are zero, but a new brick's root still
/// differs.
bool Healer::needs_heal(const Inspection& found) const {
  if (!found.lacking.empty() || found.alike != found.having) return true;
  if (!(found.damaged | found.unreadable).empty()) return true;
  if (found.differs_in_access && !found.is_busy) return true;
  return found.dirty_max > (found.is_busy ? 1u : 0u);
}

/// Whether another healer was quicker: when the lock was granted, all bricks were up to date and
/// clean.
bool Healer::was_healed(const HeldLock& held, const Inspection& found) {
  if (found.differs_in_access || !held.is_complete() || !held.unreadable().empty()) return false;
  for (const std::size_t child : held.locked())
    if (!held.xattrs_of(child).dirty.is_zero()) return false;
  return true;
}

Result<Healed> Healer::heal(const Call& caller, const InodePtr& inode) {
  const InodePtr keep = inode;
  InodeState& state = good_bricks_.state(*inode);
  if (state.is_healed_now) {
    // The heal that is already running does the work.
    state.changed.wait_until([&] { return !state.is_healed_now; });
    return Healed::clean;
  }
  state.is_healed_now = true;
  Call call = own_call(caller);
  const Result<Healed> outcome = heal_all(call, inode);
  good_bricks_.forget(*inode);  // more bricks may be up to date now
  state.is_healed_now = false;
  state.changed.notify_all();
  return outcome;
}

Result<Healed> Healer::heal_all(Call& call, const InodePtr& inode) {
  const Inspection found = inspect(call, inode);
  if (!group_.is_enough(found.having)) {
    // The heal of its name either removes such an object or creates it.
    if (!found.lacking.empty()) return Healed::incomplete;
    return std::unexpected(group_.relevant_error(found.answers));
  }
  // The heal of the name replaces a linkto file that stands for a symbolic link, or the reverse.
  for (const std::size_t child : found.having)
    if ((*found.answers[child])->stat.type() != found.type) return Healed::incomplete;
  if (!needs_heal(found)) return Healed::clean;
  // The bricks that have the file agree, and the others must first get its name.
  const bool is_alike = found.alike == found.having && !found.differs_in_access;
  if (found.type == S_IFREG && is_alike && !found.lacking.empty()) return Healed::incomplete;
  inode->set_type(found.type);
  if (!group_.is_enough(found.alike)) TRY_VOID(adopt_recreated(call, inode, found));
  // Damage has no index entry of its own, and must stay listed if this heal fails.
  if (!found.damaged.empty() && found.dirty_max == 0)
    TRY_VOID(add_to_heal_index(call, inode, found));
  const Result<Void> scrubbed = found.unreadable.empty() ? Void{} : scrub(call, inode);
  const Healed outcome = found.lacking.empty() ? Healed::clean : Healed::incomplete;
  const auto heal_type = [&]() -> Result<Healed> {
    if (inode->is_dir()) return heal_names(call, inode, found);
    if (found.type != S_IFREG) return heal_attributes(call, inode);
    TRY(const std::optional<Healed> healed, heal_small_file(call, inode, found));
    if (healed) return *healed;
    return heal_data(call, inode);
  };
  TRY(const Healed healed, heal_type());
  TRY_VOID(scrubbed);
  return worse(outcome, healed);
}

/// The bricks whose versions `now` are at least the highest ones `before`. While a file is being
/// written, each brick reports the version of another moment, but a stale brick does not reach even
/// the earlier one.
ChildSet Healer::keeping_up(const Inspection& before, const Inspection& now) {
  Counters latest;
  for (const std::size_t child : before.having) {
    const EcXattrs& xattrs = before.xattrs[child];
    if (xattrs.is_healing()) continue;
    latest.data = std::max(latest.data, xattrs.version.data);
    latest.metadata = std::max(latest.metadata, xattrs.version.metadata);
  }
  ChildSet children;
  for (const std::size_t child : now.having) {
    const EcXattrs& xattrs = now.xattrs[child];
    if (!xattrs.is_healing() && xattrs.version.data >= latest.data &&
        xattrs.version.metadata >= latest.metadata)
      children.add(child);
  }
  return children;
}

/// cost  1 round trip, 2 for a file that is written just now. Suspends.
Result<std::string> Healer::describe_state(const Call& caller, const InodePtr& inode) {
  Call call = own_call(caller);
  Inspection found = inspect(call, inode);
  if (found.is_busy && found.alike != found.having) {
    const Inspection before = std::move(found);
    found = inspect(call, inode);
    if (found.is_busy) found.alike = keeping_up(before, found);
  }
  if (found.having.empty()) return std::unexpected(group_.relevant_error(found.answers));
  // A brick keeps an older ctime if the heal of a name is interrupted before it sets that time. No
  // index lists such an object, so a caller would wait in vain for the daemon.
  if (!inode->is_root())
    found.differs_in_access = found.having != most_alike(found.having, [&](std::size_t child) {
                                const Iatt& stat = (*found.answers[child])->stat;
                                return std::tuple(stat.mode, stat.uid, stat.gid);
                              });
  return std::string(needs_heal(found) ? "heal" : "no-heal");
}

// --- Locks --------------------------------------------------------------------------------------

/// Runs `work` while no other healer works on the object. Of several concurrent healers, one that
/// got more than half of the bricks waits for the rest; if none did, all retry. Returns
/// `incomplete` if another healer keeps the lock.
Result<Healed> Healer::with_healer_lock(Call& call, const InodePtr& inode,
                                        const std::function<Result<Healed>()>& work) {
  constexpr int tries = 5;
  constexpr std::uint64_t pause_max_ns = 200'000'000;
  Shield shield;
  BrickLock turn = BrickLock::of_healers(group_, inode, Extent::whole(ChangeType::data), call);
  LockOutcome got;
  for (int i = 0; i < tries; ++i) {
    got = try_lock(group_, turn, group_.up());
    if (got.refused.empty()) break;
    const bool is_first = got.granted.size() * 2 > group_.size();
    unlock(group_, turn, got.granted);
    got.granted = {};
    if (is_first) {
      got = wait_lock(group_, turn, group_.up());
      break;
    }
    this_fiber::sleep_for(Nanos(group_.lane().random() % pause_max_ns));
  }
  Result<Healed> outcome = Healed::incomplete;
  if (group_.is_enough(got.granted)) outcome = work();
  unlock(group_, turn, got.granted);
  return outcome;
}

// --- Finishing a heal ----------------------------------------------------------------------------

/// The bricks that have every change of the data or entries, whatever their attributes are.
ChildSet Healer::with_data(const HeldLock& held) const {
  ChildSet right;
  for (const std::size_t child : (held.locked() & held.answered()) - held.damaged()) {
    const EcXattrs& xattrs = held.xattrs_of(child);
    if (xattrs.version.data == held.version().data && xattrs.size == held.size()) right.add(child);
  }
  return right;
}

/// Looks up the attributes that finish() needs.
/// cost  1 round trip. Suspends.
Answers<Lookup> Healer::ask_attributes(Call& call, const HeldLock& held) {
  return group_.wind_all(held.locked(), call,
                         Lookup{.loc = Loc::of(held.inode()), .xdata = request_attributes()});
}

/// Gives all bricks the attributes of the majority of the members, which differ only after an
/// interrupted, unacknowledged change. `filled` were written to, and need at least their times
/// restored. Returns the answers of the bricks that were changed.
/// cost  0 to 3 round trips. Suspends.
Result<Answers<Setattr>> Healer::repair_attributes(Call& call, const HeldLock& held,
                                                   const Answers<Lookup>& answers,
                                                   ChildSet filled) {
  const ChildSet having = succeeded(answers);
  const auto of = [&](std::size_t child) -> const Lookup::Reply& { return **answers[child]; };
  const ChildSet right = with_prevailing_attributes(answers, having & held.members(), group_);
  if (right.empty()) return std::unexpected(group_.relevant_error(answers));
  Lookup::Reply source = of(with_latest_times(answers, right).front());
  // A brick never sets its ctime back, so all get the latest one.
  const FileTime ctime = source.stat.ctime;
  if (source.xdata.contains(ashlar::keys::mdata))
    source.stat.ctime = of(with_latest_times(answers, having).front()).stat.ctime;
  ChildSet sinks = filled & having;
  for (const std::size_t child : having) {
    const bool has_other_mtime =
        !right.contains(child) && of(child).stat.mtime != source.stat.mtime;
    if (has_other_mtime || !have_same_attributes(source, of(child)) ||
        !have_same_status(source, of(child)))
      sinks.add(child);
  }
  if (!(sinks - filled).empty()) reached("disperse heal: differing attributes are copied");
  return group_.ask_all<Setattr>(sinks, [&](std::size_t sink) -> Result<Setattr::Reply> {
    TRY_VOID(copy_all_attributes(group_, call, held.inode(), source, sink, of(sink)));
    if (source.stat.ctime == ctime) return Setattr::Reply{};
    return group_.wind(
        sink, call,
        Setattr{.loc = Loc::of(held.inode()), .stbuf = source.stat, .valid = setattr_valid::ctime});
  });
}

/// Raises the versions to that of the members: the data version on `content.right`, and the
/// metadata version on `having`. The bricks drop the undo record of their last change, which other
/// bricks may have by now. Returns the bricks that were updated.
/// cost  0 or 1 round trip. Suspends. errors  notconn: a brick was not updated
Result<ChildSet> Healer::raise_versions(Call& call, const HeldLock& held, ChildSet having,
                                        const Content& content) {
  const ChildSet right = content.right & having;
  ChildSet updated = having & held.with_undo_record();
  std::vector<Dict> counters(group_.size());
  for (const std::size_t child : having) {
    const EcXattrs& had = held.xattrs_of(child);
    Counters step = held.version().minus(had.version);
    std::uint64_t growth = held.size() - had.size;
    if (!right.contains(child)) step.data = growth = 0;
    counters[child].set_bytes(keys::version, encode(step));
    if (growth != 0) counters[child].set_bytes(keys::size, encode(growth));
    // With all bricks, finish() clears the whole dirty counter.
    if (had.is_outdated() && right.contains(child) && right != group_.all()) {
      counters[child].set_bytes(keys::dirty, encode(Counters{.data = 1 - outdated_bit}));
      updated.add(child);
    }
    if (!step.is_zero() || growth != 0 || content.filled.contains(child)) updated.add(child);
  }
  const auto answers = group_.ask_all<Xattrop>(updated, [&](std::size_t child) {
    Xattrop op{.loc = Loc::of(held.inode()), .flags = XattropFlags::add64};
    op.dict = counters[child];
    op.xdata.set_int(keys::writes_committed, 1);
    if (content.filled.contains(child)) op.xdata.set_int(keys::rebuilt, 1);
    return group_.wind(child, call, op);
  });
  if (succeeded(answers) != updated) return std::unexpected(group_.relevant_error(answers));
  return updated;
}

/// Repairs attributes and versions under the lock. If no brick is missing, it then clears the dirty
/// counters and unlocks. `answers` come from ask_attributes().
/// cost  1 to 5 round trips. Suspends. errors  notconn: a brick was not updated · the bricks'
Result<Healed> Healer::finish(Call& call, HeldLock& held, const Answers<Lookup>& answers,
                              const Content& content) {
  TRY(const Answers<Setattr> repaired, repair_attributes(call, held, answers, content.filled));
  const ChildSet having = (succeeded(answers) & held.answered()) - failed(repaired);
  TRY(const ChildSet updated, raise_versions(call, held, having, content));
  const ChildSet right = (content.right & having) - (held.unreadable() - content.filled);
  Counters dirty;
  for (const std::size_t child : having) {
    dirty.data |= held.xattrs_of(child).dirty.data;
    dirty.metadata |= held.xattrs_of(child).dirty.metadata;
  }
  // Either counter may be the only one that keeps the object in the heal index.
  if (right == group_.all() && !dirty.is_zero()) TRY_VOID(held.end_healed(dirty));
  if (!failed(repaired).empty()) return std::unexpected(group_.relevant_error(repaired));
  if (right != group_.all()) return Healed::incomplete;
  const bool was_clean = (succeeded(repaired) | updated).empty() && dirty.is_zero();
  return was_clean ? Healed::clean : Healed::healed;
}

/// Heals an object that has neither data nor entries.
Result<Healed> Healer::heal_attributes(Call& call, const InodePtr& inode) {
  HeldLock held(group_, inode, {}, call);
  TRY_VOID(held.begin(false));
  const Answers<Lookup> answers = ask_attributes(call, held);
  const Result<Healed> outcome = finish(call, held, answers, {.right = held.locked()});
  held.end();
  return outcome;
}

}  // namespace ashlar::disperse
