// Reads the access key and the secret key that an administrator imports into an S3 gateway.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace ashlar::cli {

struct KeyPair {
  std::string id, secret;
  friend bool operator==(const KeyPair&, const KeyPair&) = default;
};

/// Accepts two lines, with or without labels such as `aws_access_key_id =`, and a CSV file with a
/// header. It removes the blanks and one pair of quotes around each value. An error never quotes
/// the text.
std::expected<KeyPair, std::string> parse_key_pair(std::string_view text);

}  // namespace ashlar::cli
