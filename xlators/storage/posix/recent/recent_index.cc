// Keeps .glusterfs/indices/recent: a directory for each interval, with an empty file for each
// object. See docs/internals/recovery.md.
#include "xlators/storage/posix/recent/recent_index.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <mutex>

#include "core/lane.h"
#include "core/process/single_user.h"
#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/recent/regions.h"

namespace ashlar::posix {
namespace {

constexpr const char* recent_directory = "indices/recent";
/// Entries are hard links to this file, so they need no inodes.
constexpr const char* recent_base_file = "indices/recent/base";
/// An interval gets this name before it is emptied, because a partial one would pass for complete.
constexpr const char* recent_dropped = "indices/recent/dropped";
/// A brick that is up has made a checkpoint within this time.
constexpr std::int64_t recent_retention_s = 600;
/// These bound the space while a brick of the set is down: about 250 MB, and two weeks of activity.
constexpr std::size_t recent_entries_max = 4'000'000, recent_intervals_max = 20'000;
/// These bound the unchanged files that a recovery compares: for one region, and for one period.
constexpr std::size_t region_objects_max = 1024, period_region_objects_max = 8192;

std::string interval_path(std::int64_t start_s) {
  return fmt::format("{}/{}", recent_directory, start_s);
}

Errno make_private_directory(int at, const std::string& path) {
  return ::mkdirat(at, path.c_str(), record_directory_mode()) == 0 || errno == EEXIST
             ? Errno::ok
             : last_errno();
}

Errno make_empty_file(int at, const char* path) {
  const Descriptor file(
      ::openat(at, path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, record_file_mode()));
  return file ? Errno::ok : last_errno();
}

Errno remove_if_present(int at, const char* path) {
  return ignore_error(Errno::noent, remove_tree(at, path, true, {}));
}

Errno link_recent_entry(int at, const std::string& path) {
  constexpr int attempts_max = 4;
  for (int attempt = 1;; ++attempt) {
    if (::linkat(at, recent_base_file, at, path.c_str(), 0) == 0 || errno == EEXIST)
      return Errno::ok;
    const Errno code = last_errno();
    if ((code != Errno::noent && code != Errno::mlink) || attempt == attempts_max) return code;
    if (code == Errno::mlink)
      ::unlinkat(at, recent_base_file, 0);  // the next attempt shows a failure
    if (const Errno made = make_empty_file(at, recent_base_file); made != Errno::ok) return made;
  }
}

Errno append_recent_entries(int at, std::int64_t start_s, std::vector<Gfid>& gfids,
                            std::set<std::uint32_t>& marked_regions) {
  const OpenDir stream = open_dir_stream(interval_path(start_s).c_str(), at);
  if (!stream) return last_errno();
  for (errno = 0; const dirent* entry = ::readdir(stream.get()); errno = 0)
    if (const std::optional<Gfid> gfid = Gfid::parse(entry->d_name))
      gfids.push_back(*gfid);
    else if (const auto region = regions::parse_entry_name(entry->d_name))
      marked_regions.insert(*region);
  return errno == 0 ? Errno::ok : last_errno();
}

}  // namespace

Result<Void> RecentIndex::load() {
  const auto read_names = [&]() -> Result<std::vector<std::string>> {
    const int at = brick_.unlink_dir();
    if (::faccessat(at, old_marker_name, F_OK, 0) == 0 &&
        ::renameat(at, old_marker_name, at, marker_name) != 0)
      return fail(last_errno());
    if (::faccessat(at, marker_name, F_OK, 0) != 0) return fail(last_errno());
    return list_directory(recent_directory, brick_.private_dir());
  };
  can_be_kept_ = offload([&] { return brick_.has_ordered_journal(); });
  const Result<std::vector<std::string>> names = offload(read_names);
  if (!names && names.error() == Errno::noent) return Void{};
  if (!names) return give_up("it cannot be read: " + describe(names.error()));
  if (!can_be_kept_) return give_up("the file system is neither XFS nor ext4 with a journal");
  for (const std::string& name : *names) {
    std::int64_t start_s = 0;
    std::from_chars(name.data(), name.data() + name.size(), start_s);
    if (name == std::to_string(start_s))
      intervals_.push_back({.start_s = start_s, .entries = 1, .is_inherited = true});
  }
  std::ranges::sort(intervals_, {}, &Interval::start_s);
  entries_ = intervals_.size();
  if (intervals_.empty()) return give_up("its directory is empty");
  brick_.checksums().has_index = true;
  return Void{};
}

// --- Entries ------------------------------------------------------------------------------------

bool RecentIndex::covers(const State& state, std::optional<std::uint64_t> write_offset) const {
  if (state.period != period_) return false;
  return !write_offset || state.durable_period == period_ ||
         (state.old_bytes && *write_offset >= *state.old_bytes);
}

Result<Void> RecentIndex::add(const Gfid& gfid, State& state,
                              std::optional<std::uint64_t> write_offset) {
  const std::lock_guard turn(state.adding);
  // Each step is repeated if another period has begun meanwhile.
  while (is_kept() && !covers(state, write_offset)) {
    const std::uint64_t period = period_;
    if (entries_ >= recent_entries_max || intervals_.size() >= recent_intervals_max) {
      TRY_VOID(give_up("it has reached its size limit"));
      continue;
    }
    const Errno code =
        state.period != period ? add_entry(gfid, state) : guard_write(gfid, state, *write_offset);
    if (code != Errno::ok && period == period_)
      TRY_VOID(give_up(fmt::format("it cannot be written: {}", describe(code))));
  }
  return Void{};
}

/// An object that keeps changing has only one entry, which moves from interval to interval.
Errno RecentIndex::add_entry(const Gfid& gfid, State& state) {
  invariant(is_kept() && state.adding.is_locked(),
            "one change at a time adds the entry of an object to a kept index");
  const std::uint64_t period = period_;
  const std::int64_t start_s = intervals_.back().start_s, earlier_s = state.interval;
  const auto path_in = [&](std::int64_t of) { return interval_path(of) + '/' + gfid.text(); };
  const auto find = [&](std::int64_t of) {
    return std::ranges::lower_bound(intervals_, of, {}, &Interval::start_s);
  };
  if (const auto earlier = find(earlier_s);
      earlier != intervals_.end() && earlier->start_s == earlier_s && earlier->entries > 0) {
    --earlier->entries;
    --entries_;
  }
  ++intervals_.back().entries;
  ++entries_;
  const Errno code = offload_brief([&] {
    const int at = brick_.private_dir();
    const std::string path = path_in(start_s);
    if (earlier_s != 0 && ::renameat(at, path_in(earlier_s).c_str(), at, path.c_str()) == 0)
      return Errno::ok;
    return link_recent_entry(at, path);
  });
  if (code != Errno::ok) return code;
  state.interval = start_s;
  if (period != period_) return Errno::ok;
  // Until the checkpoint of this period is complete, recovery also reads the last period's entries.
  // Afterwards the entry of the last period is durable, and its interval is still read.
  if (state.durable_period + 1 == period) state.durable_period = period;
  state.period = period;
  state.old_bytes.reset();
  return Errno::ok;
}

/// Data that is replaced in place can reach the disk before the journal does. If all bricks of the
/// set lost power then, none would have an entry for a file in which they differ.
Errno RecentIndex::guard_write(const Gfid& gfid, State& state, std::uint64_t offset) {
  invariant(state.period == period_, "an object has its entry before its data is overwritten");
  const std::uint64_t period = period_;
  if (!state.old_bytes) {
    struct stat st{};
    const Errno found = offload_brief([&] { return brick_.handle(gfid).stat(st); });
    if (found != Errno::ok && found != Errno::noent) return found;
    state.old_bytes = found == Errno::ok ? static_cast<std::uint64_t>(st.st_size) : 0;
  }
  if (offset >= *state.old_bytes) return Errno::ok;
  // A fragment needs the commit for its sync mark too, for which no region can stand in.
  const auto is_fragment = [&] {
    return brick_.handle(gfid)
        .has_xattr(std::string(disperse_keys::version.text).c_str())
        .value_or(true);
  };
  const bool fits_region =
      *state.old_bytes <= regions::file_bytes_max && !offload_brief(is_fragment);
  if (period != period_) return Errno::ok;  // the caller begins again
  const Errno guarded = fits_region ? guard_small_file(regions::of(gfid)) : commit();
  if (guarded == Errno::ok) state.durable_period = period;
  return guarded;
}

/// The second commit for a region in a period includes an entry for the whole region, which then
/// stands in for the entries of its files until they are durable. A file that outgrows the region
/// does so after its own entry in the journal.
Errno RecentIndex::guard_small_file(std::uint32_t region) {
  const std::uint64_t period = period_;
  if (regions_.period != period) regions_ = {.period = period, .commits = {}, .durable = {}};
  if (regions_.durable.contains(region)) {
    reached("brick: the entry of a region saves the commit before an overwrite");
    return Errno::ok;
  }
  const bool has_entry = ++regions_.commits[region] == 2 && add_region_entry(region);
  const Errno committed = commit();
  if (has_entry && committed == Errno::ok && period == period_) regions_.durable.insert(region);
  return committed;
}

/// Returns false at a limit or after an error, and each file then has its own commit.
bool RecentIndex::add_region_entry(std::uint32_t region) {
  invariant(is_kept() && regions_.period == period_, "a region is entered in the present period");
  if (regions_.objects >= period_region_objects_max) return false;
  const std::string path =
      interval_path(intervals_.back().start_s) + '/' + regions::entry_name(region);
  const Result<std::vector<Gfid>> objects =
      offload([&] { return regions::objects_in(brick_, region); });
  if (!objects || objects->size() > region_objects_max) return false;
  regions_.objects += objects->size();
  return offload_brief([&] { return link_recent_entry(brick_.private_dir(), path); }) == Errno::ok;
}

Errno RecentIndex::commit() {
  reached("brick: the index of recent changes is committed before an overwrite");
  return offload([&] { return brick_.commit_metadata(); });
}

/// The index may have been started anew meanwhile, and is then still kept afterwards. Suspends.
Result<Void> RecentIndex::give_up(const std::string& reason) {
  const std::uint64_t period = period_;
  was_given_up_ = true;
  brick_.checksums().has_index = false;
  const Errno code = offload([&] {
    for (const char* marker : {marker_name, old_marker_name})
      if (::unlinkat(brick_.unlink_dir(), marker, 0) != 0 && errno != ENOENT) return last_errno();
    return Errno::ok;
  });
  if (code != Errno::ok)
    return brick_.fail(code, fmt::format("cannot remove {}/.glusterfs/unlink/{}; check the disk",
                                         brick_.path(), marker_name));
  if (period != period_) return Void{};
  ++period_;
  intervals_.clear();
  log_.warning(
      "the brick gives up its index of recent changes, because {}; recovery from a power loss "
      "examines all files{}",
      reason,
      can_be_kept_ ? " until all bricks of its set are up and it has begun a new index" : "");
  return Void{};
}

// --- Intervals ----------------------------------------------------------------------------------

/// If no new interval can begin, the present one goes on, which only makes a recovery longer.
void RecentIndex::begin_period() {
  const std::unique_lock turn(reshaping_, std::try_to_lock);
  const std::int64_t now_s = Lane::current().wall_time().sec;
  if (turn && is_kept() && intervals_.back().entries > 0 && now_s > intervals_.back().start_s) {
    const Errno made =
        offload([&] { return make_private_directory(brick_.private_dir(), interval_path(now_s)); });
    if (made == Errno::ok && is_kept()) intervals_.push_back({.start_s = now_s});
  }
  ++period_;
  // Not earlier, because changes that began before a new index have no entries.
  brick_.checksums().has_index = is_kept() && period_ > first_period_ + 1;
}

void RecentIndex::trim() {
  const std::unique_lock turn(reshaping_, std::try_to_lock);
  if (!turn || !can_be_kept_) return;
  if (const Errno code = is_kept() ? drop_old_intervals() : start_anew(); code != Errno::ok)
    log_.warning("cannot update {}/.glusterfs/{}: {}; the brick tries again later", brick_.path(),
                 recent_directory, describe(code));
}

Errno RecentIndex::start_anew() {
  const int at = brick_.private_dir();
  Errno code = offload([&] { return remove_if_present(at, recent_directory); }, Priority::low);
  if (code != Errno::ok) return code;
  const std::int64_t now_s = Lane::current().wall_time().sec;
  code = offload([&] {
    for (const std::string& path :
         {std::string("indices"), std::string(recent_directory), interval_path(now_s)})
      if (const Errno made = make_private_directory(at, path); made != Errno::ok) return made;
    return make_empty_file(brick_.unlink_dir(), marker_name);
  });
  if (code != Errno::ok) return code;
  invariant(!is_kept(), "a new index replaces only one that was given up");
  intervals_ = {{.start_s = now_s}};
  entries_ = 0;
  period_ += 2;  // no entry of the last period exists
  first_period_ = period_;
  return Errno::ok;
}

Errno RecentIndex::drop_old_intervals() {
  const int at = brick_.private_dir();
  const std::int64_t kept_from_s = Lane::current().wall_time().sec - recent_retention_s;
  while (intervals_.size() > 1 && intervals_[1].start_s < kept_from_s && !this_fiber::stopping()) {
    const std::string path = interval_path(intervals_.front().start_s);
    const auto drop = [&] {
      if (const Errno code = remove_if_present(at, recent_dropped); code != Errno::ok) return code;
      if (::renameat(at, path.c_str(), at, recent_dropped) != 0 && errno != ENOENT)
        return last_errno();
      return remove_if_present(at, recent_dropped);
    };
    const Errno code = offload(drop, Priority::low);
    if (code != Errno::ok || !is_kept()) return code;
    invariant(intervals_.size() > 1 && entries_ >= intervals_.front().entries,
              "the newest interval stays, and the total covers every interval");
    entries_ -= intervals_.front().entries;
    intervals_.pop_front();
  }
  return Errno::ok;
}

/// Entries move only to the newest interval, so a walk from old to new misses none.
Result<std::vector<Gfid>> RecentIndex::read(std::int64_t since_s) {
  const std::lock_guard turn(reshaping_);
  if (!is_kept() || intervals_.front().start_s > since_s) return fail(Errno::nodata);
  std::vector<Gfid> gfids;
  std::set<std::uint32_t> doubtful_regions;
  for (std::size_t i = 0; i < intervals_.size(); ++i) {
    if (i + 1 < intervals_.size() && intervals_[i + 1].start_s < since_s) continue;
    const std::int64_t start_s = intervals_[i].start_s;
    const bool is_inherited = intervals_[i].is_inherited;
    std::set<std::uint32_t> marked;
    const Errno code =
        offload([&] { return append_recent_entries(brick_.private_dir(), start_s, gfids, marked); },
                Priority::low);
    if (code != Errno::ok) return brick_.fail(code, "cannot list " + interval_path(start_s));
    if (is_inherited) doubtful_regions.merge(marked);
  }
  for (const std::uint32_t region : doubtful_regions) {
    reached("brick: recovery compares the files of a region");
    TRY_VOID(offload([&] { return regions::append_files(brick_, region, gfids); }, Priority::low));
  }
  if (!is_kept()) return fail(Errno::nodata);
  offload([&] {
    std::ranges::sort(gfids);
    gfids.erase(std::ranges::unique(gfids).begin(), gfids.end());
  });
  return gfids;
}

}  // namespace ashlar::posix
