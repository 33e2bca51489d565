// Runs the items of the backlog: listings first, then names, then objects.
#include "xlators/features/georep/backlog.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace ashlar::georep {
namespace {

constexpr std::size_t concurrent_items = 128, listed_errors_max = 10;

bool is_excluded(const Name& name) {
  return is_own(name.parent) ||
         (name.parent.is_root() && (name.name == home_name || name.name == ".trashcan" ||
                                    name.name.starts_with(".glusterfs-anonymous-inode")));
}

Ranges whole_file() {
  Ranges ranges;
  ranges.add(0, Ranges::infinity);
  return ranges;
}

std::string label_of(const Gfid& gfid) { return fmt::format("<gfid:{}>", gfid.text()); }
std::string label_of(const Name& name) { return label_of(name.parent) + '/' + name.name; }

/// An item can be stuck although each attempt succeeds.
std::string_view failure_text(std::string_view error) {
  return error.empty() ? "the name keeps coming back on the secondary" : error;
}

/// Calls `work` for each key, with up to concurrent_items calls at a time. Suspends.
template <class Key, class Work>
void for_each_concurrently(const std::vector<Key>& keys, Work work) {
  Nursery nursery;
  std::size_t next = 0, running = std::min(concurrent_items, keys.size());
  Condition ended;
  for (std::size_t i = running; i > 0; --i)
    nursery.spawn([&] {
      while (next < keys.size() && !this_fiber::stopping()) work(keys[next++]);
      --running;
      ended.notify_all();
    });
  ended.wait_until([&] { return running == 0; });
  nursery.close();  // passes on a cancellation
}

}  // namespace

template <class Key>
Backlog::Item& Backlog::add(std::map<Key, Item>& items, const Key& key, Origin origin) {
  Item& item = items.try_emplace(key, Item{.origin = origin}).first->second;
  item.origin = {.round = std::min(item.origin.round, origin.round),
                 .is_scanned = item.origin.is_scanned && origin.is_scanned};
  item.has_news = true;
  return item;
}

void Backlog::add_name(const Name& name, Origin origin) {
  if (!is_excluded(name)) add(dirty_names_, name, origin);
}

void Backlog::add_object(const Gfid& gfid, const Ranges& ranges, Origin origin) {
  if (!is_own(gfid)) add(objects_, gfid, origin).ranges.add(ranges);
}

void Backlog::add_directory(const Gfid& gfid, Origin origin) {
  if (!is_own(gfid)) add(directories_, gfid, origin);
}

template <class Key>
std::vector<Key> Backlog::due(const std::map<Key, Item>& items) {
  const Nanos now = Lane::current().now();
  std::vector<Key> keys;
  for (const auto& [key, item] : items)
    if (item.has_news || item.waits || item.due <= now) keys.push_back(key);
  return keys;
}

/// Returns whether any attempt has succeeded.
template <class Key, class Work>
bool Backlog::attempt(std::map<Key, Item>& items, const std::vector<Key>& keys, Work work) {
  constexpr Nanos first = std::chrono::milliseconds(250), longest = std::chrono::seconds(16);
  const std::uint64_t before = finished_;
  for_each_concurrently(keys, [&](const Key& key) {
    Item& item = items.at(key);
    item.has_news = false;
    Result<Void> done = may_proceed_();
    if (done) done = work(key, item);
    if (done) {
      ++finished_;
      if (item.has_news)
        item = {.origin = item.origin, .caught_up_rounds = item.caught_up_rounds};
      else
        items.erase(key);
      return;
    }
    item.waits = done.error() == Errno::inprogress;
    item.interval = std::clamp(2 * item.interval, first, longest);
    item.due = Lane::current().now() + item.interval;
    const std::string error = describe(done.error());
    if (std::exchange(item.error, error) != error && !item.waits && done.error() != Errno::notconn)
      log_.warning("cannot replicate {} yet: {}", label_of(key), error);
  });
  return finished_ != before;
}

Result<bool> Backlog::work(std::int64_t unchanged_before_s) {
  const std::uint64_t before = finished_;
  attempt(directories_, due(directories_), [this](const Gfid& gfid, const Item& item) {
    return compare_listings(gfid, item.origin);
  });
  std::size_t displaced = 0;
  const auto name_work = [&](const Name& name, const Item& item) {
    return make_name_equal(name, item.origin, displaced);
  };
  for (std::vector<Name> names = due(dirty_names_); !names.empty();) {
    const std::size_t displaced_before = displaced;
    if (!attempt(dirty_names_, names, name_work) && displaced == displaced_before) break;
    std::erase_if(names, [&](const Name& name) {
      const auto item = dirty_names_.find(name);
      return item == dirty_names_.end() || !item->second.waits;
    });
  }
  attempt(objects_, due(objects_), [&](const Gfid& gfid, const Item& item) {
    return make_object_equal(gfid, item, unchanged_before_s);
  });
  if (finished_ == before) return false;
  // This also commits the changes of symbolic links and special files, which have no fsync.
  TRY_VOID(secondary_.sync(directory_of(parking_gfid)));
  return true;
}

