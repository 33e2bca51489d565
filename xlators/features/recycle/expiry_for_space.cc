// Removes entries before their time while a brick is short of space or inodes, if that helps it.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <set>
#include <utility>

#include "expiry.h"
#include "protocol/cluster/shard_directory.h"
#include "protocol/encoding/big_endian.h"

namespace ashlar::recycle {
namespace {

/// A first round removes this fraction of what the brick lacks, to see whether that frees anything.
/// After a round that did not, the shortage must change by the same fraction before the next one.
constexpr std::int64_t probe_divisor = 8;
/// A round has failed if it frees less than this fraction of what its entries occupied. The margin
/// allows for writers, and for bricks that report a share of one file system.
constexpr std::int64_t gain_divisor = 32;
/// A brick that is almost full gets another round after this time.
constexpr Nanos futile_pause = std::chrono::minutes(10);

bool is_linkto_file(const Iatt& stat) { return stat.mode == (S_IFREG | S_ISVTX) && stat.size == 0; }

}  // namespace

// --- Measuring ----------------------------------------------------------------------------------

/// With the default minimum of 15%, a brick is almost full at 5%. The second term makes a very high
/// minimum mean what it says: at 100%, the bin keeps nothing.
Expiry::Shortage Expiry::measure(const Supply& supply) {
  const double almost_full_percent = std::max(min_free_percent_ / 3, 2 * min_free_percent_ - 100);
  std::optional<std::int64_t> lack;
  bool is_almost_full = false;
  for (const Room& room : supply.subvolume.measure(bin_.own_call(), supply.resource)) {
    const std::int64_t own = room.lack_of(min_free_percent_);
    lack = std::max(lack.value_or(own), own);
    is_almost_full = is_almost_full || room.lack_of(almost_full_percent) > 0;
  }
  return {.lack = lack.value_or(0), .is_almost_full = is_almost_full};
}

/// Shards are removed in the background, and some file systems free space late. Returns the least
/// lack that it has seen.
std::int64_t Expiry::lack_when_settled(const Supply& supply) {
  constexpr Nanos step = std::chrono::milliseconds(200);
  constexpr int quiet_steps = 5;
  std::int64_t least = measure(supply).lack;
  for (int quiet = 0; quiet < quiet_steps && least > 0; ++quiet) {
    if (this_fiber::sleep_for(step) == Wake::canceled) break;
    const std::int64_t lack = measure(supply).lack;
    if (lack < least) quiet = -1;
    least = std::min(least, lack);
  }
  return least;
}

// --- Choosing entries ---------------------------------------------------------------------------

/// Returns invalid attributes if `xlator` does not have the name.
Result<Iatt> Expiry::stat_at(Xlator& xlator, const Loc& name) {
  TRY(const auto found, FileClient(xlator, bin_.own_call()).find({.loc = name}));
  return found && !found->stat.is_dir() && !is_linkto_file(found->stat) ? found->stat : Iatt{};
}

/// What the shards of a file, other than its first block, occupy on the subvolume.
Result<Expiry::Share> Expiry::share_of_shards(const Subvolume& subvolume, const Loc& name) {
  constexpr std::uint64_t lookups_max = 256;
  Xlator& shard = *owner_.children().front();
  if (shard.type() != "features/shard") return Share{};
  TRY(const Iatt file, stat_at(shard, name));
  if (file.size == 0) return Share{};
  Lookup look{.loc = name};
  look.xdata.set_int(shard::block_size_key, 0);
  TRY(const auto first, FileClient::below(shard, bin_.own_call()).find(std::move(look)));
  if (!first) return Share{};
  const auto block_bytes =
      from_big_endian(first->xdata.get_bytes(shard::block_size_key).value_or(""));
  const std::uint64_t count = block_bytes == 0 ? 0 : (file.size - 1) / block_bytes;
  if (count > lookups_max) {  // so many shards are spread evenly
    const std::uint64_t bytes = file.blocks * 512 / subvolumes_below(owner_).size();
    return Share{.bytes = bytes, .inodes = bytes / block_bytes};
  }
  const InodePtr directory = owner_.inodes().intern(shard::directory_gfid, S_IFDIR);
  Share share;
  for (std::uint64_t index = 1; index <= count; ++index) {
    const Loc loc = Loc::of(directory, file.gfid.text() + "." + std::to_string(index));
    TRY(const Iatt piece, stat_at(*subvolume.top, loc));
    share.bytes += piece.blocks * 512;
    share.inodes += piece.is_valid() ? 1 : 0;
  }
  return share;
}

/// How much the removal of an entry should free on each brick of the subvolume.
Result<Expiry::Victim> Expiry::weigh(const Supply& supply, const Loc& name) {
  const std::optional<Entry> entry = Entry::parse(name.name);
  const bool is_record = entry && entry->kind != Entry::Kind::file;
  if (is_record && supply.resource == Resource::bytes) return Victim{.name = name};
  TRY(const Iatt stat, stat_at(*supply.subvolume.top, name));
  TRY(Share share, is_record ? Share{} : share_of_shards(supply.subvolume, name));
  share.bytes = (share.bytes + stat.blocks * 512) / supply.subvolume.pieces;
  share.inodes += stat.is_valid() ? 1 : 0;
  Victim victim{.name = name,
                .amount = static_cast<std::int64_t>(
                    supply.resource == Resource::bytes ? share.bytes : share.inodes)};
  if (victim.amount == 0 || !entry || entry->kind != Entry::Kind::directory) return victim;
  // No entry can depend on a record that is damaged or gone.
  const Result<FullRecord> record = bin_.read_record(stat);
  if (!record && record.error() == Errno::notconn) return std::unexpected(record.error());
  if (!record && record.error() != Errno::inval && !is_gone(record.error())) victim.amount = 0;
  if (record) victim.directory = record->open.stat.gfid;
  return victim;
}

/// Chooses the oldest entries that occupy the supply, until they add up to `lack`. A record stays
/// while an entry that stays needs it for its path.
Result<Expiry::Selection> Expiry::select(const Supply& supply, std::int64_t lack) {
  Selection selection;
  std::set<Gfid> needed_directories;
  std::set<std::uint64_t> needed_names;
  const auto consider = [&](Victim& victim) {
    const Entry entry = Entry::parse(victim.name.name).value_or(Entry{});
    const bool is_needed =
        entry.kind == Entry::Kind::directory
            ? needed_directories.contains(victim.directory)
            : entry.kind == Entry::Kind::name && needed_names.contains(entry.time_ns);
    if (victim.amount == 0 || is_needed) {
      needed_directories.insert(entry.parent);
      if (entry.name.size() == Entry::name_bytes_max) needed_names.insert(entry.time_ns);
      return;
    }
    selection.total += victim.amount;
    if (selection.victims.size() < candidates_max) selection.victims.push_back(std::move(victim));
  };
  TRY(const std::vector<Hour> all, hours());
  for (auto first = all.begin(); first != all.end() && selection.total < lack;) {
    const auto end = std::ranges::upper_bound(all, first->number, {}, &Hour::number);
    TRY_VOID(visit_oldest_first({first, end}, [&](std::span<const Loc> names) -> Result<bool> {
      for (auto& victim : parallel(names, [&](const Loc& name) { return weigh(supply, name); })) {
        if (!victim) return std::unexpected(victim.error());
        consider(*victim);
      }
      return selection.total < lack;
    }));
    first = end;
  }
  return selection;
}

// --- Removing -----------------------------------------------------------------------------------

/// Returns what the removed entries occupied. An entry that cannot be removed stops only the
/// records that it may need.
Result<std::int64_t> Expiry::remove_oldest(std::span<const Victim> victims, std::int64_t wanted) {
  std::int64_t removed = 0;
  const std::uint64_t count_before = removed_for_space_;
  std::optional<Error> failure;
  for (auto next = victims.begin(); next != victims.end() && removed < wanted;) {
    std::vector<const Victim*> batch;
    for (std::int64_t planned = removed;
         next != victims.end() && planned < wanted && batch.size() < batch_size; ++next) {
      if (failure && Entry::parse(next->name.name).value_or(Entry{}).kind != Entry::Kind::file)
        continue;
      batch.push_back(&*next);
      planned += next->amount;
    }
    auto outcomes = parallel(batch, [&](const Victim* one) { return bin_.remove(one->name); });
    for (std::size_t i = 0; i < batch.size(); ++i) {
      if (!outcomes[i]) failure = std::move(outcomes[i].error());
      removed += outcomes[i] ? batch[i]->amount : 0;
      removed_for_space_ += outcomes[i] ? 1 : 0;
    }
    if (this_fiber::stopping()) return fail(Errno::canceled);
  }
  if (removed == 0 && failure) return std::unexpected(*failure);
  last_shortage_s_ = owner_.lane().wall_time().sec;
  log_.info("removed {} entries of the recycle bin early, because a brick is short of space",
            removed_for_space_ - count_before);
  return removed;
}

/// Runs one round, which never removes more than a brick lacks. Returns whether it has helped.
/// is_probe  no round has helped yet in this pass
Result<bool> Expiry::relieve(Supply& supply, bool is_probe) {
  const Nanos began = owner_.lane().now();
  const Shortage shortage = measure(supply);
  const bool is_as_before =
      std::abs(shortage.lack - supply.futile_lack) <= supply.futile_lack / probe_divisor;
  const bool is_paused = shortage.is_almost_full
                             ? is_as_before && began < supply.futile_at + futile_pause
                             : is_as_before || began < supply.next_search;
  if (shortage.lack <= 0 || is_paused) return false;
  supply.futile_lack = 0;
  TRY(const Selection selection, select(supply, shortage.lack));
  if (selection.victims.empty() || (selection.total < shortage.lack && !shortage.is_almost_full)) {
    if (!std::exchange(supply.is_reported, true))
      log_.info("{} is short of space, but not because of the recycle bin, whose entries stay",
                supply.subvolume.top->name());
    // A search reads the whole bin, so it may take only a small part of the time.
    supply.next_search = began + 10 * (owner_.lane().now() - began);
    return false;
  }
  const std::int64_t before = measure(supply).lack;
  const std::int64_t wanted = is_probe ? before / probe_divisor + 1 : before;
  if (before <= 0) return false;
  TRY(const std::int64_t removed, remove_oldest(selection.victims, wanted));
  const std::int64_t after = lack_when_settled(supply), gain = before - after;
  if (removed < wanted) return false;                                 // the entries have run out
  const bool is_outrun = shortage.is_almost_full && gain < -removed;  // by a writer
  if (after <= 0 || gain > removed / gain_divisor || is_outrun) return true;
  supply.futile_lack = after;
  supply.futile_at = owner_.lane().now();
  log_.info("that has freed nothing on {}; a snapshot or an open file may hold the space",
            supply.subvolume.top->name());
  return false;
}

/// The subvolumes take turns, because their bricks may share a file system.
Result<Void> Expiry::make_room() {
  if (supplies_.empty())
    for (const Subvolume& subvolume : subvolumes_below(owner_))
      for (const Resource resource : {Resource::bytes, Resource::inodes})
        supplies_.push_back({.subvolume = subvolume, .resource = resource});
  const auto shortages = parallel(supplies_, [&](const Supply& one) { return measure(one); });
  std::vector<Supply*> pending;
  for (std::size_t i = 0; i < supplies_.size(); ++i) {
    Supply& supply = supplies_[i];
    if (shortages[i].lack > 0)
      pending.push_back(&supply);
    else
      supply = {.subvolume = supply.subvolume, .resource = supply.resource};
  }
  Result<Void> outcome;
  for (bool is_probe = true; !pending.empty() && !this_fiber::stopping(); is_probe = false) {
    for (Supply* supply : std::exchange(pending, {})) {
      Result<bool> has_helped = relieve(*supply, is_probe);
      if (!has_helped) outcome = std::unexpected(std::move(has_helped.error()));
      if (has_helped.value_or(false)) pending.push_back(supply);
    }
  }
  return outcome;
}

}  // namespace ashlar::recycle
