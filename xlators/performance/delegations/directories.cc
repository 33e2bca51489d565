// Acquires, lists and drops delegated directories.
#include "directories.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "protocol/delegation.h"
#include "protocol/recycle.h"

namespace ashlar::delegation {
namespace {

/// Bounds the time for which a change that bypasses the brick process stays hidden.
constexpr Nanos delegation_age_max = std::chrono::minutes(10);
constexpr Nanos pause_min = std::chrono::seconds(1), pause_max = std::chrono::minutes(1);
constexpr std::uint32_t misses_min = 8;

}  // namespace

Directories::Directories(Xlator& self, Nursery& nursery, Cache& cache, Fetcher& fetcher,
                         DeferredOpens& opens, ChangeLog& changes,
                         std::function<void(const Event&)> send_upcall)
    : self_(self),
      nursery_(nursery),
      log_(self.name()),
      cache_(cache),
      fetcher_(fetcher),
      opens_(opens),
      changes_(changes),
      send_upcall_(std::move(send_upcall)),
      leases_(self, nursery,
              {.recalled = [this](Id id, bool is_contended) { return recalled(id, is_contended); },
               .lost =
                   [this] {
                     changes_.record_lost_lease();
                     drop_all();
                   }}) {
  changes_.attach(leases_, {.busy = [this] { leases_.keep_alive(); },
                            .idle = [this] { forget_predicted_sizes(); },
                            .failed = [this] { drop_all(); }});
}

/// The size of a directory depends on the bricks' file system.
void Directories::forget_predicted_sizes() {
  for (const auto& [id, directory] : cache_.directories())
    if (std::exchange(directory->has_predicted_size, false))
      cache_.object(directory->gfid)->stat = {};
}

void Directories::set_mode(Mode mode) {
  if (std::exchange(mode_, mode) != mode) drop_all();
}

/// A brick announces a recall only while the lease runs, so the client renews it even when idle.
void Directories::set_sends_upcalls(bool sends_upcalls) {
  sends_upcalls_ = sends_upcalls;
  if (!sends_upcalls || std::exchange(has_renewal_timer_, true)) return;
  nursery_.spawn([this] {
    do {
      if (sends_upcalls_ && cache_.oldest()) leases_.keep_alive();
    } while (this_fiber::sleep_for(Nanos(lease_time) / 4) != Wake::canceled);
  });
}

void Directories::send_upcalls(const Directory& directory) {
  constexpr std::uint32_t forget = 0x100;  // as from a brick that no longer watches the object
  if (!sends_upcalls_ || directory.state == Directory::State::requested) return;
  send_upcall_(CacheInvalidation{.gfid = directory.gfid, .flags = forget});
  for (const auto& [name, gfid] : directory.names)
    send_upcall_(CacheInvalidation{.gfid = gfid, .flags = forget});
}

// --- When to ask --------------------------------------------------------------------------------

Directories::History& Directories::history_of(const Gfid& gfid) {
  constexpr std::size_t histories_max = 8192;
  if (histories_.size() >= histories_max && !histories_.contains(gfid)) histories_.clear();
  return histories_[gfid];
}

void Directories::Pause::extend(Nanos now) {
  if (until < now - pause_max) length = Nanos(0);
  length = std::clamp(2 * length, pause_min, pause_max);
  until = now + length;
}

void Directories::pause(const Gfid& gfid, Pause History::* kind) {
  (history_of(gfid).*kind).extend(self_.lane().now());
  forget_misses(gfid);
}

/// A program may examine the entries for some time after it has read their names.
bool Directories::is_being_listed(const Gfid& gfid) const {
  constexpr Nanos listing_time = std::chrono::minutes(1);
  const auto history = histories_.find(gfid);
  return history != histories_.end() &&
         history->second.listed_at > self_.lane().now() - listing_time;
}

std::size_t Directories::size_limit(const Gfid& gfid) const {
  const Directory* const held = cache_.complete_directory(gfid);
  const bool is_held_large = held && (held->is_large || held->names.size() > unlisted_entries_max);
  return is_held_large || is_being_listed(gfid)
             ? std::min(entries_max, cache_.large_entries_max())
             : std::min(unlisted_entries_max, cache_.ordinary_entries_max());
}

void Directories::forget_misses(const Gfid& gfid) {
  History& history = history_of(gfid);
  history.misses = 0;
  history.has_tried_short_listing = false;
}

bool Directories::wants_write(const Gfid& gfid) const {
  const Nanos now = self_.lane().now();
  if (mode_ != Mode::write || now > writing_until_ || !leases_.have_all_bricks()) return false;
  const auto history = histories_.find(gfid);
  return history == histories_.end() || history->second.write.until <= now;
}

bool Directories::may_upgrade(const Directory& directory) const {
  return directory.state == Directory::State::complete && !directory.is_write &&
         !directory.is_busy && wants_write(directory.gfid);
}

bool Directories::may_acquire(const Gfid& gfid) const {
  if (mode_ == Mode::off || cache_.directory(gfid) || !leases_.are_possible()) return false;
  if (recycle::is_bin(gfid)) return false;  // features/recycle changes it below this cache
  const auto history = histories_.find(gfid);
  if (history == histories_.end()) return true;
  const Nanos now = self_.lane().now();
  return history->second.read.until <= now &&
         (history->second.unlisted.until <= now || is_being_listed(gfid));
}

/// Returns whether the client has had many misses within a second. Every brick gets a request for a
/// listing, so a larger volume needs more.
bool Directories::count_miss_of_client() {
  const Nanos now = self_.lane().now();
  const std::size_t needed = std::max<std::size_t>(misses_min, leases_.brick_count());
  const bool are_many =
      miss_times_.size() == needed && miss_times_.front() > now - std::chrono::seconds(1);
  miss_times_.push_back(now);
  if (miss_times_.size() > needed) miss_times_.pop_front();
  return are_many;
}

/// The size that is worth listing grows with the number of misses.
void Directories::count_miss(const Gfid& gfid) {
  constexpr std::size_t entries_per_miss = 32;
  if (!may_acquire(gfid)) return;
  const bool misses_often = count_miss_of_client();
  History& history = history_of(gfid);
  const std::uint32_t misses = ++history.misses;
  if (misses >= misses_min) {
    if (std::has_single_bit(misses))
      nursery_.spawn([this, gfid, misses] { acquire(gfid, misses * entries_per_miss); });
  } else if (misses_often && !history.has_tried_short_listing &&
             !disk_waits_.is_recent(self_.lane().now())) {
    begin_short_listing(gfid);
    list_siblings(gfid);
  }
}

void Directories::begin_short_listing(const Gfid& gfid) {
  constexpr std::size_t short_listing_entries = 64;
  // A brick that does not answer must not hold up lookups that do not need it.
  constexpr Nanos short_listing_wait = std::chrono::milliseconds(250);
  history_of(gfid).has_tried_short_listing = true;
  short_listings_[gfid] = self_.lane().now() + short_listing_wait;
  nursery_.spawn([this, gfid] {
    acquire(gfid, short_listing_entries);
    short_listings_.erase(gfid);
    idle_.notify_all();
  });
}

/// A program that looks up names in one subdirectory after another will probably search the others.
void Directories::list_siblings(const Gfid& gfid) {
  constexpr std::size_t searched_min = 3, siblings_max = 32, requests_max = 192;
  const Object* object = cache_.object(gfid);
  const Directory* parent = object ? cache_.complete_directory(object->parent) : nullptr;
  if (!parent) return;
  if (std::exchange(searched_parent_, parent->gfid) != parent->gfid) searched_siblings_ = 0;
  const std::vector<Gfid>& siblings = parent->subdirectories;
  if (++searched_siblings_ != searched_min || siblings.size() > siblings_max ||
      siblings.size() * leases_.brick_count() > requests_max)
    return;
  for (const Gfid& sibling : siblings)
    if (cache_.object(sibling) && may_acquire(sibling) &&
        !history_of(sibling).has_tried_short_listing)
      begin_short_listing(sibling);
}

void Directories::wait_for_short_listing(const Gfid& gfid) {
  const auto listing = short_listings_.find(gfid);
  if (listing == short_listings_.end()) return;
  const Nanos deadline = listing->second;
  idle_.wait_until([&] { return !short_listings_.contains(gfid); }, deadline);
}

void Directories::acquire_ancestors(const Gfid& gfid) {
  constexpr std::size_t limit = 256;
  const auto history = histories_.find(gfid);
  if (history == histories_.end()) return;
  const Gfid parent = history->second.parent;
  if (parent.is_null() || !may_acquire(parent)) return;
  nursery_.spawn([this, parent] {
    acquire(parent, limit);
    if (cache_.directory(parent)) acquire_ancestors(parent);
  });
}

// --- Acquiring ----------------------------------------------------------------------------------

Directory& Directories::add(const Gfid& gfid) {
  if (!std::exchange(has_expiry_timer_, true)) nursery_.spawn([this] { drop_expired(); });
  Directory& directory = cache_.add_directory(gfid, self_.lane().now() + delegation_age_max);
  directory.request_time = self_.lane().now();
  return directory;
}

void Directories::set_idle(Id id) {
  if (Directory* directory = cache_.by_id(id)) directory->is_busy = false;
  idle_.notify_all();
}

bool Directories::request(Id id, const Gfid& gfid, std::size_t limit, bool is_write,
                          std::optional<Fetcher::Pages>* listed) {
  Lease op{.loc = Loc::of(self_.inodes().intern(gfid, S_IFDIR))};
  op.xdata.set_uint(id_key, id);
  const std::size_t total_max = size_limit(gfid);
  op.xdata.set_uint(limit_key, std::min(limit, total_max));
  if (is_write) op.xdata.set_int(write_key, 1);
  const auto read = [&] {
    listed->reset();  // an earlier attempt may have the turn for long listings
    *listed =
        fetcher_.read_pages(gfid, total_max, op.xdata, [&] { return leases_.is_refused(id); });
  };
  const bool is_granted = listed ? leases_.acquire_attached(id, read) : leases_.acquire(op);
  ++(is_granted ? grants_ : refusals_);
  if (is_write && !is_granted) history_of(gfid).write.extend(self_.lane().now());
  return is_granted;
}

void Directories::acquire(const Gfid& gfid, std::size_t limit) {
  if (may_acquire(gfid) && leases_.use() && may_acquire(gfid)) {
    Directory* directory = &add(gfid);
    directory->is_busy = true;
    const Id id = directory->id;
    const bool is_listed = is_being_listed(gfid);
    const std::size_t total_max = size_limit(gfid);
    std::optional<Fetcher::Pages> listed;
    const auto ask = [&](bool is_write) { return request(id, gfid, limit, is_write, &listed); };
    const bool is_write = wants_write(gfid) && ask(true);
    // If the lease has ended meanwhile, its renewal first drops the revoked directories. Otherwise
    // this one would keep their objects in the cache.
    const bool is_granted = (is_write || (cache_.by_id(id) && ask(false))) && leases_.use();
    directory = cache_.by_id(id);
    if (directory) directory->is_write = is_write;
    if (directory && is_granted) cache_.granted(*directory);
    if (directory && !(is_granted && list(id, total_max, std::move(listed))) && cache_.by_id(id)) {
      drop(gfid);
      if (limit >= total_max) pause(gfid, is_listed ? &History::read : &History::unlisted);
    } else if (directory = cache_.by_id(id); directory) {
      cache_.set_inspected(*directory);
      forget_misses(gfid);
    }
    end_listing(id, gfid);
  }
  wait_until_idle(gfid);
}

void Directories::acquire_for_listing(const Gfid& gfid) {
  wait_until_idle(gfid);
  acquire(gfid);
}

/// Long names or xattrs can make a directory too large for the cache. To fetch it again and again
/// would also evict all others.
void Directories::end_listing(Id id, const Gfid& gfid) {
  set_idle(id);
  const bool was_held = cache_.by_id(id) != nullptr;
  trim();
  if (was_held && !cache_.by_id(id)) pause(gfid);
}

void Directories::upgrade(const Gfid& gfid) {
  Directory* directory = cache_.directory(gfid);
  if (!directory || !may_upgrade(*directory)) return;
  directory->is_busy = true;
  const Id id = directory->id;
  const bool is_granted = leases_.use() && request(id, gfid, entries_max, true);
  if (directory = cache_.by_id(id); directory) directory->is_write = is_granted;
  set_idle(id);
}

/// A few changes do not repay the listing of a large directory.
void Directories::acquire_for_writing(const Gfid& gfid) {
  constexpr std::size_t limit = 1024;
  constexpr Nanos series_gap = std::chrono::seconds(1);
  const Nanos now = self_.lane().now();
  if (std::exchange(last_change_, now) > now - series_gap) writing_until_ = now + 5 * series_gap;
  const Directory* directory = cache_.complete_directory(gfid);
  if ((directory && directory->is_write) || gfid.is_null() || !wants_write(gfid)) return;
  acquire(gfid, limit);
  upgrade(gfid);
}

void Directories::wait_until_idle(const Gfid& gfid) {
  idle_.wait_until([&] {
    const Directory* directory = cache_.directory(gfid);
    return !directory || !directory->is_busy;
  });
}

/// listed  the listing that has carried the ACQUIRE. The cache did not follow this client's changes
///         of names meanwhile, so the directory is listed again if there were any.
bool Directories::list(Id id, std::size_t limit, std::optional<Fetcher::Pages> listed) {
  Directory* directory = cache_.by_id(id);
  const Gfid gfid = directory->gfid;
  directory->changed_names.emplace();
  if (listed && !cache_.activity.is_unchanged_since(object_key(gfid), listed->sent)) listed.reset();
  if (listed && listed->directory) {
    cache_.set_stat(*cache_.object(gfid), listed->directory->stat);
    cache_.set_xattrs(*cache_.object(gfid), listed->directory->xdata);
  }
  Nursery beside;
  beside.spawn([&] { fetcher_.fetch_attributes(gfid); });
  if (!listed) listed = fetcher_.read_pages(gfid, limit);
  const Tick sent = listed->sent;
  Result<std::vector<DirEntry>> entries = fetcher_.complete(gfid, *std::move(listed));
  beside.join();
  if (!entries) log_.debug("cannot cache <gfid:{}>: {}", gfid.text(), describe(entries.error()));
  directory = cache_.by_id(id);
  if (!directory || !entries) return false;
  cache_.set_entries(*directory, *entries, sent);
  cache_.touch(*directory);
  return true;
}

void Directories::list_again(const Gfid& gfid) {
  Directory* directory = cache_.complete_directory(gfid);
  if (!directory || std::exchange(directory->is_busy, true)) return;
  const Id id = directory->id;
  if (!list(id, size_limit(gfid)) && cache_.by_id(id)) {
    drop(gfid);
    pause(gfid);
  }
  end_listing(id, gfid);
}

/// A program that creates one directory after another is going to fill them. If it does not, the
/// delegations only delay another client's rmdir.
Id Directories::expect_new(const Gfid& parent, const Gfid& gfid) {
  const Nanos now = self_.lane().now();
  const bool is_series = std::exchange(last_mkdir_, now) > now - std::chrono::seconds(1);
  if (!is_series) empty_directories_ = 0;
  if (!(is_series || cache_.directory(parent)) || !may_acquire(gfid)) return 0;
  const bool is_allowed = empty_directories_ < empty_allowed_;
  history_of(gfid).is_new = is_allowed ? History::New::delegated : History::New::not_delegated;
  if (!is_allowed) return 0;
  ++empty_directories_;
  if (!leases_.use() || !may_acquire(gfid)) return 0;
  Directory& directory = add(gfid);
  directory.is_new = true;
  return directory.id;
}

/// Some programs, such as rsync, create all subdirectories before they fill the first.
void Directories::record_new_entry(const Gfid& directory) {
  const auto history = histories_.find(directory);
  if (history == histories_.end()) return;
  const History::New was = std::exchange(history->second.is_new, History::New::no);
  if (was != History::New::no) empty_directories_ = 0;
  if (was == History::New::not_delegated)
    empty_allowed_ = std::min(2 * empty_allowed_, empty_allowed_max);
}

bool Directories::acquire_new(Id id, Mkdir& op, bool is_write, const std::function<void()>& send) {
  if (is_write) op.xdata.set_int(write_key, 1);
  op.xdata.set_uint(id_key, id);
  const bool is_granted = leases_.acquire_attached(id, send);
  ++(is_granted ? grants_ : refusals_);
  return is_granted;
}

decltype(Record::acquire) Directories::hold_logged(const Gfid& gfid) {
  Directory& directory = add(gfid);
  cache_.granted(directory);
  directory.state = Directory::State::complete;
  directory.is_write = directory.has_predicted_size = true;
  unconfirmed_.insert(directory.id);
  return [this, gfid, id = directory.id](Mkdir& op, const std::function<void()>& send) {
    if (!cache_.by_id(id)) {
      send();
    } else if (!acquire_new(id, op, true, send) && cache_.by_id(id)) {
      history_of(gfid).write.extend(self_.lane().now());
      drop(gfid);
    }
    unconfirmed_.erase(id);
  };
}

void Directories::add_agreement(const Gfid& object, Dict& xdata) const {
  const Object* covered = cache_.object(object);
  if (covered && covered->inspected_since != never && leases_.are_running())
    Agreement{.since = covered->inspected_since, .until = leases_.valid_until()}.add_to(xdata);
}

// --- Dropping -----------------------------------------------------------------------------------

void Directories::drop(const Gfid& gfid) {
  Directory* directory = cache_.directory(gfid);
  if (!directory) return;
  const Id id = directory->id;
  const Gfid dropped = gfid;  // `gfid` may be a member of the directory
  const bool is_write = directory->is_write;
  std::vector<Gfid> unprotected;
  for (const Id other : unconfirmed_)
    if (const Directory* child = cache_.by_id(other);
        child && cache_.object(child->gfid)->parent == dropped)
      unprotected.push_back(child->gfid);
  send_upcalls(*directory);
  cache_.remove_directory(*directory);
  idle_.notify_all();
  for (const Gfid& child : unprotected) drop(child);
  if (!is_write && !opens_.has_files_in(dropped)) return leases_.give_back(id);
  returning_.insert(id);
  nursery_.spawn([this, id, dropped, logged = is_write ? changes_.end() : 0] {
    if (!changes_.drain(logged)) return;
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
  if (directory->is_new && directory->names.empty()) empty_allowed_ = empty_allowed_min;
  if (is_contended) pause(directory->gfid);
  if (is_contended) history_of(directory->gfid).write.extend(self_.lane().now());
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
