// Grants, recalls and revokes delegations.
#include "table.h"

#include <algorithm>
#include <utility>

namespace ashlar::delegation {
namespace {

/// About 60 MiB.
constexpr std::size_t keys_max = 1'000'000;
/// A holder that keeps its lease gets this long to send the changes that it has logged.
constexpr Nanos write_recall_timeout = std::chrono::seconds(42);

}  // namespace

Table::Request::Request(Table& table, HolderId sender, const Touched& touched)
    : table_(table), sender_(sender), touched_(touched), next_(table.requests_) {
  if (next_) next_->previous_ = this;
  table_.requests_ = this;
}

Table::Request::~Request() {
  if (next_) next_->previous_ = previous_;
  (previous_ ? previous_->next_ : table_.requests_) = next_;
}

Holder* Table::find(HolderId holder) {
  const auto found = holders_.find(holder);
  return found == holders_.end() ? nullptr : &found->second;
}

Delegation* Table::find(HolderId holder, Id id) {
  Holder* known = find(holder);
  if (!known || known->recalled.contains(id)) return nullptr;
  const auto found = known->delegations.find(id);
  return found == known->delegations.end() ? nullptr : &found->second;
}

Holder& Table::add_holder(HolderId holder) {
  Holder& added = holders_[holder];
  added.id = holder;
  return added;
}

void Table::remove_holder(HolderId holder) {
  Holder* known = find(holder);
  while (known && !known->delegations.empty()) erase(known->delegations.begin()->second);
  holders_.erase(holder);
}

Delegation* Table::add(Holder& holder, Id id) {
  if (covered_.size() >= keys_max) revoke_idle();
  if (covered_.size() >= keys_max || holder.recalled.contains(id)) return nullptr;
  return &holder.delegations.try_emplace(id, Delegation{.holder = &holder, .id = id}).first->second;
}

void Table::revoke_idle() {
  for (auto& [id, holder] : holders_)
    while (holder.lease_end <= lane_.now() && !holder.delegations.empty())
      revoke(holder.delegations.begin()->second);
}

std::vector<Delegation*> Table::covering(Key key) const {
  std::vector<Delegation*> found;
  for (auto [at, end] = covered_.equal_range(key); at != end; ++at) found.push_back(at->second);
  return found;
}

bool Table::has_foreign_request(HolderId holder, const std::vector<Key>& sorted_keys) const {
  for (const Request* request = requests_; request; request = request->next_)
    for (const Key key : request->touched_)
      if (request->sender_ != holder && std::ranges::binary_search(sorted_keys, key)) return true;
  return false;
}

bool Table::cover(Delegation& delegation, std::vector<Key> keys, bool as_write) {
  std::ranges::sort(keys);
  if (has_foreign_request(delegation.holder->id, keys)) return false;
  as_write = as_write || delegation.is_write;
  for (const Key key : keys) {
    for (Delegation* other : covering(key)) {
      // The write delegations of a directory's subdirectories all cover its listing.
      const bool is_shared = key == delegation.parent_listing && key == other->parent_listing;
      if (other->holder == delegation.holder || is_shared || !(as_write || other->is_write))
        continue;
      if (other->holder->lease_end > lane_.now()) return false;
      revoke(*other);
    }
  }
  for (const Key key : keys) {
    const auto [first, end] = covered_.equal_range(key);
    if (std::any_of(first, end, [&](const auto& one) { return one.second == &delegation; }))
      continue;
    covered_.emplace(key, &delegation);
    delegation.keys.push_back(key);
  }
  if (as_write && !std::exchange(delegation.is_write, true)) ++write_count_;
  return true;
}

void Table::cover_entry(HolderId holder, const Gfid& directory, const Gfid& object) {
  const Key key = object_key(directory);
  recall_own(holder, key, [&](const Delegation& delegation) {
    if (delegation.directory != key) return false;
    Delegation* own = find(holder, delegation.id);
    // The keys of removed entries stay, so a busy directory outgrows the limit now and then.
    return own &&
           (own->keys.size() >= 4 * entries_max || !cover(*own, {object_key(object)}, false));
  });
}

void Table::remove(Holder& holder, Id id) {
  holder.recalled.erase(id);
  if (const auto found = holder.delegations.find(id); found != holder.delegations.end())
    erase(found->second);
}

void Table::erase(Delegation& delegation) {
  for (const Key key : delegation.keys) {
    const auto [first, end] = covered_.equal_range(key);
    covered_.erase(
        std::find_if(first, end, [&](const auto& one) { return one.second == &delegation; }));
  }
  if (delegation.is_write) --write_count_;
  std::erase(outdated_, &delegation);
  const Id id = delegation.id;
  delegation.holder->delegations.erase(id);
  ended_.notify_all();
}

void Table::recall(Delegation& delegation) {
  Holder& holder = *delegation.holder;
  if (!holder.recalled.insert(delegation.id).second) return;
  ++recall_count_;
  // The holder of a read delegation stops using it before a later lease counts.
  delegation.revoke_at =
      delegation.is_write ? lane_.now() + write_recall_timeout : holder.lease_end;
  if (holder.client && holder.lease_end > lane_.now()) ask_to_renew_(holder.client);
}

void Table::revoke(Delegation& delegation) {
  recall(delegation);
  erase(delegation);
}

void Table::recall_own(HolderId holder, Key key,
                       const std::function<bool(const Delegation&)>& wanted) {
  std::vector<Delegation*> own = covering(key);
  std::erase_if(own, [&](const Delegation* one) { return one->holder->id != holder; });
  for (Delegation* delegation : own)
    if (wanted(*delegation)) recall(*delegation);
}

void Table::recall_all(bool only_write) {
  for (auto& [holder_id, holder] : holders_)
    for (auto& [id, delegation] : holder.delegations)
      if (delegation.is_write || !only_write) recall(delegation);
}

void Table::recall_outdated(Key key) {
  for (Delegation* delegation : covering(key)) {
    recall(*delegation);
    if (std::ranges::find(outdated_, delegation) == outdated_.end())
      outdated_.push_back(delegation);
  }
}

Nanos Table::outdated_until(HolderId sender) {
  const auto end_of = [](const Delegation* one) {
    return std::min(one->revoke_at, one->holder->lease_end);
  };
  std::erase_if(outdated_, [&](const Delegation* one) { return end_of(one) <= lane_.now(); });
  Nanos until = Nanos::min();
  for (const Delegation* one : outdated_)
    if (one->holder->id != sender && !one->is_write) until = std::max(until, end_of(one));
  return until;
}

bool Table::holds_for_writing(HolderId holder, Key key) const {
  return std::ranges::any_of(covering(key), [&](const Delegation* one) {
    return one->holder->id == holder && one->is_write && one->directory == key;
  });
}

Nanos Table::recall_others(HolderId sender, const Touched& touched, bool is_change) {
  Nanos wait_until = never;
  for (const Key key : touched) {
    for (Delegation* other : covering(key)) {
      if (other->holder->id == sender || !(is_change || other->is_write)) continue;
      const bool was_awaited = other->revoke_at != never;
      recall(*other);
      const Nanos end = std::min(other->revoke_at, other->holder->lease_end);
      if (end > lane_.now()) {
        wait_until = std::min(wait_until, end);
      } else {
        timeout_count_ += was_awaited ? 1 : 0;
        erase(*other);
      }
    }
  }
  return wait_until == never ? Nanos::min() : wait_until;
}

void Table::dump(StateDump& out) const {
  std::size_t count = 0;
  for (const auto& [id, holder] : holders_) count += holder.delegations.size();
  out.value("holders", holders_.size());
  out.value("delegations", count);
  out.value("write-delegations", write_count_);
  out.value("covered", covered_.size());
  out.value("recalls", recall_count_);
  out.value("recalls-timed-out", timeout_count_);
}

}  // namespace ashlar::delegation
