// Applies changes, syncs and power losses to the promises, and compares content with them.
#include "tests/sim/outages/promised_tree.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/runtime/random_stream.h"

namespace ashlar::sim {

std::string PromisedObject::record_data(std::uint64_t number, std::size_t record) {
  std::string data(record_bytes, '\0');
  if (number == 0) return data;
  RandomStream random = RandomStream(number * records_max + record).fork();
  for (char& byte : data) byte = static_cast<char>(1 + random.below(255));
  return data;
}

void PromisedObject::write(bool is_acknowledged, std::size_t begin, std::size_t end,
                           std::uint64_t number) {
  records.resize(std::max(records.size(), end));
  for (std::size_t record = begin; record < end; ++record)
    records[record].set(is_acknowledged, number);
  bytes.change(is_acknowledged, [&](std::size_t old) { return std::max(old, end * record_bytes); });
}

void PromisedObject::truncate(bool is_acknowledged, std::size_t end) {
  records.resize(std::max(records.size(), end));
  for (std::size_t record = end; record < records.size(); ++record)
    records[record].set(is_acknowledged, 0);
  bytes.set(is_acknowledged, end * record_bytes);
}

void PromisedObject::make_durable(std::string_view reason) {
  bytes.make_durable(reason);
  mode.make_durable(reason);
  xattr.make_durable(reason);
  for (auto& record : records) record.make_durable(reason);
}

/// A disk writes back sector by sector, so each byte may come from another write in doubt.
std::optional<std::string> PromisedObject::objection(std::string_view data) const {
  if (data.size() < *bytes.values().begin() || data.size() > *bytes.values().rbegin())
    return fmt::format("has lost a size that {}: it has {} bytes instead of {}", bytes.reason(),
                       data.size(), fmt::join(bytes.values(), " or "));
  for (std::size_t record = 0; record * record_bytes < data.size(); ++record) {
    const std::string_view found = data.substr(record * record_bytes, record_bytes);
    std::vector<std::string> allowed;
    for (const std::uint64_t number : records[record].values())
      allowed.push_back(record_data(number, record));
    for (std::size_t at = 0; at < found.size(); ++at)
      if (std::ranges::none_of(allowed, [&](const auto& one) { return one[at] == found[at]; }))
        return fmt::format("has lost data that {}: byte {} is {}, and does not come from write {}",
                           records[record].reason(), record * record_bytes + at,
                           found[at] == 0 ? "zero" : "wrong",
                           fmt::join(records[record].values(), " or "));
  }
  return std::nullopt;
}

void PromisedTree::add_link(bool is_acknowledged, const Gfid& gfid) {
  objects.at(gfid).links.change(is_acknowledged, [](std::size_t links) { return links + 1; });
}

void PromisedTree::drop_link(bool is_acknowledged, const Gfid& gfid) {
  objects.at(gfid).links.change(is_acknowledged,
                                [](std::size_t links) { return links > 0 ? links - 1 : 0; });
}

void PromisedTree::sync_directory(const Gfid& directory) {
  for (auto& [name, target] : names) {
    if (name.first != directory) continue;
    target.make_durable(was_synced);
    if (target.values().size() == 1 && !target.allows(Gfid::null()))
      objects.at(*target.values().begin()).links.rule_out(0, was_synced);
  }
}

void PromisedTree::make_durable(std::string_view reason) {
  for (auto& [name, target] : names) target.make_durable(reason);
  for (auto& [gfid, object] : objects) {
    object.make_durable(reason);
    object.links.make_durable(reason);
  }
}

void PromisedTree::lose_unsynced() {
  for (auto& [name, target] : names) target.lose_unsynced();
  for (auto& [gfid, object] : objects) {
    object.links.lose_unsynced();
    object.bytes.lose_unsynced();
    object.mode.lose_unsynced();
    object.xattr.lose_unsynced();
    for (auto& record : object.records) record.lose_unsynced();
  }
}

bool PromisedTree::may_have_names(const Gfid& directory) const {
  return std::ranges::any_of(names, [&](const auto& name) {
    return name.first.first == directory &&
           name.second.values_after_loss() != std::set{Gfid::null()};
  });
}

bool PromisedTree::is_needed(const Name& name) const {
  const Promise<Gfid>& target = names.at(name);
  return !target.allows(Gfid::null()) ||
         std::ranges::any_of(target.values(), [&](const Gfid& gfid) {
           return !gfid.is_null() && !objects.at(gfid).links.allows(0);
         });
}

}  // namespace ashlar::sim
