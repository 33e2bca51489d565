// The console on the process's standard streams, with libedit on a terminal.
#include "cli/shell/console.h"

#include <editline/readline.h>
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>

namespace ashlar::cli {
namespace {

/// Reads one line of standard input through stdio, without line editing.
std::optional<std::string> read_plain_line() {
  char* line = nullptr;
  std::size_t capacity = 0;
  const ssize_t length = getline(&line, &capacity, stdin);
  std::optional<std::string> answer;
  if (length >= 0) {
    answer.emplace(line, static_cast<std::size_t>(length));
    if (answer->ends_with('\n')) answer->pop_back();
  }
  std::free(line);
  return answer;
}

}  // namespace

StandardConsole::StandardConsole() : is_terminal_(isatty(STDIN_FILENO) == 1) {
  // Otherwise, the log would take the number of a closed stream, and receive its text.
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (::fcntl(stream, F_GETFD) < 0 && ::open("/dev/null", O_RDONLY) < 0) std::perror("/dev/null");
}

bool StandardConsole::shows_on_terminal() const { return isatty(STDOUT_FILENO) == 1; }

void StandardConsole::out(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

std::error_code StandardConsole::out_checked(std::string_view text) {
  const auto handler = std::signal(SIGPIPE, SIG_IGN);
  // A network filesystem may report a failed write only at the sync, which pipes do not support.
  const bool is_written = std::fwrite(text.data(), 1, text.size(), stdout) == text.size() &&
                          std::fflush(stdout) == 0 &&
                          (::fsync(STDOUT_FILENO) == 0 || errno == EINVAL);
  const std::error_code error(is_written ? 0 : errno, std::generic_category());
  std::signal(SIGPIPE, handler);
  return error;
}

void StandardConsole::err(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stderr);
}

std::optional<std::string> StandardConsole::ask(std::string_view prompt) {
  if (!is_terminal_) {
    out(prompt);
    return read_plain_line();
  }
  // The line editor can only own the last line of a prompt.
  const std::size_t last_line = prompt.find_last_of('\n') + 1;  // npos + 1 is 0
  out(prompt.substr(0, last_line));
  char* line = readline(std::string(prompt.substr(last_line)).c_str());
  if (line == nullptr) return std::nullopt;
  std::string answer(line);
  std::free(line);
  return answer;
}

}  // namespace ashlar::cli
