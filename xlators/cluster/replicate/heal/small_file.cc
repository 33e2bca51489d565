// Heals the data, owner, mode, xattrs and times of a small file together, under a single set of
// locks.
#include <fcntl.h>

#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

constexpr std::uint64_t bytes_max = 128 << 10;

}  // namespace

/// The source and the sinks of a small-file heal.
struct Healer::SmallFilePlan {
  std::size_t source = 0;
  ChildSet data_sources, data_sinks, attribute_sinks;
  bool is_needed = true;
  ChildSet sinks() const { return data_sinks | attribute_sinks; }
};

/// Returns nothing if the ordinary heals must do the work: the source is unclear, the file is too
/// large, or a sink failed.
/// cost  4 round trips if nothing needs heal; else 5, and 5 for each sink. Suspends.
std::optional<Healed> Healer::heal_small_file(const Call& caller, const InodePtr& inode,
                                              ChildSet present) {
  Call call = own_call(caller);
  std::vector<BrickLock> locks;
  for (const ChangeType type : {ChangeType::data, ChangeType::metadata}) {
    locks_.close(*inode, type);
    locks.push_back(BrickLock::make(group_, inode, Extent::whole(type), call));
  }
  if (!lock_all(locks[0], present, false)) return Healed::incomplete;
  if (!lock_all(locks[1], present, false)) {
    unlock_all(locks[0], present);
    return Healed::incomplete;
  }
  // A block-by-block heal holds the healers' lock throughout, so count its holders. One that starts
  // later has to wait for our locks.
  Dict questions = request_attributes();
  questions.set_text(keys::inodelk_dom_count,
                     BrickLock::of_healers(group_, inode, locks[0].extent, call).domain);
  Inspection found = look(call, Loc::of(inode), questions, present);
  const std::optional<SmallFilePlan> plan = plan_small_file(found);
  std::optional<Healed> outcome;
  ChildSet unlocked;
  if (plan && !plan->is_needed) outcome = Healed::clean;
  if (plan && plan->is_needed) {
    outcome = Healed::incomplete;
    Witnesses& before = found.witnesses;
    if (blame_absent(call, inode, ChangeType::data, before, plan->data_sinks) &&
        blame_absent(call, inode, ChangeType::metadata, before, {})) {
      const ChildSet unhealed = plan->sinks() - copy_small_file(call, inode, found, *plan);
      const auto undone =
          undo(call, inode, {ChangeType::data, ChangeType::metadata}, before, unhealed, &locks[0]);
      if (undone) unlocked = *undone;
      if (undone && unhealed.empty()) outcome = Healed::healed;
      if (undone && !unhealed.empty()) outcome.reset();
    }
  }
  unlock_all(locks[1], present);
  unlock_all(locks[0], present - unlocked);
  replicas_.forget(*inode);
  return outcome;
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
  const ChildSet local = right & group_.local();
  SmallFilePlan plan{.source = local.empty() ? right.front() : local.front(),
                     .data_sources = data->sources,
                     .data_sinks = {},
                     .attribute_sinks = {}};
  const Iatt& stat = reply(plan.source).stat;
  const bool is_sparse = stat.blocks * 512 < stat.size;
  if (!stat.is_regular() || stat.size > bytes_max || is_sparse) return std::nullopt;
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

/// Returns the sinks that are healed now.
/// cost  up to 6 round trips. Suspends.
ChildSet Healer::copy_small_file(Call& call, const InodePtr& inode, const Inspection& found,
                                 const SmallFilePlan& plan) {
  const Lookup::Reply& right = **found.answers[plan.source];
  const FdPtr fd = Fd::anonymous(inode, O_RDWR);
  const auto size = static_cast<std::uint32_t>(right.stat.size);
  const ChildSet written = plan.data_sinks - group_.arbiters();
  Payload data;
  if (size > 0 && !written.empty()) {
    const Read op{.fd = fd, .size = size};
    Result<Read::Reply> read = group_.wind(plan.source, call, op);
    // The ordinary heal also corrects the source.
    if (read && confirm_read(group_, replicas_, call, plan.source, op, *read) != ChildSet())
      return {};
    if (!read || read->data.size() != size) {
      group_.log().warning("<gfid:{}> is not healed: cannot read the whole file from {}: {}",
                           inode->gfid().text(), group_[plan.source].xlator->name(),
                           read ? "it has become shorter" : describe(read.error()));
      return {};
    }
    data = std::move(read->data);
  }
  const auto copy = [&](std::size_t sink) -> Result<Void> {
    const Lookup::Reply& there = **found.answers[sink];
    if (written.contains(sink)) {
      if (there.stat.size > size)
        TRY_VOID(group_.wind(sink, call, Ftruncate{.fd = fd, .offset = size}));
      if (size > 0) {
        TRY(const Write::Reply done, group_.wind(sink, call, Write{.fd = fd, .data = data}));
        if (done.written != size) return group_.raise(Errno::nospc);
      }
    }
    TRY_VOID(copy_all_attributes(group_, call, inode, right, sink, there));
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
