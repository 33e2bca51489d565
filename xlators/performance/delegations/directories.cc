// Acquires, lists and drops delegated directories.
#include "directories.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace ashlar::delegation {
namespace {

/// Bounds the time for which a change that bypasses the brick process stays hidden.
constexpr Nanos delegation_age_max = std::chrono::minutes(10);
constexpr Nanos pause_min = std::chrono::seconds(1), pause_max = std::chrono::minutes(1);

}  // namespace

Directories::Directories(Xlator& self, Nursery& nursery, Cache& cache, Fetcher& fetcher,
                         DeferredOpens& opens)
    : self_(self),
      nursery_(nursery),
      log_(self.name()),
      cache_(cache),
      fetcher_(fetcher),
      opens_(opens),
      leases_(self, nursery,
              {.recalled = [this](Id id, bool is_contended) { return recalled(id, is_contended); },
               .lost = [this] { drop_all(); }}) {}

void Directories::set_mode(Mode mode) {
  if (std::exchange(mode_, mode) != mode) drop_all();
}

// --- When to ask --------------------------------------------------------------------------------

Directories::History& Directories::history_of(const Gfid& gfid) {
  constexpr std::size_t histories_max = 8192;
  if (histories_.size() >= histories_max && !histories_.contains(gfid)) histories_.clear();
  return histories_[gfid];
}

/// Clients that share a busy directory must not take turns acquiring it.
void Directories::pause(const Gfid& gfid) {
  History& history = history_of(gfid);
  const Nanos now = self_.lane().now();
  if (history.paused_until < now - pause_max) history.pause = Nanos(0);
  history.pause = std::clamp(2 * history.pause, pause_min, pause_max);
  history.paused_until = now + history.pause;
  history.misses = 0;
}

bool Directories::may_acquire(const Gfid& gfid) const {
  if (mode_ == Mode::off || cache_.directory(gfid) || !leases_.are_possible()) return false;
  const auto history = histories_.find(gfid);
  return history == histories_.end() || history->second.paused_until <= self_.lane().now();
}

/// The size that is worth listing grows with the number of misses.
void Directories::count_miss(const Gfid& gfid) {
  constexpr std::uint32_t misses_min = 8, entries_per_miss = 32;
  if (!may_acquire(gfid)) return;
  const std::uint32_t misses = ++history_of(gfid).misses;
  if (misses < misses_min || !std::has_single_bit(misses)) return;
  nursery_.spawn([this, gfid, misses] { acquire(gfid, std::size_t{misses} * entries_per_miss); });
}

// --- Acquiring ----------------------------------------------------------------------------------

Directory& Directories::add(const Gfid& gfid) {
  if (!std::exchange(has_expiry_timer_, true)) nursery_.spawn([this] { drop_expired(); });
  return cache_.add_directory(gfid, self_.lane().now() + delegation_age_max);
}

void Directories::set_idle(Id id) {
  if (Directory* directory = cache_.by_id(id)) directory->is_busy = false;
  idle_.notify_all();
}

void Directories::acquire(const Gfid& gfid, std::size_t limit) {
  if (may_acquire(gfid) && leases_.use() && may_acquire(gfid)) {
    Directory* directory = &add(gfid);
    directory->is_busy = true;
    const Id id = directory->id;
    const bool is_limited = limit < entries_max;
    Lease request{.loc = Loc::of(self_.inodes().intern(gfid, S_IFDIR))};
    request.xdata.set_uint(id_key, id);
    request.xdata.set_uint(limit_key, std::min({limit, entries_max, cache_.entry_capacity() / 2}));
    const bool is_granted = leases_.acquire(request);
    ++(is_granted ? grants_ : refusals_);
    directory = cache_.by_id(id);
    if (directory && is_granted) cache_.granted(*directory);
    if (directory && !(is_granted && list(id)) && cache_.by_id(id)) {
      drop(gfid);
      if (!is_limited) pause(gfid);
    } else if (directory) {
      history_of(gfid).misses = 0;
    }
    set_idle(id);
    trim();
  }
  idle_.wait_until([&] {
    const Directory* directory = cache_.directory(gfid);
    return !directory || !directory->is_busy;
  });
}

