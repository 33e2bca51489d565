// Heals the data, owner, mode, xattrs and times of a small file together, under a single set of
// locks.
#include <fcntl.h>

#include "protocol/compound_keys.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/heal/estimate.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

/// The source and the sinks of a small-file heal.
struct Healer::SmallFilePlan {
  std::size_t source = 0;
  ChildSet data_sources, data_sinks, attribute_sinks;
  bool is_needed = true;
  ChildSet sinks() const { return data_sinks | attribute_sinks; }
};

/// The two locks on the whole file, and the children that hold them.
struct Healer::SmallFileLocks {
  BrickLock data, metadata;
  ChildSet with_data = {}, with_metadata = {};

  /// Sends the last counters. A brick that supports it releases both locks with them. Suspends.
  Result<DictReply> update_and_unlock(Group& group, std::size_t child, const Dict& counters) {
    BrickLock last = data;
    Dict xdata;
    if (group[child].supports_steps) {
      last.fd = Fd::anonymous(data.inode, O_RDWR);  // only an FXATTROP releases a second lock
      request_second_unlock(xdata, metadata);
    }
    Result<DictReply> reply = update_counters(group, child, last, counters, std::move(xdata), true);
    if (is_unlocked(reply)) with_data.remove(child);
    if (reply && reply->xdata.contains(compound_keys::unlock_second)) with_metadata.remove(child);
    return reply;
  }
};

/// Returns nothing if the ordinary heals must do the work: the source is unclear, the file is too
/// large, or a sink failed.
/// cost  4 round trips if nothing needs heal; else 6 or 7, and 3 more with older bricks. Suspends.
std::optional<Healed> Healer::heal_small_file(const Call& caller, const InodePtr& inode,
                                              ChildSet present, const HealEstimate& estimate) {
  Call call = own_call(caller);
  const auto lock_of = [&](ChangeType type) {
    locks_.close(*inode, type);
    return BrickLock::make(group_, inode, Extent::whole(type), call);
  };
  SmallFileLocks locks{.data = lock_of(ChangeType::data),
                       .metadata = lock_of(ChangeType::metadata)};
  std::optional<Inspection> found = lock_and_look(call, locks, present, estimate);
  const std::optional<SmallFilePlan> plan = found ? plan_small_file(*found) : std::nullopt;
  std::optional<Healed> outcome;
  if (!found) outcome = Healed::incomplete;
  if (plan && !plan->is_needed) outcome = Healed::clean;
  if (plan && plan->is_needed) {
    outcome = Healed::incomplete;
    Witnesses& before = found->witnesses;
    if (blame_absent(call, inode, ChangeType::data, before, plan->data_sinks) &&
        blame_absent(call, inode, ChangeType::metadata, before, {})) {
      const ChildSet unhealed = plan->sinks() - copy_small_file(call, inode, *found, *plan);
      const auto undone =
          undo(call, inode, {ChangeType::data, ChangeType::metadata}, before, unhealed,
               std::bind_front(&SmallFileLocks::update_and_unlock, &locks, std::ref(group_)));
      if (undone && unhealed.empty()) outcome = Healed::healed;
      if (undone && !unhealed.empty()) outcome.reset();
    }
  }
  unlock_all(locks.metadata, locks.with_metadata);
  unlock_all(locks.data, locks.with_data);
  replicas_.forget(*inode);
  return outcome;
}

/// Takes both locks, and returns a look that all of `present` have answered under them; nothing if
/// a lock was not granted. The lookup itself carries the second lock and fetches the content from
/// the likely source. Unless every brick confirms that lock, its answers are discarded.
/// cost  2 round trips; 3 with older bricks, and more after contention. Suspends.
std::optional<Inspection> Healer::lock_and_look(Call& call, SmallFileLocks& locks, ChildSet present,
                                                const HealEstimate& estimate) {
  const Shield shield;
  if (!lock_all(locks.data, present, false)) return std::nullopt;
  locks.with_data = present;
  const Loc loc = Loc::of(locks.data.inode);
  // A block-by-block heal holds the healers' lock throughout, so count its holders. One that starts
  // later has to wait for our locks.
  Dict questions = request_attributes();
  questions.set_text(keys::inodelk_dom_count,
                     BrickLock::of_healers(group_, loc.inode, locks.data.extent, call).domain);
  const auto supports_steps = [&](std::size_t child) { return group_[child].supports_steps; };
  if (present.where(supports_steps) == present && lookups_lock_nothing_in_ != group_.generation()) {
    Answers<Lookup> answers = group_.wind_each<Lookup>(present, call, [&](std::size_t child) {
      Lookup op{.loc = loc, .xdata = questions};
      replicas_.request(op.xdata);
      request_lock_first(op.xdata, locks.metadata);
      if (child != estimate.small_source || estimate.bytes == 0) return op;
      op.xdata.set_uint(keys::content, HealEstimate::small_bytes_max);
      op.xdata.set_text(bitrot::unconfirmed_key, "");  // unconfirmed content is not sent then
      return op;
    });
    const ChildSet granted = with_first_lock(answers);
    if (granted == present) {
      locks.with_metadata = present;
      Inspection found = evaluate(std::move(answers), present);
      if (!is_blame_missing(group_, found.seen)) return found;
      return look(call, loc, questions, present);
    }
    if (granted != succeeded(answers)) lookups_lock_nothing_in_ = group_.generation();
    unlock_all(locks.metadata, granted);
  }
  if (!lock_all(locks.metadata, present, false)) return std::nullopt;
  locks.with_metadata = present;
  return look(call, loc, questions, present);
}

