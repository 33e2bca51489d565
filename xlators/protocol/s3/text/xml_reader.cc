// Builds a small tree from libxml2's SAX events. libxml2's own tree would take 30 times the size of
// a hostile document.
#include "xlators/protocol/s3/text/xml_reader.h"

#include <fmt/core.h>
#include <libxml/SAX2.h>
#include <libxml/parser.h>

#include <algorithm>

#include "core/lane.h"
#include "core/text/units_text.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

class XmlTreeBuilder {
 public:
  /// Returns the root, or the message for a document that is not acceptable. Blocks.
  std::expected<XmlElement, std::string> build(std::string_view document) {
    xmlSAXHandler handler{};
    handler.initialized = XML_SAX2_MAGIC;
    handler.startElementNs = &on_start;
    handler.endElementNs = &on_end;
    handler.characters = handler.ignorableWhitespace = handler.cdataBlock = &on_text;
    handler.internalSubset = &on_doctype;
    handler.serror = [](void* self, auto error) { of(self).note(*error); };
    parser_ = xmlCreatePushParserCtxt(&handler, this, nullptr, 0, nullptr);
    if (parser_ == nullptr) return std::unexpected("The XML parser has no memory.");
    xmlCtxtUseOptions(parser_, XML_PARSE_NONET | XML_PARSE_IGNORE_ENC);
    const int status =
        xmlParseChunk(parser_, document.data(), static_cast<int>(document.size()), 1);
    const bool is_good = status == 0 && parser_->wellFormed != 0 && !is_refused_;
    xmlFreeParserCtxt(parser_);
    if (!is_good || top_.children.size() != 1)
      return std::unexpected(fault_.empty() ? "The XML is not well-formed." : fault_);
    return std::move(top_.children.front());
  }

 private:
  static constexpr std::size_t depth_max = 8;
  /// CompleteMultipartUpload has 10,000 parts with a number, an ETag and checksums.
  static constexpr std::size_t elements_max = 80'001;

  static XmlTreeBuilder& of(void* self) { return *static_cast<XmlTreeBuilder*>(self); }

  static void on_start(void* self, const xmlChar* name, const xmlChar*, const xmlChar*, int,
                       const xmlChar**, int attribute_count, int, const xmlChar**) {
    XmlTreeBuilder& builder = of(self);
    if (builder.open_.size() > depth_max || ++builder.elements_ > elements_max)
      return builder.stop("it has more elements, or deeper ones, than any request of S3");
    XmlElement& element = builder.open_.back()->children.emplace_back();
    element.name = reinterpret_cast<const char*>(name);
    element.line = xmlSAX2GetLineNumber(builder.parser_);
    // A prefix that was written as an attribute would be empty, and select the whole bucket.
    if (element.name == "Prefix" && attribute_count > 0)
      return builder.stop("a Prefix has a text, not attributes");
    builder.open_.push_back(&element);
  }
  static void on_end(void* self, const xmlChar*, const xmlChar*, const xmlChar*) {
    if (!of(self).is_refused_) of(self).open_.pop_back();
  }
  static void on_text(void* self, const xmlChar* text, int bytes) {
    of(self).open_.back()->text.append(reinterpret_cast<const char*>(text), bytes);
  }
  static void on_doctype(void* self, const xmlChar*, const xmlChar*, const xmlChar*) {
    of(self).stop("a DOCTYPE is not allowed");
  }
  void note(int line, int column, std::string_view reason) {
    if (fault_.empty())
      fault_ = fmt::format("The XML is wrong in line {}, column {}: {}.", line, column, reason);
  }
  void note(const xmlError& error) {
    if (error.level != XML_ERR_FATAL) return;
    std::string reason(
        units::trimmed(error.message != nullptr ? error.message : "").substr(0, 300));
    // libxml2's words for these mistakes would mislead.
    if (error.code == XML_ERR_DOCUMENT_END && open_.size() > 1)
      reason = fmt::format(
          "the element {} of line {} is not closed, or has a & that is not written as &amp;",
          open_.back()->name.substr(0, 100), open_.back()->line);
    else if (error.code == XML_ERR_ENTITYREF_SEMICOL_MISSING || reason.contains("EntityRef"))
      reason = "write & as &amp;";
    else if (error.code == XML_ERR_RESERVED_XML_NAME)
      reason = "nothing may precede <?xml, not even an empty line";
    note(error.line, error.int2, reason);
  }
  void stop(std::string_view reason) {
    note(xmlSAX2GetLineNumber(parser_), xmlSAX2GetColumnNumber(parser_), reason);
    is_refused_ = true;
    xmlStopParser(parser_);
  }