bool Directories::list(Id id) {
  Directory* directory = cache_.by_id(id);
  const Gfid gfid = directory->gfid;
  directory->changed_names.emplace();
  const Tick sent = cache_.activity.now();
  Nursery beside;
  beside.spawn([&] { fetcher_.fetch_attributes(gfid); });
  Result<std::vector<DirEntry>> entries = fetcher_.read_entries(gfid);
  beside.join();
  if (!entries) log_.debug("cannot cache <gfid:{}>: {}", gfid.text(), describe(entries.error()));
  directory = cache_.by_id(id);
  if (!directory || !entries) return false;
  cache_.set_entries(*directory, *std::move(entries), sent);
  cache_.touch(*directory);
  return true;
}

void Directories::list_again(const Gfid& gfid) {
  Directory* directory = cache_.complete_directory(gfid);
  if (!directory || std::exchange(directory->is_busy, true)) return;
  const Id id = directory->id;
  if (!list(id) && cache_.by_id(id)) {
    drop(gfid);
    pause(gfid);
  }
  set_idle(id);
  trim();
}

/// A program that creates one directory after another is going to fill them.
Id Directories::expect_new(const Gfid& parent, const Gfid& gfid) {
  const Nanos now = self_.lane().now();
  const bool is_series = std::exchange(last_mkdir_, now) > now - std::chrono::seconds(1);
  if (!(is_series || cache_.directory(parent)) || !may_acquire(gfid) || !leases_.use() ||
      !may_acquire(gfid))
    return 0;
  Directory& directory = add(gfid);
  directory.is_new = true;
  return directory.id;
}

bool Directories::acquire_new(Id id, const Loc& name, const Gfid& gfid) {
  Lease request{.loc = Loc::of(name.parent)};
  request.xdata.set_uint(id_key, id);
  request.xdata.set_gfid(new_gfid_key, gfid);
  request.xdata.set_text(new_name_key, name.name);
  const bool is_granted = leases_.acquire(request);
  ++(is_granted ? grants_ : refusals_);
  return is_granted;
}

// --- Dropping -----------------------------------------------------------------------------------

void Directories::drop(const Gfid& gfid) {
  Directory* directory = cache_.directory(gfid);
  if (!directory) return;
  const Id id = directory->id;
  const Gfid dropped = gfid;  // `gfid` may be a member of the directory
  cache_.remove_directory(*directory);
  idle_.notify_all();
  if (!opens_.has_files_in(dropped)) return leases_.give_back(id);
  returning_.insert(id);
  nursery_.spawn([this, id, dropped] {
    opens_.open_files_in(dropped);
    returning_.erase(id);
    leases_.give_back(id);
  });
}

void Directories::drop_all() {
  while (const Directory* directory = cache_.oldest()) drop(directory->gfid);
}

void Directories::trim() {
  while (const Directory* directory = cache_.surplus()) drop(directory->gfid);
}

bool Directories::recalled(Id id, bool is_contended) {
  const Directory* directory = cache_.by_id(id);
  if (!directory) return returning_.contains(id);
  ++recalls_;
  if (is_contended) pause(directory->gfid);
  drop(directory->gfid);
  return true;
}

void Directories::drop_expired() {
  while (const Directory* directory = cache_.oldest()) {
    if (directory->expires <= self_.lane().now())
      drop(directory->gfid);
    else if (this_fiber::sleep_until(directory->expires) == Wake::canceled)
      break;
  }
  has_expiry_timer_ = false;
}

void Directories::dump(StateDump& out) const {
  out.value("lease-running", leases_.are_running() ? 1 : 0);
  out.value("grants", grants_);
  out.value("refusals", refusals_);
  out.value("recalls", recalls_);
}

}  // namespace ashlar::delegation
