// Heals the entries of a directory: all of them, or those in the bricks' index of changed names.
#include <map>
#include <set>
#include <span>
#include <unordered_set>

#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {
namespace {

/// The number of names healed under one lock, which bounds how long clients wait for the directory.
constexpr std::size_t names_at_once = 16;

/// For the names of one directory, `split_brain` promises that every other name is healed.
Healed worse_for_names(Healed a, Healed b) {
  return a == Healed::incomplete || b == Healed::incomplete ? Healed::incomplete : worse(a, b);
}

}  // namespace

struct Healer::EntryPlan {
  ChildSet present;
  Witnesses before;
  std::vector<std::size_t> order;  ///< The children whose names are crawled, sinks first.
  std::size_t newest = 0;          ///< The source with the latest mtime, and then ctime.
  bool is_full = true;
  bool needs_recovery = false;           ///< See needs_name_recovery().
  std::unordered_set<std::string> seen;  ///< In a full crawl, the names that are already healed.
};

Result<Healed> Healer::heal_entries(const Call& caller, const InodePtr& directory) {
  const InodePtr keep = directory;
  const ChildSet present = this->present({});
  if (present.empty()) return Healed::incomplete;
  locks_.close(*directory, ChangeType::entry);
  Call call = own_call(caller);
  const std::uint32_t generation = group_.generation();
  const Extent whole = Extent::whole(ChangeType::entry);
  BrickLock turn = BrickLock::of_healers(group_, directory, whole, call);
  if (!lock_all(turn, present, true)) return Healed::incomplete;
  Healed outcome = Healed::incomplete;
  BrickLock lock = BrickLock::make(group_, directory, whole, call);
  std::optional<EntryPlan> plan;
  if (lock_all(lock, present, false)) {
    plan = plan_entries(call, directory, present, outcome);
    if (plan && !blame_absent(call, directory, ChangeType::entry, plan->before, {})) plan.reset();
    unlock_all(lock, present);
  }
  Result<Void> crawled = Void{};
  if (plan) {
    outcome = Healed::healed;
    if (plan->needs_recovery) crawled = recover_directory(call, directory, present);
    for (std::size_t i = 0; i < plan->order.size() && crawled; ++i)
      crawled = crawl(call, directory, *plan, plan->order[i], outcome);
    if (crawled && outcome == Healed::healed && lock_all(lock, present, false)) {
      ChildSet done = ChildSet::of(plan->newest);
      const auto copy = [&] {
        done |= copy_times(group_, call, directory, plan->newest, present - done);
      };
      if (!with_times_locked(call, directory, present, copy) ||
          make_durable(call, directory, S_IFDIR, done) != present ||
          !undo(call, directory, {ChangeType::entry, ChangeType::data}, plan->before, {}))
        outcome = Healed::incomplete;
      // The other object of a name in split brain may be on a child that is down.
      if (outcome == Healed::healed && has_fault(plan->before, ChangeType::entry) &&
          (present != group_.all() ||
           !clear_fault(group_, call, directory, ChangeType::entry, plan->before)))
        outcome = Healed::incomplete;
      unlock_all(lock, present);
    } else if (outcome == Healed::healed) {
      outcome = Healed::incomplete;
    }
  }
  unlock_all(turn, present);
  replicas_.forget(*directory);
  if (!crawled) return std::unexpected(crawled.error());
  if (outcome == Healed::split_brain && present == group_.all())
    replicas_.state(*directory).merged_in = generation;
  return outcome;
}

/// The caller has locked the directory. If there is nothing to do, returns nothing and sets
/// `outcome`.
std::optional<Healer::EntryPlan> Healer::plan_entries(Call& call, const InodePtr& directory,
                                                      ChildSet present, Healed& outcome) {
  const Inspection found = look(call, Loc::of(directory), {}, present);
  const auto direction = this->direction(found, ChangeType::entry);
  if (!direction) return std::nullopt;
  EntryPlan plan;
  plan.present = present;
  plan.before = found.witnesses;
  plan.needs_recovery = needs_name_recovery(found.seen, group_.arbiters());
  // Without a source, all names are kept. Otherwise blamed replicas have no say, even if the
  // directory is dirty; the other replicas are merged then.
  const bool merges = direction->sources.empty() || direction->sinks.empty() ||
                      direction->has_witness(direction->sources);
  const ChildSet behind = merges ? present : present - direction->sources;
  for (const std::size_t child : behind) plan.order.push_back(child);
  if (!merges) plan.order.push_back(direction->sources.front());
  const ChildSet right = merges ? present : direction->sources;
  plan.newest = right.front();
  const auto times_of = [&](std::size_t child) {
    return std::pair(found.seen[child]->stat.mtime, found.seen[child]->stat.ctime);
  };
  for (const std::size_t child : right)
    if (times_of(child) > times_of(plan.newest)) plan.newest = child;
  // If replicas blame each other, their indices of changed names may be incomplete too.
  const bool asks_for_all = is_due(plan.before, ChangeType::data, present) ||
                            has_fault(plan.before, ChangeType::entry) ||
                            accused(plan.before, ChangeType::entry).contains(direction->sources) ||
                            !contesting(plan.before, direction->sources).empty();
  if (!asks_for_all && !is_due(plan.before, ChangeType::entry, present)) {
    outcome = Healed::clean;
    return std::nullopt;
  }
  plan.is_full = !group_.options().granular_entry_heal || asks_for_all;
  return plan;
}

