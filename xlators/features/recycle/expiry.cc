// Lists the entries of the recycle bin, and removes those whose days have passed.
#include "expiry.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>

namespace ashlar::recycle {
namespace {

constexpr Nanos space_interval = std::chrono::seconds(5), age_interval = std::chrono::minutes(10);

/// The entries of a directory are older than its record. A file goes before the record of its name.
std::uint64_t removal_order(const std::string& name) {
  const std::optional<Entry> entry = Entry::parse(name);
  return entry ? 2 * entry->time_ns + (entry->kind == Entry::Kind::file ? 0 : 1) : 0;
}

/// A name that does not begin with a number counts as the oldest hour.
std::int64_t hour_in(const std::string& name) {
  std::int64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return number;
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
    std::string error;
    if (!done)
      error = describe(done.error());
    else if (!days_)
      error = "features.recycle-days is not set. Set it to keep the bin, or to 0 to empty it";
    if (!error.empty() && error != error_ && !this_fiber::stopping())
      log_.warning("the recycle bin does not expire: {}", error);
    error_ = std::move(error);
  }
}

Result<Void> Expiry::pass() {
  // Nobody has asked to empty the bin of a promoted secondary, which may lack the option.
  if (!days_) return make_room();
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
  TRY_VOID(bin_.user_directory(bin_.own_call()));
  const auto first_kept = [&] {
    const std::int64_t now = owner_.lane().wall_time().sec / seconds_per_hour;
    return days == 0 ? INT64_MAX : now - 24 * std::int64_t{days};
  };
  TRY(const std::vector<Hour> due, hours(first_kept()));
  Result<Void> outcome;
  for (const Hour& hour : due) {
    // The option or the clock may have been changed meanwhile.
    if (days_ != days || hour.number >= first_kept()) break;
    Result<Void> removed = remove_entries(hour);
    if (removed) removed = remove_directory(hour.directory);
    if (!removed) outcome = std::move(removed);
  }
  return outcome;
}

Result<Void> Expiry::remove_bin() {
  const auto root = bin_.files().send(Lookup{.loc = Loc::of(owner_.inodes().root(), root_name)});
  if (root ? !is_bin(root->stat.gfid) : root.error() == Errno::noent) return Void{};
  TRY_VOID(expire_by_age(0));
  TRY(const std::vector<Loc> directories, users());
  for (const Loc& directory : directories) TRY_VOID(remove_directory(directory));
  return remove_directory(Loc::of(owner_.inodes().root(), root_name));
}

// --- Listing ------------------------------------------------------------------------------------

/// A directory that has been removed is empty.
Result<Void> Expiry::list(const InodePtr& directory, const std::function<void(DirEntry&)>& visit) {
  const auto visit_unless_stopping = [&](DirEntry& entry) -> Result<bool> {
    if (this_fiber::stopping()) return fail(Errno::canceled);
    visit(entry);
    return true;
  };
  TRY_VOID(unless_gone(bin_.files().read_directory(directory, Readdirp{.size = listing_bytes},
                                                   visit_unless_stopping)));
  return Void{};
}

/// Only those that belong to the bin. Each wanted name costs a lookup on all bricks.
Result<std::vector<Loc>> Expiry::subdirectories(
    const InodePtr& directory, const std::function<bool(const std::string&)>& is_wanted) {
  std::vector<std::string> names;
  TRY_VOID(list(directory, [&](DirEntry& entry) {
    if (is_wanted(entry.name)) names.push_back(std::move(entry.name));
  }));
  std::vector<Loc> found;
  for (const std::string& name : names) {
    TRY(const auto reply, bin_.files().find({.loc = Loc::of(directory, name)}));
    if (reply && reply->stat.is_dir() && is_bin(reply->stat.gfid))
      found.push_back(Loc::of(directory, name, owner_.inodes().intern(reply->stat)));
  }
  return found;
}

Result<std::vector<Loc>> Expiry::users() {
  TRY(const auto root,
      bin_.files().send(Lookup{.loc = Loc::of(owner_.inodes().root(), root_name)}));
  if (!is_bin(root.stat.gfid)) return std::vector<Loc>();
  return subdirectories(owner_.inodes().intern(root.stat), [](const std::string&) { return true; });
}

/// Those of all users that are earlier than the hour `before`, the oldest first.
Result<std::vector<Expiry::Hour>> Expiry::hours(std::int64_t before) {
  const auto is_earlier = [&](const std::string& name) { return hour_in(name) < before; };
  std::vector<Hour> all;
  TRY(const std::vector<Loc> parents, users());
  for (const Loc& user : parents) {
    TRY(const std::vector<Loc> directories, subdirectories(user.inode, is_earlier));
    for (const Loc& directory : directories) all.push_back({hour_in(directory.name), directory});
  }
  std::ranges::stable_sort(all, {}, &Hour::number);
  return all;
}

Result<Void> Expiry::visit_oldest_first(std::span<const Hour> hours, const Visit& visit) {
  struct Candidate {
    std::uint64_t order = 0;
    Loc name;
  };
  const auto position = [](const Candidate& one) { return std::tie(one.order, one.name.name); };
  for (Candidate last;;) {
    std::vector<Candidate> oldest;
    const auto trim = [&] {
      std::ranges::sort(oldest, {}, position);
      oldest.resize(std::min(oldest.size(), candidates_max));
    };
    for (const Hour& hour : hours)
      TRY_VOID(list(hour.directory.inode, [&](const DirEntry& entry) {
        Candidate one{removal_order(entry.name), Loc::of(hour.directory.inode, entry.name)};
        if (position(last) < position(one)) oldest.push_back(std::move(one));
        if (oldest.size() == 2 * candidates_max) trim();
      }));
    trim();
    for (auto next = oldest.begin(); next != oldest.end();) {
      if (this_fiber::stopping()) return fail(Errno::canceled);
      std::vector<Loc> batch;
      for (; next != oldest.end() && batch.size() < batch_size; ++next) batch.push_back(next->name);
      TRY(const bool wants_more, visit(batch));
      if (!wants_more) return Void{};
    }
    if (oldest.size() < candidates_max) return Void{};
    last = oldest.back();
  }
}

// --- Removing -----------------------------------------------------------------------------------

/// Lists the hour twice, however large it is: for the files, and then for the records of their
/// names and directories. An entry that cannot be removed does not stop the others.
Result<Void> Expiry::remove_entries(const Hour& hour) {
  Result<Void> outcome;
  std::vector<Loc> batch;
  const auto remove_batch = [&] {
    for (auto& removed : parallel(batch, [&](const Loc& name) { return bin_.remove(name); })) {
      if (removed)
        ++removed_by_age_;
      else
        outcome = std::move(removed);
    }
    batch.clear();
  };
  for (const bool removes_records : {false, true}) {
    TRY_VOID(list(hour.directory.inode, [&](const DirEntry& listed) {
      const std::optional<Entry> entry = Entry::parse(listed.name);
      if ((entry && entry->kind != Entry::Kind::file) != removes_records) return;
      batch.push_back(Loc::of(hour.directory.inode, listed.name));
      if (batch.size() == batch_size) remove_batch();
    }));
    remove_batch();
  }
  return outcome;
}

Result<Void> Expiry::remove_directory(const Loc& name) {
  const Result<Rmdir::Reply> removed = bin_.files().send(Rmdir{.loc = name});
  if (removed || is_gone(removed.error())) return Void{};
  return fail(removed.error().code, owner_.name(),
              "cannot remove the directory \"" + name.name + "\" of the bin");
}

}  // namespace ashlar::recycle
