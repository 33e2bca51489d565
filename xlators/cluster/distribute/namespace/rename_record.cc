// Encodes the record of a rename. Slashes separate the fields, because no name contains one.
#include "xlators/cluster/distribute/namespace/rename_record.h"

#include <fmt/format.h>

#include <array>

namespace ashlar::distribute {

std::string RenameRecord::encode() const {
  return fmt::format("{}/{}/{}/{}/{}/{}/{}/{}", gfid.text(), victim.text(), from.parent.text(),
                     from.name, to.parent.text(), to.name, has_flag ? "f" : "-", hashed);
}

std::optional<RenameRecord> RenameRecord::decode(std::string_view text) {
  std::array<std::string_view, 7> fields;
  for (std::string_view& field : fields) {
    const std::size_t slash = text.find('/');
    if (slash == 0 || slash == std::string_view::npos) return std::nullopt;
    field = text.substr(0, slash);
    text.remove_prefix(slash + 1);
  }
  const std::optional<Gfid> object = Gfid::parse(fields[0]), replaced = Gfid::parse(fields[1]);
  const std::optional<Gfid> old_parent = Gfid::parse(fields[2]);
  const std::optional<Gfid> new_parent = Gfid::parse(fields[4]);
  if (!object || !replaced || !old_parent || !new_parent) return std::nullopt;
  return RenameRecord{.gfid = *object,
                      .victim = *replaced,
                      .from = {*old_parent, std::string(fields[3])},
                      .to = {*new_parent, std::string(fields[5])},
                      .hashed = std::string(text),
                      .has_flag = fields[6] == "f"};
}

}  // namespace ashlar::distribute
