// The rules of --json for failures and for commands without a document; see docs/reference/json.md.
#pragma once

#include <string>
#include <string_view>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// Puts the text of a command that has no document into one. A failure gets a nonzero exit code,
/// which it lacks with --xml.
Output as_json(const Reply& reply, Output shown);

/// The document for a request that got no reply.
std::string json_failure(int op_errno, std::string_view reason);

}  // namespace ashlar::cli
