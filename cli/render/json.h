// What `gluster --json` prints: the document of --xml with the types that XML lacks.
#pragma once

#include <string>
#include <string_view>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// The document as JSON. Each element is a member by its name; those that may come several times are
/// lists, however many there are; numbers are numbers, unknown ones null, yes and no booleans.
/// Nothing when `xml` is no document.
std::string json_of_xml(std::string_view xml);

/// What a command showed as XML or text, as JSON. Failures have their exit code, which they lack as
/// XML.
Output as_json(const Reply& reply, Output shown);

/// For a request without a reply.
std::string json_failure(int op_errno, std::string_view reason);

}  // namespace ashlar::cli
