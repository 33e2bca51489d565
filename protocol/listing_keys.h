// The keys that ask for a cheaper listing, or for a comparison of listings. See
// docs/internals/protocol-extensions.md.
#pragma once

#include <cstdint>

#include "core/keys.h"

namespace ashlar::listing_keys {

/// In a READDIR: each entry other than "." and ".." gets its gfid and its type, but no other
/// attribute. The gfid stays null if it cannot be read.
/// In a request for the ancestry of a directory: the reply has only the gfid of the parent, and the
/// gfid and name of the directory.
inline constexpr KeyName gfids_only{"ashlar.gfids-only"};

/// What a digest covers: the names of the entries, or also the sizes of the regular files.
enum class Digest : std::uint8_t { names = 1, names_and_sizes = 2 };
/// In a READDIR, with a Digest: the reply has no entries, but a hash of the whole directory under
/// this key. The hash is independent of the order of the entries.
inline constexpr KeyName digest{"ashlar.listing-digest"};

/// In a READDIRP: the caller caches the listing. Replicate and disperse compare the directory on
/// their bricks, and fail with EAGAIN if it differs.
inline constexpr KeyName must_agree{"ashlar.listing-must-agree"};

}  // namespace ashlar::listing_keys
