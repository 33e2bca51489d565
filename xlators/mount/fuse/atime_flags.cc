// Parses the access-time mount options and applies them with mount_setattr(2).
#include "xlators/mount/fuse/atime_flags.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "core/text/text_parts.h"
#include "protocol/mount/system_calls.h"

namespace ashlar::fuse {
namespace {

struct Word {
  std::string_view name;
  std::uint64_t set = 0, clear = 0;
};

// A negated option selects the kernel's default, relatime. lazytime has no effect here, because it
// concerns the bricks' file systems.
constexpr std::array atime_words = {
    Word{"atime", MOUNT_ATTR_RELATIME, MOUNT_ATTR__ATIME},
    Word{"noatime", MOUNT_ATTR_NOATIME, MOUNT_ATTR__ATIME},
    Word{"relatime", MOUNT_ATTR_RELATIME, MOUNT_ATTR__ATIME},
    Word{"norelatime", MOUNT_ATTR_RELATIME, MOUNT_ATTR__ATIME},
    Word{"strictatime", MOUNT_ATTR_STRICTATIME, MOUNT_ATTR__ATIME},
    Word{"nostrictatime", MOUNT_ATTR_RELATIME, MOUNT_ATTR__ATIME},
    Word{"diratime", 0, MOUNT_ATTR_NODIRATIME},
    Word{"nodiratime", MOUNT_ATTR_NODIRATIME, 0},
    Word{"lazyatime"},
    Word{"nolazyatime"},
};

}  // namespace

AtimeFlags AtimeFlags::take_from(std::string& options) {
  AtimeFlags flags;
  std::string others;
  for (std::string_view rest = options; !rest.empty();) {
    const std::string_view option = take_until(rest, ',');
    const auto* word = std::ranges::find(atime_words, option, &Word::name);
    if (word != atime_words.end()) {
      flags.set = (flags.set & ~word->clear) | word->set;
      flags.clear = (flags.clear & ~word->set) | word->clear;
    } else {
      others.append(others.empty() ? "" : ",").append(option);
    }
  }
  options = std::move(others);
  return flags;
}

Errno AtimeFlags::apply(const std::string& mount_point) const {
  if (set == 0 && clear == 0) return Errno::ok;
  mount_attr change{.attr_set = set, .attr_clr = clear, .propagation = 0, .userns_fd = 0};
  const int status = mount_calls::mount_setattr(AT_FDCWD, mount_point.c_str(), 0, change);
  return status == 0 ? Errno::ok : last_errno();
}

}  // namespace ashlar::fuse