Result<Void> Backlog::compare_listings(const Gfid& directory, Origin origin) {
  TRY(const Site::Listing wanted, primary_.list(directory));
  TRY(const Site::Listing present, secondary_.list(directory));
  for (const auto& [name, gfid] : wanted) {
    const auto same = present.find(name);
    if (gfid.is_null() || same == present.end() || same->second != gfid)
      add_name({directory, name}, origin);
  }
  for (const auto& entry : present)
    if (!wanted.contains(entry.first)) add_name({directory, entry.first}, origin);
  add_object(directory, {}, origin);
  return Void{};
}

Result<Void> Backlog::make_name_equal(const Name& name, Origin origin, std::size_t& displaced) {
  Names::Effects effects;
  Result<Void> done = names_.make_equal(name, effects);
  add_object(name.parent, {}, origin);  // for its times and its sync
  for (const Gfid& gfid : effects.created) add_object(gfid, whole_file(), {.round = origin.round});
  // An earlier worker may have died after it created the object.
  if (!effects.object.is_null() && !origin.is_scanned) add_object(effects.object, {}, origin);
  if (effects.has_displaced) ++displaced;
  // A lookup can miss a name while its directory is being renamed, so the next round looks again.
  if (effects.has_displaced && effects.object.is_null()) add_name(name, origin);
  return done;
}

Result<Void> Backlog::make_object_equal(const Gfid& gfid, Item item,
                                        std::int64_t unchanged_before_s) {
  TRY(const Site::Found source, primary_.find(gfid));
  if (!source) return Void{};
  TRY(Site::Found target, secondary_.find(gfid));
  if (!target && source->is_dir()) return Void{};  // it gets its attributes with its name
  if (!target) {
    std::vector<Gfid> created;  // all its data is copied, because the target is empty
    TRY(target, names_.provide(*source, created));
  }
  if (item.origin.is_scanned && source->size == target->size && source->mtime == target->mtime &&
      std::max(source->ctime.sec, target->ctime.sec) < unchanged_before_s)
    item.ranges = {};
  return copier_.copy(*source, *target, std::move(item.ranges));
}

void Backlog::clean_parking(std::uint64_t round) {
  for_each_concurrently(names_.due(Lane::current().now()), [&](const Gfid& gfid) {
    if (!may_proceed_()) return;
    const Result<std::vector<Name>> inside = names_.discard_if_obsolete(gfid);
    parking_errors_.erase(gfid);
    if (!inside) {
      // The status already shows an unreachable brick, and the next attempt may be minutes away.
      if (inside.error() != Errno::notconn) parking_errors_[gfid] = describe(inside.error());
      return log_.debug("cannot examine the parked {} yet: {}", label_of(gfid),
                        describe(inside.error()));
    }
    for (const Name& name : *inside)
      if (!dirty_names_.contains(name)) add_name(name, {.round = round, .is_scanned = true});
  });
  std::erase_if(parking_errors_, [&](const auto& entry) { return !names_.is_parked(entry.first); });
}

void Backlog::count_caught_up_round() {
  for (auto& [name, item] : dirty_names_) {
    if (item.is_stuck()) continue;
    ++item.caught_up_rounds;
    if (item.is_stuck() && (item.waits || item.error.empty()))
      log_.warning("cannot replicate {}: {}", label_of(name), failure_text(item.error));
  }
}

std::set<std::uint64_t> Backlog::open_rounds() const {
  std::set<std::uint64_t> rounds;
  for (const auto& entry : dirty_names_) rounds.insert(entry.second.origin.round);
  for (const auto* items : {&objects_, &directories_})
    for (const auto& entry : *items) rounds.insert(entry.second.origin.round);
  return rounds;
}

bool Backlog::has_new_items() const {
  return std::ranges::any_of(dirty_names_, [](const auto& entry) {
    return entry.second.has_news && !entry.second.is_stuck();
  });
}

Backlog::Summary Backlog::summary() const {
  Summary out{.names = dirty_names_.size() + directories_.size(),
              .parked = names_.parked_count(),
              .finished = finished_,
              .bytes_sent = copier_.bytes_sent(),
              .errors = {}};
  const auto add_failure = [&](const auto& key, std::string_view error) {
    if (++out.failures <= listed_errors_max)
      out.errors.push_back(fmt::format("{}: {}", label_of(key), error));
  };
  const auto count_failures = [&](const auto& items) {
    for (const auto& [key, item] : items)
      if (item.is_stuck() || (!item.error.empty() && !item.waits))
        add_failure(key, failure_text(item.error));
  };
  count_failures(directories_);
  count_failures(dirty_names_);
  count_failures(objects_);
  for (const auto& [gfid, error] : parking_errors_)
    add_failure(gfid, "cannot remove it from /.georep/parked: " + error);
  for (const auto& entry : objects_)
    ++(entry.second.ranges.ends().empty() ? out.attributes : out.data);
  return out;
}

}  // namespace ashlar::georep
