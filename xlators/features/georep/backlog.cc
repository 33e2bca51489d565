// Runs the items of the backlog: listings first, then new names and objects, and removals last.
#include "xlators/features/georep/backlog.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "protocol/names/reserved_names.h"
#include "xlators/features/georep/concurrently.h"
#include "xlators/features/georep/shards.h"

namespace ashlar::georep {
namespace {

constexpr std::size_t concurrent_items = 128, listed_errors_max = 10;

bool is_excluded(const Name& name) {
  const ReservedName* const reserved =
      name.parent.is_root() ? find_reserved_name(name.name) : nullptr;
  return is_own(name.parent) || (reserved != nullptr && reserved->stays_on_primary);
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

}  // namespace

Backlog::Backlog(Site& primary, Site& secondary, bool is_sharded,
                 std::function<Result<Void>()> may_proceed)
    : primary_(primary),
      secondary_(secondary),
      may_proceed_(std::move(may_proceed)),
      contents_(primary, secondary, names_, flags_, is_sharded, [this](const Gfid& gfid) {
        const auto item = objects_.find(gfid);
        return item != objects_.end() && !item->second.ranges.ends().empty();
      }) {}

Result<Void> Backlog::load(std::uint64_t round) {
  TRY_VOID(names_.load());
  TRY_VOID(flags_.load());
  for (const Flag& flag : flags_.all()) {
    if (flag.kind != Flag::Kind::skipped) continue;
    TRY(const Site::Found object, secondary_.find(flag.object));
    if (object && object->is_dir())
      add_directory(flag.object, {.round = round});
    else
      add_object(flag.object, whole_file(), {.round = round});
  }
  return Void{};
}

template <class Key>
Backlog::Item& Backlog::add(std::map<Key, Item>& items, const Key& key, Origin origin) {
  Item& item = items.try_emplace(key, Item{.origin = origin}).first->second;
  if (std::exchange(item.is_skipped, false)) item.origin.round = origin.round;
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
  const std::uint64_t before = finished_;
  for_each_concurrently(keys, concurrent_items, [&](const Key& key) {
    Item& item = items.at(key);
    item.has_news = false;
    if (item.is_skipped) item.origin.round = round_.number;  // for the items that it leads to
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
    record_failure(item, done.error(), label_of(key));
  });
  return finished_ != before;
}

void Backlog::record_failure(Item& item, const Error& error, const std::string& label) {
  constexpr Nanos first = std::chrono::milliseconds(250), longest = std::chrono::seconds(16),
                  longest_if_skipped = std::chrono::minutes(5);
  item.waits = error == Errno::inprogress;
  if (!item.waits) {
    // One such error proves nothing: a file has too many links until its old name is removed.
    item.is_skipped |= exceeds_limit(error) && item.exceeded_limit;
    item.exceeded_limit = exceeds_limit(error);
    item.interval =
        std::clamp(2 * item.interval, first, item.is_skipped ? longest_if_skipped : longest);
    item.due = Lane::current().now() + item.interval;
  }
  const std::string text = describe(error);
  if (std::exchange(item.error, text) != text && !item.waits && error != Errno::notconn)
    log_.warning("cannot replicate {} yet: {}", label, text);
}

Result<bool> Backlog::work(const Round& round) {
  const std::uint64_t before = finished_;
  round_ = round;
  names_.begin_round(round.keeps_vanished);
  contents_.begin_round(round.is_caught_up);
  attempt(directories_, due(directories_), [this](const Gfid& gfid, const Item& item) {
    return compare_listings(gfid, item.origin);
  });
  // A sharded file works on the names of its shards, so their own items must not run meanwhile.
  std::vector<Name> of_shards, others;
  for (Name& name : due(dirty_names_)) {
    const bool is_of_shard = name.parent == shards::directory_gfid ||
                             name == Name{Gfid::root(), std::string(shards::directory_name)};
    (is_of_shard ? of_shards : others).push_back(std::move(name));
  }
  work_on_names(std::move(of_shards), Scope::additions);
  work_on_names(std::move(others), Scope::additions);
  work_on_objects();
  if (!waiting_names(Scope::removals).empty()) {
    for (const Scope scope : {Scope::directories, Scope::removals})
      work_on_names(waiting_names(scope), scope);
    work_on_objects();
  }
  TRY_VOID(update_flags());
  if (finished_ == before) return false;
  // This also commits the changes of symbolic links and special files, which have no fsync.
  TRY_VOID(secondary_.sync(directory_of(parking_gfid)));
  return true;
}

std::vector<Name> Backlog::waiting_names(Scope scope) const {
  std::vector<Name> names;
  for (const auto& [name, item] : dirty_names_)
    if (item.waits && item.scope <= scope) names.push_back(name);
  return names;
}

/// Repeats the names that wait for others, as long as that helps.
void Backlog::work_on_names(std::vector<Name> names, Scope scope) {
  std::size_t displaced = 0;
  const auto work = [&](const Name& name, Item& item) {
    return make_name_equal(name, item, scope, displaced);
  };
  while (!names.empty()) {
    const std::size_t displaced_before = displaced;
    if (!attempt(dirty_names_, names, work) && displaced == displaced_before) break;
    std::erase_if(names, [&](const Name& name) {
      const auto item = dirty_names_.find(name);
      return item == dirty_names_.end() || !item->second.waits || item->second.scope > scope;
    });
  }
}

/// A sharded file gets its size and mtime after its shards have their data.
void Backlog::work_on_objects() {
  std::vector<Gfid> gfids = due(objects_);
  for (const bool are_shards_done : {false, true}) {
    attempt(objects_, gfids, [&](const Gfid& gfid, Item& item) {
      return make_object_equal(gfid, item, are_shards_done);
    });
    std::erase_if(gfids, [&](const Gfid& gfid) {
      const auto item = objects_.find(gfid);
      return item == objects_.end() || !item->second.waits;
    });
  }
}

/// Flags the skipped items, and clears the flags of the objects that are equal again.
Result<Void> Backlog::update_flags() {
  std::set<Gfid> skipped;
  for (const auto& [name, item] : dirty_names_)
    if (item.is_skipped) skipped.insert(name.parent);
  for (const auto& [gfid, item] : objects_)
    if (item.is_skipped) skipped.insert(gfid);
  for (const Gfid& gfid : skipped) TRY_VOID(flags_.set({gfid, Flag::Kind::skipped}));
  if (!round_.is_caught_up) return Void{};
  std::vector<Flag> obsolete;
  for (const Flag& flag : flags_.all()) {
    const auto name = dirty_names_.lower_bound({flag.object, ""});
    const auto object = objects_.find(flag.object);
    const bool has_items = object != objects_.end() || directories_.contains(flag.object) ||
                           (name != dirty_names_.end() && name->first.parent == flag.object);
    const bool has_current_data = object != objects_.end() && object->second.is_skipped &&
                                  object->second.ranges.ends().empty();
    if (!has_items || (flag.kind == Flag::Kind::changing && has_current_data))
      obsolete.push_back(flag);
  }
  Result<Void> outcome = Void{};
  for_each_concurrently(obsolete, concurrent_items, [&](const Flag& flag) {
    if (Result<Void> cleared = flags_.clear(flag); !cleared) outcome = std::move(cleared);
  });
  return outcome;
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

Result<Void> Backlog::make_name_equal(const Name& name, Item& item, Scope scope,
                                      std::size_t& displaced) {
  const Origin origin = item.origin;
  Names::Effects effects;
  Result<Void> done = contents_.make_name_equal(name, scope, effects, origin.is_scanned);
  item.scope = effects.scope;
  for (const Gfid& gfid : effects.created) add_object(gfid, {}, origin);
  if (effects.scope > scope) return done;
  add_object(name.parent, {}, origin);  // for its times and its sync
  // An earlier worker may have died after it created the object.
  if (effects.wanted && (!origin.is_scanned || !effects.was_equal())) {
    add_object(effects.wanted->gfid, {}, origin);
    // The entries of a directory that comes from the trash have no records.
    if (effects.wanted->is_dir()) add_directory(effects.wanted->gfid, origin);
  }
  if (effects.has_displaced) ++displaced;
  // A lookup can miss a name while its directory is being renamed, so the next round looks again.
  if (effects.has_displaced && !effects.wanted) add_name(name, origin);
  return done;
}

Result<Void> Backlog::make_object_equal(const Gfid& gfid, Item& item, bool are_shards_done) {
  TRY(const Copied copied,
      contents_.make_equal(
          {.gfid = gfid,
           .ranges = item.ranges,
           .unchanged_before_s = item.origin.is_scanned ? round_.unchanged_before_s : 0,
           .are_shards_done = are_shards_done}));
  if (!copied.omission) return Void{};
  item.ranges = {};
  return std::unexpected(*copied.omission);
}

void Backlog::clean_parking(std::uint64_t round) {
  for_each_concurrently(names_.due(Lane::current().now()), concurrent_items, [&](const Gfid& gfid) {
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
  const auto add_rounds = [&](const auto& items) {
    for (const auto& [key, item] : items)
      if (!item.is_skipped) rounds.insert(item.origin.round);
  };
  add_rounds(directories_);
  add_rounds(dirty_names_);
  add_rounds(objects_);
  return rounds;
}

bool Backlog::has_new_items() const {
  const auto is_new = [](const auto& entry) {
    return entry.second.has_news && !entry.second.is_stuck();
  };
  return std::ranges::any_of(dirty_names_, is_new) || std::ranges::any_of(directories_, is_new);
}

Backlog::Summary Backlog::summary() const {
  Summary out{.names = dirty_names_.size() + directories_.size(),
              .parked = names_.parked_count(),
              .finished = finished_,
              .bytes_sent = contents_.bytes_sent(),
              .errors = {}};
  const auto add_failure = [&](const auto& key, std::string_view error) {
    if (++out.failures <= listed_errors_max)
      out.errors.push_back(fmt::format("{}: {}", label_of(key), error));
  };
  const auto count_failures = [&](const auto& items) {
    for (const auto& [key, item] : items) {
      out.skipped += item.is_skipped ? 1 : 0;
      if (item.is_skipped)
        add_failure(key, "skipped: " + item.error);
      else if (item.is_stuck() || (!item.error.empty() && !item.waits))
        add_failure(key, failure_text(item.error));
    }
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
