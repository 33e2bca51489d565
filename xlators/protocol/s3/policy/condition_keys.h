// The keys that the conditions of a policy can test, and their values in a request.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/iatt.h"
#include "xlators/protocol/s3/model/request.h"

namespace ashlar::s3 {

enum class KeyType : std::uint8_t { text, texts, boolean, number, date, address };

/// The requests that can have a key.
enum class KeyScope : std::uint8_t {
  any,
  listing,
  version,
  /// What an upload says about its object. A multipart upload says it when it is created.
  attributes,
  tags,
  lock,
  /// The conditions of a write. A multipart upload has them when it is completed.
  precondition,
  upload,
};

struct ConditionKey {
  std::string_view name;  ///< As Amazon spells it. With a slash at the end, a tag's key follows.
  KeyType type;
  KeyScope scope = KeyScope::any;

  /// The case of the name does not matter. Returns null if there is no such key.
  static const ConditionKey* find(std::string_view name);
  /// Whether some request with this action has the key.
  bool occurs_in(std::string_view action) const;
};

struct ConditionValues {
  /// The names are in lowercase, and repeat for a key with several values.
  Fields known;
  /// The keys whose values this request does not settle. A condition on one of them holds in an
  /// Allow, and fails in a Deny. Another request, or a later check of this one, must decide.
  std::vector<KeyScope> open_scopes = {};
};

/// The sources of the values.
struct RequestFacts {
  const Request& request;
  std::string_view operation = {};  ///< Its name in the API.
  const Fields* form = nullptr;
  const Fields* copied_tags = nullptr;  ///< Of the source of a copy, as soon as they are known.
  std::string_view document = {};
  std::string_view key_name = {};  ///< Empty for an unsigned request.
  bool is_https = false;
  std::string_view address = {};
  FileTime now = {};
};

/// A part of the request that is malformed gives no value, and the operation refuses it later. May
/// suspend.
/// version_id  of the object in question, which may be the source of a copy
ConditionValues condition_values(const RequestFacts& facts,
                                 std::optional<std::string_view> version_id);

}  // namespace ashlar::s3
