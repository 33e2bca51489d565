// The file of a checkpoint is a sequence of fields, each as LENGTH:BYTES and a newline.
#include "xlators/cluster/distribute/rebalance/checkpoint.h"

#include <fmt/format.h>

#include <vector>

#include "core/text/text_parts.h"

namespace ashlar::distribute {
namespace {

constexpr std::string_view checkpoint_format = "rebalance checkpoint 1";

}  // namespace

void Checkpoint::advance_to(std::string_view position) {
  if (position > next) next = position;
  further.erase(further.begin(), further.lower_bound(next));
}

std::string Checkpoint::encode() const {
  std::string text;
  const auto add = [&](std::string_view field) {
    text += fmt::format("{}:", field.size());
    text.append(field).append("\n");
  };
  add(checkpoint_format);
  for (const std::string* field : {&task, &crawl, &next}) add(*field);
  add(remaining_files::encode(remaining));
  add(std::to_string(commit_hash));
  for (const std::uint64_t number : {scanned, failures, skipped, found_on_decommissioned})
    add(std::to_string(number));
  for (const std::string& position : further) add(position);
  return text;
}

std::optional<Checkpoint> Checkpoint::decode(std::string_view text) {
  constexpr std::size_t fixed_fields = 10;
  std::vector<std::string> fields;
  while (!text.empty()) {
    const std::size_t colon = text.find(':');
    std::size_t length = 0;
    if (colon == std::string_view::npos || !parse_whole(text.substr(0, colon), length) ||
        length >= text.size() - colon - 1)
      return std::nullopt;
    fields.emplace_back(text.substr(colon + 1, length));
    text.remove_prefix(colon + length + 2);
  }
  if (fields.size() < fixed_fields || fields[0] != checkpoint_format) return std::nullopt;
  Checkpoint stored{.task = fields[1],
                    .crawl = fields[2],
                    .next = fields[3],
                    .further = {fields.begin() + fixed_fields, fields.end()},
                    .remaining = remaining_files::decode(fields[4])};
  if (!parse_whole(fields[5], stored.commit_hash) || !parse_whole(fields[6], stored.scanned) ||
      !parse_whole(fields[7], stored.failures) || !parse_whole(fields[8], stored.skipped) ||
      !parse_whole(fields[9], stored.found_on_decommissioned))
    return std::nullopt;
  return stored;
}

}  // namespace ashlar::distribute
