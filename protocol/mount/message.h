// The messages on a mount's control socket, which is a Unix socket of type SOCK_SEQPACKET.
// Processes of different releases exchange them, so a verb never changes its meaning. See
// docs/internals/client-restart.md.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "core/storage/files.h"

namespace ashlar::mount_control {

namespace verbs {
/// The client answers with `device`, and sends `suspended` before it exits for a suspension. Both
/// carry the descriptor that the holder must keep from then on.
inline constexpr std::string_view hold = "hold", device = "device", suspended = "suspended";
/// The client sends this to its holders when it ends the mount itself.
inline constexpr std::string_view unmounted = "unmounted";
/// The client answers with `ok` and exits.
inline constexpr std::string_view suspend = "suspend";
/// The steps of a planned restart. The client answers `describe` and `hand_over` with `ok`. It
/// answers `commit` with `ok` and exits.
inline constexpr std::string_view describe = "describe", hand_over = "hand-over", commit = "commit";
/// The client answers with `ok` when it has sent the changes of closed files and of names. A client
/// that is ending closes the connection instead, after it has sent them.
inline constexpr std::string_view drain = "drain";
inline constexpr std::string_view ok = "ok";
/// The body is an errno, a space and a sentence.
inline constexpr std::string_view error = "error";
}  // namespace verbs

struct Message {
  std::string verb;
  std::string body;  ///< Any bytes. A message has at most 64 KiB.
  std::vector<Descriptor> descriptors;
};

/// Connects to the client of a mount. Never blocks, and returns a non-blocking socket.
/// errors  noent: the mount has no control socket · connrefused: no client serves the mount ·
///         again: the client does not accept connections at present
Result<Descriptor> connect_to_client(std::string_view mount_id);

/// Sends a message with at most four descriptors. Never blocks.
/// errors  pipe: the peer has closed the connection
Result<Void> send_message(int socket, std::string_view verb, std::string_view body = {},
                          std::span<const int> descriptors = {});
Result<Void> send_error(int socket, const Error& error);

/// Returns the next message, or the error that an `error` message carries. Blocks for at most
/// `timeout_ms`, or without a limit if that is negative.
/// errors  again: no message has arrived · connreset: the peer has closed the connection
Result<Message> receive_message(int socket, int timeout_ms);

}  // namespace ashlar::mount_control
