// Checks keys, and makes and recognizes temporary names.
#include "xlators/protocol/s3/model/names.h"

#include <fmt/core.h>

#include "protocol/s3/bucket_name.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::size_t component_bytes_max = 255;
constexpr std::size_t temporary_suffix_bytes = std::string_view(".s3p-").size() + 16;

}  // namespace

bool is_key_component(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && name != own_directory_name &&
         !name.contains('\0') && utf8_length(name) && temporary_kind(name) == Temporary::none;
}

Result<Key> Key::parse(std::string_view text) {
  if (text.size() > key_bytes_max)
    return refuse(codes::key_too_long, "A key may have at most 1,024 bytes.");
  Key key;
  key.text_ = text;
  if (text.ends_with('/')) text.remove_suffix(1);
  for (const std::string_view component : split(text, '/')) {
    if (component.size() > component_bytes_max)
      return refuse(codes::key_too_long, "A key may have at most 255 bytes between two slashes.");
    if (!is_key_component(component))
      return refuse(codes::invalid_argument,
                    "A key must be a path in UTF-8 without NUL. No component may be empty, '.', "
                    "'..', '.ashlar-s3' or the name of a temporary file.");
    key.parents_.emplace_back(component);
  }
  key.name_ = std::move(key.parents_.back());
  key.parents_.pop_back();
  return key;
}

std::string temporary_name(std::string_view name, Temporary kind, std::uint64_t number) {
  std::size_t bytes = std::min(name.size(), component_bytes_max - 1 - temporary_suffix_bytes);
  while (bytes < name.size() && (name[bytes] & 0xc0) == 0x80) --bytes;  // keeps characters whole
  return fmt::format(".{}.s3{}-{:016x}", name.substr(0, bytes), static_cast<char>(kind), number);
}

Temporary temporary_kind(std::string_view name) {
  if (!name.starts_with('.') || name.size() < 2 + temporary_suffix_bytes) return Temporary::none;
  const std::string_view suffix = name.substr(name.size() - temporary_suffix_bytes);
  if (suffix.find_first_not_of("0123456789abcdef", 5) != suffix.npos) return Temporary::none;
  if (suffix.starts_with(".s3p-")) return Temporary::put;
  return suffix.starts_with(".s3m-") ? Temporary::multipart : Temporary::none;
}

}  // namespace ashlar::s3
