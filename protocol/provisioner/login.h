// How a provisioner, such as the CSI controller, authenticates to glusterd, and the names that it
// may use. See docs/internals/cli-protocol.md.
#pragma once

#include <string>
#include <string_view>

namespace ashlar::provisioner {

/// The protocol name in a provisioner's TLS ClientHello.
inline constexpr char tls_protocol[] = "ashlar-provisioner";
/// The operation of the first request on a connection.
inline constexpr std::string_view login = "provisioner-login";

/// Each side proves the token with a digest of its role and the connection's secret, so that it
/// cannot replay the other side's proof.
inline constexpr char client_role[] = "provisioner", server_role[] = "glusterd";

/// The names of a provisioner's snapshots begin with this. A provisioner's name has no hyphen, so
/// no prefix begins with another.
inline std::string snapshot_prefix(std::string_view name) {
  return "csi-" + std::string(name) + "-";
}

/// Whether the path is absolute and has no NUL, no trailing slash and no component that is empty,
/// "." or "..".
inline bool is_normal_path(std::string_view path) {
  if (path == "/") return true;
  const std::string closed = std::string(path) + "/";
  return path.starts_with('/') && !path.contains('\0') && !closed.contains("//") &&
         !closed.contains("/./") && !closed.contains("/../");
}

/// Whether `path` is normal and lies strictly below the normal path `directory`.
inline bool is_below(std::string_view path, std::string_view directory) {
  return is_normal_path(path) && path.size() > directory.size() && path.starts_with(directory) &&
         (directory == "/" || path[directory.size()] == '/');
}

}  // namespace ashlar::provisioner
