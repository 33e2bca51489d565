// Splits volfile text into tokens, and tracks line and column for error messages.
#include "volfiles/lexer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace ashlar {
namespace {

constexpr std::string_view origin = "volfile";

// GlusterFS's scanner also accepts the spelling "subvolumeS".
constexpr std::array<std::pair<std::string_view, VolfileToken>, 6> keywords = {{
    {"volume", VolfileToken::volume},
    {"type", VolfileToken::type},
    {"option", VolfileToken::option},
    {"subvolumes", VolfileToken::subvolumes},
    {"subvolumeS", VolfileToken::subvolumes},
    {"end-volume", VolfileToken::end_volume},
}};

VolfileToken classify(std::string_view word) {
  for (const auto& [text, kind] : keywords) {
    if (word == text) return kind;
  }
  return VolfileToken::word;
}

constexpr bool is_separator(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }
constexpr bool ends_word(char c) {
  return is_separator(c) || c == '"' || c == '\\' || c == '`' || c == '\0';
}

constexpr std::string_view no_backticks =
    "a back-tick would run a shell command, which is refused; write the command's output instead, "
    "or \\` for a plain back-tick";
constexpr std::string_view no_backslash =
    "a backslash is only allowed inside quotes; put the word in \"…\" and double the backslash";
constexpr std::string_view no_nul = "a NUL byte is not text; remove it";

}  // namespace

bool needs_quotes(std::string_view word) {
  return word.empty() || word.front() == '#' || std::ranges::any_of(word, ends_word) ||
         classify(word) != VolfileToken::word;
}

std::string printable(std::string_view text) {
  constexpr std::size_t length_max = 80;
  std::string out;
  for (const char c : text.substr(0, length_max)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f) {
      out += fmt::format("\\x{:02x}", byte);
    } else {
      out += c;
    }
  }
  if (text.size() > length_max) out += "…";
  return out;
}

void VolfileLexer::advance() {
  if (peek() == '\n') {
    ++next_line_;
    next_column_ = 1;
  } else {
    ++next_column_;
  }
  ++offset_;
}

void VolfileLexer::skip_blanks_and_comments() {
  while (!at_end()) {
    if (peek() == '#') {
      while (!at_end() && peek() != '\n') advance();
    } else if (is_separator(peek())) {
      advance();
    } else {
      return;
    }
  }
}

Result<Void> VolfileLexer::next() {
  skip_blanks_and_comments();
  word_.clear();
  line_ = next_line_;
  column_ = next_column_;
  if (at_end()) {
    kind_ = VolfileToken::end_of_file;
    return Void{};
  }
  return peek() == '"' ? read_quoted() : read_word();
}

Result<Void> VolfileLexer::read_word() {
  while (!at_end()) {
    if (text_.substr(offset_, 2) == "\\`") {  // an escaped back-tick is plain text everywhere
      advance();
    } else if (ends_word(peek())) {
      break;
    }
    word_ += peek();
    advance();
  }
  if (!at_end()) {
    if (peek() == '`') return std::unexpected(error_here(no_backticks));
    if (peek() == '\\') return std::unexpected(error_here(no_backslash));
    if (peek() == '\0') return std::unexpected(error_here(no_nul));
  }
  kind_ = classify(word_);
  return Void{};
}

Result<Void> VolfileLexer::read_quoted() {
  kind_ = VolfileToken::word;
  advance();
  while (!at_end()) {
    char c = peek();
    if (c == '"') {
      advance();
      return Void{};
    }
    if (c == '`') return std::unexpected(error_here(no_backticks));
    if (c == '\0') return std::unexpected(error_here(no_nul));
    advance();
    if (c == '\n' || (c == '\r' && !at_end() && peek() == '\n')) continue;  // drop line breaks
    if (c == '\\') {
      if (at_end()) break;
      if (peek() == '\0') return std::unexpected(error_here(no_nul));
      c = peek() == 'n' ? '\n' : peek();
      advance();
    }
    word_ += c;
  }
  return std::unexpected(error("this quote is never closed; add the missing \""));
}

Error VolfileLexer::unexpected(std::string_view expected) const {
  const std::string token = kind_ == VolfileToken::end_of_file ? std::string("end of file")
                                                               : '"' + printable(word_) + '"';
  return error(fmt::format("syntax error: unexpected {}, expected {}", token, expected));
}

Error VolfileLexer::error(std::string_view what) const {
  return {Errno::inval, origin, fmt::format("{}:{}:{}: {}", file_name_, line_, column_, what)};
}

Error VolfileLexer::error_here(std::string_view what) {
  line_ = next_line_;
  column_ = next_column_;
  return error(what);
}

}  // namespace ashlar
