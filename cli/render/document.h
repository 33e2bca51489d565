// The tree that --xml and --json print. XML has no types, so the tree records them for JSON; see
// docs/reference/json.md.
#pragma once

#include <concepts>
#include <initializer_list>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "cli/server.h"

namespace ashlar::cli {

/// What an element becomes in JSON.
enum class JsonType {
  object,
  text,
  optional_text,  ///< As text, but "N/A" and "-" become null.
  number,         ///< "N/A" and "-" become null. Another text that is no number stays a string.
  flag,           ///< The text is "0" or "1".
};

/// An element of a document, which is a member of the same name in JSON. Texts may contain any
/// bytes. A reference to a child stays valid while further children are added.
struct Element {
  /// The names of the children that can repeat. Each becomes an array in JSON. The arrays that stay
  /// empty follow all other members, in this order. The names must be literals.
  using Lists = std::initializer_list<std::string_view>;
  /// How the parent holds this element in XML.
  enum class Place { element, attribute, content };

  explicit Element(std::string_view element_name, Lists list_names = {})
      : name(element_name), lists(list_names) {}

  /// Adds an element that contains others, and returns it.
  Element& group(std::string_view child, Lists list_names = {});
  void add(std::string_view child, std::string_view text, JsonType as = JsonType::text,
           Place where = Place::element);
  /// Adds a number, or a flag if the value is a bool.
  template <std::integral Integer>
  void add(std::string_view child, Integer integer) {
    add(child, std::to_string(integer),
        std::same_as<Integer, bool> ? JsonType::flag : JsonType::number);
  }
  void add_attribute(std::string_view child, std::string_view text, JsonType as = JsonType::text);
  /// Adds the element's own text, unless it is empty. JSON has it in the member `member`.
  void add_content(std::string_view member, std::string_view text);

  std::string name;
  std::vector<std::string_view> lists;
  std::list<Element> children;
  std::string value;
  JsonType type = JsonType::object;
  Place place = Place::element;
};

/// The root cliOutput with the reply's opRet, opErrno and opErrstr.
Element envelope(const Reply& reply);
/// Adds these three elements, for the documents that have them in another place.
void add_outcome(Element& parent, const Reply& reply);

enum class XmlLayout { indented, one_line };
/// Both return the document with its final newline.
std::string xml_text(const Element& root, XmlLayout layout = XmlLayout::indented);
std::string json_text(const Element& root);

}  // namespace ashlar::cli
