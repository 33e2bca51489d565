// Finds the first fault of a JSON text with the library's SAX interface.
#include "xlators/protocol/s3/text/json_reader.h"

#include <fmt/core.h>

#include <set>
#include <sstream>

#include "protocol/json/bytes.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// Names what people often put at the place of a syntax error. Returns nothing for anything else.
std::optional<std::string_view> usual_json_mistake(std::string_view text, std::size_t offset) {
  const std::string_view rest = text.substr(offset);
  const std::size_t previous = text.substr(0, offset).find_last_not_of(" \t\r\n");
  if (rest.starts_with('/') || rest.starts_with('#')) return "JSON has no comments";
  if ((rest.starts_with(']') || rest.starts_with('}')) && previous != text.npos &&
      text[previous] == ',')
    return "remove the comma before this bracket";
  for (const std::string_view quote : {"'", "\u201c", "\u201d", "\u201e", "\u2018", "\u2019"})
    if (rest.starts_with(quote)) return "a string needs straight double quotes";
  if (rest.starts_with("\u00a0")) return "replace the non-breaking space with a plain one";
  return {};
}

class JsonFaultFinder final : public nlohmann::json::json_sax_t {
 public:
  struct Fault {
    std::size_t offset = 0;
    std::string reason;
  };

  static std::optional<Fault> find(std::string_view text) {
    JsonFaultFinder finder(text);
    nlohmann::json::sax_parse(finder.stream_, &finder);
    return finder.fault_;
  }

  bool null() override { return true; }
  bool boolean(bool) override { return true; }
  bool number_integer(number_integer_t) override { return true; }
  bool number_unsigned(number_unsigned_t) override { return true; }
  bool number_float(number_float_t, const string_t&) override { return true; }
  bool string(string_t&) override { return true; }
  bool binary(binary_t&) override { return true; }
  bool start_array(std::size_t) override { return true; }
  bool end_array() override { return true; }
  bool start_object(std::size_t) override {
    names_.emplace_back();
    return true;
  }
  bool end_object() override {
    names_.pop_back();
    return true;
  }
  bool key(string_t& name) override {
    if (names_.back().insert(name).second) return true;
    fault_ = {
        static_cast<std::size_t>(stream_.tellg()) - 1,
        fmt::format("the object has a second member '{}'; join the two", name.substr(0, 100))};
    return false;
  }
  bool parse_error(std::size_t bytes_read, const std::string&,
                   const nlohmann::json::exception& error) override {
    const std::size_t offset = std::min(bytes_read - 1, text_.size());
    // The library's text begins with its own code and position.
    std::string_view reason = error.what();
    if (const std::size_t dash = reason.find(" - "); dash != reason.npos)
      reason.remove_prefix(dash + 3);
    fault_ = {offset,
              std::string(usual_json_mistake(text_, offset).value_or(reason.substr(0, 300)))};
    return false;
  }

 private:
  /// json_bytes accepts the lone surrogates \udcXX, at which the library would stop.
  static std::string without_surrogates(std::string text) {
    for (std::size_t at = 0; (at = text.find("\\u", at)) != text.npos; at += 2)
      if (text[at + 2] == 'd' || text[at + 2] == 'D') text[at + 2] = 'e';
    return text;
  }

  explicit JsonFaultFinder(std::string_view text)
      : text_(text), stream_(without_surrogates(std::string(text))) {}

  const std::string_view text_;
  std::istringstream stream_;
  std::vector<std::set<std::string>> names_;  ///< Of each open object.
  std::optional<Fault> fault_;
};

}  // namespace

Result<nlohmann::json> parse_json(std::string_view text, const Code& code) {
  // The JSON library would take a NUL for the end of the text.
  if (const std::optional<std::string> fault = why_not_utf8(text)) return refuse(code, *fault);
  if (const auto fault = JsonFaultFinder::find(text))
    return refuse(code, fmt::format("The JSON is wrong in {}: {}.", place_of(text, fault->offset),
                                    fault->reason));
  nlohmann::json document = json_bytes::parse(text);
  if (document.is_discarded())
    return refuse(code, "The JSON is nested too deeply, or has an invalid escape \\uXXXX.");
  return document;
}

}  // namespace ashlar::s3
