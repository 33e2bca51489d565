// Lookup: what all children say of a name, made one answer.
#include "xlators/cluster/common/gfid2path.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view landfill = ".landfill";

/// Children that have the object that `chosen` has. One that was away may still have distribute's linkto file for a symbolic
/// link, with its gfid.
ChildSet same_object(const Answers<Lookup>& answers, std::size_t chosen) {
  const Iatt& wanted = (*answers[chosen])->stat;
  ChildSet same;
  for (const std::size_t child : succeeded(answers)) {
    const Iatt& stat = (*answers[child])->stat;
    if (stat.gfid == wanted.gfid && stat.type() == wanted.type()) same.add(child);
  }
  return same;
}

bool has_entry_lock(const Answers<Lookup>& answers) {
  for (const auto& answer : answers)
    if (answer && xdata_of(*answer).get_int(keys::parent_entrylk).value_or(0) > 0) return true;
  return false;
}

/// Different objects under a locked name are taken for a change that is under way, and one of them is told. But when they are the
/// same after heal had the name, they wait for a brick, and the lock may be the caller's own, who would act on a guess.
void forget_locks_if_unchanged(const Answers<Lookup>& before, Answers<Lookup>& now) {
  const ChildSet having = succeeded(now);
  if (having != succeeded(before)) return;
  for (const std::size_t child : having)
    if ((*now[child])->stat.gfid != (*before[child])->stat.gfid) return;
  for (const std::size_t child : having) (*now[child])->xdata.erase(keys::parent_entrylk);
}

/// The children do not count the same number of names: one is behind with another name of the file.
bool differ_in_nlink(const Lookup& op, const Answers<Lookup>& answers) {
  const ChildSet having = succeeded(answers);
  if (!op.loc.is_named()) return false;
  for (const std::size_t child : having) {
    const Iatt& stat = (*answers[child])->stat;
    if (!stat.is_dir() && stat.nlink != (*answers[having.front()])->stat.nlink) return true;
  }
  return false;
}

/// A brick that has just taken the place of another has an empty root, whom nobody blames for a moment. It lacks
/// the times that the others keep: it is not read from while one of those can be.
void leave_out_new(const Answers<Lookup>& answers, Readable& readable) {
  ChildSet with_times;
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->xdata.contains(keys::mdata)) with_times.add(child);
  if (!(readable.data & with_times).empty()) readable.data &= with_times;
  if (!(readable.metadata & with_times).empty()) readable.metadata &= with_times;
}

/// Among copies that blame each other, one may have the mode of distribute's linkto file and lack its xattr. It would pass for the data.
std::size_t prefer_linkto(const Answers<Lookup>& answers, ChildSet having, std::size_t chosen) {
  const auto has_mode = [&](std::size_t child) {
    return (*answers[child])->stat.mode == (S_IFREG | S_ISVTX);
  };
  if (!has_mode(chosen)) return chosen;
  for (const std::size_t child : having)
    if (has_mode(child) && (*answers[child])->xdata.contains(keys::dht_linkto)) return child;
  return chosen;
}

}  // namespace

bool Replicate::is_hidden(const Inode& parent, std::string_view entry, const Call& call) const {
  if (!parent.is_root() || call.pid == pids::gsyncd) return false;
  if (entry == landfill) return true;
  const bool is_healer = call.pid == pids::self_heal || call.pid == pids::heal_info;
  if (!is_healer) return entry.starts_with(anonymous_prefix);
  return !group_.options().volume_id.empty() &&
         entry == std::string(anonymous_prefix) + group_.options().volume_id;
}

bool Replicate::is_hidden(const Loc& loc, const Call& call) const {
  return loc.is_named() && loc.parent && is_hidden(*loc.parent, loc.name, call);
}

/// The lookup as children get it.
Lookup Replicate::request_of(const Lookup& op) const {
  Lookup request = op;
  // What the bricks have is compared first, and only then with what the caller expects.
  if (op.loc.is_named()) request.loc.inode = {};
  // A brick gives the object a gfid only when heal says so.
  request.xdata.erase(keys::gfid_req);
  request.xdata.erase(lookup_keys::may_be_old);
  request.xdata.erase(lookup_keys::for_certain);
  request.xdata.erase(lookup_keys::fewest_links);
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
  const Sessions sessions = group_.sessions();
  const Nanos asked_at = lane().now();
  Answers<Lookup> answers = group_.wind_all(group_.up(), call, request);
  record_index_state(answers, sessions, asked_at);
  return answers;
}

bool Replicate::differ(const Lookup& op, const Answers<Lookup>& answers) const {
  const ChildSet having = succeeded(answers);
  if (!op.loc.is_named() || having.empty()) return false;
  return !without_object(answers).empty() || same_object(answers, having.front()) != having;
}

