// Extensions of the fops that create, remove and rename directory entries. GlusterFS's bricks
// ignore these keys (docs/internals/protocol-extensions.md).
#pragma once

#include "core/keys.h"

namespace ashlar::unlink_keys {

/// In an UNLINK, with the value 1: fail with EBUSY unless the file is a linkto file.
inline constexpr KeyName only_linkto{"unlink-only-if-dht-linkto-file"};

/// In an UNLINK, with the value 1: fail with EBUSY if the file has the linkto xattr.
inline constexpr KeyName no_linkto{"ashlar.unlink-no-linkto"};

/// In an UNLINK, with the value 1: fail with EBUSY if this is the file's last link. The client sets
/// it for a replica that lacks links which the other replicas have.
inline constexpr KeyName keeps_last{"ashlar.unlink-keeps-last"};

/// In the reply from protocol/client: the connection was lost, and the name was gone afterwards.
/// Either the request was carried out, or a rebalance has migrated the file.
inline constexpr KeyName found_gone{"ashlar.unlink-found-gone"};

/// The domain of distribute's copy lock (docs/internals/migration.md). A removal does not wait for
/// its holders, because they look the file up, and that lookup waits for a removal that has reached
/// only some replicas.
inline constexpr const char* copy_domain = "ashlar.file.copy";

/// In an unlink: distribute answers when the removal would survive a power loss. Unlike an
/// fsyncdir, this does not need the subvolumes that have nothing to do with the name.
inline constexpr KeyName durable_unlink{"ashlar.unlink-durably"};

}  // namespace ashlar::unlink_keys

namespace ashlar::create_keys {

/// In a MKNOD, SYMLINK or LINK: create the name only if the parent has this xattr value. The format
/// is the xattr's name, a NUL, and the value. CREATE uses glusterfs.preop.parent.key for the same
/// purpose. In these fops GlusterFS's bricks would take that key for an xattr of the new object,
/// and then set no further xattrs. They ignore names with this key's prefix.
inline constexpr KeyName parent_xattr{"glusterfs.internal-ctx.parent-xattr"};

}  // namespace ashlar::create_keys

namespace ashlar::rename_keys {

/// In the reply to a RENAME, with the value 1: both names were links to one file, so rename(2) left
/// both. A brick that has missed a change may see one file where the other replicas see two.
inline constexpr KeyName kept_both{"ashlar.rename-kept-both"};
/// In the xdata of an error, within the client: the RENAME or UNLINK was not sent to any brick.
inline constexpr KeyName not_sent{"ashlar.not-sent"};

/// In a LINK that is the first step of a rename: the gfid of the directory that holds the old name.
/// The brick applies the rules of rename(2) instead of those of link(2).
inline constexpr KeyName old_parent{"ashlar.rename-old-parent"};
/// In such a LINK, or in a RENAME: the owner of the file that is replaced on another brick.
inline constexpr KeyName replaced_uid{"ashlar.rename-replaced-uid"};

}  // namespace ashlar::rename_keys

namespace ashlar::victim_keys {

/// In an RMDIR or RENAME: the gfid of the directory to be removed or replaced. GlusterFS's protocol
/// sends only its name. Another directory of that name is left alone.
inline constexpr KeyName directory{"ashlar.victim"};
/// With the value 1: the client holds the entry lock on that directory. A client that creates an
/// entry there waits for this lock while it holds others, so the brick must not wait for those.
inline constexpr KeyName is_locked{"ashlar.victim-is-locked"};

}  // namespace ashlar::victim_keys
