// Healing: what an object needs, who may heal it, its attributes, and the end of each heal.
#include "xlators/cluster/disperse/heal.h"

#include "xlators/cluster/common/copy_attributes.h"

namespace ashlar::disperse {

Call Healer::own_call(const Call& caller) const {
  const bool only_looks = caller.pid == pids::heal_info;
  return {.pid = only_looks ? caller.pid : pids::self_heal, .priority = Priority::least};
}

HealWork::Policy Healer::heal_policy() const {
  const Options& options = group_.options();
  return {.is_enabled = options.heal_daemon_enabled,
          .timeout_s = options.heal_timeout.count,
          .threads = options.heal_threads,
          .children_min = group_.needed() + 1,
          .node_uuid = options.node_uuid,
          .begins_at_root = true};
}

Xattrop Healer::zeros(const InodePtr& inode) const {
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  op.dict.set_bytes(keys::dirty, encode(Counters{}));
  return op;
}

// --- Looking ------------------------------------------------------------------------------------

Healer::Inspection Healer::inspect(Call& call, const InodePtr& inode) {
  Lookup look{.loc = Loc::of(inode)};
  look.xdata.set_text(ashlar::keys::inodelk_dom_count, group_.domain());
  Marks::request(look.xdata);
  recovery_keys::request(look.xdata);
  for (const KeyName key : {keys::sync_mark, ashlar::keys::mdata}) look.xdata.set_int(key, 1);
  Inspection found{.answers = group_.wind_all(group_.up(), call, look), .marks = {}};
  group_.note_unverified(found.answers);
  found.marks.resize(group_.size());
  found.having = succeeded(found.answers);
  found.lacking = without_object(found.answers);
  for (const std::size_t child : found.having) {
    const Lookup::Reply& reply = **found.answers[child];
    Marks& marks = found.marks[child];
    marks = Marks::read(reply.xdata);
    found.differs_in_access |= !have_same_status(reply, **found.answers[found.having.front()]);
    if (const auto bytes = reply.xdata.get_bytes(keys::sync_mark)) {
      const SyncMark mark = SyncMark::decode(*bytes);
      if (mark.has_failed) found.damaged.add(child);
      if (mark.is_unreadable) found.unreadable.add(child);
    }
    if (reply.stat.is_regular() && reply.stat.size < group_.fragment_bytes(marks.size))
      found.damaged.add(child);
    found.type = reply.stat.type();
    found.dirty_max = std::max({found.dirty_max, marks.dirty.data, marks.dirty.metadata});
    found.is_busy =
        found.is_busy || reply.xdata.get_int(ashlar::keys::inodelk_count).value_or(0) > 0;
  }
  found.alike = most_that_fit(found.having, found.marks);
  return found;
}

/// While somebody has it locked, one mark is that of what is under way. The root of a new brick differs from the others in a
/// volume where nothing was ever made, and all marks are zero.
bool Healer::needs_heal(const Inspection& found) const {
  if (!found.lacking.empty() || found.alike != found.having) return true;
  if (!(found.damaged | found.unreadable).empty()) return true;
  if (found.differs_in_access && !found.is_busy) return true;
  return found.dirty_max > (found.is_busy ? 1u : 0u);
}

/// Another healer was quicker: when the lock came, all bricks had everything, and no mark was left.
bool Healer::was_healed(const Tenure& tenure, const Inspection& found) {
  if (found.differs_in_access || !tenure.is_complete() || !tenure.unreadable().empty())
    return false;
  for (const std::size_t child : tenure.locked())
    if (!tenure.marks_of(child).dirty.is_zero()) return false;
  return true;
}

Result<Healed> Healer::heal(const Call& caller, const InodePtr& inode) {
  const InodePtr keep = inode;
  InodeState& state = tenures_.state(*inode);
  if (state.is_healed_now) {
    // Whoever has begun does what there is to do.
    state.changed.wait_until([&] { return !state.is_healed_now; });
    return Healed::clean;
  }
  state.is_healed_now = true;
  Call call = own_call(caller);
  const Result<Healed> outcome = heal_all(call, inode);
  tenures_.forget(*inode);  // more bricks may be whole now
  state.is_healed_now = false;
  state.changed.notify_all();
  return outcome;
}

Result<Healed> Healer::heal_all(Call& call, const InodePtr& inode) {
  const Inspection found = inspect(call, inode);
  if (!group_.is_enough(found.having)) {
    // What only some have goes with its name, or comes with it.
    if (!found.lacking.empty()) return Healed::undone;
    return std::unexpected(group_.telling(found.answers));
  }
  // A linkto file in the place of a symbolic link, or the reverse, goes with its name.
  for (const std::size_t child : found.having)
    if ((*found.answers[child])->stat.type() != found.type) return Healed::undone;
  if (!needs_heal(found)) return Healed::clean;
  // Who lacks a file gets it with its name first; the others have the same.
  const bool is_alike = found.alike == found.having && !found.differs_in_access;
  if (found.type == S_IFREG && is_alike && !found.lacking.empty()) return Healed::undone;
  inode->set_type(found.type);
  if (!group_.is_enough(found.alike)) TRY_VOID(let_new_ones_count(call, inode));
  // Damage has no index entry of its own, and must stay listed if this heal fails.
  if (!found.damaged.empty() && found.dirty_max == 0) TRY_VOID(note_for_heal(call, inode, found));
  const Result<Void> scrubbed = found.unreadable.empty() ? Void{} : scrub(call, inode);
  const Healed outcome = found.lacking.empty() ? Healed::clean : Healed::undone;
  const auto heal_type = [&]() -> Result<Healed> {
    if (inode->is_dir()) return heal_names(call, inode, found);
    if (found.type != S_IFREG) return heal_attributes(call, inode);
    TRY(const std::optional<Healed> healed, heal_small(call, inode, found));
    if (healed) return *healed;
    return heal_data(call, inode);
  };
  TRY(const Healed healed, heal_type());
  TRY_VOID(scrubbed);
  return worse(outcome, healed);
}

/// Those that have at least what any had `before`. Of a file that is written just now, each brick tells the version of
/// another moment; one that is behind does not even come that far.
ChildSet Healer::keeping_up(const Inspection& before, const Inspection& now) {
  Counters latest;
  for (const std::size_t child : before.having) {
    const Marks& marks = before.marks[child];
    if (marks.is_healing()) continue;
    latest.data = std::max(latest.data, marks.version.data);
    latest.metadata = std::max(latest.metadata, marks.version.metadata);
  }
  ChildSet children;
  for (const std::size_t child : now.having) {
    const Marks& marks = now.marks[child];
    if (!marks.is_healing() && marks.version.data >= latest.data &&
        marks.version.metadata >= latest.metadata)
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
  if (found.having.empty()) return std::unexpected(group_.telling(found.answers));
  return std::string(needs_heal(found) ? "heal" : "no-heal");
}

// --- Locks --------------------------------------------------------------------------------------

/// No other healer works on it meanwhile. Of several that ask at once, one that has got more than half
/// of the bricks waits for the others; if none has, they try again. Undone, when another one is at it.
Result<Healed> Healer::alone_with(Call& call, const InodePtr& inode,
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
  Result<Healed> outcome = Healed::undone;
  if (group_.is_enough(got.granted)) outcome = work();
  unlock(group_, turn, got.granted);
  return outcome;
}

// --- The end ------------------------------------------------------------------------------------

/// Those that have every change of the data, or of the names, whatever they lack beside.
ChildSet Healer::with_data(const Tenure& tenure) const {
  ChildSet right;
  for (const std::size_t child : (tenure.locked() & tenure.told()) - tenure.damaged()) {
    const Marks& marks = tenure.marks_of(child);
    if (marks.version.data == tenure.version().data && marks.size == tenure.size())
      right.add(child);
  }
  return right;
}

/// What finish() needs to know. cost  1 round trip. Suspends.
Answers<Lookup> Healer::ask_attributes(Call& call, const Tenure& tenure) {
  return group_.wind_all(tenure.locked(), call,
                         Lookup{.loc = Loc::of(tenure.inode()), .xdata = request_attributes()});
}

/// Most of those with the latest attributes say which are right: they differ only where a change was
/// cut short that nobody was told of. `filled` have been written to, and get the times at least. Gives what came of it for those
/// that had others. cost  0 to 3 round trips. Suspends.
Result<Answers<Setattr>> Healer::mend_attributes(Call& call, const Tenure& tenure,
                                                 const Answers<Lookup>& answers, ChildSet filled) {
  const ChildSet having = succeeded(answers);
  const auto of = [&](std::size_t child) -> const Lookup::Reply& { return **answers[child]; };
  ChildSet voters = having & tenure.members(), right;
  if (!(voters - group_.unverified()).empty()) voters -= group_.unverified();
  for (const std::size_t child : voters) {
    ChildSet same;
    for (const std::size_t other : voters)
      if (have_same_attributes(of(child), of(other))) same.add(other);
    if (same.size() > right.size()) right = same;
  }
  if (right.empty()) return std::unexpected(group_.telling(answers));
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
  return group_.ask_all<Setattr>(sinks, [&](std::size_t sink) -> Result<Setattr::Reply> {
    TRY_VOID(copy_all_attributes(group_, call, tenure.inode(), source, sink, of(sink)));
    if (source.stat.ctime == ctime) return Setattr::Reply{};
    return group_.wind(
        sink, call,
        Setattr{
            .loc = Loc::of(tenure.inode()), .stbuf = source.stat, .valid = setattr_valid::ctime});
  });
}

/// Who has the same now gets the same version: `right` for its content, `having` for its attributes. Bricks forget how to
/// take the last change back, which others may have by now. Gives those that had something to hear.
/// cost  0 or 1 round trip. Suspends. errors  notconn: a brick did not hear it
Result<ChildSet> Healer::count_up(Call& call, const Tenure& tenure, ChildSet having,
                                  const Content& content) {
  const ChildSet right = content.right & having;
  ChildSet told = having & tenure.remembering();
  std::vector<Dict> counters(group_.size());
  for (const std::size_t child : having) {
    const Marks& had = tenure.marks_of(child);
    Counters step = tenure.version().minus(had.version);
    std::uint64_t growth = tenure.size() - had.size;
    if (!right.contains(child)) step.data = growth = 0;
    counters[child].set_bytes(keys::version, encode(step));
    if (growth != 0) counters[child].set_bytes(keys::size, encode(growth));
    if (!step.is_zero() || growth != 0 || content.filled.contains(child)) told.add(child);
  }
  const auto answers = group_.ask_all<Xattrop>(told, [&](std::size_t child) {
    Xattrop op{.loc = Loc::of(tenure.inode()), .flags = XattropFlags::add64};
    op.dict = counters[child];
    op.xdata.set_int(keys::writes_committed, 1);
    if (content.filled.contains(child)) op.xdata.set_int(keys::rebuilt, 1);
    return group_.wind(child, call, op);
  });
  if (succeeded(answers) != told) return std::unexpected(group_.telling(answers));
  return told;
}

/// Under the lock: attributes and versions; where nobody is missing, the marks go that led here, once all have heard the
/// rest, and the lock with them. `answers`: of ask_attributes().
/// cost  1 to 5 round trips. Suspends. errors  notconn: a brick did not hear it · what bricks say of attributes
Result<Healed> Healer::finish(Call& call, Tenure& tenure, const Answers<Lookup>& answers,
                              const Content& content) {
  TRY(const Answers<Setattr> mended, mend_attributes(call, tenure, answers, content.filled));
  const ChildSet having = (succeeded(answers) & tenure.told()) - failed(mended);
  TRY(const ChildSet told, count_up(call, tenure, having, content));
  const ChildSet right = (content.right & having) - (tenure.unreadable() - content.filled);
  Counters dirty;
  for (const std::size_t child : having) {
    dirty.data |= tenure.marks_of(child).dirty.data;
    dirty.metadata |= tenure.marks_of(child).dirty.metadata;
  }
  if (right != group_.all()) dirty.data = 0;
  if (having != group_.all()) dirty.metadata = 0;
  if (!dirty.is_zero()) TRY_VOID(tenure.end_healed(dirty));
  if (!failed(mended).empty()) return std::unexpected(group_.telling(mended));
  if (right != group_.all()) return Healed::undone;
  const bool was_clean = (succeeded(mended) | told).empty() && dirty.is_zero();
  return was_clean ? Healed::clean : Healed::healed;
}

/// Of what has neither data nor names.
Result<Healed> Healer::heal_attributes(Call& call, const InodePtr& inode) {
  Tenure tenure(group_, inode, {}, call);
  TRY_VOID(tenure.begin(false));
  const Answers<Lookup> answers = ask_attributes(call, tenure);
  const Result<Healed> outcome = finish(call, tenure, answers, {.right = tenure.locked()});
  tenure.end();
  return outcome;
}

}  // namespace ashlar::disperse
