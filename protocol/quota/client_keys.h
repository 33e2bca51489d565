// The keys with which a client asks a brick whether a change fits within the quotas
// (docs/internals/quota.md). GlusterFS's bricks ignore keys with the prefix glusterfs.internal-ctx.
#pragma once

#include "core/keys.h"

namespace ashlar::quota_keys {

/// In an OPEN, CREATE, WRITE, FXATTROP, FSTAT or LOOKUP, with the value 1. The reply then has the
/// bytes by which the file's usage may grow, unless no limit on bytes applies to the file.
inline constexpr KeyName room{"glusterfs.internal-ctx.quota-room"};

/// In a RENAME or LINK, with the value 1: fail with EDQUOT if a directory or a striped file would
/// come under another limit. The client then asks all bricks for `move_xattr`, and repeats the
/// request without this key if the whole object fits.
inline constexpr KeyName unmeasured{"glusterfs.internal-ctx.quota-unmeasured"};
/// A virtual xattr of a directory: the MoveReport (protocol/quota/move.h) for a move of the object
/// `moved_object`, a gfid in the request's xdata, into that directory.
inline constexpr KeyName move_xattr{"glusterfs.quota-move"};
inline constexpr KeyName moved_object{"glusterfs.internal-ctx.quota-moved-object"};
/// A cluster translator joins the values of `move_xattr` from its children with one of these.
inline constexpr char between_copies = '|', between_parts = '+';

}  // namespace ashlar::quota_keys
