// The self-heal daemon's part of a scrub. It compares the directories of the bricks, because a
// brick cannot know of a file that is completely gone.
#include <dirent.h>

#include <chrono>
#include <mutex>
#include <vector>

#include "protocol/bitrot.h"
#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {

/// A comparison that fails is repeated when a brick comes up, or after the heal timeout.
void HealDaemon::compare_names_when_scrubbed(std::size_t child) {
  constexpr Nanos poll_interval = std::chrono::seconds(2);
  std::int64_t compared = 0;
  while (this_fiber::sleep_for(poll_interval) != Wake::canceled) {
    if (!work_.heal_policy().repairs_damage || !may_run(child) || group_.up() != group_.all())
      continue;
    Call call = daemon_call();
    const auto reply = group_.wind(child, call, bitrot::request(bitrot::Request::last_scrub));
    // The brick may have just disconnected, or its release may not know the request.
    const std::int64_t scrub = reply ? reply->xdata.get_int(bitrot::scrub_key).value_or(0) : 0;
    if (scrub == 0 || scrub == compared || !is_local(child)) continue;
    const Result<Void> done = compare_tree(child);
    if (done) compared = scrub;
    if (done || this_fiber::stopping()) continue;
    group_.log().warning("the comparison of the names on {} failed and will be retried: {}",
                         group_[child].xlator->name(), describe(done.error()));
    woken_.wait_until([this, seen = wakes_] { return wakes_ != seen; },
                      group_.lane().now() + std::chrono::seconds(work_.heal_policy().timeout_s));
  }
}

/// Unlike a full crawl, this takes no lock and sends no request for a file while the bricks agree.
/// cost  4 round trips for each directory. Suspends.
Result<Void> HealDaemon::compare_tree(std::size_t child) {
  const std::lock_guard turn(walking_);
  Call call = daemon_call();
  for (std::vector<InodePtr> directories = {group_.inodes().root()}; !directories.empty();) {
    const InodePtr directory = std::move(directories.back());
    directories.pop_back();
    pacer_.pause();
    if (this_fiber::stopping()) return group_.raise(Errno::canceled);
    if (!may_run(child) || group_.up() != group_.all()) return group_.raise(Errno::notconn);
    if (!have_same_digest(group_, call, directory, group_.all(), listing_keys::Digest::names))
      if (const Result<Void> restored = restore_names(directory); !restored)
        group_.log().warning("the names in <gfid:{}> are not healed: {}", directory->gfid().text(),
                             describe(restored.error()));
    const Result<std::vector<DirEntry>> entries = entries_on(group_, call, directory, child, {});
    if (!entries && (entries.error() == Errno::noent || entries.error() == Errno::stale)) continue;
    if (!entries) return std::unexpected(entries.error());
    for (const DirEntry& entry : *entries) {
      if (entry.d_type != DT_DIR || is_private(*directory, entry.name)) continue;
      const auto found = group_.wind(child, call, Lookup{.loc = Loc::of(directory, entry.name)});
      if (!found && found.error() == Errno::notconn) return std::unexpected(found.error());
      // It may have been removed meanwhile. The brick logs any other failure.
      if (found && found->stat.is_dir()) directories.push_back(group_.inodes().intern(found->stat));
    }
  }
  return Void{};
}

/// Heals the names that differ, and reports them to the bricks that had lost them. Returns the last
/// error. Suspends.
Result<Void> HealDaemon::restore_names(const InodePtr& directory) {
  Call call = daemon_call();
  // The changes that a brick has missed are no damage.
  TRY(const Healed missed, work_.heal_object(call, directory));
  if (missed > Healed::healed) return group_.raise(Errno::again, "the directory needs heal first");
  TRY(const std::vector<DifferingEntry> entries,
      differing_entries(group_, call, directory, group_.all(), listing_keys::Digest::names));
  const auto restore = [&](const DifferingEntry& entry) -> Result<Void> {
    TRY(const Healed healed, work_.heal_entry_of(call, directory, entry.name));
    if (healed != Healed::healed) return Void{};
    const Lookup look{.loc = Loc::of(directory, entry.name)};
    const auto found = group_.wind(entry.lacking.front(), call, look);
    if (!found && found.error() == Errno::noent) return Void{};  // heal has removed the name
    if (!found) return std::unexpected(found.error());
    Ipc report = bitrot::request(bitrot::Request::name_restored);
    report.xdata.set_gfid(bitrot::gfid_key, found->stat.gfid);
    for (const std::size_t child : entry.lacking) {
      group_.log().warning("{} had lost {}; it is restored", group_[child].xlator->name(),
                           describe(look.loc));
      (void)group_.wind(child, call, report);  // only the brick's statistics depend on it
    }
    TRY_VOID(heal_paced(group_.inodes().intern(found->stat), {.estimate = {.margin = 1}}));
    // The files in a restored directory are in the heal index now.
    if (found->stat.is_dir()) wake();
    return Void{};
  };
  Result<Void> outcome = Void{};
  for (const DifferingEntry& entry : entries)
    if (Result<Void> restored = restore(entry); !restored) outcome = std::move(restored);
  return outcome;
}

}  // namespace ashlar::cluster
