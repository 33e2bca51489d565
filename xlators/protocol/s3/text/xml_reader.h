// Reads the XML documents of requests, with libxml2.
#pragma once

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

  /// The first child of this name, or null.
  const XmlElement* child(std::string_view child_name) const;
  std::optional<std::string_view> text_of(std::string_view child_name) const;
};

/// Parses a document whose root has the name `root`. On a fiber it runs in the offload pool,
/// because libxml2 needs a large stack, and therefore suspends.
/// errors  MalformedXML, also for a DOCTYPE and for more elements than any request of S3 has
Result<XmlElement> parse_xml(std::string_view document, std::string_view root);

}  // namespace ashlar::s3
