// Adds changes to the sums of owners and of ancestor directories.
#include "xlators/features/accounting/ledger.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <sstream>
#include <utility>

namespace ashlar::quota {

void Ledger::enter(const Gfid& gfid, const Charge& before, const Charge& after) {
  Usage entered = before.usage();
  entered.bytes += before.hole_bytes();
  if (const auto hole = holes_.find(gfid); hole != holes_.end()) {
    if (before.exists()) entered.bytes -= hole->second;
    holes_.erase(hole);
  }
  assume_entered(gfid, after);
  const bool has_same_accounts = before.parent == after.parent &&
                                 before.other_parents == after.other_parents &&
                                 before.uid == after.uid && before.gid == after.gid &&
                                 before.is_directory() == after.is_directory();
  if (before.is_directory() || after.is_directory())
    move(gfid, after.is_directory() && !after.is_internal ? after.parent : Gfid::null());
  if (has_same_accounts) return add(gfid, after, after.usage() - entered);
  add(gfid, before, -entered);
  add(gfid, after, after.usage());
}

void Ledger::assume_entered(const Gfid& gfid, const Charge& charge) {
  if (const std::int64_t bytes = charge.hole_bytes(); bytes != 0) holes_.try_emplace(gfid, bytes);
}

void Ledger::add(const Gfid& gfid, const Charge& charge, const Usage& amount) {
  if (amount == Usage{}) return;
  if (charge.other_parents.empty())
    add_upwards(charge.is_directory() ? gfid : charge.parent, amount);
  else
    add_linked(charge.parents(), amount);
  for (const Account& owner : {Account::user(charge.uid), Account::group(charge.gid)}) {
    Usage& owned = owners_[owner];
    owned += amount;
    if (owned == Usage{}) owners_.erase(owner);
  }
}

void Ledger::add_upwards(const Gfid& directory, const Usage& amount, std::int64_t links) {
  if (directory.is_null()) return;
  for (Row* row = &*directories_.try_emplace(directory).first;; row = row->second.parent) {
    row->second.usage += amount;
    row->second.links += links;
    if (row->second.parent == nullptr) return erase_if_unused(*row);
  }
}

void Ledger::erase_if_unused(const Row& row) {
  const Directory& directory = row.second;
  if (directory.parent == nullptr && directory.first_child == nullptr && directory.links == 0 &&
      directory.usage == Usage{})
    directories_.erase(Gfid(row.first));
}

/// Whether an ancestor gains or loses a linked file depends on the file's other names, so the
/// linked files are taken out of all sums before the move, and added again after it.
void Ledger::move(const Gfid& directory, const Gfid& parent) {
  if (parent_of(directory) == parent) return;
  std::vector<LinkGroups::const_iterator> groups;
  if (!are_links_deferred_) groups = groups_below(directory);
  for (const auto& group : groups) add_once_upwards(group->first, -group->second.usage);
  const auto row = directories_.find(directory);
  const Directory moved = row == directories_.end() ? Directory{} : row->second;
  add_upwards(parent_of(directory), -moved.usage, -moved.links);
  set_parent(directory, parent);
  add_upwards(parent_of(directory), moved.usage, moved.links);
  for (const auto& group : groups) add_once_upwards(group->first, group->second.usage);
}

Usage Ledger::usage(const Account& account) const {
  if (account.kind != Account::Kind::directory) return usage_in(owners_, account);
  const auto row = directories_.find(account.gfid);
  return row == directories_.end() ? Usage{} : row->second.usage;
}

Gfid Ledger::parent_of(const Gfid& directory) const {
  const auto row = directories_.find(directory);
  const Row* const parent = row == directories_.end() ? nullptr : row->second.parent;
  return parent == nullptr ? Gfid::null() : parent->first;
}

bool Ledger::is_within(const Gfid& directory, const Gfid& ancestor) const {
  return !all_upwards(directory, [&](const Gfid& at, const Usage&, const CachedAllowance&) {
    return at != ancestor;
  });
}

bool Ledger::is_any_within(const std::vector<Gfid>& directories, const Gfid& ancestor) const {
  return std::ranges::any_of(directories,
                             [&](const Gfid& one) { return is_within(one, ancestor); });
}

void Ledger::set_usage(const Account& account, const Usage& usage) {
  if (account.kind == Account::Kind::directory)
    directories_[account.gfid].usage = usage;
  else
    owners_[account] = usage;
}

void Ledger::set_parent(const Gfid& directory, const Gfid& parent) {
  Row& row = *directories_.try_emplace(directory).first;
  Directory& own = row.second;
  if (Row* const old = std::exchange(own.parent, nullptr)) {
    Row* const previous = std::exchange(own.previous_sibling, nullptr);
    Row* const next = std::exchange(own.next_sibling, nullptr);
    (previous != nullptr ? previous->second.next_sibling : old->second.first_child) = next;
    if (next != nullptr) next->second.previous_sibling = previous;
    erase_if_unused(*old);
  }
  // Damaged handles can form a cycle.
  if (parent.is_null() || is_within(parent, directory)) return erase_if_unused(row);
  own.parent = &*directories_.try_emplace(parent).first;
  own.next_sibling = std::exchange(own.parent->second.first_child, &row);
  if (own.next_sibling != nullptr) own.next_sibling->second.previous_sibling = &row;
}

UsageTable Ledger::all_usage() const {
  UsageTable table = owners_;
  for (const auto& [gfid, row] : directories_) table.emplace(Account::directory(gfid), row.usage);
  return table;
}

std::string Ledger::encode_parents() const {
  std::string text;
  for (const auto& [gfid, row] : directories_)
    text.append(gfid.text()).append(" ").append(parent_of(gfid).text()).append("\n");
  return text;
}

Result<Void> Ledger::decode_parents(std::string_view text) {
  constexpr std::size_t field_bytes = Gfid::text_length + 1;
  for (; text.size() >= 2 * field_bytes; text.remove_prefix(2 * field_bytes)) {
    const std::optional<Gfid> directory = Gfid::parse(text.substr(0, Gfid::text_length));
    const std::optional<Gfid> parent = Gfid::parse(text.substr(field_bytes, Gfid::text_length));
    if (!directory || !parent) break;
    set_parent(*directory, *parent);
  }
  if (!text.empty()) return fail(Errno::inval, "quota", "malformed list of directories");
  return Void{};
}

std::string Ledger::encode_holes() const {
  std::string text;
  for (const auto& [gfid, bytes] : holes_)
    text.append(gfid.text()).append(" ").append(std::to_string(bytes)).append("\n");
  return text;
}

Result<Void> Ledger::decode_holes(std::string_view text) {
  std::istringstream lines{std::string(text)};
  for (std::string word; lines >> word;) {
    const std::optional<Gfid> gfid = Gfid::parse(word);
    if (!gfid || !(lines >> holes_[*gfid]))
      return fail(Errno::inval, "quota", "malformed list of sparse files");
  }
  return Void{};
}

}  // namespace ashlar::quota
