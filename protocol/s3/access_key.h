// The access keys of the S3 gateway, and the text in which glusterd passes them to the translator
// protocol/s3 as its option `access-keys`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::s3 {

/// The name of the option. Its value contains secrets, so it must never be logged or dumped.
inline constexpr std::string_view access_keys_option = "access-keys";

/// The member names are JSON field names in glusterd's journal. Do not rename them.
struct AccessKey {
  static constexpr std::size_t name_bytes_max = 64, groups_max = 256;

  std::string name;    ///< Chosen by the administrator; see is_key_name().
  std::string id;      ///< What S3 calls the access key ID: letters, digits and "._@-".
  std::string secret;  ///< Printable ASCII characters.
  std::uint32_t uid = 0, gid = 0;
  std::vector<std::uint32_t> groups = {};
  bool may_create_buckets = false;  ///< Even without write permission on the volume's root.
  bool is_read_only = false;

  friend bool operator==(const AccessKey&, const AccessKey&) = default;
};

/// Whether the text has 1 to `name_bytes_max` letters, digits and characters from "._@-", and
/// begins with a letter or a digit.
bool is_key_name(std::string_view text);

/// Whether an administrator may import this ID: it has 3 to 128 letters, digits and "._@-".
bool is_importable_id(std::string_view text);
/// Whether an administrator may import this secret: it has 8 to 128 printable ASCII characters.
bool is_importable_secret(std::string_view text);

/// Returns the keys separated by commas, each as NAME:ID:SECRET:UID:GID:GROUPS:FLAGS. The elements
/// of GROUPS and FLAGS are separated by '+', and the flags are "create-buckets" and "read-only".
/// SECRET is percent-encoded, except for letters, digits, '+' and '/'.
/// For example: alice:AK1:secret:1000:1000:20+30:create-buckets,bob:AK2:secret:1001:1001::
std::string format_access_keys(std::span<const AccessKey> keys);

/// The inverse of format_access_keys(). It keeps the order, and an empty text has no keys.
/// errors  inval: a key is malformed, or two keys have the same name or ID. The message gives the
///         key's position and never quotes the text.
Result<std::vector<AccessKey>> parse_access_keys(std::string_view text);

}  // namespace ashlar::s3
