// The policy of a form, which limits what the holder of the form may upload.
// source  Amazon S3 API Reference, "POST Policy"
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

struct FormPolicy {
  struct Rule {
    std::string field;  ///< In lowercase.
    std::string value;
    bool is_prefix = false;
  };

  std::int64_t expiration_s = 0;
  std::vector<Rule> rules;
  std::uint64_t file_bytes_min = 0, file_bytes_max = std::numeric_limits<std::uint64_t>::max();

  /// Reads the field `policy`, which is JSON in base64. errors  InvalidPolicyDocument
  static Result<FormPolicy> parse(std::string_view encoded);
  /// Checks everything except the size of the file. `fields` has lowercase names, and includes
  /// `bucket`. errors  AccessDenied
  Result<Void> permits(const Fields& fields, std::int64_t now_s) const;
};

}  // namespace ashlar::s3
