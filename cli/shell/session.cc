// Executes a command: finds it in the grammar, parses it, calls glusterd and prints the reply.
#include "cli/shell/session.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

#include "cli/commands/help.h"
#include "cli/render/fields.h"
#include "cli/render/json.h"
#include "cli/shell/words.h"

namespace ashlar::cli {

Refusal Refusal::usage(std::string_view line) {
  Refusal refusal;
  if (!line.empty()) refusal.err = fmt::format("{}\n", line);
  return refusal;
}

Refusal Refusal::usage_after(std::string_view line) { return {.out = fmt::format("{}\n", line)}; }

Refusal Refusal::declined() { return {.out = "", .err = "", .with_usage = false, .exit_code = 0}; }

Refusal Refusal::failure(std::string_view line) {
  return {.out = "", .err = fmt::format("{}\n", line), .with_usage = false, .exit_code = 1};
}

Words split_words(std::string_view line) {
  Words words;
  while (true) {
    const std::size_t start = line.find_first_not_of(" \t\r\n");
    if (start == std::string_view::npos) return words;
    line.remove_prefix(start);
    const std::string_view word = line.substr(0, line.find_first_of(" \t\r\n"));
    words.emplace_back(word);
    line.remove_prefix(word.size());
  }
}

int Session::run_line(std::string_view line) {
  Options for_line = options_;
  const auto words = take_options(split_words(line), for_line);
  if (!words) return print({words.error().out, words.error().err, words.error().exit_code});
  if (for_line.show != Options::Show::nothing) return print(show_information(for_line.show));
  if (words->empty()) return 0;
  std::swap(options_, for_line);
  const int exit_code = run(*words);
  std::swap(options_, for_line);
  return exit_code;
}

int Session::run(const Words& words) {
  const auto found = WordTree::grammar().find(words);
  if (found) return execute(*found->command, found->args, words);
  const auto [position, incomplete] = found.error();
  const std::string complaint =
      incomplete ? std::string("unrecognized command\n")
                 : fmt::format("unrecognized word: {} (position {})\n", words[position], position);
  return print({.out = complaint + usage_block(), .err = "", .exit_code = 1});
}

int Session::execute(const Command& command, Args args, const Words& words) {
  timeout_ = options_.timeout.value_or(std::chrono::seconds(command.timeout_s));
  if (command.local != nullptr) return print(command.local(*this, args));
  Parsed request = command.parse(*this, args);
  if (!request) return refuse(command, request.error());
  request->command = fmt::format("{}", fmt::join(words, " "));
  Result<Reply> reply = call(*request);
  try {
    if (reply && reply->op_ret == 0 && command.await != nullptr)
      reply = command.await(*this, *reply);
    if (!reply) return report_no_answer(command, reply.error());
    Output shown = command.show({*request, *reply, options_.xml || options_.json,
                                 console_.shows_on_terminal(), options_.json});
    if (!options_.xml && !options_.json && reply->data.contains("notes"))
      for (const nlohmann::json& note : list(reply->data, "notes"))
        shown.err += fmt::format("Note: {}\n", as_text(note));
    if (options_.json) shown = as_json(*reply, std::move(shown));
    return print(shown);
  } catch (const BadReply& bad) {
    log_.error("reply to {}: {}", request->op, bad.what());
    return print({.out = "",
                  .err = fmt::format("glusterd's answer to {} cannot be shown: {}; do gluster and "
                                     "glusterd come from the same release?\n",
                                     request->op, bad.what()),
                  .exit_code = 1});
  }
}

int Session::report_no_answer(const Command& command, const Error& error) {
  const Refusal refusal = no_answer(error);
  if (!options_.json) return refuse(command, refusal);
  const std::string reason = refusal.out.substr(0, refusal.out.find_last_not_of('\n') + 1);
  // Scripts know only one code for a failed connection.
  const Errno code = error == Errno::acces ? Errno::notconn : error.code;
  return print({.out = json_failure(static_cast<int>(code), reason),
                .err = refusal.err,
                .exit_code = refusal.exit_code});
}

Result<Reply> Session::call(const Request& request) {
  Result<Reply> reply = server_.call(request, timeout_);
  if (reply && reply->op_ret != 0)
    log_.error("{} failed: op_ret {}, op_errno {}: {}", request.op, reply->op_ret, reply->op_errno,
               reply->op_errstr);
  return reply;
}

void Session::show_progress(std::string_view line) {
  if (console_.shows_on_terminal() && !options_.xml && !options_.json)
    console_.out(fmt::format("\r{}\x1b[K", line));
}

Refusal Session::no_answer(const Error& error) {
  log_.error("{}", describe(error));
  std::string text;
  if (error == Errno::notconn || error == Errno::acces) {
    text = "Connection failed. Please check if gluster daemon is operational.\n";
  } else if (error == Errno::timedout) {
    text = "Error : Request timed out\n";
  } else {
    text = fmt::format("Error : {}\n", describe(error));
  }
  std::string cause = error == Errno::acces ? fmt::format("Note: {}.\n", error.detail) : "";
  return {.out = std::move(text), .err = std::move(cause), .with_usage = false, .exit_code = 1};
}

int Session::print(const Output& output) {
  std::string out;
  if (output.document)
    out = options_.json ? json_text(*output.document) : xml_text(*output.document);
  out += output.out;
  if (output.advice_if_lost.empty()) {
    if (!out.empty()) console_.out(out);
  } else if (const std::error_code error = console_.out_checked(out)) {
    console_.err(fmt::format("Cannot write to standard output: {}. {}\n", error.message(),
                             output.advice_if_lost));
    return 1;
  }
  if (!output.err.empty()) console_.err(output.err);
  return output.exit_code;
}

int Session::refuse(const Command& command, const Refusal& refusal) {
  Output output{.out = refusal.out, .err = refusal.err, .exit_code = refusal.exit_code};
  if (refusal.with_usage) output.err += fmt::format("\nUsage:\n{}\n\n", command.usage);
  return print(output);
}

bool Session::confirm(std::string_view question) {
  if (options_.script_mode) return true;
  std::optional<std::string> answer = console_.ask(fmt::format("{} (y/n) ", question));
  if (!answer) console_.out("gluster cli read error\n");
  std::string word = answer.value_or("");
  std::ranges::transform(word, word.begin(), [](unsigned char c) { return std::tolower(c); });
  if (word == "y" || word == "yes") return true;
  if (word != "n" && word != "no") console_.out("Invalid input, please enter y/n\n");
  return false;
}

}  // namespace ashlar::cli
