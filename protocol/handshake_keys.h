// Keys with which a brick announces itself in its reply to SETVOLUME. GlusterFS's bricks send none
// of them, and GlusterFS's clients ignore them. See docs/internals/reconnect.md.
#pragma once

#include <string_view>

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
/// In the request, with the value 1: the client has files to reopen. In the reply: the brick wants
/// a SET_LK_VER when the client has reopened them and reclaimed their locks.
inline constexpr KeyName reopens{"ashlar.reopens"};
/// Until then, the brick lists a call with this name among the client's calls in progress.
inline constexpr std::string_view reopening_call = "REOPEN";

}  // namespace ashlar::handshake_keys
