// Keys of a LOOKUP that Ashlar's translators exchange. See
// docs/internals/protocol-extensions.md.
#pragma once

#include "core/keys.h"

namespace ashlar::lookup_keys {

/// The caller caches the reply for a second or longer, so a reply that is up to a second old will
/// do. Replicate and disperse remove the key.
inline constexpr KeyName may_be_old{"ashlar.may-be-old"};

/// The caller discards the object if the name is missing. While no reachable replica of the
/// directory has every change, the name may reappear, so the lookup, or the unlink that makes it,
/// fails instead. Bricks do not use the key.
inline constexpr KeyName for_certain{"ashlar.for-certain"};

/// Asks for the lowest link count of a file on any replica. If the replicas differ, an unlink may
/// remove the last link sooner than the usual count suggests.
inline constexpr KeyName fewest_links{"ashlar.fewest-links"};

/// In a brick's reply: the object has more xattrs than the brick can list, so the reply has only
/// those that the request has named.
inline constexpr KeyName xattrs_incomplete{"ashlar.xattrs-incomplete"};

/// A file has one xattr with this prefix for each of its links. The pattern requests all of them.
inline constexpr std::string_view gfid2path_prefix = "trusted.gfid2path.";
inline constexpr KeyName all_gfid2path{"trusted.gfid2path.*"};

}  // namespace ashlar::lookup_keys
