// Where the change journal records that the brick's clock has been set back.
#pragma once

namespace ashlar::journal {

/// An xattr of the brick's directory .glusterfs. See docs/internals/change-journal.md.
inline constexpr const char* clock_xattr = "trusted.ashlar.journal-clock";

}  // namespace ashlar::journal
