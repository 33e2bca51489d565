// Reads the XML documents of requests, with libxml2.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::s3 {

/// An element without its attributes and its namespace.
struct XmlElement {
  std::string name;
  std::string text;
  std::vector<XmlElement> children;
  int line = 0;  ///< Of its start tag.

  /// The first child of this name, or null.
  const XmlElement* child(std::string_view child_name) const;
  std::optional<std::string_view> text_of(std::string_view child_name) const;
  /// As text_of, without the white space around the text.
  std::optional<std::string_view> word_of(std::string_view child_name) const;
  /// For a document that is dangerous to understand only in part. The element must have no text of
  /// its own, and no children but these.
  /// values  may appear once, and have only text
  /// groups  may appear once, and are for the caller to check
  /// lists   as groups, but may be repeated
  /// errors  MalformedXML
  Result<Void> check_children(std::initializer_list<std::string_view> values,
                              std::initializer_list<std::string_view> groups = {},
                              std::initializer_list<std::string_view> lists = {}) const;
};

/// Parses a document whose root has the name `root`. On a fiber it runs in the offload pool,
/// because libxml2 needs a large stack, and therefore suspends.
/// errors  MalformedXML, also for a DOCTYPE and for more elements than any request of S3 has
Result<XmlElement> parse_xml(std::string_view document, std::string_view root);

}  // namespace ashlar::s3
