// The rules for keys, and the names of the gateway's temporary files (docs/reference/s3.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::s3 {

inline constexpr std::size_t key_bytes_max = 1024;

/// A key that names a place below its bucket. Only parse() makes one, so no component is empty,
/// "." or "..".
class Key {
 public:
  /// errors  KeyTooLongError · InvalidArgument
  static Result<Key> parse(std::string_view text);

  const std::string& text() const { return text_; }
  /// Whether the key ends with a slash.
  bool is_directory() const { return text_.ends_with('/'); }
  /// The directories between the bucket and the name, from the top down.
  const std::vector<std::string>& parents() const { return parents_; }
  /// The last component, without a slash.
  const std::string& name() const { return name_; }

 private:
  Key() = default;

  std::string text_;
  std::vector<std::string> parents_;
  std::string name_;
};

/// Whether a directory entry with this name can be a component of a key.
bool is_key_component(std::string_view name);

/// The letter that ends "s3p" or "s3m".
enum class Temporary : char { none = 0, put = 'p', multipart = 'm' };

/// Returns .NAME.s3p-NUMBER or .NAME.s3m-NUMBER. Distribute hashes such a name like NAME.
std::string temporary_name(std::string_view name, Temporary kind, std::uint64_t number);
Temporary temporary_kind(std::string_view name);

}  // namespace ashlar::s3