  xmlParserCtxt* parser_ = nullptr;
  XmlElement top_;
  std::vector<XmlElement*> open_{&top_};
  std::size_t elements_ = 0;
  bool is_refused_ = false;
  std::string fault_;  ///< The first one.
};

bool declares_other_encoding(std::string_view document) {
  if (document.starts_with("\xEF\xBB\xBF")) document.remove_prefix(3);
  if (!document.starts_with("<?xml")) return false;
  const std::string_view declaration = document.substr(0, document.find("?>"));
  const std::size_t quote = declaration.find_first_of("\"'", declaration.find("encoding"));
  if (quote == std::string_view::npos) return false;
  const std::string_view rest = declaration.substr(quote + 1);
  const std::string name = lowercase(rest.substr(0, rest.find(declaration[quote])));
  return name != "utf-8" && name != "utf8" && name != "us-ascii";
}

/// libxml2 compares each attribute of an element with all earlier ones before it reports the
/// element, so the limit must be checked first. Each attribute has `=` and then a quote.
bool has_too_many_attributes(std::string_view document) {
  constexpr std::size_t attributes_max = 1024;
  std::size_t count = 0;
  char previous = 0;
  for (const char c : document) {
    if (c == '<') count = 0;
    if (previous == '=' && (c == '"' || c == '\'') && ++count > attributes_max) return true;
    if (static_cast<unsigned char>(c) > ' ') previous = c;
  }
  return false;
}

/// The limit on attributes reads bytes, so it holds only if libxml2 reads them as UTF-8. libxml2
/// recognizes UTF-16, UTF-32 and EBCDIC by their first bytes, and other encodings by their names.
std::expected<XmlElement, std::string> checked_tree(std::string_view document) {
  if (std::optional<std::string> fault = why_not_utf8(document)) return std::unexpected(*fault);
  if (declares_other_encoding(document))
    return std::unexpected("The declaration in line 1 names another encoding than UTF-8.");
  if (has_too_many_attributes(document))
    return std::unexpected("An element has more than 1,024 attributes.");
  if (units::trimmed(document).empty()) return std::unexpected("The request has no XML document.");
  return XmlTreeBuilder().build(document);
}

}  // namespace

const XmlElement* XmlElement::child(std::string_view child_name) const {
  for (const XmlElement& one : children)
    if (one.name == child_name) return &one;
  return nullptr;
}

std::optional<std::string_view> XmlElement::text_of(std::string_view child_name) const {
  const XmlElement* found = child(child_name);
  if (found == nullptr) return {};
  return found->text;
}

std::optional<std::string_view> XmlElement::word_of(std::string_view child_name) const {
  const std::optional<std::string_view> found = text_of(child_name);
  if (!found) return {};
  return units::trimmed(*found);
}

Result<Void> XmlElement::check_children(std::initializer_list<std::string_view> values,
                                        std::initializer_list<std::string_view> groups,
                                        std::initializer_list<std::string_view> lists) const {
  if (!units::trimmed(text).empty())
    return refuse(codes::malformed_xml, fmt::format("{} must contain elements, not text.", name));
  for (const XmlElement& one : children) {
    if (std::ranges::count(lists, one.name) != 0) continue;
    const bool is_known = std::ranges::count(groups, one.name) != 0 ||
                          (std::ranges::count(values, one.name) != 0 && one.children.empty());
    if (!is_known || child(one.name) != &one)
      return refuse(
          codes::malformed_xml,
          fmt::format("In {}, the element {} in line {} is unknown, repeated or malformed.", name,
                      one.name.substr(0, 100), one.line));
  }
  return Void{};
}

Result<XmlElement> parse_xml(std::string_view document, std::string_view root) {
  xmlInitParser();  // its first call must not run on two threads at once
  std::expected<XmlElement, std::string> tree;
  const auto build = [&] { tree = checked_tree(document); };
  if (this_fiber::exists())
    offload(build);
  else
    build();
  if (!tree) return refuse(codes::malformed_xml, tree.error());
  if (tree->name != root)
    return refuse(codes::malformed_xml, fmt::format("The root element must be {}, not {}.", root,
                                                    tree->name.substr(0, 100)));
  return *std::move(tree);
}

}  // namespace ashlar::s3
