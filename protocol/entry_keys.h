// What our own clients ask of an UNLINK beyond GlusterFS's protocol; bricks that do not know it pass it by.
#pragma once

#include "core/keys.h"

namespace ashlar::unlink_keys {

/// In the request, with the value 1: what has the xattr linkto stays, and the answer is EBUSY.
inline constexpr KeyName no_linkto{"ashlar.unlink-no-linkto"};

/// In the request, with the value 1: the last name of a file stays, and the answer is EBUSY. For who knows that others have it
/// by another name.
inline constexpr KeyName keeps_last{"ashlar.unlink-keeps-last"};

/// In our own client's answer: the connection was lost, and the name is not there. Whether the request was carried out, or
/// a rebalance has moved the file, it does not know.
inline constexpr KeyName found_gone{"ashlar.unlink-found-gone"};

/// A domain of inode locks whose holders a removal does not wait for: distribute's copy lock (docs/internals/migration.md). They look the
/// file up, which waits for the removal where that has come to some replicas only.
inline constexpr const char* copy_domain = "ashlar.file.copy";

/// In an unlink: distribute answers when the removal would survive a power loss. Unlike an fsyncdir,
/// this does not need the subvolumes that have nothing to do with the name.
inline constexpr KeyName durable_unlink{"ashlar.unlink-durably"};

}  // namespace ashlar::unlink_keys

namespace ashlar::create_keys {

/// The name is made only if the parent has this xattr: its name, a zero, its value. As glusterfs.preop.parent.key in CREATE,
/// which GlusterFS's bricks take for an xattr of the new object here, and then set none after it. Names that begin like
/// this one they leave alone.
inline constexpr KeyName parent_xattr{"glusterfs.internal-ctx.parent-xattr"};

}  // namespace ashlar::create_keys

namespace ashlar::rename_keys {

/// In the reply, with the value 1: both names led to the same file, so that rename(2) left both.
/// A brick that missed a change may see that where the others see two files.
inline constexpr KeyName kept_both{"ashlar.rename-kept-both"};
/// In the xdata of an error: no brick was asked to rename anything.
inline constexpr KeyName not_sent{"ashlar.not-sent"};

/// In a LINK that is the first step of a rename: the gfid of the directory that holds the old name.
/// The brick applies the rules of rename(2) instead of those of link(2).
inline constexpr KeyName old_parent{"ashlar.rename-old-parent"};
/// In such a LINK, or in a RENAME: the owner of the file that is replaced on another brick.
inline constexpr KeyName replaced_uid{"ashlar.rename-replaced-uid"};

}  // namespace ashlar::rename_keys

namespace ashlar::victim_keys {

/// In the request: the gfid of the directory that is to go. Another one of that name stays.
inline constexpr KeyName directory{"ashlar.victim"};
/// In the request, with the value 1: the client has locked that directory for changes of names. Whoever makes something there waits
/// for it, and has other locks: the brick must not wait for these.
inline constexpr KeyName is_locked{"ashlar.victim-is-locked"};

}  // namespace ashlar::victim_keys