/// Known by its gfid only, and more children lack it than have it: new copies are not filled yet, or it is gone.
bool Replicate::lacks_quorum(const Lookup& op, const Answers<Lookup>& answers) const {
  const ChildSet having = succeeded(answers);
  return !op.loc.is_named() && !having.empty() && !without_object(answers).empty() &&
         !group_.quorum().is_met(having);
}

Healed Replicate::heal_name_if_possible(Call& call, const Lookup& op,
                                        const Answers<Lookup>& answers) {
  if (!healer_.can_begin()) return Healed::incomplete;
  if ((succeeded(answers) | without_object(answers) | without_gfid(answers)) != group_.up())
    return Healed::incomplete;
  const Result<Healed> healed =
      healer_.heal_name(call, op.loc.parent, op.loc.name, HealRequest::read(group_, op.xdata));
  if (!healed) log_.debug("{} is not healed: {}", describe(op.loc), describe(healed.error()));
  return healed.value_or(Healed::incomplete);
}

/// A name has left its split brain. The operator's command waits for the new copies, and for the
/// directory to leave heal info. cost  as heal. Suspends.
void Replicate::finish_resolution(Call& call, const Lookup& op, Lookup::Reply& reply) {
  reply.xdata.set_text(DictKey(heal_names::gfid_message), "GFID split-brain resolved");
  for (const InodePtr& inode : {op.loc.parent, inodes().intern(reply.stat)})
    if (const Result<Healed> healed = healer_.heal(call, inode); !healed)
      log_.warning("<gfid:{}> is left to the self-heal daemon: {}", inode->gfid().text(),
                   describe(healed.error()));
}

Error Replicate::name_in_split_brain(const Loc& name) const {
  return raise(Errno::io, fmt::format("{}: the bricks have different objects of this name: resolve "
                                      "the gfid split brain; "
                                      "if sizes or times are equal, use source-brick",
                                      describe(name)))
      .error();
}

/// Each child may be behind with another name of the file, so that no count of names is that of most: those with more names
/// than others tell them, and heal decides. Where it cannot yet, returns the count with those in doubt; else 0. One too many
/// does no harm; for one too few an editor would replace a file that has other names.
/// cost  none where nobody has anything to heal; else as heal_paths for each. Suspends.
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

/// That no child has the name. The directory's layout may have changed, of which distribute must hear, but not from a child
/// whose copy of the directory is behind. cost  none, or 1 round trip where they differ in that. Suspends.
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

