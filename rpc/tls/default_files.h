// Where the TLS files of clients and bricks are if no option names them.
#pragma once

#include <unistd.h>

#include <string>

namespace ashlar {

/// Returns the path in /etc/ssl, unless the file exists only where Debian's GlusterFS has it.
/// Blocks briefly.
/// name  "glusterfs.pem", "glusterfs.key" or "glusterfs.ca"
inline std::string default_tls_file(const std::string& name) {
  const std::string first = "/etc/ssl/" + name, second = "/usr/lib/ssl/" + name;
  return ::access(first.c_str(), F_OK) != 0 && ::access(second.c_str(), F_OK) == 0 ? second : first;
}

}  // namespace ashlar
