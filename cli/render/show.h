// Helpers that print a reply in the forms common to several commands.
#pragma once

#include <string>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/render/document.h"

namespace ashlar::cli {

Output success(std::string text);
/// `text` on standard error with the exit code of the reply.
Output failure(const Exchange& exchange, std::string text);

/// A document. As in GlusterFS, the exit code is usually 0 even if glusterd refused the command.
Output document(Element root, int exit_code = 0);
/// The usual document: the envelope of `reply`, with `body` as its last element.
Output document(const Reply& reply, Element body);
/// The envelope with cliOp and output, for commands without a body of their own.
Element generic_form(const Reply& reply, std::string_view operation, std::string_view output);

/// "PREFIX: failed: REASON", or "PREFIX: failed" when glusterd gave no reason.
std::string failed_line(std::string_view prefix, const Reply& reply);

/// "PREFIX: success" or failed_line; as XML the generic form with `operation`, where an empty
/// `failed_output` stands for the reason.
struct SimpleTexts {
  std::string_view prefix;
  std::string_view operation;
  std::string_view done_output;
  std::string_view failed_output;
};
Output show_simple(const Exchange& exchange, const SimpleTexts& texts);

/// Prints the reply's message, or `failed`. For commands without data or XML of their own.
Output show_message(const Exchange& exchange, std::string failed);

/// Adds the warning of a successful reply, if it has one.
Output with_reply_warning(const Exchange& exchange, Output output);

}  // namespace ashlar::cli
