// Adds changes to the sums of owners and of ancestor directories.
#include "xlators/features/accounting/ledger.h"

#include <cstddef>
#include <optional>
#include <utility>

namespace ashlar::quota {

void Ledger::enter(const Gfid& gfid, const Charge& before, const Charge& after) {
  const bool has_same_accounts = before.parent == after.parent && before.uid == after.uid &&
                                 before.gid == after.gid &&
                                 before.is_directory() == after.is_directory();
  if (before.is_directory() || after.is_directory())
    move(gfid, after.is_directory() && !after.is_internal ? after.parent : Gfid::null());
  if (has_same_accounts) return add(gfid, after, after.usage() - before.usage());
  add(gfid, before, -before.usage());
  add(gfid, after, after.usage());
}

void Ledger::add(const Gfid& gfid, const Charge& charge, const Usage& amount) {
  if (amount == Usage{}) return;
  add_upwards(charge.is_directory() ? gfid : charge.parent, amount);
  for (const Account& owner : {Account::user(charge.uid), Account::group(charge.gid)}) {
    Usage& owned = owners_[owner];
    owned += amount;
    if (owned == Usage{}) owners_.erase(owner);
  }
}

void Ledger::add_upwards(const Gfid& directory, const Usage& amount) {
  if (directory.is_null()) return;
  Row* row = &*directories_.try_emplace(directory).first;
  for (; row->second.parent != nullptr; row = row->second.parent) row->second.usage += amount;
  row->second.usage += amount;
  erase_if_unused(*row);
}

void Ledger::erase_if_unused(const Row& row) {
  if (row.second.parent == nullptr && row.second.children == 0 && row.second.usage == Usage{})
    directories_.erase(Gfid(row.first));
}

void Ledger::move(const Gfid& directory, const Gfid& parent) {
  if (parent_of(directory) == parent) return;
  const Usage moved = usage(Account::directory(directory));
  add_upwards(parent_of(directory), -moved);
  set_parent(directory, parent);
  add_upwards(parent_of(directory), moved);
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

void Ledger::set_usage(const Account& account, const Usage& usage) {
  if (account.kind == Account::Kind::directory)
    directories_[account.gfid].usage = usage;
  else
    owners_[account] = usage;
}

void Ledger::set_parent(const Gfid& directory, const Gfid& parent) {
  Row& row = *directories_.try_emplace(directory).first;
  if (Row* const old = std::exchange(row.second.parent, nullptr)) {
    --old->second.children;
    erase_if_unused(*old);
  }
  // Damaged handles can form a cycle.
  if (parent.is_null() || is_within(parent, directory)) return erase_if_unused(row);
  row.second.parent = &*directories_.try_emplace(parent).first;
  ++row.second.parent->second.children;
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

}  // namespace ashlar::quota