/// Heals each name that the child has, or that its index of changed names lists. Names in split
/// brain are skipped and reported in `outcome`.
/// errors  a child's
Result<Void> Healer::crawl(Call& call, const InodePtr& directory, EntryPlan& plan,
                           std::size_t child, Healed& outcome) {
  InodePtr listed = directory;
  if (!plan.is_full) {
    TRY(listed, changed_names(call, directory, child));
    if (!listed) return Void{};
  }
  TRY(std::vector<std::string> names, names_on(group_, call, listed, child));
  std::erase_if(names, [&](const std::string& entry) {
    return is_private(*directory, entry) || (plan.is_full && !plan.seen.insert(entry).second);
  });
  for (std::size_t begin = 0; begin < names.size(); begin += names_at_once) {
    if (is_stopping()) return group_.raise(Errno::canceled);
    between_steps(*directory, 0);
    const std::size_t count = std::min(names_at_once, names.size() - begin);
    // The index need not keep a healed name, unless a child is down.
    std::function<void(const std::string&)> drop_index_entry;
    if (!plan.is_full && plan.present == group_.all())
      drop_index_entry = [&](const std::string& entry) {
        (void)group_.wind(child, call, Unlink{.loc = Loc::of(listed, entry)});
      };
    TRY(const Healed healed, heal_batch(call, directory, std::span(names).subspan(begin, count),
                                        plan.present, drop_index_entry));
    outcome = worse_for_names(outcome, healed);
  }
  return Void{};
}

/// Heals several names concurrently under one lock. Names that share an object are healed one after
/// another, because healing one changes the state of the others. `when_healed`, if set, runs under
/// the lock for each name that is durably healed.
/// cost  5 round trips or more. Suspends.
/// errors  a child's; io only leaves that name unhealed
Result<Healed> Healer::heal_batch(Call& call, const InodePtr& directory,
                                  std::span<const std::string> names, ChildSet present,
                                  const std::function<void(const std::string&)>& when_healed) {
  BrickLock lock = BrickLock::make(group_, directory, Extent::whole(ChangeType::entry), call);
  if (!lock_all(lock, present, false)) return Healed::incomplete;
  const Inspection parent = look(call, Loc::of(directory), {}, present);
  std::vector<Inspection> found = parallel(names, [&](const std::string& entry) {
    return look_at_name(call, Loc::of(directory, entry), present);
  });
  std::map<Gfid, std::size_t> uses;
  const auto objects = [&](std::size_t i) {
    std::set<Gfid> gfids;
    for (const auto& seen : found[i].seen)
      if (seen) gfids.insert(seen->stat.gfid);
    return gfids;
  };
  for (std::size_t i = 0; i < names.size(); ++i)
    for (const Gfid& gfid : objects(i)) ++uses[gfid];
  std::vector<std::string> healed;
  std::vector<std::optional<RenamedFile>> awaited(names.size());
  const auto heal_one = [&](std::size_t i) -> Result<Healed> {
    // heal_entries() has run the recovery for all names at once, if it was due.
    const Result<Healed> outcome =
        heal_locked_name(call, Loc::of(directory, names[i]), found[i], parent, {}, &awaited[i],
                         false)
            .transform([](std::optional<Healed> one) { return one.value_or(Healed::incomplete); });
    if (awaited[i]) return Healed::clean;  // it is healed below, after the unlock
    if (outcome && *outcome <= Healed::healed) healed.push_back(names[i]);
    return outcome;
  };
  std::vector<std::size_t> alone, together;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const bool is_alone =
        std::ranges::all_of(objects(i), [&](const Gfid& gfid) { return uses[gfid] == 1; });
    (is_alone ? alone : together).push_back(i);
  }
  std::vector<Result<Healed>> outcomes = parallel(alone, heal_one);
  for (const std::size_t i : together) {
    found[i] = look_at_name(call, Loc::of(directory, names[i]), present);
    outcomes.push_back(heal_one(i));
  }
  if (when_healed && !healed.empty()) {
    if (make_durable(call, directory, S_IFDIR, present) == present)
      parallel(healed, [&](const std::string& entry) {
        when_healed(entry);
        return Void{};
      });
    else
      outcomes.emplace_back(Healed::incomplete);
  }
  unlock_all(lock, present);
  for (std::size_t i = 0; i < names.size(); ++i)
    if (const std::optional<RenamedFile>& renamed = awaited[i])
      outcomes.push_back(
          heal_name_after(call, *renamed, Loc::of(directory, names[i]), present, {}));
  Healed worst = Healed::clean;
  for (const Result<Healed>& outcome : outcomes) {
    if (!outcome && outcome.error() != Errno::io) return std::unexpected(outcome.error());
    if (!outcome)
      group_.log().warning("an entry of <gfid:{}> is not healed: {}", directory->gfid().text(),
                           describe(outcome.error()));
    worst = worse_for_names(worst, outcome.value_or(Healed::incomplete));
  }
  return worst;
}

/// Clears the index of changed names of a directory that needs no heal. This takes the lock,
/// because a client indexes a name before it records the blame. The next sweep retries after a
/// failure.
/// cost  4 round trips. Suspends.
void Healer::clear_name_index(const Call& caller, const InodePtr& directory) {
  const ChildSet present = this->present({});
  if (present.empty()) return;
  Call call = own_call(caller);
  BrickLock lock = BrickLock::make(group_, directory, Extent::whole(ChangeType::entry), call);
  if (!lock_all(lock, present, false)) return;
  const Inspection found = look(call, Loc::of(directory), {}, present);
  if (found.is_complete() && !is_due(found.witnesses, ChangeType::entry, group_.all()))
    purge_name_index(call, directory, present);
  unlock_all(lock, present);
}

/// The caller has locked the directory.
/// cost  1 round trip. Suspends.
void Healer::purge_name_index(Call& call, const InodePtr& directory, ChildSet present) {
  Xattrop purge = zeros(directory);
  purge.xdata.set_int(index_keys::purge, 1);
  (void)group_.wind_all(present, call, purge);
}

}  // namespace ashlar::replicate