/// Names are compared with what is known of their directory: a child is believed when its copy of
/// the directory was good before it was asked for the name, and is so afterwards. Looking only
/// afterwards would believe a name that heal has taken away in between.
/// cost  1 round trip; where children differ, those of a name heal and 3 more, and for a file of which they have different
///       names as much for each of these. Suspends.
Result<Lookup::Reply> Replicate::fop(Call& call, Lookup& op) {
  if (is_hidden(op.loc, call)) return raise(Errno::noent);
  if (group_.up().empty()) return raise(Errno::notconn);
  if (may_use_subset(call, op))
    if (auto answered = lookup_on_subset(call, op)) return *std::move(answered);
  std::uint64_t asked_at = replicas_.epoch();
  Answers<Lookup> answers = send_lookup(call, op);
  if (lacks_quorum(op, answers) && healer_.can_begin() && call.pid != pids::heal_info) {
    healer_.heal_paths(call, op.loc.inode, succeeded(answers).front());
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  if (op.loc.is_named() && !without_gfid(answers).empty()) {
    if (heal_name_if_possible(call, op, answers) == Healed::split_brain)
      return std::unexpected(name_in_split_brain(op.loc));
    asked_at = replicas_.epoch();
    answers = send_lookup(call, op);
  }
  ChildSet good_before = group_.all();
  bool had_gfids = false;
  std::uint32_t names_min = 0;
  if (differ(op, answers)) {
    const ChildSet having = succeeded(answers);
    had_gfids = same_object(answers, having.front()) != having;
    const Healed healed = heal_name_if_possible(call, op, answers);
    if (healed == Healed::split_brain && !has_entry_lock(answers))
      return std::unexpected(name_in_split_brain(op.loc));
    TRY(const ReplicaStates parent, replicas_.look_at_quorum(call, op.loc.parent));
    good_before = assess(parent, {}).data;
    asked_at = replicas_.epoch();
    const Answers<Lookup> before = std::exchange(answers, send_lookup(call, op));
    if (had_gfids && group_.up() != group_.all()) forget_locks_if_unchanged(before, answers);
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

/// While others are away, that a name is gone is known for certain only by a child which has every change of the directory, and
/// which none was under way on: those that are away may not have carried out a removal that was cut short, and would bring the
/// name back. errors  notconn: none is there. Suspends; cost 1 round trip
Result<Void> Replicate::confirm_absence(const Call& call, const InodePtr& directory) {
  TRY(const ReplicaStates seen, replicas_.look(call, directory));
  for (const std::size_t child : assess(seen, {}).data)
    if (seen[child] && seen[child]->witness.dirty[ChangeType::entry] == 0) return Void{};
  return raise(Errno::notconn, "no brick is there that has every change of the directory");
}

/// Of the children that have an object of the name, those whose word is taken.
/// errors  noent: good copies of the directory lack it · io: none is there, or two objects have the
///         name · notconn: too few tell of the directory. Suspends; cost 1 round trip
Result<ChildSet> Replicate::choose_trusted(Call& call, const Lookup& op,
                                           const Answers<Lookup>& answers, ChildSet good_before) {
  ChildSet having = succeeded(answers);
  // Another client may have blamed somebody lately.
  TRY(const ReplicaStates parent, replicas_.look_at_quorum(call, op.loc.parent));
  const ChildSet trusted = assess(parent, {}).data & good_before;
  if (trusted.empty())
    return raise(Errno::io, "no brick with a good copy of the directory is there");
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

/// By a gfid, bricks may give objects of different types: those that are blamed have the old one.
/// errors  io: others differ, too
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
    // Too few children know nothing for certain.
    if (!lacking.empty() && !group_.quorum().is_met(lacking)) return raise(Errno::notconn);
    if (op.xdata.contains(lookup_keys::for_certain) && lacking != group_.all() && op.loc.parent)
      TRY_VOID(confirm_absence(call, op.loc.parent));
    return std::unexpected(absence_error(call, op, answers));
  }
  // One that was away may still have what is gone, or keep it as an anonymous inode.
  const bool is_gone = !group_.quorum().is_met(having) && group_.quorum().is_met(lacking);
  if (!op.loc.is_named() && is_gone) return std::unexpected(lookup_error(answers));
  // Too few may all be behind. The root is the same everywhere, and mounts begin with it.
  const bool is_root = op.loc.inode && op.loc.inode->is_root();
  if (!is_root && !group_.quorum().is_met(having | lacking)) return raise(Errno::notconn);
  if (group_.arbiters().contains(having) && lacking.empty())
    return raise(Errno::notconn, "only the arbiter is there, which has no data");
  if (differ(op, answers)) {
    TRY(having, choose_trusted(call, op, answers, good_before));
  } else if (!op.loc.is_named()) {
    TRY(having, of_one_type(op, answers));
  }
  const std::size_t chosen = replicas_.choose(having, (*answers[having.front()])->stat.gfid, false);
  const Iatt& stat = (*answers[chosen])->stat;
  const ChildSet same = same_object(answers, chosen);
  if (op.loc.inode && op.loc.gfid() != stat.gfid) {
    Error changed(Errno::stale, name());
    changed.xdata.set_int(keys::gfid_changed, static_cast<std::int64_t>(1));
    return std::unexpected(std::move(changed));
  }
  ReplicaStates seen(group_.size());
  for (const std::size_t child : same) seen[child] = replicas_.read(**answers[child]);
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

/// Attributes and content of good copies.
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
    return raise(Errno::notconn, "all bricks that are there lack changes that others have");
  if (!(attributes & sources.good_for_names).empty()) attributes &= sources.good_for_names;
  if (!attributes.empty()) chosen = replicas_.choose(attributes, stat.gfid, stat.is_dir());
  if (attributes.empty()) chosen = prefer_linkto(answers, answered(seen), chosen);
  Lookup::Reply reply = **answers[chosen];
  if (!data.empty() && !data.contains(chosen) && stat.is_regular())
    take_sizes(reply, **answers[replicas_.choose(data, stat.gfid, false)]);
  // Who lacks a rename may have both names. Where each lacks something, most probably that is why some have more.
  const ChildSet with_names = answered(seen) & sources.good_for_names;
  if (with_names.empty() && stat.is_regular())
    for (const std::size_t child : answered(seen))
      reply.stat.nlink = std::min(reply.stat.nlink, seen[child]->stat.nlink);
  else if (!with_names.empty() && !with_names.contains(chosen))
    reply.stat.nlink = seen[with_names.front()]->stat.nlink;
  const auto content = reply.xdata.get_bytes(keys::content);
  const bool is_partial = content && content->size() != reply.stat.size;
  if (is_partial || !readable.data.contains(chosen) ||
      readable.data != answered(seen) - group_.arbiters())
    reply.xdata.erase(keys::content);
  for (const std::string& counter : group_.names().pending) reply.xdata.erase(counter);
  reply.xdata.erase(group_.names().dirty);
  return reply;
}

}  // namespace ashlar::replicate
