// The part of the ledger that counts files with names in several directories.
#include <fmt/format.h>

#include <optional>
#include <sstream>
#include <unordered_set>

#include "xlators/features/accounting/ledger.h"

namespace ashlar::quota {

Ledger::LinkGroups::iterator Ledger::find_or_add_group(const std::vector<Gfid>& parents) {
  const auto [group, is_new] = groups_.try_emplace(parents);
  if (!is_new) return group;
  group->second.number = ++groups_made_;
  for (const Gfid& parent : parents) {
    members_.emplace(std::pair(parent, group->second.number), group);
    add_upwards(parent, {}, 1);
  }
  return group;
}

void Ledger::add_linked(const std::vector<Gfid>& parents, const Usage& amount) {
  const auto group = find_or_add_group(parents);
  group->second.usage += amount;
  if (!are_links_deferred_) add_once_upwards(parents, amount);
  if (group->second.usage != Usage{}) return;
  for (const Gfid& parent : parents) {
    members_.erase({parent, group->second.number});
    add_upwards(parent, {}, -1);
  }
  groups_.erase(group);
}

void Ledger::add_once_upwards(const std::vector<Gfid>& parents, const Usage& amount) {
  std::unordered_set<Gfid, GfidHash> done;
  for (const Gfid& parent : parents)
    for (Row* row = &*directories_.try_emplace(parent).first;
         row != nullptr && done.insert(row->first).second; row = row->second.parent)
      row->second.usage += amount;
}

void Ledger::add_deferred_links() {
  are_links_deferred_ = false;
  for (const auto& [parents, group] : groups_) add_once_upwards(parents, group.usage);
}

/// The groups that have a directory at or below `directory`. It skips subtrees without any.
std::vector<Ledger::LinkGroups::const_iterator> Ledger::groups_below(const Gfid& directory) const {
  std::vector<LinkGroups::const_iterator> groups;
  const auto top = directories_.find(directory);
  if (top == directories_.end() || top->second.links == 0) return groups;
  std::unordered_set<std::uint64_t> numbers;
  for (std::vector<const Row*> pending = {&*top}; !pending.empty();) {
    const Row& row = *pending.back();
    pending.pop_back();
    for (auto member = members_.lower_bound({row.first, 0});
         member != members_.end() && member->first.first == row.first; ++member)
      if (numbers.insert(member->first.second).second) groups.push_back(member->second);
    for (const Row* child = row.second.first_child; child; child = child->second.next_sibling)
      if (child->second.links != 0) pending.push_back(child);
  }
  return groups;
}

Usage Ledger::usage_not_within(const Gfid& directory, const Gfid& other) const {
  Usage rest = usage(Account::directory(directory));
  for (const auto& group : groups_below(directory))
    if (is_any_within(group->first, other)) rest += -group->second.usage;
  return rest;
}

std::string Ledger::encode_links() const {
  std::string text;
  for (const auto& [parents, group] : groups_) {
    text += fmt::format("{} {}", group.usage.bytes, group.usage.files);
    for (const Gfid& parent : parents) text.append(" ").append(parent.text());
    text += '\n';
  }
  return text;
}

Result<Void> Ledger::decode_links(std::string_view text) {
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    Usage amount;
    words >> amount.bytes >> amount.files;
    std::vector<Gfid> parents;
    bool is_valid = true;
    for (std::string word; is_valid && words >> word;) {
      parents.push_back(Gfid::parse(word).value_or(Gfid::null()));
      is_valid = !parents.back().is_null();
    }
    if (!is_valid || parents.size() < 2)
      return fail(Errno::inval, "quota", "malformed list of hard links");
    find_or_add_group(parents)->second.usage = amount;
  }
  return Void{};
}

}  // namespace ashlar::quota
