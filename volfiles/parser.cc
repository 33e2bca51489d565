// The parser of volfiles; volfiles/README.md shows the grammar.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "volfiles/lexer.h"
#include "volfiles/text_file.h"
#include "volfiles/volfile.h"

namespace ashlar {
namespace {

using Token = VolfileToken;

/// Far above the graphs of the largest volume. A fop needs stack for each level, and building a
/// graph compares the names of its translators.
constexpr std::size_t translators_max = 16384, depth_max = 128;

// Reads the grammar top down with one token of look-ahead; blocks do not nest, so nothing recurses.
class VolfileParser {
 public:
  VolfileParser(std::string_view text, std::string_view file_name) : lexer_(text, file_name) {}

  Result<Volfile> run() {
    TRY_VOID(lexer_.next());
    do {
      TRY_VOID(read_block());
    } while (lexer_.kind() != Token::end_of_file);
    return std::move(volfile_);
  }

 private:
  Result<Void> read_block() {
    block_ = {.name = {}, .type = {}, .line = lexer_.line()};
    option_places_.clear();
    depth_ = 1;
    if (volfile_.volumes.size() == translators_max)
      return refuse(fmt::format("a volfile may define at most {} volumes", translators_max));
    TRY_VOID(expect(Token::volume, "\"volume\""));
    TRY_VOID(read_name());
    TRY_VOID(expect(Token::type, "\"type\" right after the volume's name"));
    TRY_VOID(expect_word("the volume's type, like protocol/client"));
    block_.type = lexer_.word();
    TRY_VOID(lexer_.next());
    TRY_VOID(read_body());
    defined_.emplace(block_.name, Defined{.line = block_.line, .depth = depth_});
    volfile_.volumes.push_back(std::move(block_));
    return Void{};
  }

  Result<Void> read_name() {
    TRY_VOID(expect_word("the volume's name"));
    block_.name = lexer_.word();
    if (const auto earlier = defined_.find(block_.name); earlier != defined_.end()) {
      return refuse(fmt::format("volume \"{}\" is already defined in line {}; rename one of them",
                                printable(block_.name), earlier->second.line));
    }
    return lexer_.next();
  }

  // Reads everything after the type, up to and including "end-volume".
  Result<Void> read_body() {
    while (lexer_.kind() != Token::end_volume) {
      if (lexer_.kind() == Token::option) {
        TRY_VOID(read_option());
      } else if (lexer_.kind() == Token::subvolumes) {
        TRY_VOID(read_subvolumes());
      } else {
        return std::unexpected(lexer_.unexpected(
            fmt::format("\"option\", \"subvolumes\" or \"end-volume\" in volume \"{}\"",
                        printable(block_.name))));
      }
    }
    if (block_.options.empty() && block_.subvolumes.empty()) {
      return std::unexpected(lexer_.unexpected(fmt::format(
          "at least one \"option\" or \"subvolumes\" in volume \"{}\"", printable(block_.name))));
    }
    return lexer_.next();
  }

  Result<Void> read_option() {
    TRY_VOID(lexer_.next());
    TRY_VOID(expect_word("an option's name; a keyword as name needs quotes"));
    std::string key = lexer_.word();
    TRY_VOID(lexer_.next());
    TRY_VOID(expect_word(
        fmt::format("a value for option \"{}\"; a keyword as value needs quotes", printable(key))));
    const auto [place, is_new] = option_places_.try_emplace(key, block_.options.size());
    if (is_new) {
      block_.options.push_back({std::move(key), lexer_.word()});
    } else {
      block_.options[place->second].value = lexer_.word();  // the last one wins
    }
    return lexer_.next();
  }

  Result<Void> read_subvolumes() {
    if (!block_.subvolumes.empty()) {
      return refuse(fmt::format(
          "\"subvolumes\" stands twice in volume \"{}\"; list all names after the first",
          printable(block_.name)));
    }
    TRY_VOID(lexer_.next());
    TRY_VOID(expect_word("at least one name after \"subvolumes\""));
    std::unordered_set<std::string> seen;
    while (lexer_.kind() == Token::word) {
      const std::string& child = lexer_.word();
      const auto below = defined_.find(child);
      if (below == defined_.end()) {
        return refuse(fmt::format(
            "subvolume \"{}\" of volume \"{}\" is not defined before it; define it further up",
            printable(child), printable(block_.name)));
      }
      if (!seen.insert(child).second) {
        return refuse(fmt::format("volume \"{}\" names subvolume \"{}\" twice; remove one",
                                  printable(block_.name), printable(child)));
      }
      depth_ = std::max(depth_, below->second.depth + 1);
      if (depth_ > depth_max) {
        return refuse(fmt::format("volume \"{}\" makes the graph more than {} translators deep",
                                  printable(block_.name), depth_max));
      }
      block_.subvolumes.push_back(child);
      TRY_VOID(lexer_.next());
    }
    return Void{};
  }

  Result<Void> expect_word(std::string_view expected) const {
    if (lexer_.kind() == Token::word) return Void{};
    return std::unexpected(lexer_.unexpected(expected));
  }

  Result<Void> expect(Token kind, std::string_view expected) {
    if (lexer_.kind() != kind) return std::unexpected(lexer_.unexpected(expected));
    return lexer_.next();
  }

  Result<Void> refuse(std::string_view what) const { return std::unexpected(lexer_.error(what)); }

  VolfileLexer lexer_;
  Volfile volfile_;
  struct Defined {
    std::size_t line;
    std::size_t depth;  // 1 for a leaf
  };
  std::unordered_map<std::string, Defined> defined_;            // by volume name
  VolumeBlock block_;                                           // the one being read
  std::size_t depth_ = 1;                                       // of block_
  std::unordered_map<std::string, std::size_t> option_places_;  // of block_: key → index
};

}  // namespace

Result<Volfile> parse_volfile(std::string_view text, std::string_view file_name) {
  if (text.size() > volfile_bytes_max) {
    return fail(Errno::toobig, "volfile",
                fmt::format("{}: the file has {} bytes, but a volfile may have at most {}; is this "
                            "the right file?",
                            file_name, text.size(), volfile_bytes_max));
  }
  TRY(const std::string_view body, without_byte_order_mark(text, file_name));
  return VolfileParser(body, file_name).run();
}

}  // namespace ashlar
