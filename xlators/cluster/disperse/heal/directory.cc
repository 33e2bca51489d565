// Heals the entries of a directory.
#include <fcntl.h>

#include <limits>
#include <map>
#include <set>
#include <span>

#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// The names that do not lead to the same object on all bricks.
struct Healer::DifferingNames {
  /// Names that share an object with another such name, as after an interrupted rename.
  std::vector<std::string> linked;
  std::vector<std::string> single;
  std::size_t size() const { return linked.size() + single.size(); }
};

/// errors  the bricks'
Result<Healer::DifferingNames> Healer::differing_names(Call& call, const InodePtr& directory,
                                                       ChildSet bricks) {
  struct Seen {
    std::set<Gfid> gfids;
    std::set<std::uint32_t> types;
    std::size_t count = 0;
  };
  std::map<std::string, Seen> names;
  const auto add = [&](const DirEntry& entry) {
    if (is_private(*directory, entry.name)) return;
    Seen& seen = names[entry.name];
    ++seen.count;
    seen.gfids.insert(entry.stat.gfid);
    seen.types.insert(entry.stat.type());
  };
  const auto listed = parallel(bricks, [&](std::size_t child) -> Result<Void> {
    return cluster::visit_entries_on(group_, call, directory, child, add);
  });
  for (const Result<Void>& one : listed) TRY_VOID(one);
  std::erase_if(names, [&](const auto& entry) {
    const Seen& seen = entry.second;
    return seen.count == bricks.size() && seen.gfids.size() == 1 && seen.types.size() == 1 &&
           !seen.gfids.begin()->is_null();
  });
  std::map<Gfid, std::size_t> uses;
  for (const auto& [name, seen] : names)
    for (const Gfid& gfid : seen.gfids) ++uses[gfid];
  DifferingNames odd;
  for (const auto& [name, seen] : names) {
    const bool is_single =
        std::ranges::all_of(seen.gfids, [&](const Gfid& gfid) { return uses[gfid] == 1; });
    (is_single ? odd.single : odd.linked).push_back(name);
  }
  return odd;
}

Result<bool> Healer::has_differing_names(Call& call, const InodePtr& directory, ChildSet bricks) {
  TRY(const DifferingNames names, differing_names(call, directory, bricks));
  return names.size() > 0;
}

/// Calls `work` for each name, and returns the worst outcome. Names run concurrently, because each
/// mostly waits for bricks. Linked names run one at a time, because their outcomes depend on each
/// other. Suspends.
Result<Healed> Healer::for_each(const DifferingNames& names,
                                const std::function<Result<Healed>(const std::string&)>& work) {
  Healed worst = Healed::clean;
  const auto work_on = [&](const std::vector<std::string>& some,
                           std::size_t at_a_time) -> Result<Void> {
    for (std::size_t done = 0; done < some.size(); done += at_a_time) {
      if (is_stopping()) return group_.raise(Errno::canceled);
      const std::size_t count = std::min(at_a_time, some.size() - done);
      for (const Result<Healed>& one : parallel(std::span(some).subspan(done, count), work)) {
        TRY(const Healed healed, one);
        worst = worse(worst, healed);
      }
    }
    return Void{};
  };
  TRY_VOID(work_on(names.linked, 1));
  TRY_VOID(work_on(names.single, 8));
  return worst;
}

/// If many names differ, heals them while clients keep working. Only the names that changed
/// meanwhile are then healed under the directory's lock.
Result<Healed> Healer::heal_names(Call& call, const InodePtr& directory, const Inspection& found) {
  constexpr std::size_t any = std::numeric_limits<std::size_t>::max();
  const std::size_t few = group_.options().heals_at_once ? 32 : 0;
  TRY_VOID(recover_directory(call, directory, found));
  TRY(const std::optional<Healed> healed, heal_directory_locked(call, directory, found, few));
  if (healed) return *healed;
  return with_healer_lock(call, directory, [&]() -> Result<Healed> {
    const ChildSet having = inspect(call, directory).having;
    TRY(const DifferingNames names, differing_names(call, directory, having));
    TRY_VOID(for_each(names, [&](const std::string& entry) {
      between_steps(*directory, 0);
      return heal_name(call, directory, entry);
    }));
    locks_.close_and_wait(*directory);
    TRY(const std::optional<Healed> rest, heal_directory_locked(call, directory, found, any));
    return worse(rest.value_or(Healed::incomplete), Healed::healed);
  });
}

/// Heals the directory under a single lock. Returns nothing if more than `most` names differ.
/// cost  6 round trips, and those of heal_locked_name() for each name. Suspends.
Result<std::optional<Healed>> Healer::heal_directory_locked(Call& call, const InodePtr& directory,
                                                            const Inspection& found,
                                                            std::size_t most) {
  Shield shield;
  HeldLock held(group_, directory, {}, call);
  TRY_VOID(held.begin(false));
  const auto work = [&]() -> Result<std::optional<Healed>> {
    if (was_healed(held, found)) return Healed::clean;
    TRY(const DifferingNames names, differing_names(call, directory, held.locked()));
    if (names.size() > most) return std::nullopt;
    TRY(const Healed worst, for_each(names, [&](const std::string& entry) {
          // heal_names() has run the recovery for all names at once, if it was due.
          return heal_locked_name(call, held, Loc::of(directory, entry), false)
              .transform(
                  [](std::optional<Healed> one) { return one.value_or(Healed::incomplete); });
        }));
    ChildSet right = worst == Healed::incomplete ? ChildSet() : held.locked();
    // A brick that counts as up to date must keep all synced names through a power loss.
    const Fsyncdir sync{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY)};
    right -= failed(group_.wind_all(right - held.members(), call, sync));
    TRY(const Healed healed, finish(call, held, ask_attributes(call, held), {.right = right}));
    return names.size() == 0 ? healed : worse(healed, Healed::healed);
  };
  const Result<std::optional<Healed>> outcome = work();
  held.end();
  return outcome;
}

}  // namespace ashlar::disperse