/// Returns nothing if a source must be chosen, or blame recorded first.
std::optional<Healer::SmallFilePlan> Healer::plan_small_file(const Inspection& found) const {
  const auto data = direction(found, ChangeType::data);
  const auto attributes = direction(found, ChangeType::metadata);
  if (!data || !attributes || has_fault(found.witnesses, ChangeType::data) ||
      !with_loss(found.seen).empty() || data->has_witness(data->sources) ||
      attributes->has_witness(attributes->sources))
    return std::nullopt;
  if (has_dirty(found.witnesses, ChangeType::data) && !absent_and_unblamed(found.seen).empty())
    return std::nullopt;
  const auto reply = [&](std::size_t child) -> const Lookup::Reply& {
    return **found.answers[child];
  };
  const ChildSet right = (data->sources & attributes->sources) - group_.arbiters();
  if (right.empty()) return std::nullopt;
  SmallFilePlan plan{.source = choose_source(group_, right),
                     .data_sources = data->sources,
                     .data_sinks = {},
                     .attribute_sinks = {}};
  const Iatt& stat = reply(plan.source).stat;
  if (!is_small_file(stat)) return std::nullopt;
  for (const std::size_t child : found.present) {
    const bool is_healed_now = reply(child).xdata.get_int(keys::inodelk_count).value_or(0) > 0;
    if (is_healed_now || reply(child).stat.type() != stat.type()) return std::nullopt;
    if (!data->sources.contains(child))
      plan.data_sinks.add(child);
    else if (!group_.arbiters().contains(child) && reply(child).stat.size != stat.size)
      return std::nullopt;
    if (!attributes->sources.contains(child) ||
        !have_same_attributes(reply(plan.source), reply(child)))
      plan.attribute_sinks.add(child);
  }
  const bool is_marked = is_due(found.witnesses, ChangeType::metadata, found.present);
  if (!plan.attribute_sinks.empty() && !is_marked) return std::nullopt;
  plan.is_needed = is_marked || is_due(found.witnesses, ChangeType::data, found.present);
  return plan;
}

/// Returns the content of the source, whose lookup under the locks is `found`; nothing if the
/// ordinary heal must read it. cost  0 if the lookup has it, else 1 round trip. Suspends.
std::optional<Payload> Healer::read_small_file(Call& call, const FdPtr& fd,
                                               const Lookup::Reply& found, std::size_t source) {
  if (const auto content = found.xdata.get_bytes(keys::content);
      content && content->size() == found.stat.size)
    return Payload(IoBuf::copy_of(*content));
  const Read op{.fd = fd, .size = static_cast<std::uint32_t>(found.stat.size)};
  Result<Read::Reply> read = group_.wind(source, call, op);
  // The ordinary heal also corrects the source.
  if (read && confirm_read(group_, replicas_, call, source, op, *read) != ChildSet())
    return std::nullopt;
  if (read && read->data.size() == op.size) return std::move(read->data);
  group_.log().warning("<gfid:{}> is not healed: cannot read the whole file from {}: {}",
                       fd->gfid().text(), group_[source].xlator->name(),
                       read ? "it has become shorter" : describe(read.error()));
  return std::nullopt;
}

/// Syncs the source after it was read, and each sink after it was written. Returns the sinks that
/// are healed now.
/// cost  up to 6 round trips. Suspends.
ChildSet Healer::copy_small_file(Call& call, const InodePtr& inode, const Inspection& found,
                                 const SmallFilePlan& plan) {
  const Lookup::Reply& right = **found.answers[plan.source];
  const FdPtr fd = Fd::anonymous(inode, O_RDWR);
  const auto size = static_cast<std::uint32_t>(right.stat.size);
  const ChildSet written = plan.data_sinks - group_.arbiters();
  Payload data;
  if (size > 0 && !written.empty()) {
    std::optional<Payload> read = read_small_file(call, fd, right, plan.source);
    if (!read) return {};
    data = *std::move(read);
  }
  const auto copy = [&](std::size_t sink) -> Result<Void> {
    const Lookup::Reply& there = **found.answers[sink];
    if (written.contains(sink) && there.stat.size > size)
      TRY_VOID(group_.wind(sink, call, Ftruncate{.fd = fd, .offset = size}));
    std::optional<Write> write;
    if (written.contains(sink) && size > 0) write = Write{.fd = fd, .data = data};
    TRY_VOID(copy_all_attributes(group_, call, inode, right, sink, there, std::move(write)));
    if (group_.options().ensure_durability) TRY_VOID(group_.wind(sink, call, Fsync{.fd = fd}));
    return Void{};
  };
  ChildSet healed;
  Source source = Source::intact;
  Nursery verification;
  if (size > 0 && !written.empty())
    verification.spawn(
        [&] { source = verify_source(call, inode, plan.source, plan.data_sources, found.seen); });
  parallel(plan.sinks(), [&](std::size_t sink) {
    const Result<Void> copied = copy(sink);
    if (copied)
      healed.add(sink);
    else
      group_.log().warning("<gfid:{}> is not healed on brick {}: {}", inode->gfid().text(),
                           group_[sink].xlator->name(), describe(copied.error()));
    return Void{};
  });
  verification.join();
  if (source == Source::damaged_but_last) return keep_dirty(call, inode, healed);
  return source == Source::intact ? healed : ChildSet();
}

}  // namespace ashlar::replicate
