// TLS between glusterd and the processes that ask it for volfiles and ports. It is on if the file
// secure-access exists in glusterd's directory, which must be the same on every host
// (docs/guide/tls.md).
#pragma once

#include <memory>
#include <string>

#include "rpc/tls/context.h"

namespace ashlar {

inline constexpr char secure_access_directory[] = "/var/lib/glusterd";

/// Whether the file is there. Blocks.
bool has_secure_access(const std::string& directory = secure_access_directory);

/// Returns the credentials for management connections; null if the file is missing. The file may
/// contain lines of the form "option KEY VALUE" with the keys of TlsOptions. Suspends.
/// named  the files that the process uses for bricks. They apply if the file names no others and
///        the default files are missing, because a host may have separate ones for glusterd.
std::shared_ptr<TlsCredentials> management_credentials(
    const std::string& directory = secure_access_directory, const TlsFiles& named = {});

}  // namespace ashlar
