// The success and failure lines, and the generic XML form, that most commands print.
#include "cli/render/show.h"

#include <fmt/format.h>

#include "cli/render/fields.h"

namespace ashlar::cli {

Output success(std::string text) { return {.out = std::move(text), .err = "", .exit_code = 0}; }

Output failure(const Exchange& exchange, std::string text) {
  return {.out = "", .err = std::move(text), .exit_code = exchange.exit_code()};
}

Output document(Element root, int exit_code) {
  return {.exit_code = exit_code, .document = std::move(root)};
}

Output document(const Reply& reply, Element body) {
  Element root = envelope(reply);
  root.children.push_back(std::move(body));
  return document(std::move(root));
}

Element generic_form(const Reply& reply, std::string_view operation, std::string_view output) {
  Element root = envelope(reply);
  root.add("cliOp", operation);
  root.add("output", output);
  return root;
}

std::string failed_line(std::string_view prefix, const Reply& reply) {
  if (reply.op_errstr.empty()) return fmt::format("{}: failed\n", prefix);
  return fmt::format("{}: failed: {}\n", prefix, reply.op_errstr);
}

Output show_simple(const Exchange& exchange, const SimpleTexts& texts) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) {
    const std::string_view refused =
        texts.failed_output.empty() ? std::string_view(reply.op_errstr) : texts.failed_output;
    return document(
        generic_form(reply, texts.operation, exchange.failed() ? refused : texts.done_output));
  }
  if (exchange.failed()) return failure(exchange, failed_line(texts.prefix, reply));
  return success(fmt::format("{}: success\n", texts.prefix));
}

Output show_message(const Exchange& exchange, std::string failed) {
  if (exchange.xml) return document(envelope(exchange.reply));
  if (exchange.failed()) return failure(exchange, std::move(failed));
  const std::string message = optional_text(exchange.reply.data, "message");
  return success(message.empty() ? message : message + "\n");
}

Output with_reply_warning(const Exchange& exchange, Output output) {
  if (const std::string warning = optional_text(exchange.reply.data, "warning"); !warning.empty())
    output.err = fmt::format("Warning: {}.\n", warning);
  return output;
}

}  // namespace ashlar::cli
