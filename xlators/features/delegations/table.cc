// Grants, recalls and revokes delegations.
#include "table.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

#include "protocol/cluster/lag.h"

namespace ashlar::delegation {
namespace {

/// About 60 MiB.
constexpr std::size_t keys_max = 1'000'000;
/// A delegation takes about as much memory as this many keys.
constexpr std::size_t keys_per_delegation = 4;
/// A recalled write delegation is revoked if its holder sends no change for this long.
constexpr Nanos write_recall_timeout = std::chrono::seconds(lag::default_ping_timeout_s);

Coverage::Member member_of(const Delegation& delegation) {
  return {delegation.holder->id, delegation.id};
}

std::uint64_t extended_digest(const Coverage* base, const std::vector<Key>& added) {
  return std::accumulate(added.begin(), added.end(), base ? base->digest : std::uint64_t{0});
}

/// A pause or a slow link can outlast a lease, but the holder still sends the changes that it has
/// acknowledged.
bool may_have_log(const Delegation& delegation) {
  return delegation.is_write && delegation.holder->client;
}

/// The time at which a recalled delegation can no longer be in use.
Nanos end_of(const Delegation& delegation) {
  if (may_have_log(delegation))
    return std::max(delegation.revoke_at, delegation.holder->changed_at + write_recall_timeout);
  return std::min(delegation.revoke_at, delegation.holder->lease_end);
}

std::vector<Delegation*> members_of(const Coverage& coverage, HolderId holder) {
  std::vector<Delegation*> found;
  for (auto at = coverage.members.lower_bound({holder, 0});
       at != coverage.members.end() && at->first.first == holder; ++at)
    found.push_back(at->second);
  return found;
}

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

void Table::disconnect(Holder& holder) {
  holder.client = {};
  ended_.notify_all();
}

void Table::set_successor(HolderId holder, HolderId successor) {
  if (Holder* known = find(holder)) known->successor = successor;
  ended_.notify_all();
}

void Table::record_progress(HolderId holder) {
  if (Holder* known = write_count_ > 0 ? find(holder) : nullptr) known->changed_at = lane_.now();
}

Delegation* Table::add(Holder& holder, Id id) {
  revoke_idle();
  if (is_full() || holder.recalled.contains(id)) return nullptr;
  const auto [at, is_new] =
      holder.delegations.try_emplace(id, Delegation{.holder = &holder, .id = id});
  count_ += is_new ? 1 : 0;
  return &at->second;
}

bool Table::is_full() const { return covered_.size() + keys_per_delegation * count_ >= keys_max; }

/// Frees only as much as the last grant has added, and begins with the longest idle holder.
void Table::revoke_idle() {
  while (is_full()) {
    Holder* oldest = nullptr;
    for (auto& [id, holder] : holders_)
      if (!holder.delegations.empty() && (!oldest || holder.lease_end < oldest->lease_end))
        oldest = &holder;
    if (!oldest || oldest->lease_end > lane_.now()) return;
    while (is_full() && !oldest->delegations.empty()) revoke(oldest->delegations.begin()->second);
  }
}

std::vector<Table::CoveragePtr> Table::covering(Key key) const {
  std::vector<CoveragePtr> found;
  for (auto [at, end] = covered_.equal_range(key); at != end; ++at)
    found.push_back(at->second->shared_from_this());
  return found;
}

bool Table::has_key(const Coverage& coverage, Key key) const {
  const auto [first, end] = covered_.equal_range(key);
  return std::any_of(first, end, [&](const auto& one) { return one.second == &coverage; });
}

bool Table::has_foreign_request(HolderId holder, const std::vector<Key>& sorted_keys) const {
  for (const Request* request = requests_; request; request = request->next_)
    for (const Key key : request->touched_)
      if (request->sender_ != holder && std::ranges::binary_search(sorted_keys, key)) return true;
  return false;
}

bool Table::clear_conflicts(const Delegation& delegation, Key key, bool as_write) {
  if (!as_write && write_count_ == 0) return true;
  for (const CoveragePtr& coverage : covering(key)) {
    if (!as_write && coverage->write_count == 0) continue;
    for (auto at = coverage->members.begin(); at != coverage->members.end();) {
      Delegation& other = *(at++)->second;
      // The write delegations of a directory's subdirectories all cover its listing.
      const bool is_shared = key == delegation.parent_listing && key == other.parent_listing;
      if (other.holder == delegation.holder || is_shared || !(as_write || other.is_write)) continue;
      if (other.holder->lease_end > lane_.now()) return false;
      recall(other);
      if (end_of(other) > lane_.now()) return false;
      erase(other);
    }
  }
  return true;
}

bool Table::cover(Delegation& delegation, std::vector<Key> keys, bool as_write) {
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  if (has_foreign_request(delegation.holder->id, keys)) return false;
  as_write = as_write || delegation.is_write;
  for (const Key key : keys)
    if (!clear_conflicts(delegation, key, as_write)) return false;
  if (delegation.coverage)
    std::erase_if(keys, [&](Key key) { return has_key(*delegation.coverage, key); });
  if (!keys.empty()) extend(delegation, keys);
  if (as_write && !std::exchange(delegation.is_write, true)) {
    ++write_count_;
    if (delegation.coverage) ++delegation.coverage->write_count;
  }
  return true;
}

Table::CoveragePtr Table::find_extended(const Coverage* base, const std::vector<Key>& added) const {
  const auto found = by_digest_.find(extended_digest(base, added));
  if (found == by_digest_.end()) return nullptr;
  Coverage& candidate = *found->second;
  const auto is_in = [&](Key key) { return has_key(candidate, key); };
  const bool is_equal = candidate.keys.size() == (base ? base->keys.size() : 0) + added.size() &&
                        std::ranges::all_of(added, is_in) &&
                        (!base || std::ranges::all_of(base->keys, is_in));
  return is_equal ? candidate.shared_from_this() : nullptr;
}

/// A shared coverage never changes. The delegation moves to an equal one, or to a copy.
void Table::extend(Delegation& delegation, const std::vector<Key>& added) {
  Coverage* base = delegation.coverage.get();
  CoveragePtr extended = find_extended(base, added);
  if (!extended) {
    if (base && base->members.size() == 1) return add_keys(*base, added);
    extended = std::make_shared<Coverage>();
    std::vector<Key> all = added;
    if (base) all.insert(all.end(), base->keys.begin(), base->keys.end());
    add_keys(*extended, all);
  }
  leave_coverage(delegation);
  extended->members.emplace(member_of(delegation), &delegation);
  if (!delegation.holder->recalled.contains(delegation.id))
    extended->unrecalled.insert(member_of(delegation));
  extended->write_count += delegation.is_write ? 1 : 0;
  delegation.coverage = std::move(extended);
}

void Table::add_keys(Coverage& coverage, const std::vector<Key>& keys) {
  forget_digest(coverage);
  coverage.digest = extended_digest(&coverage, keys);
  by_digest_.emplace(coverage.digest, &coverage);
  coverage.keys.insert(coverage.keys.end(), keys.begin(), keys.end());
  for (const Key key : keys) covered_.emplace(key, &coverage);
}

void Table::forget_digest(const Coverage& coverage) {
  const auto found = by_digest_.find(coverage.digest);
  if (found != by_digest_.end() && found->second == &coverage) by_digest_.erase(found);
}

void Table::leave_coverage(Delegation& delegation) {
  const CoveragePtr coverage = std::exchange(delegation.coverage, nullptr);
  if (!coverage) return;
  coverage->members.erase(member_of(delegation));
  coverage->unrecalled.erase(member_of(delegation));
  coverage->write_count -= delegation.is_write ? 1 : 0;
  if (!coverage->members.empty()) return;
  forget_digest(*coverage);
  for (const Key key : coverage->keys) {
    const auto [first, end] = covered_.equal_range(key);
    covered_.erase(
        std::find_if(first, end, [&](const auto& one) { return one.second == coverage.get(); }));
  }
}

void Table::cover_entry(HolderId holder, const Gfid& directory, const Gfid& object) {
  const Key key = object_key(directory);
  recall_own(holder, key, [&](const Delegation& delegation) {
    if (delegation.directory != key) return false;
    Delegation* own = find(holder, delegation.id);
    // The keys of removed entries stay, so a busy directory outgrows the limit now and then.
    return own && (own->coverage->keys.size() >= entries_max + unlisted_entries_max ||
                   !cover(*own, {object_key(object)}, false));
  });
}

bool Table::claim(Holder& holder, Id id, Key object) {
  Touched touched;
  touched.add(object);
  if (recall_others(holder.id, touched, true) > lane_.now()) return false;
  for (const Request* request = requests_; request; request = request->next_)
    if (request->is_admitted_ && request->sender_ != holder.id &&
        request->touched_.contains(object))
      return false;
  Delegation* delegation = holder.delegations.contains(id) ? nullptr : add(holder, id);
  if (!delegation) return false;
  delegation->is_write = delegation->is_claim = true;
  ++write_count_;
  extend(*delegation, {object});
  return true;
}

bool Table::has_claim(HolderId holder, Key object) const {
  return std::ranges::any_of(covering(object), [&](const CoveragePtr& coverage) {
    return std::ranges::any_of(members_of(*coverage, holder), &Delegation::is_claim);
  });
}

void Table::remove(Holder& holder, Id id) {
  holder.recalled.erase(id);
  holder.revoked_writes.erase(id);
  if (const auto found = holder.delegations.find(id); found != holder.delegations.end())
    erase(found->second);
}

void Table::erase(Delegation& delegation) {
  leave_coverage(delegation);
  --count_;
  if (delegation.is_write) --write_count_;
  std::erase(outdated_, &delegation);
  const Id id = delegation.id;
  Holder& holder = *delegation.holder;
  if (delegation.is_write && holder.recalled.contains(id)) holder.revoked_writes.insert(id);
  holder.delegations.erase(id);
  ended_.notify_all();
}

void Table::recall(Delegation& delegation) {
  Holder& holder = *delegation.holder;
  if (!holder.recalled.insert(delegation.id).second) return;
  ++recall_count_;
  if (delegation.coverage) delegation.coverage->unrecalled.erase(member_of(delegation));
  // The holder of a read delegation stops using it before a later lease counts.
  delegation.revoke_at =
      delegation.is_write ? lane_.now() + write_recall_timeout : holder.lease_end;
  if (holder.client && end_of(delegation) > lane_.now()) ask_to_renew_(holder.client);
}

void Table::revoke(Delegation& delegation) {
  recall(delegation);
  erase(delegation);
}

void Table::recall_own(HolderId holder, Key key,
                       const std::function<bool(const Delegation&)>& wanted) {
  std::vector<Delegation*> own;
  for (const CoveragePtr& coverage : covering(key))
    std::ranges::copy(members_of(*coverage, holder), std::back_inserter(own));
  for (Delegation* delegation : own)
    if (wanted(*delegation)) recall(*delegation);
}

void Table::recall_all(bool only_write) {
  for (auto& [holder_id, holder] : holders_)
    for (auto& [id, delegation] : holder.delegations)
      if (delegation.is_write || !only_write) recall(delegation);
}

void Table::recall_outdated(Key key) {
  for (const CoveragePtr& coverage : covering(key)) {
    for (const auto& [member, delegation] : coverage->members) {
      recall(*delegation);
      if (std::ranges::find(outdated_, delegation) == outdated_.end())
        outdated_.push_back(delegation);
    }
  }
}

Nanos Table::outdated_until(HolderId sender) {
  std::erase_if(outdated_, [&](const Delegation* one) { return end_of(*one) <= lane_.now(); });
  Nanos until = Nanos::min();
  for (const Delegation* one : outdated_)
    if (one->holder->id != sender && !one->is_write) until = std::max(until, end_of(*one));
  return until;
}

bool Table::holds_for_writing(HolderId holder, Key key) const {
  for (const CoveragePtr& coverage : covering(key))
    for (const Delegation* own : members_of(*coverage, holder))
      if (own->is_write && own->directory == key) return true;
  return false;
}

/// Returns the end of one member that is in the way, or `never`. A waiting fop asks again whenever
/// a delegation ends, so this does not visit all members each time.
Nanos Table::recall_members(Coverage& coverage, HolderId sender, bool is_change) {
  const auto conflicts = [&](const Delegation& other) {
    return other.holder->id != sender && other.holder->successor != sender &&
           (is_change || other.is_write);
  };
  for (auto at = coverage.unrecalled.begin(); at != coverage.unrecalled.end();) {
    Delegation& other = *coverage.members.at(*at++);
    if (!conflicts(other)) continue;
    recall(other);
    if (end_of(other) <= lane_.now()) erase(other);
  }
  for (auto at = coverage.members.begin(); at != coverage.members.end();) {
    Delegation& other = *(at++)->second;
    if (!conflicts(other)) continue;
    if (end_of(other) > lane_.now()) return end_of(other);
    ++timeout_count_;
    erase(other);
  }
  return never;
}

Nanos Table::recall_others(HolderId sender, const Touched& touched, bool is_change) {
  Nanos wait_until = never;
  for (const Key key : touched)
    for (const CoveragePtr& coverage : covering(key))
      if (is_change || coverage->write_count > 0)
        wait_until = std::min(wait_until, recall_members(*coverage, sender, is_change));
  return wait_until == never ? Nanos::min() : wait_until;
}

void Table::dump(StateDump& out) const {
  out.value("holders", holders_.size());
  out.value("delegations", count_);
  out.value("write-delegations", write_count_);
  out.value("covered", covered_.size());
  out.value("recalls", recall_count_);
  out.value("recalls-timed-out", timeout_count_);
}

}  // namespace ashlar::delegation
