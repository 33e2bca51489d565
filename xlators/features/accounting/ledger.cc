// Adds changes to the sums of owners and of ancestor directories.
#include "xlators/features/accounting/ledger.h"

#include <cstddef>
#include <optional>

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

void Ledger::add_upwards(Gfid directory, const Usage& amount) {
  while (!directory.is_null()) {
    const auto row = directories_.try_emplace(directory).first;
    row->second.usage += amount;
    directory = row->second.parent;
    if (directory.is_null() && row->second.usage == Usage{}) directories_.erase(row);
  }
}

void Ledger::move(const Gfid& directory, const Gfid& parent) {
  const Directory old = directories_[directory];
  if (old.parent != parent) {
    add_upwards(old.parent, -old.usage);
    directories_[directory].parent = Gfid::null();
    set_parent(directory, parent);
    add_upwards(parent_of(directory), old.usage);
  }
  if (parent_of(directory).is_null() && old.usage == Usage{}) directories_.erase(directory);
}

Usage Ledger::usage(const Account& account) const {
  if (account.kind != Account::Kind::directory) return usage_in(owners_, account);
  const auto row = directories_.find(account.gfid);
  return row == directories_.end() ? Usage{} : row->second.usage;
}

Gfid Ledger::parent_of(const Gfid& directory) const {
  const auto row = directories_.find(directory);
  return row == directories_.end() ? Gfid::null() : row->second.parent;
}

bool Ledger::is_within(Gfid directory, const Gfid& ancestor) const {
  for (; !directory.is_null(); directory = parent_of(directory))
    if (directory == ancestor) return true;
  return false;
}

void Ledger::set_usage(const Account& account, const Usage& usage) {
  if (account.kind == Account::Kind::directory)
    directories_[account.gfid].usage = usage;
  else
    owners_[account] = usage;
}

void Ledger::set_parent(const Gfid& directory, const Gfid& parent) {
  // Damaged handles can form a cycle.
  if (!is_within(parent, directory)) directories_[directory].parent = parent;
}

UsageTable Ledger::all_usage() const {
  UsageTable table = owners_;
  for (const auto& [gfid, row] : directories_) table.emplace(Account::directory(gfid), row.usage);
  return table;
}

std::string Ledger::encode_parents() const {
  std::string text;
  for (const auto& [gfid, row] : directories_)
    text.append(gfid.text()).append(" ").append(row.parent.text()).append("\n");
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
