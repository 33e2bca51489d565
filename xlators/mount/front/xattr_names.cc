// The xattrs that applications may not change, and the conversion of xattr values for them.
#include "xlators/mount/front/xattr_names.h"

#include <algorithm>
#include <array>

#include "core/keys.h"

namespace ashlar::front {

Result<Void> check_changeable(std::string_view name) {
  constexpr std::array<std::string_view, 4> names = {keys::trusted_gfid.text, keys::volume_id.text,
                                                     "trusted.glusterfs.set-signature",
                                                     "trusted.glusterfs.get-signature"};
  if (name.starts_with("trusted.bit-rot.") || std::ranges::count(names, name) > 0)
    return fail(Errno::perm);
  return Void{};
}

std::string shown_value(std::string_view name, const DictValue& value) {
  std::string bytes = on_disk(value);
  if (const auto* text = std::get_if<DictText>(&value)) bytes = text->text;
  // Samba reads this value as a C string, so it must include the NUL.
  if (name.starts_with("glusterfs.get_real_filename:") && !bytes.ends_with('\0')) bytes += '\0';
  return bytes;
}

}  // namespace ashlar::front
