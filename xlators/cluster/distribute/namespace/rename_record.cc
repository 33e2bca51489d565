// Encodes the record of a rename. Slashes separate the fields, because no name contains one.
#include "xlators/cluster/distribute/namespace/rename_record.h"

#include <fmt/format.h>

#include <array>

namespace ashlar::distribute {

void RenameRecord::set_victim(const Iatt& file) {
  constexpr std::uint64_t spread = 0x9e3779b97f4a7c15;
  const std::uint64_t digest = static_cast<std::uint64_t>(file.mtime.sec) * 1'000'000'000 +
                               file.mtime.nsec + file.size * spread;
  for (std::size_t i = 0; i < sizeof digest; ++i)
    id.bytes[sizeof digest + i] = static_cast<std::uint8_t>(digest >> (8 * i));
  victim = file.gfid;
}

bool RenameRecord::is_unchanged_victim(const Iatt& file) const {
  RenameRecord now{.id = id};
  now.set_victim(file);
  return now.victim == victim && now.id == id;
}

std::string RenameRecord::encode() const {
  return fmt::format("{}/{}/{}/{}/{}/{}/{}/{}/{}", id.text(), gfid.text(), victim.text(),
                     from.parent.text(), from.name, to.parent.text(), to.name, has_flag ? "f" : "-",
                     subvolume);
}

std::optional<RenameRecord> RenameRecord::decode(std::string_view text) {
  std::array<std::string_view, 8> fields;
  for (std::string_view& field : fields) {
    const std::size_t slash = text.find('/');
    if (slash == 0 || slash == std::string_view::npos) return std::nullopt;
    field = text.substr(0, slash);
    text.remove_prefix(slash + 1);
  }
  const auto gfid_at = [&](std::size_t i) { return Gfid::parse(fields[i]).value_or(Gfid::null()); };
  RenameRecord record{.id = gfid_at(0),
                      .gfid = gfid_at(1),
                      .victim = gfid_at(2),
                      .from = {gfid_at(3), std::string(fields[4])},
                      .to = {gfid_at(5), std::string(fields[6])},
                      .subvolume = std::string(text),
                      .has_flag = fields[7] == "f"};
  if (record.gfid.is_null() || record.from.parent.is_null() || record.to.parent.is_null() ||
      record.from == record.to)
    return std::nullopt;
  return record;
}

}  // namespace ashlar::distribute
