// The lexer of volfiles: keywords, words, quoted strings and # comments.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar {

enum class VolfileToken { word, volume, type, option, subvolumes, end_volume, end_of_file };

/// Splits volfile text into tokens.
class VolfileLexer {
 public:
  /// Both views must outlive the lexer.
  VolfileLexer(std::string_view text, std::string_view file_name)
      : text_(text), file_name_(file_name) {}

  /// Reads the next token; `kind`, `word`, `line` and `column` describe it afterwards.
  /// errors  inval: back-tick, stray backslash, missing end quote, NUL byte
  Result<Void> next();

  /// An error at the current token: "FILE:LINE:COLUMN: unexpected "TOKEN", expected `expected`".
  Error unexpected(std::string_view expected) const;
  /// An error at the current token: "FILE:LINE:COLUMN: `what`".
  Error error(std::string_view what) const;

  VolfileToken kind() const { return kind_; }
  /// The token's text, unquoted.
  const std::string& word() const { return word_; }
  std::size_t line() const { return line_; }

 private:
  bool at_end() const { return offset_ == text_.size(); }
  char peek() const { return text_[offset_]; }
  void advance();
  void skip_blanks_and_comments();
  Result<Void> read_word();
  Result<Void> read_quoted();
  Error error_here(std::string_view what);

  std::string_view text_;
  std::string_view file_name_;
  std::size_t offset_ = 0;
  std::size_t next_line_ = 1;
  std::size_t next_column_ = 1;
  VolfileToken kind_ = VolfileToken::end_of_file;
  std::string word_;
  std::size_t line_ = 1;
  std::size_t column_ = 1;
};

/// Whether `word` must be quoted to be read back as the same word.
bool needs_quotes(std::string_view word);

/// Prepares `text` for a one-line message: escapes control bytes as \xNN and truncates it.
std::string printable(std::string_view text);

}  // namespace ashlar
