// The rules of a bucket for cross-origin requests from browsers.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

class CorsRules {
 public:
  /// Reads a CORSConfiguration document. May suspend. errors  MalformedXML · InvalidRequest
  static Result<CorsRules> from_xml(std::string_view document);
  /// An xattr that is missing or invalid has no rules.
  static CorsRules from_xattr(std::optional<std::string_view> xattr);
  std::string to_xml() const;
  std::string to_xattr() const;
  bool empty() const { return rules_.empty(); }

  /// Returns the reply's headers according to the first rule that allows the request, or nothing.
  /// headers  the value of Access-Control-Request-Headers
  std::optional<Fields> allow(std::string_view origin, std::string_view method,
                              std::string_view headers) const;

 private:
  Result<Void> check() const;

  /// Each rule has the names and texts of the children of its CORSRule element.
  std::vector<Fields> rules_;
};

}  // namespace ashlar::s3
