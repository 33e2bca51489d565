// Converts the output of --xml into typed JSON for --json; see docs/reference/json.md.
#pragma once

#include <string>
#include <string_view>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// Converts `xml` to JSON. Each element becomes a member of the same name. An element that can
/// repeat always becomes an array. Numbers, unknown numbers and flags become JSON numbers, null and
/// booleans. Returns an empty string if `xml` is not a document.
std::string json_of_xml(std::string_view xml);

/// Converts a command's XML or text output to JSON. A failure gets a nonzero exit code, which it
/// lacks with --xml.
Output as_json(const Reply& reply, Output shown);

/// The document for a request that got no reply.
std::string json_failure(int op_errno, std::string_view reason);

}  // namespace ashlar::cli
