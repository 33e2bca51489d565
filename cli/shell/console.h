// The CLI's standard streams, behind an interface that tests can replace.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace ashlar::cli {

/// Standard output, standard error and the operator's answers, replaceable in tests.
class Console {
 public:
  virtual ~Console() = default;
  virtual void out(std::string_view text) = 0;
  /// As `out`, but returns the error if the text was not written completely.
  virtual std::error_code out_checked(std::string_view text) {
    out(text);
    return {};
  }
  virtual void err(std::string_view text) = 0;
  /// Shows `prompt` on standard output and reads one line without its newline.
  /// Returns nullopt at the end of input.
  virtual std::optional<std::string> ask(std::string_view prompt) = 0;
  /// Whether standard output is a terminal.
  virtual bool shows_on_terminal() const { return false; }
};

/// The process's own streams; questions are read with line editing when input is a terminal.
class StandardConsole final : public Console {
 public:
  StandardConsole();
  void out(std::string_view text) override;
  std::error_code out_checked(std::string_view text) override;
  void err(std::string_view text) override;
  std::optional<std::string> ask(std::string_view prompt) override;
  bool shows_on_terminal() const override;
  bool is_terminal() const { return is_terminal_; }

 private:
  bool is_terminal_;
};

}  // namespace ashlar::cli
