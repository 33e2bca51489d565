// Follows all serial orders of the changes at once, and drops those that an outcome rules out.
#include "tests/sim/name_race.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

namespace ashlar::sim {
namespace {

using Change = NameRace::Change;
using Directory = NameRace::Directory;
/// A directory, and one bit for each change that has taken effect on the way there.
using Order = std::pair<Directory, std::uint64_t>;

bool is_refused(const Change& change, const Directory& directory) {
  if (change.kind == Change::Kind::create) return directory[change.name] != 0;
  return change.kind == Change::Kind::replace && directory[change.to] != change.file;
}

/// What the change can make of the directory.
std::vector<Directory> effects(const Change& change, Directory directory) {
  if (is_refused(change, directory)) return {};
  if (change.kind == Change::Kind::create) {
    directory[change.name] = change.file;
    return {directory};
  }
  const std::uint8_t file = directory[change.name];
  if (file == 0) return {};
  std::vector<Directory> after;
  if (change.kind != Change::Kind::unlink) {
    if (std::exchange(directory[change.to], file) == file) return {directory};
    if (change.outcome == NameRace::Outcome::in_doubt && change.may_keep_both)
      after.push_back(directory);
  }
  directory[change.name] = 0;
  after.push_back(directory);
  return after;
}

/// Adds the orders in which further changes of `pending` have taken effect.
void extend(std::set<Order>& orders, const std::vector<Change>& changes,
            const std::set<std::size_t>& pending) {
  for (std::vector<Order> left(orders.begin(), orders.end()); !left.empty();) {
    const auto [directory, applied] = left.back();
    left.pop_back();
    for (const std::size_t number : pending) {
      const NameRace::Outcome outcome = changes[number].outcome;
      const std::uint64_t bit = std::uint64_t{1} << number;
      if ((applied & bit) != 0 ||
          (outcome != NameRace::Outcome::done && outcome != NameRace::Outcome::in_doubt))
        continue;
      for (const Directory& after : effects(changes[number], directory))
        if (orders.emplace(after, applied | bit).second) left.emplace_back(after, applied | bit);
    }
  }
}

}  // namespace

std::size_t NameRace::begin(const Change& change) {
  events_.push_back({.change = changes_.size()});
  changes_.push_back(change);
  return changes_.size() - 1;
}

void NameRace::end(std::size_t change, Outcome outcome) {
  changes_[change].outcome = outcome;
  if (outcome == NameRace::Outcome::in_doubt)
    ++doubts_;
  else
    events_.push_back({.change = change, .is_end = true});
}

std::optional<std::string> NameRace::objection(const Directory& found) const {
  std::set<Order> orders = {Order{}};
  std::set<std::size_t> pending, rightly_refused;
  for (const Event& event : events_) {
    const NameRace::Outcome outcome = changes_[event.change].outcome;
    if (!event.is_end) {
      pending.insert(event.change);
      extend(orders, changes_, pending);
      for (const std::size_t number : pending)
        if (std::ranges::any_of(
                orders, [&](const Order& one) { return is_refused(changes_[number], one.first); }))
          rightly_refused.insert(number);
      continue;
    }
    pending.erase(event.change);
    if (outcome == NameRace::Outcome::refused && !rightly_refused.contains(event.change))
      return fmt::format("no order of the races explains the refusal of change {}", event.change);
    if (outcome != NameRace::Outcome::done) continue;
    std::erase_if(orders, [&](const Order& one) { return (one.second >> event.change & 1) == 0; });
    if (orders.empty())
      return fmt::format("no order of the races explains the success of change {}", event.change);
  }
  if (std::ranges::any_of(orders, [&](const Order& one) { return one.first == found; }))
    return std::nullopt;
  return fmt::format("no order of the races ends with the files {}; one ends with {}",
                     fmt::join(found, ","), fmt::join(orders.begin()->first, ","));
}

}  // namespace ashlar::sim
