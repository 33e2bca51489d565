// Keys with which a brick announces itself in its reply to SETVOLUME. GlusterFS's bricks send none
// of them, and GlusterFS's clients ignore them. See docs/internals/reconnect.md.
#pragma once

#include "core/keys.h"

namespace ashlar::handshake_keys {

/// With the value 1: the brick has ended this client's earlier sessions, so none of their requests
/// can still take effect.
inline constexpr KeyName fenced{"ashlar.fenced"};
/// The boot id of the brick's host, as text. A client with the same boot id runs on that host. For
/// a brick without a cache epoch, a new boot id means that unsynced writes may be lost.
inline constexpr KeyName boot_id{"ashlar.boot-id"};
/// In the request and in the reply, with the value 1: the sender knows pids::translator. GlusterFS
/// and earlier releases use pids::no_root_squash in its place.
inline constexpr KeyName translator_pid{"ashlar.translator-pid"};

}  // namespace ashlar::handshake_keys
