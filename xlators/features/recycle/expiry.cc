// Finds and removes the oldest entries of the recycle bin.
#include "expiry.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include "core/graph.h"
#include "protocol/quota_keys.h"

namespace ashlar::recycle {
namespace {

constexpr Nanos space_interval = std::chrono::seconds(5), age_interval = std::chrono::minutes(10);
/// Bounds the memory. Larger hours are listed several times.
constexpr std::size_t candidates_max = 100'000;
constexpr std::size_t parallel_removals = 16;

/// The entries of a directory are older than its record. A file goes before the record of its name.
std::uint64_t removal_order(const std::string& name) {
  const std::optional<Entry> entry = Entry::parse(name);
  return entry ? 2 * entry->time_ns + (entry->kind == Entry::Kind::file ? 0 : 1) : 0;
}

}  // namespace

void Expiry::configure(std::optional<std::uint32_t> days, double min_free_percent) {
  days_ = days;
  min_free_percent_ = min_free_percent;
  next_by_age_ = Nanos(0);
}

Dict Expiry::status() const {
  Dict status;
  status.set_uint(DictKey("removed_by_age"), removed_by_age_);
  status.set_uint(DictKey("removed_for_space"), removed_for_space_);
  status.set_int(DictKey("last_shortage_s"), last_shortage_s_);
  status.set_text(DictKey("error"), error_);
  return status;
}

void Expiry::run() {
  // The first pause lets the bricks connect.
  for (Nanos pause = std::chrono::seconds(1); this_fiber::sleep_for(pause) != Wake::canceled;
       pause = space_interval) {
    const Result<Void> done = pass();
    std::string error = done ? "" : describe(done.error());
    if (!done && error != error_ && !this_fiber::stopping())
      log_.warning("cannot expire entries of the recycle bin: {}; trying again", error);
    error_ = std::move(error);
  }
}

Result<Void> Expiry::pass() {
  // Nobody has asked to empty the bin of a promoted secondary, which may lack the option.
  if (!days_) {
    TRY_VOID(make_room());
    return fail(Errno::nodata, "",
                "features.recycle-days is not set. Set it to keep the bin, or to 0 to empty it");
  }
  if (*days_ == 0) return remove_bin();
  Result<Void> by_age;
  if (const Nanos now = owner_.lane().now(); now >= next_by_age_) {
    next_by_age_ = now + age_interval;
    by_age = expire_by_age(*days_);
    if (!by_age) next_by_age_ = now;
  }
  TRY_VOID(make_room());
  return by_age;
}

Result<Void> Expiry::expire_by_age(std::uint32_t days) {
  // With root-squash, a client would create these directories for the anonymous user.
  TRY_VOID(bin_.user_directory(0, 0));
  TRY(const std::vector<Hour> all, hours());
  Result<Void> outcome;
  for (const Hour& hour : all) {
    const std::int64_t now = owner_.lane().wall_time().sec / seconds_per_hour;
    if (days_ != days) break;  // the option has changed meanwhile
    if (days != 0 && hour.number >= now - 24 * std::int64_t{days}) break;
    Result<Void> removed = remove_entries({&hour, 1}, nullptr);
    if (removed) removed = remove_directory(hour.directory);
    if (!removed) outcome = std::move(removed);
  }
  return outcome;
}

Result<Void> Expiry::remove_bin() {
  Call call = bin_.own_call();
  Lookup look{.loc = Loc::of(owner_.inodes().root(), root_name)};
  const Result<Lookup::Reply> root = owner_.next(call, look);
  if (root ? !is_bin(root->stat.gfid) : root.error() == Errno::noent) return Void{};
  TRY_VOID(expire_by_age(0));
  TRY(const std::vector<Loc> directories, users());
  for (const Loc& directory : directories) TRY_VOID(remove_directory(directory));
  return remove_directory(Loc::of(owner_.inodes().root(), root_name));
}

// --- Space --------------------------------------------------------------------------------------

/// Leaves out the bricks that do not answer.
Expiry::Shortage Expiry::measure() {
  std::vector<Xlator*> bricks;
  for (const XlatorSpec& one : owner_.graph().spec())
    if (one.type == "protocol/client" && !one.name.ends_with("-snapd-client"))
      bricks.push_back(owner_.graph().find(one.name));
  const auto answers = parallel(bricks, [&](Xlator* brick) {
    Call call = bin_.own_call();
    call.deadline = owner_.lane().now() + space_interval;
    Statfs op{.loc = Loc::of(owner_.inodes().root())};
    op.xdata.set_int(quota_keys::ignore_deem_statfs, 1);
    return brick->fop(call, op);
  });
  const auto lacking = [&](std::uint64_t free, std::uint64_t total) {
    return static_cast<std::int64_t>(static_cast<double>(total) * min_free_percent_ / 100 -
                                     static_cast<double>(free));
  };
  Shortage most;
  for (const auto& answer : answers) {
    if (!answer) continue;
    const Statvfs& disk = answer->statfs;
    most.bytes =
        std::max(most.bytes, lacking(disk.bavail * disk.frsize, disk.blocks * disk.frsize));
    most.inodes = std::max(most.inodes, lacking(disk.ffree, disk.files));
  }
  return most;
}

/// Shards are removed in the background, and some file systems free space late.
Expiry::Shortage Expiry::measure_when_settled() {
  Shortage shortage = measure();
  while (shortage.exists() && this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled) {
    const Shortage before = std::exchange(shortage, measure());
    if (shortage.bytes >= before.bytes && shortage.inodes >= before.inodes) break;
  }
  return shortage;
}

/// A round removes as much as one brick lacks. That is too little if the entries were on other
/// bricks, but never too much.
Result<Void> Expiry::make_room() {
  if (!measure().exists()) return Void{};
  Result<Void> outcome;
  for (Shortage wanted; (wanted = measure_when_settled()).exists();) {
    const std::uint64_t before = removed_for_space_;
    last_shortage_s_ = owner_.lane().wall_time().sec;
    TRY(const std::vector<Hour> all, hours());
    for (auto first = all.begin(); first != all.end() && wanted.exists();) {
      const auto end = std::ranges::upper_bound(all, first->number, {}, &Hour::number);
      if (Result<Void> removed = remove_entries({first, end}, &wanted); !removed)
        outcome = std::move(removed);
      first = end;
    }
    if (removed_for_space_ == before) break;
    log_.info("removed the {} oldest entries of the recycle bin, because a brick is short of space",
              removed_for_space_ - before);
  }
  return outcome;
}

// --- Listing ------------------------------------------------------------------------------------

/// A directory that has been removed is empty.
Result<Void> Expiry::list(const InodePtr& directory, const std::function<void(DirEntry&)>& visit) {
  const auto read_all = [&]() -> Result<Void> {
    Call call = bin_.own_call();
    Opendir open{.loc = Loc::of(directory)};
    TRY(const Opendir::Reply opened, owner_.next(call, open));
    for (std::uint64_t offset = 0; !this_fiber::stopping();) {
      Readdirp read{.fd = opened.fd, .offset = offset, .size = 128 * 1024};
      TRY(Readdirp::Reply page, owner_.next(call, read));
      for (DirEntry& entry : page.entries) {
        offset = entry.d_off;
        if (entry.name != "." && entry.name != "..") visit(entry);
      }
      if (page.at_end || page.entries.empty()) return Void{};
    }
    return fail(Errno::canceled);
  };
  Result<Void> outcome = read_all();
  if (!outcome && is_missing(outcome.error())) return Void{};
  return outcome;
}

/// Only those that belong to the bin.
Result<std::vector<Loc>> Expiry::subdirectories(const InodePtr& directory) {
  std::vector<std::string> names;
  TRY_VOID(list(directory, [&](DirEntry& entry) { names.push_back(std::move(entry.name)); }));
  std::vector<Loc> found;
  for (const std::string& name : names) {
    Call call = bin_.own_call();
    Lookup look{.loc = Loc::of(directory, name)};
    const Result<Lookup::Reply> reply = owner_.next(call, look);
    if (!reply && !is_missing(reply.error())) return std::unexpected(reply.error());
    if (reply && reply->stat.is_dir() && is_bin(reply->stat.gfid))
      found.push_back(Loc::of(directory, name, owner_.inodes().intern(reply->stat)));
  }
  return found;
}

Result<std::vector<Loc>> Expiry::users() {
  Call call = bin_.own_call();
  Lookup look{.loc = Loc::of(owner_.inodes().root(), root_name)};
  TRY(const Lookup::Reply root, owner_.next(call, look));
  if (!is_bin(root.stat.gfid)) return std::vector<Loc>();
  return subdirectories(owner_.inodes().intern(root.stat));
}

/// Those of all users, the oldest first.
Result<std::vector<Expiry::Hour>> Expiry::hours() {
  std::vector<Hour> all;
  TRY(const std::vector<Loc> parents, users());
  for (const Loc& user : parents) {
    TRY(const std::vector<Loc> directories, subdirectories(user.inode));
    for (const Loc& directory : directories) {
      Hour& hour = all.emplace_back(Hour{.directory = directory});
      const std::string& name = directory.name;
      std::from_chars(name.data(), name.data() + name.size(), hour.number);
    }
  }
  std::ranges::stable_sort(all, {}, &Hour::number);
  return all;
}

Result<std::vector<Expiry::Candidate>> Expiry::oldest_entries(std::span<const Hour> hours) {
  std::vector<Candidate> oldest;
  const auto trim = [&] {
    std::ranges::stable_sort(oldest, {}, &Candidate::order);
    oldest.resize(std::min(oldest.size(), candidates_max));
  };
  for (const Hour& hour : hours)
    TRY_VOID(list(hour.directory.inode, [&](const DirEntry& entry) {
      oldest.push_back({.order = removal_order(entry.name),
                        .name = Loc::of(hour.directory.inode, entry.name),
                        .stat = entry.stat});
      if (oldest.size() == 2 * candidates_max) trim();
    }));
  trim();
  return oldest;
}

// --- Removing -----------------------------------------------------------------------------------

/// Removes the oldest entries first. An entry that cannot be removed does not stop the others.
/// wanted  is reduced by what the entries occupied, until nothing is left; null removes all entries
Result<Void> Expiry::remove_entries(std::span<const Hour> hours, Shortage* wanted) {
  const auto is_done = [&] { return this_fiber::stopping() || (wanted && !wanted->exists()); };
  Result<Void> outcome;
  for (bool has_more = true; has_more && outcome && !is_done();) {
    TRY(std::vector<Candidate> entries, oldest_entries(hours));
    has_more = entries.size() == candidates_max;
    for (auto entry = entries.begin(); entry != entries.end() && !is_done();) {
      std::vector<Loc> names;
      for (; entry != entries.end() && names.size() < parallel_removals && !is_done(); ++entry) {
        names.push_back(entry->name);
        if (!wanted) continue;
        // Disperse and stripe list names without attributes. After a failure the entry counts as
        // empty.
        if (!entry->stat.is_valid()) {
          Call call = bin_.own_call();
          Lookup look{.loc = entry->name};
          if (const auto found = owner_.next(call, look)) entry->stat = found->stat;
        }
        wanted->bytes -= static_cast<std::int64_t>(entry->stat.blocks * 512);
        --wanted->inodes;
      }
      for (auto& removed : parallel(names, [&](const Loc& name) { return bin_.remove(name); })) {
        if (removed)
          ++(wanted ? removed_for_space_ : removed_by_age_);
        else
          outcome = std::move(removed);
      }
    }
  }
  return outcome;
}

Result<Void> Expiry::remove_directory(const Loc& name) {
  Call call = bin_.own_call();
  Rmdir op{.loc = name};
  const Result<Rmdir::Reply> removed = owner_.next(call, op);
  if (removed || is_missing(removed.error())) return Void{};
  return fail(removed.error().code, owner_.name(),
              "cannot remove the directory \"" + name.name + "\" of the bin");
}

}  // namespace ashlar::recycle
