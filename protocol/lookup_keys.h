// Words of a LOOKUP that translators of one client share.
#pragma once

#include "core/keys.h"

namespace ashlar::lookup_keys {

/// Whoever asks will believe the answer for a second or longer: it may be a second old by now. No brick gets to see it.
inline constexpr KeyName may_be_old{"ashlar.may-be-old"};

/// Whoever asks forgets the object when the name is gone. While no copy of the directory is there that has every change, the
/// name may come back: such a lookup, or the unlink that looks, fails then. Bricks have no use for it.
inline constexpr KeyName for_certain{"ashlar.for-certain"};

/// Asks replicas for the fewest names that any copy of a file has. Where they differ, more may go than one thinks.
inline constexpr KeyName fewest_links{"ashlar.fewest-links"};

/// A file has an xattr for each of its names; they begin so, and this pattern asks for all.
inline constexpr std::string_view gfid2path_prefix = "trusted.gfid2path.";
inline constexpr KeyName all_gfid2path{"trusted.gfid2path.*"};

}  // namespace ashlar::lookup_keys
